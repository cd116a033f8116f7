package checkcmd

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// unitOwners maps systemd units to the name of their scroll. It covers declared services, processes and unit files,
// and the units that a declared service triggers or that are part of it.
func unitOwners(ctx context.Context, h *host.Host, applied []state.Applied) (map[string]string, error) {
	owners, services := map[string]string{}, map[string]string{}
	for _, a := range applied {
		switch {
		case a.Sort == port.UnitSort:
			services[a.Resource] = a.Lineage
		case a.Sort == port.ProcessSort:
			owners[a.Resource+".service"], owners[a.Resource+".timer"] = a.Lineage, a.Lineage
		case a.Sort == port.PathSort && path.Dir(a.Resource) == systemd.Dir:
			owners[path.Base(a.Resource)] = a.Lineage
		}
	}
	maps.Copy(owners, services)
	isTemplate := func(id string) bool { return strings.Contains(id, "@.") }
	units, err := systemd.Show(ctx, h, slices.DeleteFunc(slices.Sorted(maps.Keys(services)), isTemplate))
	for _, u := range units {
		for _, id := range slices.Concat(u.Triggers, u.Parts) {
			if owners[id] == "" {
				owners[id] = services[u.Name]
			}
		}
	}
	return owners, err
}
