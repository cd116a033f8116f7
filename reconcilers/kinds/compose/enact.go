package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/reconcilers/system/images"
	"golem/reconcilers/system/systemd"
	"golem/state"
)

// Capture implements port.Reconciler. For an undo or rollback, it saves in the journal the `source` directory, and the
// current content of each file that golem is about to change or starts to manage.
func (Reconciler) Capture(_ context.Context, w *port.World, store port.Store, turns []*port.Turn) error {
	t := turns[0].Work.(*turn)
	if err := errors.Join(t.From.Resolved.store(store), t.To.Resolved.store(store)); err != nil {
		return err
	}
	for p, n := range t.To.Copies {
		if err := w.StoreNode(store, p, n); err != nil {
			return err
		}
	}
	paths := map[host.Bytes]bool{}
	for _, f := range t.To.Files {
		paths[f.Path] = true
	}
	for _, f := range t.left.Files {
		delete(paths, f.Path)
		if err := w.StoreNode(store, string(f.Path), f.Original); err != nil { // the saved .env may have gained manual edits
			return err
		}
	}
	for _, f := range t.Files {
		paths[f.Path] = true
	}
	for _, p := range slices.Sorted(maps.Keys(paths)) {
		if err := w.StoreNode(store, string(p), t.seen[string(p)]); err != nil {
			return err
		}
	}
	if dir := fetch.Local(w, t.glyph); dir != "" && len(t.Set) > 0 {
		return port.StoreLocal(store, dir, fetch.Checksum(t.glyph.Attrs))
	}
	return nil
}

// Enact implements port.Reconciler.
func (Reconciler) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	defer w.Forget()
	t := turns[0].Work.(*turn)
	o := &operator{client: client{w, t.name}, change: &t.change}
	delete(haltedSteps(w), t.Step.ID)
	if err := o.fetchImages(ctx); err != nil {
		return 0, err // nothing has changed yet, so a retry is harmless
	}
	if err := t.apply(ctx, o, store); err != nil {
		return 0, err
	}
	return -1, nil
}

// A finalError is not retried, because each attempt and its undo would interrupt the services again.
type finalError struct {
	error
	// isKeepable is true if containers have changed, and the step's record describes them.
	isKeepable bool
}

// isKeepable reports whether a project's step has failed in a way that lets on_exhaust = "keep" count the step as done.
func isKeepable(failure error) bool {
	final, ok := errors.AsType[*finalError](failure)
	return ok && final.isKeepable
}

func (e *finalError) Unwrap() error { return e.error }

// Retryable returns false.
func (*finalError) Retryable() bool { return false }

// apply changes the files, and then the containers. Its errors are finalErrors.
func (t *turn) apply(ctx context.Context, o *operator, store port.Store) error {
	if err := t.prepareHost(ctx, o, store); err != nil {
		return &finalError{error: err}
	}
	if len(t.To.Services) > 0 {
		if err := o.changeContainers(ctx); err != nil {
			return t.explainFailure(ctx, o, err)
		}
	}
	err := o.moveTags(ctx)
	if err == nil {
		err = o.recordResult(ctx, t.Step, t.left.Held)
	}
	if err != nil {
		return &finalError{error: err}
	}
	return nil
}

// prepareHost does all that comes before the services change.
func (t *turn) prepareHost(ctx context.Context, o *operator, store port.Store) error {
	if t.removesUnit() {
		if err := systemd.Change(ctx, o.w, "stop", unitName(t.name)); err != nil {
			return err
		}
	}
	if len(t.To.Services) == 0 { // the containers may need their files to stop
		if err := o.takeDown(ctx); err != nil {
			return err
		}
	}
	if err := o.writeFiles(ctx, port.KeeperFor(store, t.Step)); err != nil || len(t.To.Services) == 0 {
		return err
	}
	for _, phase := range []func(context.Context) error{o.build, t.restoreData, t.takeCheckpoint} {
		if err := phase(ctx); err != nil {
			return err
		}
	}
	return nil
}

// changeContainers performs the actions, and waits until the services are up.
func (o *operator) changeContainers(ctx context.Context) error {
	if err := o.takeDown(ctx); err != nil {
		return err
	}
	return o.bringUp(ctx)
}

// explainFailure turns a failure of changeContainers into a finalError. It also records how far the change got, in case the
// leaf keeps its changes.
func (t *turn) explainFailure(ctx context.Context, o *operator, err error) error {
	if t.w.RollsBack && len(t.newImages()) > 0 && errors.As(err, new(*serviceError)) {
		err = phrases.WrapWithHint(err, "if the newer image has migrated the data, "+t.wayBack(t.name))
	}
	if ctx.Err() != nil || t.Step.After == nil {
		return &finalError{error: err}
	}
	var observeErr error
	if o.now, observeErr = o.observe(ctx); observeErr == nil { // without docker's answer, the step can only be undone
		t.Step.After.After = host.Encode(o.result(t.left.Held))
	}
	return &finalError{err, observeErr == nil}
}

// writeFiles applies the changes of files. Removals come first, because a file and a directory may take each other's place.
func (o *operator) writeFiles(ctx context.Context, keep replace.Keeper) error {
	b := replace.NewBatch(o.w.Host, o.w.Blobs, keep, len(o.Files))
	defer b.Close()
	var removals, writes []*replace.Replacement
	for _, f := range o.Files {
		r := replace.Replacement{Path: string(f.Path), From: f.Before, To: f.After, Temp: replace.TempNameOf(string(f.Path))}
		changesType := f.Before.Type != host.Absent && (f.Before.Type == host.Dir) != (f.After.Type == host.Dir)
		if f.After.Type == host.Absent || changesType {
			removals = append(removals, &replace.Replacement{Path: r.Path, From: r.From, To: host.Nothing(), Temp: r.Temp, MayStay: f.removesDirectory()})
			r.From = host.Nothing()
		}
		if f.After.Type != host.Absent {
			writes = append(writes, &r)
		}
	}
	slices.Reverse(removals)
	if _, err := b.Run(ctx, removals); err != nil || len(writes) == 0 {
		return err
	}
	writes[0].Parents = o.Parents
	_, err := b.Run(ctx, writes)
	return err
}

// recordResult stores the new containers in the project's journal record. It also tags their images, to keep them for a
// rollback. held has the images of the earlier versions.
func (o *operator) recordResult(ctx context.Context, s *state.Step, held images.History) error {
	if s.After == nil {
		return unlessNoDocker(o.images().Release(ctx, o.imageOwner(), o.From.imageIDs()))
	}
	if len(o.Actions) == 0 {
		o.now = o.From
	}
	left := o.result(held)
	s.After.After = host.Encode(left)
	if slices.Equal(left.Held.IDs(), held.IDs()) && !o.changesImages() {
		return nil
	}
	return o.images().HoldOnly(ctx, o.imageOwner(), slices.Concat(left.Held.IDs(), o.untaggedImages()))
}

// result returns the project with the containers in o.now. A service that the change did not get to keeps its earlier
// definition, and its action is left for the next run.
func (o *operator) result(held images.History) project {
	left := o.To.withContainers(o.now)
	left.Held, left.Unfinished = held.With(o.From.imageIDs()).With(left.imageIDs()), maps.Clone(o.To.Unfinished)
	for _, name := range o.services(verbRestart, verbRecreate) {
		before, now := o.From.Services[name], o.now.Services[name]
		if !now.exists() || now.first().ID != before.first().ID || now.first().StartedAt != before.first().StartedAt {
			continue
		}
		if left.Unfinished == nil {
			left.Unfinished = map[string]verb{}
		}
		left.Services[name], left.Unfinished[name] = before, o.Actions[name].Verb
	}
	return left
}

// changesImages reports whether any service builds an image, or starts or stops using an image. An old image may then
// become unused or untagged.
func (c *change) changesImages() bool {
	return slices.ContainsFunc(c.services(verbStart, verbRecreate, verbRemove), func(name string) bool {
		return c.Actions[name].ImageID != c.Actions[name].Replaced.ID || c.Actions[name].Build
	})
}

// untaggedImages lists the images that lose their name in the change. Its undo gives the name back.
func (c *change) untaggedImages() (ids []string) {
	for _, tag := range c.Tags {
		if tag.Before != tag.After {
			ids = append(ids, tag.Before)
		}
	}
	return ids
}

// fetchImages pulls the missing images. It first adds tags to the current images, so that they remain available for an
// undo.
func (o *operator) fetchImages(ctx context.Context) error {
	if o.changesImages() {
		if err := o.images().Hold(ctx, o.imageOwner(), slices.Concat(o.From.imageIDs(), o.untaggedImages())); err != nil {
			return err
		}
	}
	return o.pull(ctx, nil)
}

// pull pulls the images that the actions lack, except some.
func (o *operator) pull(ctx context.Context, except []string) error {
	pulled := append(except, "")
	for _, name := range o.services() {
		for _, image := range append([]string{o.Actions[name].Pull}, o.Actions[name].HookPulls...) {
			if slices.Contains(pulled, image) {
				continue
			}
			if err := o.images().Pull(ctx, image, o.To.Services[name].Platform); err != nil {
				return err
			}
			pulled = append(pulled, image)
		}
	}
	return nil
}

// stopsServices reports whether a planned change is that of a project, and interrupts any of its services.
func stopsServices(planned *port.Turn) bool {
	t, isProject := planned.Work.(*turn)
	return isProject && planned.Step != nil && len(t.services(verbRestart, verbStop, verbRecreate, verbRemove)) > 0
}

// pullAhead pulls the images for a planned change that comes later in the leaf, so that a wrong tag there fails the leaf
// before the current change stops anything. It leaves the images that both need to the current change.
func pullAhead(ctx context.Context, w *port.World, current, later *port.Turn) error {
	t, isProject := later.Work.(*turn)
	if !isProject || later.Step == nil {
		return nil
	}
	var own []string
	for _, a := range current.Work.(*turn).Actions {
		own = append(own, a.Pull)
	}
	return (&operator{client: client{w, t.name}, change: &t.change}).pull(ctx, own)
}

func (o *operator) build(ctx context.Context) error {
	names := slices.DeleteFunc(o.services(), func(name string) bool { return !o.Actions[name].Build })
	if len(names) == 0 {
		return nil
	}
	if err := o.compose(ctx, append([]string{"build", "--force-rm"}, names...)...); err != nil {
		return fmt.Errorf("build %s: %w", phrases.AndList(names), err)
	}
	return nil
}

// moveTags points each image tag, like "nginx:1", at the image id that the plan chose.
func (o *operator) moveTags(ctx context.Context) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(o.Tags)) {
		errs = append(errs, o.setTag(ctx, name, o.Tags[name].After))
	}
	return errors.Join(errs...)
}
