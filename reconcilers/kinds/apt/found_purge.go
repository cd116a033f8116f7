package apt

import (
	"fmt"

	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// This file plans the purge of a package that golem did not install, and the undo of that purge.

// purgeFound plans to purge a package from before golem, unless another package has taken over its files.
func (t *turn) purgeFound() error {
	if why := scripts.WhyNoSaving(t.w); why != nil {
		return unavailable(&port.AttrError{Attr: "purge", Summary: "Purge could not be undone", Err: fmt.Errorf(
			"golem cannot save the files that the purge of %s deletes, because %w. Remove purge, and the configuration stays", t.Resource, why)}, t.Set)
	}
	action, why := purge.Decide(purge.Package{Mode: purge.Always, Successor: t.stayingSuccessor(t.Resource)})
	stays := "; its configuration stays: " + string(why)
	switch {
	case action == purge.Remove && t.now.Installed():
		t.want, t.reason = dpkg.RemovedState(t.now.Version), t.reason+stays
	case action == purge.Remove:
		t.want, t.effect, t.reason = t.now, port.EffectRecord, "not installed"+stays
	case t.now.Installed():
		t.purgesFound, t.effect, t.reason = true, "purge", t.reason+"; removes its configuration too, and saves it"
	default:
		t.purgesFound, t.effect, t.reason = true, "purge", "not installed; removes its configuration, and saves it"
		if !t.record.wasInstalled() {
			t.irreversible = append(t.irreversible, "an undo restores the files, but dpkg no longer lists the removed package")
		}
	}
	return nil
}

// planFoundFiles makes the undo of a purge restore the saved files, if the package itself does not come back: it was
// removed before golem, or no archive has it.
func (t *turn) planFoundFiles() {
	hadFiles := t.record.found != nil && t.record.found.Status != dpkg.NotInstalled
	staysPurged := t.now.Status == dpkg.NotInstalled && t.want.Status == dpkg.NotInstalled
	lostItsFiles := hadFiles && staysPurged
	if !lostItsFiles || len(t.remaining()) > 0 || !scripts.HasSavedPurge(t.w, t.Resource) {
		return
	}
	t.leftovers, t.restoresFound, t.effect = true, true, port.EffectRestore
	if !t.record.wasInstalled() {
		t.reason = "only its configuration was there before golem"
	}
}
