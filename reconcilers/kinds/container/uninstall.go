package container

import (
	"context"
	"slices"

	"golem/reconcilers/port"
)

// golem removes unused networks and images at the end of a run. If the run uninstalls podman or docker, that is too late.

// isUninstalled reports whether the changes that are planned so far remove the engine's package.
func (e engine) isUninstalled(ctx context.Context) (bool, error) {
	for _, t := range e.w.Earlier {
		if port.TraitsOfSort(t.Sort).IsPackage && slices.Contains(enginePackages[e.name], t.Resource) && !e.willBeInstalled() {
			stays, err := port.HasPackage(ctx, e.w, t.Resource)
			return !stays && err == nil, err
		}
	}
	return false, nil
}

// isUndeclared reports whether golem manages the engine's package, but the scroll no longer declares it.
func (e engine) isUndeclared() bool {
	return slices.ContainsFunc(enginePackages[e.name], func(name string) bool {
		return e.w.Record(port.PackageSort, name) != nil && !port.IsPackageDeclared(e.w, name)
	})
}

// Prepare implements port.Reconciler. Removing a network may be postponed to the end of the run, when the engine may
// already be uninstalled. In that case, Prepare plans the network again, now that its containers' changes are known.
func (r networkReconciler) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	if e, _ := splitResource(w, t.Resource); t.Postpone && !w.Applying && e.isUndeclared() {
		again, err := r.Turn(ctx, w, t.Request)
		if err != nil {
			return err
		}
		*t = *again
	}
	return r.Reconciler.Prepare(ctx, w, t)
}
