package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// How a leaf can end.
const (
	Settled                  = state.Settled
	RolledBack state.Outcome = "rolled_back" // of a glyph, too
	Skipped    state.Outcome = "skipped"
	Kept       state.Outcome = "kept"
)

// How a glyph can end, beside RolledBack.
const (
	Applied    state.Outcome = "applied" // and in force after the run, in a leaf that was kept, too
	Failed     state.Outcome = "failed"
	NotReached state.Outcome = "not_reached"
)

// How a run can end, beside Settled and RolledBack.
const (
	partial          state.Outcome = "partial"
	recoveredOutcome state.Outcome = "recovered" // it died
)

// A Report is what a run did: the plan it enacted, and how each leaf ended.
type Report struct {
	Type          string        `json:"type"`
	plan.Document               // without its changes: see ForJSON
	Leaves        []*LeafReport `json:"leaves"`
	UnitsDone     []UnitReport  `json:"units_done"`
	Outcome       state.Outcome `json:"outcome"` // settled, partial, rolled_back
	Elapsed       float64       `json:"elapsed"` // seconds since the plan was approved
	Recovered     *Recovered    `json:"recovered"`
	Notes         []string      `json:"notes,omitempty"` // sentences for people
	Kept          []state.Kept  `json:"-"`

	// Worse has the checks that passed before the run, and fail at its very end.
	Worse []checks.Failure `json:"worse"`
	// RolledBackFor has the checks for which golem rolled the whole run back.
	RolledBackFor []checks.Failure `json:"rolled_back_for,omitempty"`
	// UndoComplete is false if golem could not undo all that it was to undo, in any leaf.
	UndoComplete bool `json:"undo_complete"`

	Plan *plan.Plan `json:"-"`

	at        map[string]*LeafReport
	removes   map[scrolls.Key]*GlyphReport
	began     time.Time        // when the plan was approved
	secrets   *scrolls.Secrets // nil in a report that no run made
	recorded  bool             // the run is a revision
	untouched bool             // nothing was written, on the host or in the journal
	rebootFor []string         // why the enacted turns need a reboot
	// lacksOnlySources reports that the Outcome of an upgrade is partial only because of its failed sources.
	lacksOnlySources bool
	// instead has the turns that leaves took in place of planned ones, by those.
	instead map[*port.Turn]*port.Turn
	// obstacles has, for each of Remains, the part of its reason that names the thing which keeps it there.
	obstacles map[plan.Remaining]string
}

// A LeafReport is how one leaf ended.
type LeafReport struct {
	Leaf      string        `json:"leaf"`
	Outcome   state.Outcome `json:"outcome"`
	Attempts  int           `json:"attempts"`
	Unchanged int           `json:"unchanged"` // glyphs that held already
	Glyphs    []GlyphReport `json:"glyphs"`
	Failures  []Failure     `json:"failures"`
	// UnmetNeeds are the leaves that it needs and that failed, so that it was left as it is.
	UnmetNeeds []string `json:"unmet_needs,omitempty"`
	// UndoComplete is false if golem could not undo all that it was to undo.
	UndoComplete bool `json:"undo_complete"`

	byKey  map[scrolls.Key]*GlyphReport
	fired  map[scrolls.Key]int // how often triggers fired, by their glyph
	again  map[scrolls.Key]int // how often of that after the leaf was undone
	undone int                 // steps that were undone
	stays  bool                // something of it has no undo
	held   int                 // checks that were made and hold
	waits  int                 // glyphs that stay for now, since something that is still to be undone may need them
	ended  bool                // and that was told
	// returned reports that the leaf had settled, and was rolled back with the whole run.
	returned bool
}

// A GlyphReport is what was done about one glyph.
type GlyphReport struct {
	Key      string        `json:"key"`
	Op       state.Op      `json:"op"`
	Changed  bool          `json:"changed"`
	Outcome  state.Outcome `json:"outcome"`            // applied, failed, rolled_back, not_reached
	Attempts int           `json:"attempts,omitempty"` // where it took more than one

	verb      plan.Verb // of the plan
	asPlanned bool      // an earlier step had the planned effect, as a package starts its unit
	notUndone bool      // its step could not be undone
}

// A Failure is what stopped a leaf, or what went wrong when it was undone.
type Failure struct {
	Key string `json:"key"`
	// Message is all there is to say; Cause is it without what Diagnostics hold.
	Message     string            `json:"message"`
	Cause       string            `json:"cause"`
	Diagnostics []host.Diagnostic `json:"diagnostics"`
	Hint        string            `json:"hint,omitempty"` // what can be done

	err error
	// undo is err if an undo failed. It is nil if the step's name contains a secret.
	undo *undoError
	// attemptCause is Cause without the failed undo that followed the attempt. It is set if err has an attemptError.
	attemptCause string
}

// begin takes the plan into the report.
func (r *Report) begin(p *plan.Plan) {
	r.Type, r.Plan, r.Document, r.UndoComplete = "report", p, p.Outline(), true
	r.Outcome = partial                                                      // until it is on disk that it is not
	r.Remains, r.obstacles = []plan.Remaining{}, map[plan.Remaining]string{} // until they are known
	r.Leaves, r.UnitsDone, r.Worse = []*LeafReport{}, []UnitReport{}, []checks.Failure{}
	r.at, r.removes = map[string]*LeafReport{}, map[scrolls.Key]*GlyphReport{}
	for _, leaf := range p.Leaves {
		l := r.leaf(leaf.Path)
		l.Unchanged += leaf.Unchanged()
		l.Glyphs = slices.Grow(l.Glyphs, leaf.CountChanges())
		if len(l.byKey) == 0 {
			l.byKey = make(map[scrolls.Key]*GlyphReport, cap(l.Glyphs))
		}
		for c := range leaf.EachChange() {
			l.Glyphs = append(l.Glyphs, GlyphReport{Key: string(c.Key), Op: c.Op, Outcome: NotReached, verb: plan.VerbOf(*c)})
		}
		r.index(l)
	}
	if p.Empty() {
		r.Outcome, r.recorded = Settled, true
		for _, l := range r.Leaves {
			l.Outcome = Settled
		}
	}
}

// forget takes a planned change out of a leaf's report.
func (r *Report) forget(leaf string, key scrolls.Key) {
	l := r.leaf(leaf)
	l.Glyphs = slices.DeleteFunc(l.Glyphs, func(g GlyphReport) bool { return g.Key == string(key) })
	delete(l.byKey, key)
	delete(r.removes, key)
	r.index(l)
}

// standIn notes a turn that a leaf takes in place of a planned one. The plan has its changes in another leaf.
func (r *Report) standIn(leaf string, planned, t *port.Turn) {
	if r.instead == nil {
		r.instead = map[*port.Turn]*port.Turn{}
	}
	r.instead[planned] = t
	l := r.leaf(leaf)
	for _, c := range t.Changes {
		if l.byKey[c.Key] == nil {
			l.Glyphs = append(l.Glyphs, GlyphReport{Key: string(c.Key), Op: c.Op, Outcome: NotReached, verb: plan.VerbOf(c)})
		}
	}
	r.index(l)
}

// index lets the report find a leaf's glyphs by key.
func (r *Report) index(l *LeafReport) {
	for i := range l.Glyphs {
		g := &l.Glyphs[i]
		l.byKey[scrolls.Key(g.Key)] = g
		if g.Op == state.Remove {
			r.removes[scrolls.Key(g.Key)] = g
		}
	}
}

// ForJSON returns the report with the plan's changes.
func (r *Report) ForJSON() *Report {
	whole := *r
	whole.Changes = r.Plan.ChangesJSON()
	return &whole
}

// Nothing is the report of a run whose plan had nothing to do.
func Nothing(p *plan.Plan) *Report {
	r := &Report{}
	r.begin(p)
	r.UnitsDone = r.unitsDone()
	return r
}

// whole is how a leaf ends that did all it was to do, unless something of it has to wait.
func (l *LeafReport) whole() state.Outcome {
	switch {
	case l.waits == 0:
		return Settled
	case l.count(func(g GlyphReport) bool { return g.Outcome == Applied }) > 0:
		return Kept
	}
	return Skipped
}

// leaf is the report of a leaf, or of the last wave. It is made if there is none.
func (r *Report) leaf(path string) *LeafReport {
	if l := r.at[path]; l != nil {
		return l
	}
	l := &LeafReport{
		Leaf: path, Outcome: Skipped, Glyphs: []GlyphReport{}, Failures: []Failure{}, UndoComplete: true,
		byKey: map[scrolls.Key]*GlyphReport{}, fired: map[scrolls.Key]int{}, again: map[scrolls.Key]int{},
	}
	r.at[path] = l
	r.Leaves = append(r.Leaves, l)
	return l
}

// fail reports what stopped a leaf, or what went wrong afterwards.
func (r *Report) fail(leaf string, err error) {
	f := Failure{Key: string(failedKey(err)), Message: message(err), err: err}
	f.Cause, f.Diagnostics = diagnose(err)
	f.undo, _ = errors.AsType[*undoError](err)
	if attempt, ok := errors.AsType[*attemptError](err); ok {
		f.attemptCause, _ = diagnose(attempt.failure)
	}
	if !Interrupted(err) {
		f.Hint = port.HintOf(err)
	}
	if r.secrets != nil {
		f.redact(r.secrets)
	}
	if leaf == plan.WaveLeaf && f.Hint == "" && f.Key != "" && !Interrupted(err) {
		f.Hint = fmt.Sprintf("the next run of %s tries again; to leave it as it is, run: golem state forget %s", r.Name, f.Key)
	}
	l := r.leaf(leaf)
	if needs, ok := errors.AsType[*plan.NeedsError](err); ok {
		l.UnmetNeeds = needs.Leaves
	}
	if g := r.glyph(leaf, scrolls.Key(f.Key)); g != nil && g.Op == state.Remove && f.Hint == "" && !Interrupted(err) {
		f.Hint = fmt.Sprintf("fix that and run golem again; or leave it as it is with: golem state forget %s", f.Key)
	}
	l.Failures = append(l.Failures, f)
}

// diagnose parts an error into its cause and what was found out about it.
func diagnose(err error) (string, []host.Diagnostic) {
	found := []host.Diagnostic{}
	if Interrupted(err) {
		return WasInterrupted, found
	}
	if errors.Is(err, ErrNotKept) {
		return ErrNotKept.Error(), found
	}
	cause, more := host.Diagnose(err)
	return cause, append(found, more...)
}

// WasInterrupted is the cause of a leaf that did not fail, but was stopped by a signal.
const WasInterrupted = "the run was interrupted"

// ErrNotKept ends a leaf that did not fail: a person saw what its live command changed, and said no.
var ErrNotKept = errors.New("not kept, so golem undoes it")

// message is what a person reads of an error.
func message(err error) string {
	if Interrupted(err) {
		return WasInterrupted
	}
	return err.Error()
}

func failedKey(err error) scrolls.Key {
	if failed, ok := errors.AsType[*stepError](err); ok {
		return failed.key
	}
	return ""
}

// stored returns the leaf with an outcome, as the journal has it.
func (l *LeafReport) stored(outcome state.Outcome) state.LeafOutcome {
	stored := state.LeafOutcome{Leaf: l.Leaf, Outcome: outcome}
	for _, f := range l.Failures {
		stored.Failures = append(stored.Failures, f.Message)
	}
	if outcome == RolledBack || !l.UndoComplete {
		stored.UndoComplete = new(l.UndoComplete)
	}
	return stored
}

// tried reports how often something of the leaf was tried, by the keys that failed.
func (l *LeafReport) tried(tries map[scrolls.Key]int) {
	l.Attempts = max(l.Attempts, 1)
	for key, n := range tries {
		l.Attempts = max(l.Attempts, n)
		if g := l.byKey[key]; g != nil {
			g.Attempts = max(g.Attempts, n)
		}
	}
}

// glyph finds the report of a leaf's glyph; nil for none. The last wave has no glyphs of its own: it removes
// those of leaves.
func (r *Report) glyph(leaf string, key scrolls.Key) *GlyphReport {
	if l := r.at[leaf]; l != nil && l.byKey[key] != nil {
		return l.byKey[key]
	}
	if leaf == plan.WaveLeaf {
		return r.removes[key]
	}
	return nil
}

// mark reports how a glyph ended.
func (r *Report) mark(leaf string, part state.StepGlyph, outcome state.Outcome) {
	if g := r.glyph(leaf, part.Key); g != nil {
		g.Outcome, g.Changed = outcome, part.Changed && outcome == Applied
	}
}

// blame marks the glyph that failed. If it was applied, something that it called for has failed instead.
func (r *Report) blame(leaf string, err error) {
	if g := r.glyph(leaf, failedKey(err)); g != nil && g.Outcome != Applied && !Interrupted(err) {
		g.Outcome, g.Changed = Failed, false
	}
}

// outcome is the run's, from those of its leaves.
func (r *Report) outcome() state.Outcome {
	stands, failed := false, false
	for _, l := range r.Leaves {
		failed = failed || l.Outcome != Settled
		stands = stands || l.Outcome == Kept || l.Outcome == Settled && l.Leaf != plan.WaveLeaf // which is no leaf of the scroll
	}
	switch {
	case !failed:
		return Settled
	case !stands:
		return RolledBack
	}
	return partial
}

// outcomes are the leaves' as the journal has them.
func (r *Report) outcomes() []state.LeafOutcome {
	all := make([]state.LeafOutcome, 0, len(r.Leaves))
	for _, l := range r.Leaves {
		stored := l.stored(l.Outcome)
		if l.told() || l.Leaf == plan.WaveLeaf {
			stored.Worse = checkNames(r.Worse)
		}
		all = append(all, stored)
	}
	return all
}

// finish says that the run is a revision on disk, and when.
func (r *Report) finish(revision int, at time.Time) {
	r.Elapsed = at.Sub(r.began).Seconds()
	r.Revision, r.Outcome, r.recorded = revision, r.outcome(), true
	if r.Outcome == Settled && len(r.Worse) > 0 { // the revision stays settled, so that a later rollback does not pass over it
		r.Outcome = partial
	}
}

// Partial says that a leaf did not settle, or that the host is worse.
func (r *Report) Partial() bool { return r.Outcome != Settled && !r.lacksOnlySources }

// Interrupted says that a run was stopped by a signal.
func Interrupted(err error) bool { return errors.Is(err, context.Canceled) }

// Closed returns the error of closing the journal after the run. What the run did stands all the same.
func (r *Report) Closed(err error) error {
	if err != nil && (r.Recovered != nil || r.Plan != nil && !r.Plan.Empty() && r.Ran()) {
		return &TouchedError{err}
	}
	return err
}

// firstFailure is what stopped a run that did nothing.
func (r *Report) firstFailure() error {
	for _, l := range r.Leaves {
		if len(l.Failures) > 0 {
			return l.Failures[0].err
		}
	}
	return nil
}

// Ran says whether the run began to enact its plan.
func (r *Report) Ran() bool {
	return !r.untouched && slices.ContainsFunc(r.Leaves, func(l *LeafReport) bool {
		return l.ended || l.Attempts > 0 || len(l.Failures) > 0
	})
}
