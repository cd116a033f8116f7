package compose

import (
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// planRemoval plans a project that the scroll no longer declares.
func (t *turn) planRemoval() error {
	if !t.w.Host.Booted {
		return port.RemovalOnTree(t.glyph.Key)
	}
	if err := t.observeRunning(); err != nil && !errors.Is(err, errNoDocker) {
		return err
	}
	wasFound := len(t.found.Services) > 0
	t.isModules = t.returnsToModule()
	switch {
	case t.isModules:
		t.summary, t.To = "the module's earlier version takes the running containers over", t.From
		t.leaveUnitLink()
		return t.filePlanner.planFiles(nil)
	case wasFound && t.w.RollsBack:
		return t.planReturnToFound()
	case wasFound:
		t.summary, t.To = "it ran before golem, so it keeps running as it is, with its files", t.From
		t.leaveFiles()
		return t.filePlanner.planFiles(nil)
	}
	for name := range t.From.Services {
		t.act(name, verbRemove, "the project is removed")
	}
	if err := t.filePlanner.planFiles(nil); err != nil {
		return err
	}
	return t.chooser.planImages()
}

// leaveFiles stops managing the files in the project's directory. The originals that golem has replaced become backups.
func (t *turn) leaveFiles() {
	isInDir := func(f managedFile) bool { return host.Beneath(string(f.Path), t.dir) }
	for _, f := range t.left.Files {
		if isInDir(f) && f.Original.Type == host.File && !f.Original.SameContent(f.Written) {
			t.Displaces = append(t.Displaces, port.KeptNote(string(f.Path), f.Original, "the project's file from before golem"))
		}
	}
	t.left.Files = slices.DeleteFunc(t.left.Files, isInDir)
}

// planReturnToFound plans the rollback of the run that took a project over. It changes only the services that golem has changed.
func (t *turn) planReturnToFound() error {
	t.summary, t.To = "back to the project as it ran before golem", t.found
	if err := t.filePlanner.planFiles(nil); err != nil {
		return err
	}
	past, err := t.chooser.undoneActions()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(past.services)) {
		t.restore(name, past.services[name].wasReplaced)
	}
	t.addFollowers()
	return t.chooser.planImages()
}
