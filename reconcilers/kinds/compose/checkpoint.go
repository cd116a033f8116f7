package compose

import (
	"context"
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/port"
	"golem/reconcilers/system/images"
	"golem/state"
)

// This file decides when a change may migrate a project's data, and so needs a checkpoint.

// mayMigrate reports whether the change gives a service another image, or replaces a service by one of another name.
func (c *change) mayMigrate() bool {
	isNew := func(name string) bool { return c.creates(name) && c.Actions[name].Replaced.ID == "" }
	renamesService := len(c.services(verbRemove)) > 0 && slices.ContainsFunc(c.services(), isNew)
	replacesPruned := slices.ContainsFunc(c.services(), func(name string) bool { return c.Actions[name].replacesPrunedImage() })
	return len(c.newImages()) > 0 || renamesService || replacesPruned
}

// replacesPrunedImage reports whether the service has run before, and both its containers and their image are gone.
func (a *action) replacesPrunedImage() bool { return a.Replaced.ID == "" && len(a.earlier) > 0 }

// planCheckpoint decides whether the change takes a checkpoint. It then restarts each running service that the change would
// otherwise spare, since all stop for the copy.
func (t *turn) planCheckpoint() error {
	mayMigrate := t.mayMigrate()
	if t.w.RollsBack {
		t.HasCheckpoint = mayMigrate && t.undoesCheckpoint()
		return nil
	}
	if !mayMigrate && !t.startsAfresh() {
		return nil
	}
	switch wantsCopy, err := t.chooseData(); {
	case err != nil || !wantsCopy:
		return err
	case mayMigrate:
		t.HasCheckpoint = true
		t.restartOthers("it stops for the checkpoint")
	default:
		t.HasCheckpoint = t.startsOnData()
	}
	return nil
}

// chooseData finds the project's databases, unless the glyph has the argument checkpoint. It reports whether the run has any
// data to copy. An apply keeps to the databases of the approved plan.
func (t *turn) chooseData() (bool, error) {
	if !checkpoint.FindsData(t.w, t.glyph) {
		return checkpoint.IsWanted(t.w, t.glyph), nil
	}
	if t.approved != nil && t.approved.Deferred == nil {
		t.data = t.approved.data
		return !t.data.isEmpty(), nil
	}
	m, err := t.plannedModel()
	if err == nil && m != nil {
		t.data, err = t.dataFinder(m).findDatabases(t.ctx)
	}
	return !t.data.isEmpty(), err
}

// undoesCheckpoint reports whether a rollback undoes a version that names its data, or a change that has taken a checkpoint.
func (t *turn) undoesCheckpoint() bool {
	if old := t.OnlyLayer(); old != nil && len(argumentsOf(old.Glyph.Attrs).checkpoint) > 0 {
		return true
	}
	return slices.ContainsFunc(t.w.StepsSince(Sort, t.name), func(s *state.Step) bool {
		done, err := changeOf(s) // the choice of the images reports the error
		return err == nil && done.HasCheckpoint
	})
}

// startsAfresh reports whether the change starts a project that has no containers, as after a destroy.
func (t *turn) startsAfresh() bool {
	return len(t.From.containers()) == 0 && len(t.left.containers()) == 0 && slices.ContainsFunc(t.services(), t.creates)
}

// startsOnData reports whether the data for the checkpoint of such a project exists. golem then cannot know which version has
// written that data.
func (t *turn) startsOnData() bool {
	if t.approved != nil && t.approved.Deferred == nil {
		return t.approved.HasCheckpoint
	}
	set, err := t.dataSet(t.ctx)
	return err == nil && checkpoint.HasData(t.ctx, t.w, set) // DataOf reports the error
}

// restartOthers restarts each running service that has no action yet.
func (c *change) restartOthers(reason string) {
	for _, name := range c.To.names() {
		if c.Actions[name] == nil && c.From.Services[name].has(statusUp) {
			c.act(name, verbRestart, reason)
		}
	}
}

// showRestarts adds the project's other running services to a planned change, for a rollback that stops them all.
func showRestarts(planned *port.Turn, reason string) {
	t := planned.Work.(*turn)
	t.restartOthers(reason)
	for i := range t.Changes {
		t.Changes[i].Reason, t.Changes[i].Services = t.reason(), t.serviceChanges()
	}
}

// takeCheckpoint leaves the containers stopped: each has an action that starts it.
func (t *turn) takeCheckpoint(ctx context.Context) error {
	if !t.HasCheckpoint || t.w.Checkpoint == nil {
		return nil
	}
	set, err := t.dataSet(ctx)
	if err != nil {
		return err
	}
	return t.w.Checkpoint(ctx, set)
}

// DataOf is a part of the port.ResourceType.
func (Reconciler) DataOf(ctx context.Context, _ *port.World, planned *port.Turn) (port.DataSet, bool, error) {
	t := planned.Work.(*turn)
	if t.Deferred != nil {
		return port.DataSet{Key: t.glyph.Key, IsTakenInStep: true}, len(t.From.Services) > 0, nil
	}
	if t.data.isEmpty() {
		return port.DataSet{Key: t.glyph.Key}, false, nil
	}
	set, err := t.dataSet(ctx)
	return set, t.HasCheckpoint, err
}

// plannedModel returns the project's configuration after the change, or nil if the journal is too old to have it.
func (t *turn) plannedModel() (*model, error) {
	if t.model != nil || t.To.Resolved.Blob == "" {
		return t.model, nil
	}
	text, err := t.To.Resolved.read(t.w)
	if err != nil {
		return nil, err
	}
	return parseModel(t.name, text, allProfiles)
}

// dataSet returns the data that the argument checkpoint names, or that chooseData has found.
func (t *turn) dataSet(ctx context.Context) (port.DataSet, error) {
	set := port.DataSet{Key: t.glyph.Key, Services: []string{checkpoint.ProjectPrefix + t.name}, IsTakenInStep: true}
	m, err := t.plannedModel()
	if err != nil || m == nil {
		return set, err
	}
	return t.dataFinder(m).complete(ctx, set)
}

func (t *turn) dataFinder(m *model) dataFinder {
	return dataFinder{client: t.client, change: &t.change, model: m, dataChoice: t.data, dirs: []string{t.args.dir, t.dir}}
}

// checkEarlierImages fails if a rollback cannot give a service the image that it had.
func checkEarlierImages(planned *port.Turn) error {
	t := planned.Work.(*turn)
	past, err := t.chooser.undoneActions()
	for _, name := range t.services() {
		if id := past.services[name].image.ID; id != "" && t.creates(name) && t.Actions[name].ImageID != id {
			return phrases.WithHint(fmt.Sprintf("the earlier image of %s, %s, is gone from this host, and came from no registry", name, images.ShortID(id)),
				"bring it with docker load, and roll back again")
		}
	}
	return err
}

// fetchImages pulls the images that a planned change lacks.
func fetchImages(ctx context.Context, w *port.World, planned *port.Turn) error {
	t := planned.Work.(*turn)
	return (&operator{client: client{w, t.name}, change: &t.change}).fetchImages(ctx)
}
