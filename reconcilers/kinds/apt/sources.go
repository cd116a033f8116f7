package apt

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
)

// Preview lets this plan see the packages of new sources.
func Preview(ctx context.Context, w *port.World, sources []aptget.NewSource) error {
	return view{ctx: ctx, w: w}.apt().Preview(sources)
}

// UpdateSource runs apt-get update for a single file in SourcesDir.
func UpdateSource(ctx context.Context, w *port.World, file string) error {
	return view{ctx: ctx, w: w}.apt().UpdateSource(file)
}

// NeededLists returns the file names of the lists that the host's sources need, without compression suffixes.
func NeededLists(ctx context.Context, w *port.World) ([]string, error) {
	return view{ctx: ctx, w: w}.apt().NeededLists()
}

// ForgetLists clears the cached results of apt queries. Call it after the package lists have changed.
func ForgetLists(w *port.World) { aptget.ListsOf(w.Host).Forget() }
