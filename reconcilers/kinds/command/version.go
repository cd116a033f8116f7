package command

import (
	"encoding/json"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
	"golem/state"
)

// This file decides how a command's new version treats the result of the previous version.

// A way is the strategy for moving from a command's previous version to the declared one.
type way int

const (
	// replacing undoes the old version, if there is one, and runs the new one.
	replacing way = iota
	// rerunning undoes nothing: the new version runs on the host as it is.
	rerunning
	// repairing runs the same version again.
	repairing
	// restoring runs nothing: a rollback takes the files of the earlier version from the journal.
	restoring
	// triggering runs the command again, without an undo, because a glyph in its `triggered_by` has changed.
	triggering
)

// The values of on_change.
const (
	onChangeReplace = "replace"
	onChangeRerun   = "rerun"
	onChangeKeep    = "keep"
)

// onChangeOf returns the written `on_change` of g, which may be nil.
func onChangeOf(g *scrolls.Glyph) string {
	if g == nil {
		return ""
	}
	return port.Str(g.Attrs, "on_change")
}

// skipsUndo reports whether g, which may be nil, has `on_change = "rerun"` or `"keep"`.
func skipsUndo(g *scrolls.Glyph) bool {
	return onChangeOf(g) == onChangeRerun || onChangeOf(g) == onChangeKeep
}

// onlyRecords reports whether a command's next version waits for a guard to ask, as with `on_change = "keep"`. A rollback
// mirrors the change that it undoes, unless it can restore the files of a captured command.
func onlyRecords(w *port.World, v view) bool {
	if len(w.TakenBack) == 0 {
		return onChangeOf(v.Glyph) == onChangeKeep
	}
	isKept := onChangeOf(v.Old) == onChangeKeep || wereOnlyRecorded(w.TakenBack, v.Resource)
	return isKept && len(stepsToUndo(w, v.Resource, v.Left.Ran, v.Glyph)) == 0
}

// wereOnlyRecorded reports whether some steps gave a command a new version, and ran none.
func wereOnlyRecorded(steps []*state.Step, resource string) (isRecorded bool) {
	ranIn := func(encoded json.RawMessage) string {
		var s State
		_ = json.Unmarshal(encoded, &s) // planning reports a damaged record
		return s.Ran
	}
	for _, s := range steps {
		if s.Sort != Sort || s.Resource != resource || s.Status != state.Done {
			continue
		}
		if s.Before == nil || s.After == nil || ranIn(s.Inverse) != ranIn(s.Expect) {
			return false
		}
		isRecorded = isRecorded || ranIn(s.Before.After) != ranIn(s.After.After)
	}
	return isRecorded
}

// keepsOld reports whether a command's next version, which may be nil, comes without an undo of the old version. In a rollback,
// the old version's `on_change` is enough, because undoing that version could delete application data.
func keepsOld(w *port.World, resource string, old, next *scrolls.Glyph) bool {
	if len(w.TakenBack) == 0 {
		return skipsUndo(next)
	}
	return skipsUndo(old) || onChangeOf(next) == onChangeRerun || wereOnlyRecorded(w.TakenBack, resource)
}

// wayOf chooses the strategy for moving a command to its declared version.
func wayOf(w *port.World, v view) way {
	switch {
	case v.Now.Ran == runID(v.Glyph):
		return repairing
	case len(stepsToUndo(w, v.Resource, v.Now.Ran, v.Glyph)) > 0:
		return restoring
	case keepsOld(w, v.Resource, v.Old, v.Glyph):
		return rerunning
	}
	return replacing
}

// describeVersionChange sets the target's reason and warnings, which explain whether the old version is undone before the new one runs.
func describeVersionChange(v view, old *scrolls.Glyph, to *target) {
	does := "runs " + phrase(v.Glyph)
	retired := isRetired(v.Request)
	switch ran := v.Now.Ran != "" && to.To.way != repairing; {
	case to.To.way == restoring:
		to.Effect, to.Reason, to.Irreversible = port.EffectRestore, "restores the files of "+phrase(v.Glyph)+" from the journal", nil
		to.Destroys = ran && !skipsUndo(v.Glyph) && !skipsUndo(old)
		if !ran && !retired { // the verb "restore" has the symbol of a removal
			to.Verb = "add"
		}
	case to.To.way == rerunning && ran:
		to.Reason = does + " on the host as it is; the old version is not undone"
	case retired && !hasUndo(old):
		to.Verb, to.Destroys, to.Reason = "replace", true, "undoes the old version first, then "+does
	case retired || (ran && hasUndo(old)):
		to.Verb, to.Destroys, to.Reason = "replace", true, undoesFirst(old)+does
		loss := "whatever the undo of the old version deletes is lost" + exceptCreated(old)
		if v.Glyph.Protect { // the error "Glyph is protected" quotes loss
			loss += `; on_change = "rerun" skips that undo`
		}
		to.Irreversible = append(to.Irreversible, loss)
	case ran && captures(v.Old):
		to.Verb, to.Destroys, to.Reason = "replace", true, does+" in place of what the version before changed"
	case ran:
		to.Reason = does
		to.Irreversible = append(to.Irreversible, "the version that ran has no undo: what it did stays")
	case v.Now.Asks != "" && runsOnCopy(v.Glyph) && to.To.way == repairing:
		to.Reason = v.Now.Asks
		to.AddNote(does + ", and puts in place only what is missing")
	case isDescribed(v.Glyph) && v.Old != nil && runID(v.Old) == runID(v.Glyph):
		to.Reason, to.VerboseReason = v.Now.Asks, does
	case isDescribed(v.Glyph):
		to.Reason = does
	case v.Now.Asks != "" && v.Old != nil:
		to.Reason = v.Now.Asks
		to.AddNote(does)
	case v.Now.Asks != "":
		to.Reason = does + ": " + v.Now.Asks
	default:
		to.Reason = does
	}
}

// isRetired reports whether an earlier change of the run undoes the command's old version.
func isRetired(r port.Request) bool {
	return r.Previous != nil && r.Previous.Retires && r.Previous.Acts
}

// exceptCreated returns the end of a sentence about what g's `undo` deletes.
func exceptCreated(g *scrolls.Glyph) string {
	if argumentsOf(g.Attrs).creates == "" {
		return ""
	}
	return ", except a file among the backups"
}

// judgeVersionChange adds to the plan of a run what may become of the previous version's result: a refusal, or its restore.
func judgeVersionChange(w *port.World, v view, to *target) (err error) {
	isNewVersion := isRetired(v.Request) || (v.Now.Ran != "" && to.To.way != repairing)
	isUndoneFirst := isNewVersion && to.To.way == replacing && hasUndo(v.Old)
	if creates := argumentsOf(v.Glyph.Attrs).creates; creates != "" && isNewVersion && !isUndoneFirst && !captures(v.Glyph) {
		there, err := exists(w.Host, creates)
		if err != nil {
			return err
		}
		if there {
			to.AddNote("it runs although " + shownCreates(v.Glyph) + " is there")
		}
	}
	switch {
	case w.RollsBack:
		err = planRestoreOfCreated(w, v, to, isUndoneFirst)
	case isNewVersion && v.Old != nil:
		to.To.harm, err = harmOfNewVersion(w, v.Old, v.Glyph)
	case v.Now.isDone:
		overruleGuards(v, to)
	}
	return err
}

// undoesFirst returns the plan's text "undoes the old version first (COMMAND), then ".
func undoesFirst(old *scrolls.Glyph) string {
	return "undoes the old version first (" + shownArgv(old, "undo") + "), then "
}

// stepsToUndo returns the recorded changes that a rollback must revert to return a command to its earlier version g,
// oldest first. The argument last is the runID of the current version. The result is nil if the journal lacks some of
// the changes, or if restoring files cannot undo them.
func stepsToUndo(w *port.World, resource, last string, g *scrolls.Glyph) []*Held {
	if !captures(g) {
		return nil
	}
	var all []*Held
	ran := runID(g)
	for _, s := range w.TakenBack {
		var before, after State
		if s.Sort != Sort || s.Resource != resource || s.Status != state.Done {
			continue
		}
		if json.Unmarshal(s.Inverse, &before) != nil || json.Unmarshal(s.Expect, &after) != nil {
			return nil // the entry is unreadable, so run the old version again instead of restoring its files
		}
		if before.Baseline != nil {
			before.Held = lastRun(s)
		}
		if before.Held == nil && before.Ran == after.Ran {
			continue // this entry changed only the journal, not the host
		}
		isRestorable := before.Held != nil && before.Ran == ran && !before.Held.DpkgWorked
		if !isRestorable || doesMoreThanFiles(s.Before) || doesMoreThanFiles(s.After) {
			return nil
		}
		all, ran = append(all, before.Held), after.Ran
	}
	keepsPackage := slices.ContainsFunc(all, func(step *Held) bool { return hasDeclaredPackage(w, step) })
	if ran != last || keepsPackage || !ownPackages(w, all) {
		return nil
	}
	return all
}

// ownPackages reports whether only the given runs of a command have changed packages, since the first of them did.
func ownPackages(w *port.World, steps []*Held) bool {
	return ownDpkgStatus(w, steps) && ownRPMDatabase(w, steps)
}

// ownDpkgStatus reports whether the given runs of a command account for every change to dpkg's status file, from their
// first change of that file until now.
func ownDpkgStatus(w *port.World, steps []*Held) bool {
	var last *Held
	var status host.Node
	for _, step := range steps {
		if step.Paths.Open(w.Blobs) != nil {
			return false
		}
		if p := changeset.Index(step.paths())[dpkg.StatusFile]; p != nil {
			if last != nil && !p.Before.SameContent(status) {
				return false
			}
			last, status = step, p.After
		}
	}
	worked, err := dpkgWorkedSince(w.Host, last)
	return err == nil && !worked
}

// doesMoreThanFiles reports whether rec's command has `undo` or `reach`, and so may have effects that golem did not record.
func doesMoreThanFiles(rec *state.Record) bool {
	return rec != nil && slices.ContainsFunc(rec.Layers, func(l state.Layer) bool {
		return hasUndo(l.Glyph) || len(argumentsOf(l.Glyph.Attrs).reach) > 0
	})
}

// planRestore plans how a rollback reverts the given runs of a command, to restore the files of an earlier version.
// held has the current version's changes, and may be nil. found.DataPaths lists the current version's application data, like a database directory.
func planRestore(w *port.World, v view, held *Held, steps []*Held, found *changeset.Return) (*changeset.Return, error) {
	rules, err := rulesFor(w, v.Resource, nil, changeset.Downgrade)
	if err != nil {
		return nil, err
	}
	own := changeset.Index(held.paths())
	rules.Data, rules.IsGivenUp = found.DataPaths(), func(at string) bool { return own[at] == nil }
	// A rollback that brings a triggered command back writes the command's sources anew. A result like a table of Postfix must not be older.
	rules.WritesAnew = held == nil && len(argumentsOf(v.Glyph.Attrs).triggeredBy) > 0
	var since []changeset.Path
	for _, step := range steps {
		since = changeset.Compose(w.Host, w.Blobs, since, step.paths())
		for _, dir := range step.Data {
			rules.Data = append(rules.Data, string(dir))
		}
	}
	return changeset.Plan(w, since, rules)
}

// repairs returns a filter for the file changes of a command that runs again to repair drift. The filter selects paths
// that are missing on the host. With a guard like `unless`, it also selects paths whose change somebody has reverted.
func repairs(w *port.World, g *scrolls.Glyph, held *Held, found *changeset.Return) func(string, host.Node) bool {
	own, guarded, data := changeset.Index(held.paths()), hasGuards(g), found.DataPaths()
	creates := argumentsOf(g.Attrs).creates
	missing := " " // the topmost directory that is missing
	return func(at string, before host.Node) bool {
		p, inData := own[at], changeset.Within(at, data...)
		if before.Type != host.Absent {
			isRepairable := guarded && p != nil && !inData
			return isRepairable && changeset.Undone(w, p, before)
		}
		if inData && changeset.IsState(at) && !changeset.Within(creates, at) {
			return false // the installed program has deleted its own state file, which needs no repair
		}
		if !host.Beneath(at, missing) && p != nil && p.Made() {
			missing = at
		}
		return guarded || changeset.Within(at, missing)
	}
}

// keepOwners sets the owner of each repaired path to the recorded one. In the copy of the host, the command created its
// accounts again, perhaps with different IDs.
func keepOwners(repaired []changeset.Path, held *Held) {
	own, differs := changeset.Index(held.paths()), false
	for i := range repaired {
		n, p := &repaired[i].After, own[string(repaired[i].Path)]
		isRecorded := p != nil && p.After.Type == n.Type
		if isRecorded && (p.After.UID != n.UID || p.After.GID != n.GID) {
			n.UID, n.GID, differs = p.After.UID, p.After.GID, true
		}
	}
	for i := 0; differs && i < len(repaired); i++ {
		repaired[i].Staged = nil // the directories from the copy of the host have the wrong owners, so do not rename them into place
	}
}
