package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// Enact undoes the previous version of a command if it was removed or replaced, and then runs the declared version.
func (c commands) Enact(ctx context.Context, w *port.World, store port.Store, m change) error {
	old, next := parts(m)
	if m.Undo {
		return c.undo(ctx, w, store, m, old, next)
	}
	undone, ranUndo := m.From.Undone, false
	canUndo := m.To.way != triggering && hasUndo(old) && mayHaveRun(m.From, old)
	if canUndo && isRemovedOrReplaced(old, next, m.To.way) {
		if err := run(ctx, w, old, "undo"); err != nil {
			return &StuckUndoError{old.Key, err}
		}
		undone, ranUndo = true, true
	}
	if m.To.out != nil {
		return putCaptured(ctx, w, store, m)
	}
	if m.To.baseline != nil {
		return runLive(ctx, w, store, m)
	}
	if m.To.back != nil {
		if err := undoFiles(ctx, w, store, m, ranUndo); err != nil {
			return err
		}
	}
	if m.To.Ran == "" || m.To.way == restoring {
		return nil
	}
	_, err := runAndCheck(ctx, w, next)
	left := m.To
	isFirstRun := m.From.Ran == "" && !undone
	meetsResult := isFirstRun && hasUndo(next) && saysThatResultExists(err)
	if meetsResult || errors.Is(err, unix.ENOENT) { // the result is not golem's, or the command did not start, so it needs no undo
		left = State{Undone: undone}
	}
	m.Step.Expect = host.Encode(left)
	if meetsResult {
		return &finalError{phrases.WrapWithHint(err, "its result seems to be there already, so golem has not run its undo; "+
			"give it creates or unless, to skip it then")}
	}
	if err != nil {
		return retryIfSafe(next, hasUndo(next) && !buildsOnEarlierRun(&m), err)
	}
	if err := restoreCreated(ctx, w, store, m.Step, m.To.restores); err != nil {
		return err
	}
	return noteResult(w, m)
}

// isRemovedOrReplaced reports whether a step removes a command, or replaces it with a version that runs something else.
func isRemovedOrReplaced(old, next *scrolls.Glyph, how way) bool {
	return next == nil || (runID(old) != runID(next) && how == replacing)
}

// putCaptured applies a captured command's file changes to the host, followed by its kernel parameters and systemctl calls.
func putCaptured(ctx context.Context, w *port.World, store port.Store, m change) error {
	out, step := m.To.out, m.To.step
	err := stopUnits(ctx, w, slices.Concat(step.Stopped, unitsWith(step.Units, "stop")))
	if err == nil {
		err = capture.Put(ctx, w.Host, w.Blobs, port.KeeperFor(store, m.Step), out.Paths)
	}
	if err == nil {
		err = out.WriteLogs(w.Host)
	}
	_ = out.Close() // the next run removes any leftovers of the overlay
	w.Host.ForgetNames()
	if err == nil {
		err = changeset.RegenerateUnwatched(ctx, w, port.KeeperFor(store, m.Step), step.Regenerated)
	}
	if err == nil && actsOnUnits(m.Glyph) {
		loadProfiles(ctx, w, step.paths())
		err = createRuntimeFiles(ctx, w, step.paths())
	}
	if err == nil {
		err = afterFiles(ctx, w, step, step.Parameters, step.Units, false)
	}
	if err != nil {
		return &PutError{err}
	}
	m.To.turn.Warnings = append(m.To.turn.Warnings, rpmWarnings(w.Host, m.Glyph, out)...)
	return checkGuards(ctx, w, m.Glyph)
}

// undoFiles reverts a command's recorded changes to files, packages and units, as planned. The last argument is true if the
// command's own `undo` program has just run, so that the files may differ from the plan.
func undoFiles(ctx context.Context, w *port.World, store port.Store, m change, ran bool) error {
	s := m.To
	unlockRPM, err := holdRPM(ctx, w, m.Step, s.back.Paths)
	if unlockRPM == nil {
		return err
	}
	defer unlockRPM()
	stops := s.allStops()
	if err := stopUnits(ctx, w, stops); err != nil {
		return err
	}
	var restored string
	if s.packages != nil {
		if restored, err = removePackages(ctx, w, store, m); err != nil {
			return err
		}
		if err := s.packages.unmask(ctx, w); err != nil {
			return err
		}
	}
	unlock, err := lockDpkg(ctx, w, s.back.Paths)
	if err != nil {
		return err
	}
	w.Forget()
	keep := port.KeeperFor(store, m.Step)
	if s.packages != nil {
		keep, err = withoutDpkgLists(keep), s.back.LeaveRewritten(w)
	}
	if err == nil {
		var done *changeset.Return
		if done, err = s.back.Finish(ctx, w, keep, nil, ran || len(stops) > 0 || s.packages != nil); err == nil {
			m.Step.Stays = port.JoinReasons(unplannedRemains(s.back, done), restored)
		}
	}
	unlock()
	unlockRPM()
	if err != nil {
		return err
	}
	if s.Ran != "" || len(s.actions) > 0 { // programs are about to start, so regenerate files now, not at the end of the run
		if err := changeset.RegenerateUnwatched(ctx, w, keep, s.step.Regenerated); err != nil {
			return err
		}
	}
	return afterFiles(ctx, w, s.step, s.step.Parameters, s.actions, true)
}

// unplannedRemains describes the paths that an undo planned to remove but kept, because a service saved its data there while
// stopping. It returns "" if there are none.
func unplannedRemains(planned, done *changeset.Return) string {
	if slices.Equal(planned.DataPaths(), done.DataPaths()) {
		return ""
	}
	reported := planned.Remains()
	left := slices.DeleteFunc(done.Remains(), func(text string) bool { return slices.Contains(reported, text) })
	for _, data := range done.KeptData() {
		left = slices.Insert(left, 0, "its data stays: "+data.Name)
	}
	return port.JoinReasons(left...)
}

// undoStep reverts the file and unit changes of one journaled operation, even an interrupted one. That operation either ran a
// command or undid it. If it ran the command, application data created since is moved to golem's backups.
func undoStep(ctx context.Context, w *port.World, store port.Store, m change) (err error) {
	held := m.To.Held
	if m.To.Baseline != nil {
		held, err = liveChanges(ctx, w, store, m.Step, m.To.Baseline)
	}
	if err != nil || held == nil {
		return err
	}
	if err := held.Paths.Open(w.Blobs); err != nil {
		return err
	}
	unlockRPM, err := holdRPM(ctx, w, m.Step, held.paths())
	if unlockRPM == nil {
		return err
	}
	defer unlockRPM()
	if held.DpkgWorked {
		if _, err := restoreDeleted(ctx, w, store, m.Step, func(string) bool { return true }); err != nil {
			return err
		}
	}
	rules, err := stepRules(w, held)
	if err != nil {
		return err
	}
	if held.Ran {
		rules.KeepTree = func(dir, reason string) error {
			_, err := port.KeepTree(w, store, m.Step, dir, reason)
			return err
		}
	}
	actions := reverseActions(slices.Concat(stops(held.Stopped), held.Units))
	if err := stopUnits(ctx, w, unitsWith(actions, "stop")); err != nil {
		return err
	}
	set, err := withStrays(w, held)
	if err != nil {
		return err
	}
	unlock, err := lockDpkg(ctx, w, set)
	if err != nil {
		return err
	}
	err = changeset.Undo(ctx, w, port.KeeperFor(store, m.Step), set, rules)
	unlock()
	unlockRPM()
	if err != nil {
		return err
	}
	if err := changeset.RegenerateUnwatched(ctx, w, port.KeeperFor(store, m.Step), held.Regenerated); err != nil {
		m.Step.Stays = port.JoinReasons(m.Step.Stays, err.Error()) // only report it: the same broken tool may have caused this rollback
	}
	if err := afterFiles(ctx, w, held, reverseParameters(held.Parameters), actions, true); err != nil {
		return err
	}
	stays, err := staysInKernel(ctx, w.Host, held.Kernel)
	if len(stays) > 0 {
		m.Step.Stays = port.JoinReasons(m.Step.Stays, stays[0])
	}
	return err
}

// stepRules returns the options for reverting the file changes of one journaled operation.
func stepRules(w *port.World, held *Held) (changeset.Rules, error) {
	rules := changeset.Rules{Mode: changeset.Plain}
	if held.Ran {
		rules = changeset.Rules{Mode: changeset.Evict, Explains: shippedFiles(w), BacksUpKeys: true}
	}
	err := held.leaveHookFiles(w.Host, &rules)
	return rules, err
}

// lockDpkg takes dpkg's locks if the changes include dpkg's status file.
func lockDpkg(ctx context.Context, w *port.World, changes []changeset.Path) (unlock func(), err error) {
	if !slices.ContainsFunc(changes, func(p changeset.Path) bool { return p.Path == dpkg.StatusFile }) {
		return func() {}, nil
	}
	return dpkg.Lock(ctx, w.Host)
}

// afterFiles activates the files that a step or its undo has changed. In this order, it refreshes the library cache,
// re-executes systemd, sets kernel parameters, and starts units.
func afterFiles(ctx context.Context, w *port.World, step *Held, parameters []Parameter, actions []capture.UnitAction, undoing bool) error {
	if step.Libraries {
		if err := changeset.Refresh(ctx, w.Host, w.Timeout); err != nil {
			return err
		}
	}
	if err := reexecSystemd(ctx, w, step.paths()); err != nil {
		return err
	}
	if err := setParameters(w.Host, parameters); err != nil {
		return err
	}
	if undoing {
		reloadProfiles(ctx, w, step.paths())
	}
	return startUnits(ctx, w, actions, undoing)
}

// A StuckUndoError reports that the `undo` of a command's earlier run fails. Every later apply will fail in the same way.
type StuckUndoError struct {
	Key scrolls.Key
	Err error
}

func (e *StuckUndoError) Error() string { return e.Err.Error() }

func (e *StuckUndoError) Unwrap() error { return e.Err }

// Hint explains how to replace or skip the failing undo.
func (e *StuckUndoError) Hint() string {
	return fmt.Sprintf("apply it once with an undo that works, and run as it was: that runs nothing; or let go of what it did: golem state forget %s", e.Key)
}

// undo rolls back a change of a command, even an interrupted one. It first undoes the new version, which may have run only
// partly. If the change had undone an old version, that version then runs again, unless its `creates`, `unless` or
// `onlyif` skips it. Last, the saved file in `creates` returns.
func (commands) undo(ctx context.Context, w *port.World, store port.Store, m change, old, next *scrolls.Glyph) error {
	runsUndo, saved := m.From.Ran != "" && hasUndo(next) && !m.To.Rerun, ownFiles(w, old, m.To.Saved)
	if m.To.Rerun {
		saved = nil
	}
	if runsUndo || len(saved) > 0 {
		if err := backUpCreated(w, store, m, cmp.Or(next, old)); err != nil {
			return err
		}
	}
	if runsUndo {
		if err := giveUp(ctx, m.Step, run(ctx, w, next, "undo"), "its undo ("+shownArgv(next, "undo")+")"); err != nil {
			return err
		}
	}
	if err := undoStep(ctx, w, store, m); err != nil {
		return err
	}
	err := rerunOld(ctx, w, m, old, next)
	if errors.As(err, new(*port.StandsError)) && m.Step.Status == state.Done {
		return err // the journal records that the old version stays undone
	}
	if err != nil {
		return giveUp(ctx, m.Step, err, "running the old version")
	}
	return giveUp(ctx, m.Step, restoreCreated(ctx, w, store, m.Step, saved), "restoring what it creates")
}

// giveUp returns err, except on the last attempt at an undo. Then it records the failure in s for the report and returns
// nil, so that a broken script cannot block the rollback forever.
func giveUp(ctx context.Context, s *state.Step, err error, script string) error {
	if err == nil || !s.IsLastAttempt || ctx.Err() != nil {
		return err
	}
	s.Stays, s.NotRestored = port.JoinReasons(s.Stays, script+" failed again, so golem gave that up"), true
	return nil
}

// RerunReplacesUndo reports whether the `undo` program of the glyph g, which may be nil, can replace the program saved in the
// journal entry s. It can if applying g runs the command again. It never can for a command with `capture`, because only
// the journal entry has the files to restore.
func RerunReplacesUndo(s *state.Step, g *scrolls.Glyph) bool {
	m, _, err := Reconciler.Inverse(s)
	if err != nil || g == nil || len(s.Glyphs) != 1 {
		return false
	}
	old, next := m.Parts()
	isCaptured := captures(old) || captures(next)
	runsAgain := m.To.Ran != runID(g) || m.To.Asks != ""
	return next != nil && !isCaptured && runsAgain
}

// rerunOld runs a command's old version again, when golem rolls back its removal or replacement.
func rerunOld(ctx context.Context, w *port.World, m change, old, next *scrolls.Glyph) error {
	wasReplaced := m.To.Ran != "" && !m.To.Rerun && m.To.Ran != m.From.Ran
	if !wasReplaced || !hasUndo(old) || captures(old) {
		return nil
	}
	if hasGuards(old) {
		said, err := askGuards(ctx, w, old)
		if err != nil || (said.unsure == "" && !said.runs) {
			return err
		}
	}
	err := run(ctx, w, old, "run")
	if err == nil || next != nil { // another attempt begins with the undo of the new version
		return retryIfSafe(old, next != nil && slices.Equal(argumentsOf(old.Attrs).undo, argumentsOf(next.Attrs).undo), err)
	}
	// The old version failed, perhaps because another part of the scroll removed a file or package that it needs.
	// Try to undo its partial work.
	_ = run(ctx, w, old, "undo")
	return &port.StandsError{Err: retryIfSafe(old, true, err)}
}

// Stays describes the effects of a step that cannot be undone, or returns "".
func (commands) Stays(m change, whole bool) string {
	_, next := parts(m)
	switch {
	case next == nil || m.From.Ran == "" || captures(next):
		return ""
	case m.To.Rerun:
		return fmt.Sprintf("on_change is %q, so its undo was not run: what this run of it did stays", cmp.Or(onChangeOf(next), onChangeRerun))
	case hasUndo(next):
		return ""
	case whole:
		return "it ran and has no undo: what it did stays"
	}
	return "it is not known whether it took effect: it was run, or was about to be, and has no undo"
}
