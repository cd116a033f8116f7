package command

import (
	"context"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/uses"
	"golem/scrolls"
)

// A State describes whether a command has run and needs to run. The journal stores it as JSON, so the tags must not change.
type State struct {
	// Ran identifies the last run that has not been undone; see runID.
	Ran string `json:"ran,omitempty"`
	// The field Asks explains why the command must run, like "/x is not there". The field Rest explains why a command that
	// never ran is skipped, according to its argument `creates`, `unless` or `onlyif`.
	Asks string `json:"asks,omitempty"`
	Rest string `json:"rest,omitempty"`
	// Unsure names a check, "unless" or "onlyif", that cannot run because its program does not exist yet.
	Unsure string `json:"unsure,omitempty"`
	// Undone is true if the command was undone, and no other version has run since.
	Undone bool `json:"undone,omitempty"`
	// Original is the value that an undo restores, as printed by the glyph's `found` program before the command first ran.
	// It is nil if that program did not run. Only the journal's state from before golem (Record.Found) has it.
	Original *host.Bytes `json:"original,omitempty"`
	// Done identifies the version whose result `creates` or `unless` found on the host before golem ever ran the command.
	// Only Record.Found keeps it.
	Done string `json:"done,omitempty"`
	// Held lists the changes that one run or undo of a captured command made. It is only set in the journal's undo data.
	Held *Held `json:"held,omitempty"`
	// Rerun is true if the run builds on an earlier run's result, as with a trigger or on_change = "rerun". Its rollback skips
	// the `undo` program, which would also remove that result. It is only set in the journal's undo data.
	Rerun bool `json:"rerun,omitempty"`
	// Baseline is the host's state from before a command with `capture = "live"`. It is only set in the journal's undo data.
	Baseline *capture.Baseline `json:"baseline,omitempty"`

	// Saved has the files of `creates` from before an undo or a new version ran. It is only set in the journal's undo data.
	Saved []replace.PathNode `json:"saved,omitempty"`
	// Result is the hash of the first of those files after that run. Only the step's Record.After has it.
	Result string `json:"result,omitempty"`

	// isDone is true if `creates` or `unless` finds the result of the command, which has never run. It is not stored.
	isDone bool

	// The remaining fields describe a planned change. They are only set in the desired state, and are not stored.

	runs bool // the step runs or restores the declared version
	way  way
	harm *port.Harm // the reason to refuse the run, or nil
	// isOverFound is true if the command first runs on a result that the host had before golem.
	isOverFound bool
	// restores has the saved files that a rollback puts in place after the run.
	restores []replace.PathNode
	out      *capture.Outcome  // the changes to apply to the host
	back     *changeset.Return // the undo to carry out
	found    *changeset.Return // the planned undo of the previous version, or only its directories with application data
	undoes   []*Held           // the changes of the runs that a rollback undoes
	// givesUpEarlier is true if the changes of the earlier runs can no longer be undone, so that golem forgets them.
	givesUpEarlier bool
	// packages lists the packages for apt to remove. It is nil if the undo restores dpkg's files directly.
	packages *packageUndo
	// users maps a package that the undo removes to whatever still uses that package, like a cron job.
	users map[string][]uses.Use
	// generated lists the cryptographic keys and configuration files that an undo removes with their packages. If that undo
	// is rolled back, oldKeys has their saved content, by path.
	generated []host.Bytes
	oldKeys   map[string]host.Node
	// reboot is the message that asks for a reboot after an undo, or "" if none is needed.
	reboot string
	// actions are the systemctl calls that an undo makes, apart from stopping the units whose files it removes.
	actions []capture.UnitAction
	// The field step has the changes of this run or undo. The field was has the changes of all earlier runs.
	// The field turn is set for a run with `capture`, and baseline only with `capture = "live"`.
	step, was *Held
	turn      *port.Turn
	baseline  *capture.Baseline
	// stops lists the running units whose unit files are removed.
	stops []string
}

// A reconciler extends single.Reconciler with triggers and with the capture of changes.
type reconciler struct{ single.Reconciler[State] }

// Reconciler manages the glyphs of the kind "command".
var Reconciler = reconciler{single.New[State](&Kind, commands{})}

// Short names for the generic types of package single.
type (
	view   = single.View[State]
	target = single.Target[State]
	change = single.Change[State]
)

// commands implements single.Resource. Whether a command ran is known only from the journal. The host is inspected only
// by checks like `creates`, `unless` and `onlyif`.
type commands struct{ single.NoPreload }

func (commands) Name(g *scrolls.Glyph) string { return argumentsOf(g.Attrs).name }

// Look returns an empty state. A command's state depends on its glyph, so LookFor reads it.
func (commands) Look(context.Context, *port.World, string) (State, error) {
	return State{}, nil
}

// LookFor returns whether the command has run, and evaluates `creates`, `unless` and `onlyif`. It skips those checks for
// a changed command, which runs unless its `on_change` is "keep", and for a removed command, which is undone.
func (commands) LookFor(ctx context.Context, w *port.World, v view) (State, error) {
	now := State{Ran: v.Left.Ran, Undone: v.Left.Undone}
	isDeclared := len(v.Set) > 0
	ranThisVersion := isDeclared && now.Ran != "" && now.Ran == runID(v.Glyph)
	if runsOnCopy(v.Old) && ranThisVersion && !v.NoObserve {
		gone, err := missingOf(w, v)
		if err != nil || gone != "" {
			now.Asks = host.Quoted(gone) + " is gone"
			return now, err
		}
	}
	ranOtherVersion := now.Ran != "" && !ranThisVersion
	if !isDeclared || now.Undone || (ranOtherVersion && !onlyRecords(w, v)) {
		return now, nil
	}
	trustsRecord := v.NoObserve && v.Old != nil && Kind.CID(v.Old) == Kind.CID(v.Glyph)
	planSaidNoRun := now.Ran != "" && v.Planned != nil && !v.Planned.Acts // earlier changes of the run must not reverse that
	if trustsRecord || planSaidNoRun || !hasGuards(v.Glyph) {
		return now, nil
	}
	said, err := askGuards(ctx, w, v.Glyph)
	switch {
	case err != nil:
		return now, err
	case said.unsure != "":
		now.Unsure = said.unsure
	case said.runs:
		now.Asks = said.planText(v.Glyph)
	case said.isDone && hasNewSecretInput(w, v):
		now.isDone = true
	case now.Ran == "":
		now.Rest = said.planText(v.Glyph)
		now.isDone = said.isDone
	}
	return now, nil
}

// missingOf returns the first path that a captured command created and that no longer exists, or "".
func missingOf(w *port.World, v view) (string, error) {
	held, err := heldBy(w, v.Record)
	if err != nil || held == nil {
		return "", err
	}
	if worked, err := changeset.RPMWorkedSince(w, held.paths()); err != nil || worked {
		return "", err // a later transaction may have removed the files
	}
	rules, err := undoRules(w, v.Resource, held, changeset.Remove)
	if err != nil {
		return "", err
	}
	gone, err := changeset.Missing(w, held.paths(), rules)
	if len(gone) == 0 {
		return "", err
	}
	return gone[0], nil
}

// Show returns a command's state for the plan's JSON.
func (commands) Show(s State) map[string]any {
	if s.Ran == "" {
		return nil
	}
	shown := map[string]any{"ran": true}
	if s.out != nil {
		shown["paths"] = changeset.Names(s.out.Paths)
		if s.out.Packages != nil {
			shown["packages"], shown["package_changes"] = s.out.Packages, append([]capture.PackageChange{}, s.out.Versions...)
		}
	}
	return shown
}

// Want decides whether the command runs, based on `creates`, `unless` and `onlyif`, and on whether it changed since its last run.
func (commands) Want(ctx context.Context, w *port.World, v view) (target, error) {
	g, id, now := v.Glyph, runID(v.Glyph), v.Now
	original := v.Found.Original
	old := withOriginal(v.Old, original)
	to := target{
		To: State{Ran: id, runs: true, way: wayOf(w, v)}, Found: &State{Original: original, Done: v.Found.Done},
		Effect: "run", RunsPrograms: true, ReadsChanges: true, SawBeyond: hasGuards(g),
	}
	lacksOriginal := usesOriginal(g) && original == nil
	if lacksOriginal && (v.Left.Undone || mayHaveRun(v.Left, v.Old)) {
		to.Irreversible = append(to.Irreversible, unknownOriginal)
	}
	if v.Old != nil && Kind.CID(v.Old) != Kind.CID(g) && !v.NoDiff {
		withGuards := !isDescribed(g)
		to.Diff = port.Unified([]byte(argumentsText(v.Old, withGuards)), []byte(argumentsText(g, withGuards)))
	}
	switch {
	case to.To.way == restoring:
		describeVersionChange(v, old, &to)
		return to, nil
	case now.Rest != "":
		to.To, to.Effect, to.Reason = now, port.EffectRecord, "not run: "+now.Rest
		if v.First() && now.isDone && !w.RollsBack { // a rollback may find the result of golem's own earlier run
			to.Found.Done = id
		}
		return to, nil
	case now.Ran != "" && now.Ran != id && now.Asks == "" && now.Unsure == "" && onlyRecords(w, v):
		to.To, to.Record, to.Effect, to.Reason = now, &State{Ran: id}, port.EffectRecord, `on_change is "keep", so this version runs only when a guard asks`
		if v.Found.Done == now.Ran {
			to.Found.Done = id
		}
		return to, nil
	case now.Ran == id && now.Asks == "" && now.Unsure == "":
		changed := changedAttrs(v.Old, g, "undo", "found", "creates", "unless", "onlyif", "capture", "reach", "units")
		to.To, to.Reason = now, changed+"; it is not run again"
		if v.Renamed() {
			to.Reason = "was " + string(v.Record.Layers[0].Key) + "; it is not run again"
		}
		return to, nil
	}
	describeVersionChange(v, old, &to)
	if err := judgeVersionChange(w, v, &to); err != nil {
		return to, err
	}
	hasSecret := port.Secret(g) || (v.Old != nil && port.Secret(v.Old))
	lacksDiff := !v.NoDiff && (to.Diff == "" || hasSecret)
	if changed := changedAttrs(v.Old, g, "run", "stdin", "env", "user", "dir"); lacksDiff && changed != "" {
		to.AddNote(changed)
	}
	if v.Old == nil && !port.Secret(g) && !v.NoDiff {
		to.Diff = port.Unified(nil, []byte(stdinText(g)))
	}
	args := argumentsOf(g.Attrs)
	needs := map[string]string{"dir": args.dir, "run": args.run[0]}
	if now.Unsure != "" {
		needs[now.Unsure] = args.argv(now.Unsure)[0]
	}
	if err := passwd.CheckOrder(w, g, "user", args.user, needs); err != nil {
		return to, err
	}
	to.Missing = missing(ctx, w, g, "run")
	if to.Missing == nil && len(args.found) > 0 {
		to.Missing = missing(ctx, w, g, "found")
	}
	replacesRun := !now.Undone && now.Ran != "" && to.To.way == replacing
	if replacesRun && hasUndo(old) && to.Missing == nil {
		if err := missing(ctx, w, old, "undo"); err != nil {
			to.Missing = &StuckUndoError{g.Key, fmt.Errorf("undo the version that ran: %w", err)}
		}
	}
	if now.Unsure != "" {
		to.AddNote(unsureText(g, now.Unsure))
		to.Missing = missing(ctx, w, g, now.Unsure)
	}
	isRepair := now.Ran == id && now.Asks != "" && hasGuards(g)
	if isRepair && hasOlderCopy(g) {
		to.FollowsSource, to.Reason = true, "this golem is newer than its copy"
	}
	if isRepair && len(w.TakenBack) > 0 && len(args.triggeredBy) > 0 { // the guards have seen the version that goes
		to.AddNote("apply asks again")
	}
	if captures(g) {
		return captured(w, v, to)
	}
	if IsHandler(g) {
		to.Irreversible = append(to.Irreversible, "a rollback runs it again once its files are restored; a destroy does not")
	} else if !hasUndo(g) && hasCheckpoint(ctx, w, g) {
		to.AddNote(undoneWithData)
	} else if !hasUndo(g) {
		to.Irreversible = append(to.Irreversible, "it has no undo, so what it does stays")
	}
	return to, nil
}

// Undeclare decides whether to undo or only forget a command that was removed from the scroll.
func (commands) Undeclare(ctx context.Context, w *port.World, v view) (target, error) {
	g, ran := withOriginal(v.Glyph, v.Found.Original), v.Now.Ran != ""
	held, err := heldBy(w, v.Record)
	if err != nil {
		return target{}, err
	}
	switch {
	case v.Retires && keepsOld(w, v.Resource, g, nil):
		return target{Forget: true}, nil
	case held != nil && !hasUndo(g):
		return target{To: State{Undone: true}, Effect: port.EffectRestore}, nil
	case !mayHaveRun(v.Now, g):
		return target{Forget: true, Reason: "golem did not run it"}, nil
	case held == nil && onlyRepaired(v):
		return target{Forget: true, Reason: "it was like this before golem, which only repaired it; left as it is"}, nil
	case !hasUndo(g) && hasUndo(v.Glyph):
		return target{Forget: true, Reason: "golem no longer manages it", Irreversible: []string{unknownOriginal + ": what it did stays"}}, nil
	case !hasUndo(g) && !ran:
		return target{Forget: true, Reason: "a trigger may have run it, and it has no undo"}, nil
	case !hasUndo(g):
		const stays = "it has no undo, so what it did stays"
		return target{Forget: true, Reason: "golem no longer manages it", Irreversible: []string{stays}}, nil
	}
	to := target{To: State{Undone: true}, Effect: "undo", RunsPrograms: true, Reason: "runs its undo: " + shownArgv(g, "undo")}
	if err := missing(ctx, w, g, "undo"); err != nil { // fail only this command's part of the scroll, not the whole plan
		to.Missing = &port.UnavailableError{Keys: []scrolls.Key{g.Key}, Err: &StuckUndoError{g.Key, fmt.Errorf("undo %s: %w", g.Key, err)}}
	}
	if !ran {
		to.Reason += "; a trigger may have run it"
	}
	return to, nil
}

// onlyRepaired reports whether golem ran a command only to restore a result that the host had before golem. The command's
// `undo` would take that result away.
func onlyRepaired(v view) bool {
	isSameVersion := v.Found.Done != "" && v.Found.Done == v.Now.Ran
	return isSameVersion && !v.Retires && len(argumentsOf(v.Glyph.Attrs).triggeredBy) == 0
}

// mayHaveRun reports whether golem may have run a glyph's command. It is always true for a command with `triggered_by`,
// because the State does not record runs that another glyph's change caused.
func mayHaveRun(s State, g *scrolls.Glyph) bool {
	return s.Ran != "" || (g != nil && len(argumentsOf(g.Attrs).triggeredBy) > 0)
}

// hasUndo reports whether g, which may be nil, has an `undo` argument.
func hasUndo(g *scrolls.Glyph) bool { return g != nil && len(argumentsOf(g.Attrs).undo) > 0 }
