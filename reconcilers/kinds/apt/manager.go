package apt

import (
	"context"
	"iter"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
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
func (Reconciler) FilesBefore(w *port.World) iter.Seq2[string, []replace.PathNode] {
	return FilesBefore(w)
}

// MakerOf implements port.PackageManager.
func (Reconciler) MakerOf(w *port.World, account string) (string, error) {
	return scripts.MakerOf(w, account)
}

// ListChanges is a part of the port.ResourceType. It includes the dependencies that came with the package.
func (Reconciler) ListChanges(rec *state.Record, ledger map[string]*state.Entry) []string {
	lines := scripts.Summary(ledger, rec.Resource)
	for _, resource := range byProductsIn(ledger) {
		if b, _ := decodeByProduct(ledger[host.RecordKey(port.PackageSort, resource)]); slices.Contains(b.With, rec.Resource) {
			for _, line := range scripts.Summary(ledger, resource) {
				lines = append(lines, line+" ("+resource+")")
			}
		}
	}
	return lines
}
