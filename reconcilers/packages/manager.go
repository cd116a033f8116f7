package packages

import (
	"context"
	"iter"

	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
)

// KeyOf implements port.PackageManager.
func (Reconciler) KeyOf(resource string) scrolls.Key { return KeyOf(resource) }

// IsInstalled implements port.PackageManager.
func (Reconciler) IsInstalled(ctx context.Context, w *port.World, resource string) (bool, error) {
	return IsInstalled(ctx, w, resource)
}

// Pending implements port.PackageManager.
func (Reconciler) Pending(w *port.World) []string { return cacheOf(w).pending() }

// MayBring implements port.PackageManager.
func (Reconciler) MayBring(w *port.World, file string, onlyAlike bool) string {
	return MayBring(w, file, onlyAlike)
}

// MayMake implements port.PackageManager.
func (Reconciler) MayMake(w *port.World, g *scrolls.Glyph, account string) string {
	return MayMake(w, g, account)
}

// FilesBefore implements port.PackageManager.
func (Reconciler) FilesBefore(w *port.World) iter.Seq2[string, []swap.PathNode] {
	return FilesBefore(w)
}
