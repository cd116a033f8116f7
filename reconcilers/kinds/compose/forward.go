package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A new image may migrate the data so that the earlier image refuses it. If that image does not come up in an undo, golem
// applies the step again (docs/design/containers.md). The step was never journaled as undone, so a recovery after a crash starts over.

// A Redo can apply a project's step again after its undo.
type Redo struct {
	client
	step *state.Step
	done *change
	note redoNote
	// others are the other steps that are undone with the project's.
	others []*state.Step
}

// A redoNote holds what an undo destroys of the new version. The journal stores it before the undo begins.
type redoNote struct {
	// Paths has the project's changed files, the files of other glyphs that it reads, and the directories above them.
	Paths map[string]host.Node `json:"paths"`
	// Steps are the ids of the steps that wrote those files of other glyphs, or moved a checkout that the project reads.
	Steps      []int64                `json:"steps,omitempty"`
	Containers map[string][]container `json:"containers"`
	// WasWorking is true if no service of the new version showed a fault.
	WasWorking bool `json:"working,omitempty"`
}

// A RedoneError means that an undo has ended with the project's new version, because the earlier image did not come up.
type RedoneError struct {
	// Steps stay applied: the project's own, and those that it needs.
	Steps []*state.Step

	cause, forwardErr error // the failures of the earlier version, and of the new one, if any
	hint              string
}

func (e *RedoneError) Error() string {
	text, _ := e.Diagnose()
	return text
}

// Diagnose returns the error's summary, and the output of the earlier image; see host.Diagnose.
func (e *RedoneError) Diagnose() (string, []host.Diagnostic) {
	cause, found := host.Diagnose(e.cause)
	text := "golem started the new version again, because with the earlier image " + cause
	if e.forwardErr != nil {
		cause, _ = host.Diagnose(e.forwardErr)
		text += ". The new version does not work either: " + cause
	}
	return text, found
}

// Hint names the way back to the earlier version.
func (e *RedoneError) Hint() string { return e.hint }

// Retryable returns false.
func (*RedoneError) Retryable() bool { return false }

// wayBack tells how to return to an earlier image that refuses the project's present data.
func (c *change) wayBack(project string) string {
	if c.HasCheckpoint {
		return "the earlier image needs its earlier data: golem rollback --data restores both"
	}
	return "the earlier image needs its earlier data: restore a backup from before the update, as with `golem-restic restore SNAPSHOT " +
		backupItemName(project) + "`, and then run `golem rollback`"
}

// preparedRedos returns the Redo of each step that is being undone, by the step's id.
func preparedRedos(w *port.World) map[int64]*Redo {
	return host.Remember(&w.Host.Cache, "prepared redos", func() map[int64]*Redo { return map[int64]*Redo{} })
}

// PrepareRedo saves a project's new version, before any of the given steps is undone. Undo then uses the result. PrepareRedo
// returns nil if s is not the first step of a project, or has given no service another image.
func PrepareRedo(ctx context.Context, w *port.World, store port.Store, s *state.Step, all []*state.Step) (*Redo, error) {
	isFirst := s.Sort == Sort && all[slices.IndexFunc(all, func(other *state.Step) bool { return isOnSameProject(s, other) })] == s
	if !isFirst || s.After == nil || len(s.Expect) == 0 || !w.Host.Booted {
		return nil, nil
	}
	delete(preparedRedos(w), s.ID)
	done, err := changeOf(s)
	if err != nil || len(done.newImages()) == 0 {
		return nil, err
	}
	r := &Redo{client: client{w, s.Resource}, step: s, done: done}
	r.others = slices.DeleteFunc(slices.Clone(all), func(other *state.Step) bool { return other == s })
	text, err := store.UndoNote(s.ID)
	if err != nil {
		return nil, err
	}
	if text != "" {
		err = json.Unmarshal([]byte(text), &r.note)
	} else {
		err = r.saveNewVersion(ctx, store)
	}
	if err != nil || r.note.Containers == nil {
		return nil, err
	}
	preparedRedos(w)[s.ID] = r
	return r, nil
}

func isOnSameProject(a, b *state.Step) bool { return a.Sort == b.Sort && a.Resource == b.Resource }

// saveNewVersion fills r.note and stores it, if any container has had a new image.
func (r *Redo) saveNewVersion(ctx context.Context, store port.Store) error {
	r.w.Forget()
	defer r.w.Forget()
	now, err := r.observe(ctx)
	if err != nil {
		return err
	}
	hasNewImage := slices.ContainsFunc(r.done.newImages(), func(name string) bool {
		return slices.ContainsFunc(now.Services[name].Containers, func(c container) bool { return c.ImageID != r.done.Actions[name].Replaced.ID })
	})
	if !hasNewImage {
		return nil
	}
	r.note = redoNote{Paths: map[string]host.Node{}, Containers: map[string][]container{}, WasWorking: true}
	for _, name := range r.done.starting() {
		s := r.done.To.Services[name].with(now.Services[name].Containers)
		isFailing := !s.exists() || s.has(statusDown) || slices.ContainsFunc(s.Containers, func(c container) bool { return c.IsFailing })
		r.note.WasWorking = r.note.WasWorking && !isFailing
		if !slices.Equal(s.ids(), r.done.From.Services[name].ids()) {
			r.note.Containers[name] = s.Containers
		}
	}
	if err := r.saveFiles(store); err != nil {
		return err
	}
	if err := r.images().Hold(ctx, r.imageOwner(), now.imageIDs()); err != nil { // the undo may take a build's only name
		return err
	}
	return store.NoteUndo(r.step.ID, string(host.Encode(r.note)))
}

// Awaits reports whether a step must be undone after the project's, because the step created a network or a tree that only
// the new version uses. Unlike a file, neither could be created again.
func (r *Redo) Awaits(s *state.Step) bool {
	if s.Before != nil || s.After == nil {
		return false
	}
	uses := func(p project) bool {
		if s.Sort != networkSort {
			return s.Sort != port.PathSort && slices.Contains(inputSorts, s.Sort) && p.reads(s.Resource)
		}
		return slices.ContainsFunc(p.names(), func(name string) bool {
			return slices.Contains(p.Services[name].Networks, strings.TrimPrefix(s.Resource, "docker:"))
		})
	}
	return uses(r.done.To) && !uses(r.done.From)
}

// isNeededAfter reports whether the failures of an undo call for the new version. They do not if a retry may mend them, or if
// the service was failing before the step and the new version is no better. r may be nil.
func (r *Redo) isNeededAfter(failures []error) bool {
	isNeeded := false
	for _, failure := range failures {
		down, ok := errors.AsType[*serviceError](failure)
		if r == nil || !ok {
			return false
		}
		wasFailing := slices.ContainsFunc(r.done.From.Services[down.service].Containers, func(c container) bool { return c.IsFailing })
		isNeeded = isNeeded || !wasFailing || r.note.WasWorking
	}
	return isNeeded
}

// run brings the new version back, and returns a RedoneError. The new version stays even if it does not come up, since only
// that version can finish its migration. After any other error, the undo is tried again.
func (r *Redo) run(ctx context.Context, store port.Store, cause error) error {
	defer r.w.Host.Doing("starting the new version again, because the earlier image does not come up")()
	delete(haltedSteps(r.w), r.step.ID)
	r.w.Forget()
	if err := r.redoCheckouts(ctx, store); err != nil {
		return err
	}
	o, err := r.newOperator(ctx, store)
	if err != nil {
		return err
	}
	if err := o.writeFiles(ctx, port.KeeperFor(store, r.step)); err != nil {
		return err
	}
	r.w.Forget()
	if _, err := o.chooseConfig(ctx); err != nil {
		return err
	}
	redone := &RedoneError{Steps: r.steps(), cause: cause, hint: r.done.wayBack(r.name), forwardErr: o.changeContainers(ctx)}
	if o.now, err = o.observe(ctx); err != nil {
		return err
	}
	if err := cmp.Or(o.moveTags(ctx), o.recordResult(ctx, r.step, r.done.From.Held)); err != nil {
		return err
	}
	return redone
}

// steps lists the steps that stay applied with the new version.
func (r *Redo) steps() []*state.Step {
	needed := slices.DeleteFunc(slices.Clone(r.others), func(s *state.Step) bool {
		return !slices.Contains(r.note.Steps, s.ID) && !isOnSameProject(r.step, s) && !r.Awaits(s)
	})
	return append(needed, r.step)
}

// newOperator returns an operator that takes the project from its undone state to the new version.
func (r *Redo) newOperator(ctx context.Context, store port.Store) (*operator, error) {
	now, err := r.observe(ctx)
	if err != nil {
		return nil, err
	}
	_, recorded, err := readRecord(r.step.After)
	if err != nil {
		return nil, err
	}
	again := &change{From: r.done.From.withContainers(now), To: r.done.To, Actions: map[string]*action{}, Tags: map[string]tagState{}}
	again.To.Files = recorded.Files
	for name, tag := range r.done.Tags {
		again.Tags[name] = tagState{After: tag.After} // the undo has moved the tags
	}
	for name, first := range r.done.Actions {
		v := first.Verb
		switch {
		case v == verbRemove && !now.Services[name].exists():
			continue
		case r.done.creates(name):
			v = verbRecreate
		}
		a := again.act(name, v, "the earlier image does not come up")
		a.earlier, a.Replaced, a.FreesPort = r.note.Containers[name], first.Replaced, first.FreesPort
		a.ImageID = cmp.Or(service{Containers: a.earlier}.first().ImageID, first.ImageID)
	}
	again.startFallenDependents(r.done.From)
	again.Files, err = r.fileChanges(store)
	return &operator{client: r.client, change: again}, err
}
