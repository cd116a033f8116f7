package compose

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/state"
)

// An undo has two parts. Halt removes the new services and restores the project's files. Undo brings the earlier containers
// back, after the older steps have restored the files of other glyphs, which those containers may mount.

// haltedSteps returns the ids of the journal steps whose files Halt, the first phase of an undo, has restored. Undo must
// not restore them again, because undoing another glyph may have written the same path since.
func haltedSteps(w *port.World) map[int64]bool {
	return host.Remember(&w.Host.Cache, "halted projects", func() map[int64]bool { return map[int64]bool{} })
}

// Halt is a part of the port.ResourceType.
func (Reconciler) Halt(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	done, err := changeOf(s)
	if err != nil {
		return err
	}
	return client{w, s.Resource}.halt(ctx, store, s, done)
}

func (c client) halt(ctx context.Context, store port.Store, s *state.Step, done *change) error {
	defer c.w.Forget()
	c.w.Forget()
	if haltedSteps(c.w)[s.ID] {
		return nil
	}
	if err := unlessNoDocker(c.removeNewServices(ctx, done)); err != nil {
		return err
	}
	if err := c.undoRestore(ctx, done); err != nil {
		return err
	}
	if err := c.restoreFiles(ctx, store, s, done); err != nil {
		return err
	}
	haltedSteps(c.w)[s.ID] = true
	return nil
}

// removeNewServices removes the services that a step added. If that is the whole project, it also removes the networks and
// tags, because an older step's undo may remove docker next.
func (c client) removeNewServices(ctx context.Context, done *change) error {
	added := slices.DeleteFunc(done.services(), func(name string) bool { return done.From.Services[name].exists() })
	if len(added) == 0 {
		return nil
	}
	o, err := c.reverse(ctx, done, added)
	if err != nil {
		return err
	}
	if len(done.From.Services) > 0 {
		o.To.Networks = o.From.Networks
		return o.takeDown(ctx)
	}
	if err := o.takeDown(ctx); err != nil {
		return err
	}
	return c.restoreImages(ctx, done)
}

func (c client) restoreFiles(ctx context.Context, store port.Store, s *state.Step, done *change) error {
	b := replace.NewBatch(c.w.Host, c.w.Blobs, port.KeeperFor(store, s), len(done.Files))
	defer b.Close()
	b.Around = c.w.Around
	var back []replace.Reversal
	var made []string
	for _, dir := range done.Parents {
		made = append(made, dir.Path)
	}
	for _, f := range done.Files {
		p := string(f.Path)
		if f.After.Type == host.Dir {
			made = append(made, p)
		}
		if f.IsShared {
			now, err := c.w.Host.Observe(b.Dirs, p, 0)
			if err != nil {
				return err
			}
			if now.Type != host.Absent && !now.SameContent(f.Before) && !now.SameContent(f.After) {
				s.Stays = port.JoinReasons(s.Stays, host.Quoted(p)+" stays, because a container has written it")
				continue
			}
		}
		back = append(back, replace.Reversal{Path: p, Before: f.Before.Whole(), After: f.After, Temp: replace.TempNameOf(p)})
	}
	slices.Sort(made)
	return b.UndoAll(ctx, back, made, nil)
}

// Undo implements port.Reconciler.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	done, err := changeOf(s)
	if err != nil {
		return err
	}
	c := client{w, s.Resource}
	if err := c.halt(ctx, store, s, done); err != nil || len(done.From.Services) == 0 {
		return err
	}
	defer w.Forget()
	o, err := c.reverse(ctx, done, done.services())
	if err != nil {
		return err
	}
	o.startFallenDependents(done.From)
	o.addFollowers()
	o.pinEarlierImages()
	undefined, err := o.chooseConfig(ctx)
	if err != nil {
		return err
	}
	redo := preparedRedos(w)[s.ID]
	if redo != nil {
		o.mayRefuse = done.newImages()
	}
	err = errors.Join(o.takeDown(ctx), o.bringUp(ctx))
	if err == nil && redo.isNeededAfter(o.failures) {
		return redo.run(ctx, store, o.failures[0])
	}
	if err := errors.Join(err, c.restoreImages(ctx, done)); err != nil {
		return err
	}
	return o.reportLeftovers(s, undefined)
}

// reportLeftovers records in a step how its undo has fallen short. It returns only a failure that a retry may mend.
func (o *operator) reportLeftovers(s *state.Step, undefined []string) error {
	add := func(text string) {
		if !strings.Contains(s.Stays, text) {
			s.Stays, s.NotRestored = port.JoinReasons(s.Stays, text), true
		}
	}
	for _, name := range undefined {
		add("the earlier container of " + name + " cannot be created again: no compose file defines it")
	}
	for _, name := range o.services() {
		if o.creates(name) && o.To.Services[name].Settings == nil {
			add(name + " is back as its compose files say; before, it ran with another configuration")
		}
	}
	for _, failure := range o.failures {
		down, ok := errors.AsType[*serviceError](failure)
		if !ok {
			return failure
		}
		text, _ := down.Diagnose()
		add("with its earlier image and files, " + text)
	}
	return nil
}

// reverse returns an operator that brings some services back to their state before a change, however far that change got.
func (c client) reverse(ctx context.Context, done *change, names []string) (*operator, error) {
	now, err := c.observe(ctx)
	if err != nil {
		return nil, err
	}
	for name, s := range done.To.withContainers(now).Services {
		now.Services[name] = s
	}
	now.Networks = maps.Clone(done.To.Networks)
	back := &change{From: now, To: done.From, Actions: map[string]*action{}}
	swapsPorts := slices.ContainsFunc(names, func(name string) bool { return done.Actions[name].FreesPort })
	for _, name := range names {
		back.restore(name, !slices.Equal(now.Services[name].ids(), done.From.Services[name].ids()))
		if a := back.Actions[name]; a != nil {
			a.FreesPort = swapsPorts
		}
	}
	if len(back.Actions) == 0 { // no container has stopped, so the step has not reached the changed networks
		for _, network := range back.changedNetworks() {
			now.Networks[network] = done.From.Networks[network]
		}
	}
	return &operator{client: c, change: back, isUndo: true}, nil
}

// restore plans the action that returns the named service to its earlier state, which an undo puts in c.To.
func (c *change) restore(name string, isReplaced bool) {
	now, earlier := c.From.Services[name], c.To.Services[name]
	switch {
	case !earlier.exists() && now.exists():
		c.act(name, verbRemove, "golem added it")
	case !earlier.exists():
	case isReplaced:
		c.act(name, verbRecreate, "back to its earlier configuration and image")
	case earlier.has(statusDown) && !earlier.has(statusUp):
		if now.has(statusUp) {
			c.act(name, verbStop, "it was stopped")
		}
	case now.has(statusDown) || now.first().StartedAt != earlier.first().StartedAt:
		c.act(name, verbRestart, "its earlier files come back")
	}
}

// pinEarlierImages gives each service that an undo creates its earlier image and anonymous volumes.
func (c *change) pinEarlierImages() {
	c.Tags = map[string]tagState{}
	for name, a := range c.Actions {
		earlier := c.To.Services[name]
		a.ImageID, a.earlier = earlier.first().ImageID, earlier.Containers
		if canBeTagged(earlier.Image) {
			c.Tags[earlier.Image] = tagState{}
		}
	}
}

// restoreImages undoes a change's effect on image tags, including the tags that keep old images for a rollback.
func (c client) restoreImages(ctx context.Context, done *change) error {
	for _, name := range slices.Sorted(maps.Keys(done.Tags)) {
		if err := c.images().SetTag(ctx, name, done.Tags[name].Before); err != nil {
			return err
		}
	}
	return c.images().HoldOnly(ctx, c.imageOwner(), done.From.Held.IDs())
}

// Stays is a part of the port.ResourceType.
func (Reconciler) Stays(s *state.Step, _ bool) string { return s.Stays }

// recoveredProjects has, in a plan, the projects as the recovery of a crashed run will leave them.
func recoveredProjects(w *port.World) map[string]project {
	return port.Remember(w, "recovered projects", func() map[string]project { return map[string]project{} })
}

// Foresee implements port.Reconciler.
func (Reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	done, err := changeOf(s)
	if err != nil {
		return err
	}
	for _, dir := range done.Parents {
		w.SetPlanned(dir.Path, host.Nothing())
	}
	for _, f := range done.Files {
		w.SetPlanned(string(f.Path), f.Before)
	}
	if done.From.Services == nil {
		done.From.Services = map[string]service{}
	}
	recoveredProjects(w)[s.Resource] = done.From
	return nil
}
