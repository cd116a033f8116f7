package plan

import (
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/apparmor"
)

// describeUnload says in the plan that the removal of a file also unloads its AppArmor profile.
func (pl *planner) describeUnload(t *port.Turn) {
	removesFile := t.Acts && t.Replacement != nil && t.Replacement.To.Type == host.Absent
	if !removesFile || !apparmor.IsLoaded(pl.World.Host, t.Resource) {
		return
	}
	for i := range t.Changes {
		t.Changes[i].AddNote("its AppArmor profile is unloaded")
	}
}
