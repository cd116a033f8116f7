package readback

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Look checks the steps of one undo.
//
// It reads each step right after that step's undo, because the undo of an older step may rightly change the same thing
// again: a package takes a restored file along. Only the scroll's own undo scripts have unrecorded effects, so the Look
// also notices if one of them writes an undone file again.
type Look struct {
	// Restored, if set, is told of each file that has got its earlier content together with an earlier modification time.
	Restored func(s *state.Step, path string, mtime int64)

	w         *port.World
	hasScript func(*scrolls.Glyph) bool
	undone    map[string]undoneFile // by path
}

// An undoneFile is a file or link that a step had written, and that the undo has removed or replaced.
type undoneFile struct {
	step    *state.Step
	written host.Node
}

// NewLook returns the Look for one undo. hasScript reports whether a glyph's undo runs a script of the scroll.
func NewLook(w *port.World, hasScript func(*scrolls.Glyph) bool) *Look {
	return &Look{w: w, hasScript: hasScript, undone: map[string]undoneFile{}}
}

// Step reads back a step that has been undone.
func (l *Look) Step(ctx context.Context, rec port.Reconciler, s *state.Step) error {
	return l.read(ctx, rec.ReadBack, &port.Reading{Step: s})
}

// Turn reads back an applied turn of a removal or a rollback.
func (l *Look) Turn(ctx context.Context, rec port.Reconciler, t *port.Turn) error {
	return l.read(ctx, rec.ReadBack, &port.Reading{Step: t.Step, Turn: t})
}

// Halted reads back the part of a step that Halt has undone.
func (l *Look) Halted(ctx context.Context, t *port.ResourceType, s *state.Step) error {
	if t.Undoing.ReadHalted == nil {
		return nil
	}
	return l.read(ctx, t.Undoing.ReadHalted, &port.Reading{Step: s})
}

func (l *Look) read(ctx context.Context, readBack func(context.Context, *port.World, *port.Reading) error, r *port.Reading) error {
	if r.Step.Stays != "" { // the report names what stays
		return nil
	}
	r.ReadPath = l.readPath
	err := errors.Join(readBack(ctx, l.w, r), r.Err)
	switch {
	case len(r.Leftovers) > 0:
		return &LeftError{r.Leftovers}
	case err == nil || Failed(err) || ctx.Err() != nil:
		return err
	}
	return &UnreadError{err}
}

// AroundScript calls undo, which undoes and reads back s. If that runs an undo script, AroundScript returns an error for
// each other step whose undone file the script has written again.
func (l *Look) AroundScript(s *state.Step, undo func()) map[*state.Step]error {
	if len(l.undone) == 0 || !l.runsScript(s) {
		undo()
		return nil
	}
	l.takeRewritten() // by the undo of another step, which has recorded that state
	undo()
	return l.takeRewritten()
}

func (l *Look) runsScript(s *state.Step) bool {
	return slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool {
		return (part.Old != nil && l.hasScript(part.Old)) || (part.New != nil && l.hasScript(part.New))
	})
}

// takeRewritten forgets the undone files that are back or unreadable, and returns an error for the step of each.
func (l *Look) takeRewritten() map[*state.Step]error {
	dirs := l.w.Host.NewDirs()
	defer dirs.Close()
	failures := map[*state.Step]error{}
	for _, path := range slices.Sorted(maps.Keys(l.undone)) {
		f := l.undone[path]
		now, err := dirs.Look(path)
		isBack := false
		if err == nil {
			isBack, err = hasContent(l.w.Host, dirs, path, now, f.written)
		}
		switch {
		case err != nil:
			failures[f.step] = &UnreadError{err}
		case isBack:
			failures[f.step] = &LeftError{[]string{host.Quoted(path) + " is there again: the `undo` of a command has written it"}}
		default:
			continue
		}
		delete(l.undone, path)
	}
	return failures
}

// readPath returns how a path still has the state from, which the undo of s should have changed to to; or "".
func (l *Look) readPath(s *state.Step, path string, from, to host.Node) (how string, err error) {
	delete(l.undone, path)
	if how, err = unchangedPath(l.w, path, from, to); how != "" || err != nil || from.SameContent(to) {
		return how, err
	}
	if l.Restored != nil && to.Type == host.File && to.Mtime != 0 {
		l.Restored(s, path, to.Mtime)
	}
	isRepair := slices.ContainsFunc(s.Glyphs, func(part state.StepGlyph) bool { return part.Op == state.Repair })
	isDistinct := from.Type == host.Link || (from.Type == host.File && from.Size > 0)
	if isDistinct && !isRepair { // the host had a repair's content before the run, too
		l.undone[path] = undoneFile{s, host.Node{Type: from.Type, Size: from.Size, Hash: from.Hash, Target: from.Target}}
	}
	return "", nil
}
