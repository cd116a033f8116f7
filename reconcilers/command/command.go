package command

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/port"
	"golem/reconcilers/single"
	"golem/scrolls"
)

// A State is what golem knows of a command. The journal holds it as JSON: the names in the tags
// must stay.
type State struct {
	// Ran identifies the run that golem did last and has not undone; see runID.
	Ran string `json:"ran,omitempty"`
	// Asks says why a guard wants it to run, and Rest why none does, if it never ran.
	Asks string `json:"asks,omitempty"`
	Rest string `json:"rest,omitempty"`
	// Unsure is the guard that cannot be asked, because the program that it runs is not there yet.
	Unsure string `json:"unsure,omitempty"`
	// Undone says that its undo ran, and that no other version did after it.
	Undone bool `json:"undone,omitempty"`
	// Original is what `found` said before the command first ran; nil if it was not asked. Only a
	// record's found state has it.
	Original *host.Bytes `json:"original,omitempty"`
	// Held is what a step of a captured command changes. Only a step's inverse has it.
	Held *Held `json:"held,omitempty"`

	out  *capture.Outcome // what is to be put in place
	back *capture.Return  // the way back that is to be gone
	// stops are the units that run and whose files go.
	stops []string
}

// A reconciler keeps commands. Unlike other single things, they have triggers.
type reconciler struct{ single.Reconciler[State] }

// Reconciler keeps commands.
var Reconciler = reconciler{single.New[State](&Kind, commands{})}

// These are the types of the package single, for commands.
type (
	view   = single.View[State]
	target = single.Target[State]
	change = single.Change[State]
)

// commands runs commands and undoes them. Only the guards can tell from the host whether a
// command is needed; that golem ran it is on record.
type commands struct{}

func (commands) Name(g *scrolls.Glyph) string { return port.Str(g.Attrs, "name") }

// Preload refuses commands if the host is only a file tree.
func (commands) Preload(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	if w.Host.Booted {
		return nil, nil
	}
	var mistakes []port.Mistake
	for _, g := range glyphs {
		mistakes = append(mistakes, port.Mistake{Glyph: g, Problem: scrolls.Problem{
			Summary: "Needs a live host", Detail: "A command runs on a host that is up, and this is a file tree.",
		}})
	}
	return mistakes, nil
}

// Look knows nothing of a command: what there is to see depends on the glyph, and LookFor
// looks.
func (commands) Look(context.Context, *port.World, string) (State, error) {
	return State{}, nil
}

// LookFor asks the guards if their answer matters. A command that changed runs whatever they
// say, and one that goes is undone.
func (commands) LookFor(ctx context.Context, w *port.World, v view) (State, error) {
	now := State{Ran: v.Left.Ran, Undone: v.Left.Undone}
	if captures(v.Old) && len(v.Set) > 0 && !v.NoObserve && now.Ran != "" && now.Ran == runID(v.Glyph) {
		held, err := heldBy(w, v.Record)
		if err != nil {
			return now, err
		}
		gone, err := missingOf(w.Host, held)
		if err != nil || gone != "" {
			now.Asks = host.Quoted(gone) + " is gone"
			return now, err
		}
	}
	declared := len(v.Set) > 0 && (!v.NoObserve || v.Old == nil || Kind.CID(v.Old) != Kind.CID(v.Glyph))
	if !declared || now.Undone || now.Ran != "" && now.Ran != runID(v.Glyph) || !hasGuards(v.Glyph) {
		return now, nil
	}
	said, err := askGuards(ctx, w, v.Glyph)
	switch {
	case err != nil:
		return now, err
	case said.unsure != "":
		now.Unsure = said.unsure
	case said.runs:
		now.Asks = said.why
	case now.Ran == "":
		now.Rest = said.why
	}
	return now, nil
}

// Show returns what a plan's JSON says of a command.
func (commands) Show(s State) map[string]any {
	if s.Ran == "" {
		return nil
	}
	shown := map[string]any{"ran": true}
	if s.out != nil {
		shown["paths"] = names(s.out.Paths)
		if s.out.Packages != nil {
			shown["packages"] = s.out.Packages
		}
	}
	return shown
}

// Want decides whether the command runs. That depends on what its guards said, and on what
// golem ran last.
func (commands) Want(ctx context.Context, w *port.World, v view) (target, error) {
	g, id, now := v.Glyph, runID(v.Glyph), v.Now
	original := v.Found.Original
	old := withOriginal(v.Old, original)
	to := target{
		To: State{Ran: id}, Effect: "run", RunsPrograms: true, ReadsChanges: true, SawBeyond: hasGuards(g), Found: &State{Original: original},
	}
	if usesOriginal(g) && original == nil && (v.Left.Undone || mayHaveRun(v.Left, v.Old)) {
		to.Irreversible = append(to.Irreversible, unknownOriginal)
	}
	if v.Old != nil && Kind.CID(v.Old) != Kind.CID(g) && !v.NoDiff {
		to.Diff = port.Unified([]byte(spelled(v.Old)), []byte(spelled(g)))
	}
	does := "runs " + phrase(g)
	switch {
	case now.Rest != "":
		to.To, to.Effect, to.Reason = now, port.EffectRecord, "not run: "+now.Rest
		return to, nil
	case now.Ran == id && now.Asks == "" && now.Unsure == "":
		to.To, to.Reason = now, port.AndList(changedAttrs(v.Old, g))+"; it is not run again"
		if v.Renamed() {
			to.Reason = "was " + string(v.Record.Layers[0].Key) + "; it is not run again"
		}
		return to, nil
	case now.Ran == id || now.Ran == "":
		to.Reason = does
		if v.Previous != nil && v.Previous.Retires {
			to.Reason = undoesFirst(old) + does
		} else if now.Asks != "" && v.Old != nil {
			to.Reason = now.Asks
			to.AddNote(does)
		} else if now.Asks != "" {
			to.Reason += ": " + now.Asks
		}
	case hasUndo(old):
		to.Reason = undoesFirst(old) + does
	case captures(v.Old):
		to.Reason = does + " in place of what the version before changed"
	default:
		to.Reason = does
		to.Irreversible = append(to.Irreversible, "the version that ran has no undo: what it did stays")
	}
	needs := map[string]string{"dir": port.Str(g.Attrs, "dir"), "run": port.Strings(g.Attrs, "run")[0]}
	if now.Unsure != "" {
		needs[now.Unsure] = port.Strings(g.Attrs, now.Unsure)[0]
	}
	if err := passwd.CheckOrder(w, g, "user", port.Str(g.Attrs, "user"), needs); err != nil {
		return to, err
	}
	to.Missing = missing(ctx, w, g, "run")
	if to.Missing == nil && len(port.Strings(g.Attrs, "found")) > 0 {
		to.Missing = missing(ctx, w, g, "found")
	}
	if hasUndo(old) && !now.Undone && now.Ran != "" && now.Ran != id && to.Missing == nil {
		if err := missing(ctx, w, old, "undo"); err != nil {
			to.Missing = &StuckUndoError{g.Key, fmt.Errorf("undo the version that ran: %w", err)}
		}
	}
	if now.Unsure != "" {
		to.AddNote("apply decides whether it is needed, by running `" + now.Unsure + "`")
		to.Missing = missing(ctx, w, g, now.Unsure)
	}
	if captures(g) {
		return captured(w, v, to)
	}
	if !hasUndo(g) {
		to.Irreversible = append(to.Irreversible, "it has no undo, so what it does stays")
	}
	return to, nil
}

// Settle says of a command that would not run now that its guards are asked again when its turn comes: what stands
// before it may change their answer.
func (commands) Settle(w *port.World, v view, to target, _ *target) (target, error) {
	if len(v.Set) > 0 && v.Now.Rest != "" && w.AfterChanges {
		to.Reason = "not run: " + v.Now.Rest + "; apply asks again, because what comes before it may change that"
		if !hasUndo(v.Glyph) && !captures(v.Glyph) {
			to.Irreversible = []string{"if it runs then, what it does stays, because it has no undo"}
		}
	}
	return to, nil
}

// undoesFirst says that a version is undone before the next one runs.
func undoesFirst(old *scrolls.Glyph) string {
	return "undoes the old version first (" + shownArgv(old, "undo") + "), then "
}

// Undeclare works out what becomes of a command that the scroll no longer declares.
func (commands) Undeclare(ctx context.Context, w *port.World, v view) (target, error) {
	g, ran := withOriginal(v.Glyph, v.Found.Original), v.Now.Ran != ""
	held, err := heldBy(w, v.Record)
	if err != nil {
		return target{}, err
	}
	var stops []string
	if held != nil {
		stops = unitsToStop(ctx, w, held)
	}
	switch {
	case held != nil && !hasUndo(g):
		return target{To: State{Undone: true, stops: stops}, Effect: port.EffectRestore, Reason: givesBack(held)}, nil
	case !mayHaveRun(v.Now, g):
		return target{Forget: true, Reason: "golem did not run it"}, nil
	case !hasUndo(g) && hasUndo(v.Glyph):
		return target{Forget: true, Reason: "golem no longer manages it", Irreversible: []string{unknownOriginal + ": what it did stays"}}, nil
	case !hasUndo(g) && !ran:
		return target{Forget: true, Reason: "a trigger may have run it, and it has no undo"}, nil
	case !hasUndo(g):
		const stays = "it has no undo, so what it did stays"
		return target{Forget: true, Reason: "golem no longer manages it", Irreversible: []string{stays}}, nil
	}
	to := target{To: State{Undone: true, stops: stops}, Effect: "undo", RunsPrograms: true, Reason: "runs its undo: " + shownArgv(g, "undo")}
	if held != nil {
		to.Reason += "; then " + givesBack(held)
	}
	if err := missing(ctx, w, g, "undo"); err != nil { // only this leaf is held up
		to.Missing = &port.UnavailableError{Keys: []scrolls.Key{g.Key}, Err: &StuckUndoError{g.Key, fmt.Errorf("undo %s: %w", g.Key, err)}}
	}
	if !ran {
		to.Reason += "; a trigger may have run it"
	}
	return to, nil
}

// mayHaveRun says whether golem may have run a glyph's command. A run of its own is on record;
// one that a trigger caused is not.
func mayHaveRun(s State, g *scrolls.Glyph) bool {
	return s.Ran != "" || g != nil && len(port.Strings(g.Attrs, "triggered_by")) > 0
}

// hasUndo says whether a glyph has an undo; there may be no glyph.
func hasUndo(g *scrolls.Glyph) bool { return g != nil && len(port.Strings(g.Attrs, "undo")) > 0 }

// Enact undoes what ran before, if that is no longer what is declared, and runs what is.
func (c commands) Enact(ctx context.Context, w *port.World, store port.Store, m change) error {
	old, next := parts(m)
	if m.Undo {
		return c.undo(ctx, w, store, m, old, next)
	}
	undone, ranUndo := m.From.Undone, false
	if old != nil && hasUndo(old) && mayHaveRun(m.From, old) && (next == nil || runID(old) != runID(next)) {
		if err := run(ctx, w, old, "undo"); err != nil {
			return &StuckUndoError{old.Key, err}
		}
		undone, ranUndo = true, true
	}
	if m.To.out != nil {
		return putCaptured(ctx, w, store, m, next)
	}
	if m.To.back != nil {
		if err := goBack(ctx, w, store, m, ranUndo); err != nil {
			return err
		}
	}
	if m.To.Ran == "" {
		return nil
	}
	err := runAndCheck(ctx, w, next)
	left := m.To
	if errors.Is(err, unix.ENOENT) { // it did not start: there is nothing to undo of it
		left = State{Undone: undone}
	}
	m.Step.Expect = host.Encode(left)
	return err
}

// A StuckUndoError says that the undo of an earlier run fails. It will fail again on every try.
type StuckUndoError struct {
	Key scrolls.Key
	Err error
}

func (e *StuckUndoError) Error() string { return e.Err.Error() }

func (e *StuckUndoError) Unwrap() error { return e.Err }

// Hint says how to get past it.
func (e *StuckUndoError) Hint() string {
	return fmt.Sprintf("apply it once with an undo that works, and run as it was: that runs nothing; or let go of what it did: golem state forget %s", e.Key)
}

// undo undoes a step, however far it came. It undoes what the step ran or was about to run.
// Then it runs again what the step had undone, unless the guards say that this is not needed.
func (commands) undo(ctx context.Context, w *port.World, store port.Store, m change, old, next *scrolls.Glyph) error {
	if m.From.Ran != "" && hasUndo(next) {
		if err := run(ctx, w, next, "undo"); err != nil {
			return err
		}
	}
	if err := giveBack(ctx, w, store, m.Step, m.To.Held); err != nil {
		return err
	}
	if m.To.Ran == "" || m.To.Ran == m.From.Ran || !hasUndo(old) || captures(old) {
		return nil
	}
	if hasGuards(old) {
		said, err := askGuards(ctx, w, old)
		if err != nil || said.unsure == "" && !said.runs {
			return err
		}
	}
	err := run(ctx, w, old, "run")
	if err == nil || next != nil {
		return err
	}
	// What it needs may have gone with another leaf. Half a run is undone again, as far as that can be.
	_ = run(ctx, w, old, "undo")
	return &port.StandsError{Err: err}
}

// Stays says what cannot be undone of a step.
func (commands) Stays(m change, whole bool) string {
	_, next := parts(m)
	switch {
	case next == nil || m.From.Ran == "" || hasUndo(next) || captures(next):
		return ""
	case whole:
		return "it ran and has no undo: what it did stays"
	}
	return "it is not known whether it took effect: it was run, or was about to be, and has no undo"
}

// Foretell says what the trigger of a command will do.
func (reconciler) Foretell(_ *port.World, g *scrolls.Glyph, _, _ string) (*port.UnitEffect, error) {
	var more []string
	if len(port.Strings(g.Attrs, "onlyif")) > 0 {
		more = append(more, "if its `onlyif` succeeds then")
	}
	if !hasUndo(g) {
		more = append(more, "cannot be undone")
	}
	return &port.UnitEffect{Do: "run", Reason: strings.Join(more, "; ")}, nil
}

// Fire runs a command because something that it is triggered by has changed. It runs the version
// in force. If a rollback fires the trigger, that is the version from before.
func (reconciler) Fire(ctx context.Context, w *port.World, g *scrolls.Glyph, resource, _ string) (did bool, err error) {
	defer w.Forget()
	rec := w.Record(Sort, resource)
	if rec == nil || len(rec.Layers) == 0 {
		return false, nil
	}
	if was := rec.Layers[0].Glyph; Kind.CID(was) != Kind.CID(g) {
		g = was
	}
	if len(port.Strings(g.Attrs, "onlyif")) > 0 {
		if holds, err := askGuard(ctx, w, g, "onlyif"); err != nil || !holds {
			return false, err
		}
	}
	return true, runAndCheck(ctx, w, g)
}
