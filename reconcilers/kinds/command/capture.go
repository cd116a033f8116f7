package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// This file journals the changes of commands that have `capture`. Such a command runs on a copy of the host before its
// journal entry is written, because the entry must list the changes to undo.

// captureFiles determines which files a planned run or undo of a command changes, running the command on a copy of the
// host if necessary. It stores the content needed to revert those changes.
func captureFiles(ctx context.Context, w *port.World, store port.Store, t *port.Turn) error {
	work, ok := t.Work.(*single.Work[State])
	if !ok {
		return nil
	}
	was, err := earlierChanges(w, t.Step.Before, work.Change.To)
	if err != nil {
		return err
	}
	c := &work.Change
	declared := len(t.Set) > 0 || c.To.way == triggering
	if t.Acts {
		if err := saveCreated(w, store, t, c); err != nil {
			return err
		}
	}
	before := c.From
	before.Rerun = declared && buildsOnEarlierRun(c)
	c.To.was = was
	switch {
	case t.Acts && c.To.back != nil:
		before.Held, err = captureUndo(w, store, t, c.To, was)
	case t.Acts && c.To.runs && isLive(c.Glyph):
		before.Baseline, err = capture.TakeBaseline(ctx, w.Host)
		c.To.baseline, c.To.turn = before.Baseline, t
		t.Step.After.Layers[0].Inverse = nil // clear the undo data, or the previous run's changes would pass for this run's
		if err == nil && was != nil {
			was.DpkgWorked, err = dpkgWorkedSince(w.Host, was)
		}
	case t.Acts && c.To.runs && captures(c.Glyph):
		before.Held, err = captureRun(ctx, w, store, t, c, was)
	case was != nil && declared:
		t.Step.After.Layers[0].Inverse = t.Step.Before.Layers[0].Inverse
	}
	c.To.step = before.Held
	if t.Acts {
		t.Step.Inverse = host.Encode(before)
	}
	return err
}

// buildsOnEarlierRun reports whether a change runs the command on top of an earlier run's result, which must be kept.
func buildsOnEarlierRun(c *change) bool {
	if c.To.isOverFound {
		return true
	}
	switch c.To.way {
	case rerunning:
		return c.From.Ran != ""
	case repairing:
		return skipsUndo(c.Glyph)
	}
	return c.To.way == triggering
}

// captureUndo records and returns the changes that golem will make to undo a command, or to restore its earlier version.
func captureUndo(w *port.World, store port.Store, t *port.Turn, s State, was *Held) (*Held, error) {
	step := &Held{Stopped: s.stops, Data: dataOf(s.back), Units: s.actions, DpkgWorked: s.packages != nil, Regenerated: s.back.StaleFiles()}
	step.Generated = s.generated
	undone := s.undoes
	if s.way != restoring {
		undone = []*Held{was}
	}
	for _, h := range slices.Backward(undone) {
		step.Libraries, step.Parameters = step.Libraries || h.Libraries, append(step.Parameters, reverseParameters(h.Parameters)...)
		step.Packages = composePackages(step.Packages, reversePackages(h.Packages))
	}
	var err error
	if s.way == restoring {
		err = recordSet(w, store, t, was, changeset.Compose(w.Host, w.Blobs, was.paths(), s.back.Paths), step, nil)
	} else {
		err = s.back.Bequeath(w, store, t)
		changeset.Disinherit(w, t, ownerOf(t.Resource))
	}
	if err != nil {
		return nil, err
	}
	t.Touches = append(t.Touches, changeset.Names(s.back.Paths)...)
	list, err := changeset.KeepBack(w, store, s.back)
	step.Paths = list
	return step, err
}

// recordSet stores the combined file changes of all of a command's runs in the journal, for a later undo. It also merges the
// unit and package changes of the earlier runs (was) and of this run (step). The last argument is for capture = "live":
// it has this run's changes alone, which could not be journaled in advance.
func recordSet(w *port.World, store port.Store, t *port.Turn, was *Held, all []changeset.Path, step, last *Held) error {
	if was == nil {
		was = &Held{Since: cmp.Or(step.Since, fileTimeNow())}
	}
	held := Held{
		Libraries: step.Libraries || was.Libraries, Data: step.Data, Since: was.Since, Last: last, DpkgWorked: was.DpkgWorked,
		Units: composeActions(was.Units, step.Units), Parameters: slices.Concat(was.Parameters, step.Parameters),
		Packages: composePackages(was.Packages, step.Packages), Kernel: was.Kernel.Then(step.Kernel),
		Regenerated: slices.Compact(slices.Sorted(slices.Values(slices.Concat(was.Regenerated, step.Regenerated)))),
	}
	others, err := otherSets(w, t.Resource)
	if err != nil {
		return err
	}
	all = withParents(w, all)
	changeset.Sort(all)
	if err := changeset.Rebase(w, store, t, was.paths(), all, others); err != nil {
		return err
	}
	changeset.Stamp(all, was.paths(), others)
	if err := changeset.Keep(w, store, all); err != nil {
		return err
	}
	if held.Paths, err = changeset.Record(store, all); err != nil {
		return err
	}
	t.Step.After.Layers[0].Inverse = host.Encode(held)
	changeset.Disinherit(w, t, ownerOf(t.Resource))
	return nil
}

// fileTimeNow returns a lower bound, in nanoseconds, for the timestamp of any file that is created after this call.
func fileTimeNow() int64 {
	const coarse = 50 * time.Millisecond // files get their times from a clock that lags
	return time.Now().Add(-coarse).UnixNano()
}

// captureRun runs a command on a copy of the host, unless it already ran during planning, and returns that run's changes.
func captureRun(ctx context.Context, w *port.World, store port.Store, t *port.Turn, c *change, was *Held) (step *Held, err error) {
	g := c.Glyph
	out := c.To.out
	if out == nil {
		if out, err = runOnOverlay(ctx, w, t.Resource, g, c.To, was); err != nil {
			return nil, err
		}
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, out.Close())
		}
	}()
	if err := checkOutcome(ctx, w, out, c.To.out != nil); err != nil {
		return nil, err
	}
	restoreOldKeys(out, c.To.oldKeys)
	set := out.Paths
	if c.To.way == repairing && was != nil {
		keepOwners(set, was)
		out.Held = changeset.Compose(w.Host, w.Blobs, was.paths(), set)
	}
	keepDeclaredMetadata(w, set)
	if step, err = stepOf(ctx, w, g, out, c.To.found); err != nil {
		return nil, err
	}
	if was != nil {
		if was.DpkgWorked, err = dpkgWorkedSince(w.Host, was); err != nil {
			return nil, err
		}
	}
	for _, p := range overwritten(w, set, was, c.To.found) {
		t.Displaces = slices.DeleteFunc(t.Displaces, func(k state.Kept) bool { return k.Path == string(p.path.Path) })
		t.Displaces = append(t.Displaces, port.KeptNote(string(p.path.Path), p.path.Before, p.reason))
	}
	if err := changeset.Keep(w, store, set); err != nil {
		return nil, err
	}
	if step.Paths, err = changeset.Record(store, out.Paths); err != nil {
		return nil, err
	}
	all, err := heldAfter(w, t.Resource, out)
	if err == nil {
		err = recordSet(w, store, t, was, all, step, nil)
	}
	c.To.out, c.To.turn = out, t
	t.Touches = append(t.Touches, changeset.Names(set)...)
	if t.Planned != nil { // the final report is built from the plan's entries, so add the systemctl calls there
		stopped, askErr := markRefusals(ctx, w, stopEffects(g.Key, step.Stopped))
		t.Planned.Units, err = slices.Concat(stopped, askedEffects(g, out.Actions)), cmp.Or(err, askErr)
	}
	return step, err
}

// stepOf returns the effects of one run of a command on packages, units and kernel parameters, without its files.
// The last argument, which may be nil, lists the directories with application data from the command's previous version.
func stepOf(ctx context.Context, w *port.World, g *scrolls.Glyph, out *capture.Outcome, found *changeset.Return) (step *Held, err error) {
	set := out.Paths
	step = &Held{Libraries: out.Libraries, Packages: out.Versions, ByHooks: out.ByHooks, Ran: true, Since: fileTimeNow()}
	if actsOnUnits(g) {
		step.Units = out.Actions
		if step.Parameters, err = newParameters(w, set); err != nil {
			return nil, err
		}
	}
	if found != nil {
		step.Data, step.Regenerated = dataOf(found), found.StaleFiles()
		step.Stopped, err = changeset.RunningUnits(ctx, w, changeset.RemovedUnits(w, set))
	}
	return step, err
}

// checkOutcome checks that a command's sandboxed changes can be applied to the host. It takes the necessary locks, which
// last until the Outcome is closed. If the user has already approved these changes, a failure is not retried, because
// a second run could produce other changes.
func checkOutcome(ctx context.Context, w *port.World, out *capture.Outcome, approved bool) error {
	if err := out.Hold(ctx, w.Host); err != nil && approved {
		return &PutError{err}
	} else if err != nil {
		return err
	}
	return managedElsewhere(w, out.Paths)
}

// heldAfter returns the file changes that a later undo of the command must revert, once the given Outcome is applied.
// It drops files that earlier runs created and that no longer exist. It adds files that another command created and this
// command wrote again, so that undoing the other command does not delete them.
func heldAfter(w *port.World, resource string, out *capture.Outcome) ([]changeset.Path, error) {
	changed, dirs := changeset.Index(out.Paths), w.Host.NewDirs()
	defer dirs.Close()
	var all []changeset.Path
	for _, p := range out.Held {
		there, err := changed[string(p.Path)] != nil || !p.Made(), error(nil)
		if !there {
			there, err = changeset.IsThere(w.Host, dirs, string(p.Path))
		}
		if err != nil {
			return nil, err
		}
		if _, isHooks := slices.BinarySearch(out.ByHooks, p.Path); there && !isHooks {
			all = append(all, p)
		}
	}
	others, err := otherSets(w, resource)
	taken := changeset.Index(out.Held)
	for _, o := range others {
		theirs := changeset.Index(o.Paths)
		for _, p := range out.Rewritten {
			if at := string(p.Path); theirs[at] != nil && taken[at] == nil && !changeset.IsAccounts(at) {
				all, taken[at] = append(all, p), &p
			}
		}
	}
	return all, err
}

// A backup is a changed path whose old content must be saved, because no undo would restore it.
type backup struct {
	path   *changeset.Path
	reason string
}

// overwritten returns the files to back up because a command's new version overwrites or removes them. These are files
// that others edited, application data like a database, and the configuration generated for that data. The last argument
// describes the previous version's files; if it is nil, nothing needs a backup.
func overwritten(w *port.World, changes []changeset.Path, was *Held, found *changeset.Return) []backup {
	if found == nil {
		return nil
	}
	own, data, reasons := changeset.Index(was.paths()), found.DataPaths(), map[string]string{}
	for _, k := range found.Backups() {
		reasons[k.Path] = k.Reason
	}
	var all []backup
	for i := range changes {
		p, at := &changes[i], string(changes[i].Path)
		isNewData := own[at] == nil && changeset.Within(at, data...) && !pathclass.IsCache(at)
		isOfTools := changeset.IsTable(at) || pathclass.IsPassing(at) || (pathclass.ToolWritten | pathclass.ToolOwned).Has(at)
		isOwn := own[at] != nil && own[at].Package == ""
		isOwnFile := isOwn && (!isOfTools || changeset.IsConfiguration(own[at])) // checked in addition to found.Edited, which omits files that other commands changed
		reason, mayBeOthers := reasons[at], slices.Contains(found.Edited, at) || isNewData || isOwnFile
		if reason == "" && mayBeOthers && changeset.Overwrites(w, own[at], p) {
			reason = "changed since the command ran, and overwritten by its new version"
		}
		if reason != "" && p.Before.Type != host.Absent && !p.Before.SameContent(p.After) {
			all = append(all, backup{p, reason})
		}
	}
	return all
}

// attended removes a command's timeout if a user is watching it at a terminal.
func attended(h *host.Host, c host.Command) host.Command {
	if h.Terminal != nil {
		c.Timeout = math.MaxInt64
	}
	return c
}

// runOnOverlay runs a glyph's command on a copy of the host. s.way decides whether the previous version is first undone in
// that copy.
func runOnOverlay(ctx context.Context, w *port.World, resource string, g *scrolls.Glyph, s State, was *Held) (*capture.Outcome, error) {
	c, err := commandOf(ctx, w, g, "run")
	if err != nil {
		return nil, err
	}
	args := argumentsOf(g.Attrs)
	o := capture.Options{
		Reach: args.reach, Only: args.captureDirs, Blobs: w.Blobs, Packages: true,
		Replaces: was.paths(), TakeOff: &changeset.Return{},
	}
	switch {
	case was == nil:
	case s.way == replacing:
		o.TakeOff = s.found
		o.Stopped, err = s.found.Running(ctx, w)
	case s.way == repairing:
		// To repair missing files, undo the command in the sandbox and run it afresh. Then apply only the changes that the
		// real host lacks.
		var rules changeset.Rules
		if rules, err = undoRules(w, resource, was, changeset.Plain); err == nil {
			o.TakeOff, err = changeset.Plan(w, was.paths(), rules)
		}
		o.Counts = repairs(w, g, was, s.found)
	}
	if err != nil {
		return nil, err
	}
	out, said, err := capture.Run(ctx, w.Host, attended(w.Host, c), o)
	failed, ran := errors.AsType[*host.CommandError](err)
	if over, ok := errors.AsType[*capture.FailedError](err); ok && ran {
		over.Err = retryIfSafe(g, len(args.reach) == 0, commandError(g, "run", c, said, failed))
		return nil, over
	}
	if err == nil && s.way == repairing && was != nil {
		out.Versions, out.Packages, out.Logged = nil, nil, nil // dpkg's database stays as it is
	}
	return out, err
}

// managedElsewhere returns an error if a command's change of a path contradicts another glyph's claim.
func managedElsewhere(w *port.World, paths []changeset.Path) error {
	for _, p := range paths {
		isDir := p.Before.Type == host.Dir || p.After.Type == host.Dir
		removesFile := p.Before.Type == host.File && p.After.Type != host.File
		for key, c := range claims.Each(w, string(p.Path)) {
			contradictsPresence := (c.Absent && !isDir) || (c.Exists && removesFile)
			if c.Content || contradictsPresence {
				return &capture.RefusedError{Why: fmt.Sprintf("it changes %s, which %s manages", host.Quoted(string(p.Path)), key)}
			}
		}
	}
	return nil
}

// keepDeclaredMetadata preserves the mode, owner and group that a file glyph has set on a file that the command rewrote.
func keepDeclaredMetadata(w *port.World, set []changeset.Path) {
	for i := range set {
		p := &set[i]
		if p.Before.Type != host.File || p.After.Type != host.File {
			continue
		}
		claim := claims.At(w, string(p.Path))
		if claim.Mode {
			p.After.Mode = p.Before.Mode
		}
		if claim.Owner {
			p.After.UID = p.Before.UID
		}
		if claim.Group {
			p.After.GID = p.Before.GID
		}
	}
}

// A PutError reports that a captured command's changes could not be applied to the host. The overlay is discarded, so
// another attempt has to run the command again.
type PutError struct{ Err error }

func (e *PutError) Error() string { return "put what it changed in place: " + e.Err.Error() }

func (e *PutError) Unwrap() error { return e.Err }

// Retryable returns false: only the next apply runs the command again.
func (*PutError) Retryable() bool { return false }
