package apply

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// The outcomes of a leaf. Settled means that it succeeded, and Kept that it failed but keeps its changes.
const (
	Settled                  = state.Settled
	RolledBack state.Outcome = "rolled_back" // also an outcome of glyphs
	Skipped    state.Outcome = "skipped"
	Kept       state.Outcome = "kept"
)

// The outcomes of a glyph, in addition to RolledBack.
const (
	Applied    state.Outcome = "applied" // also in a failed leaf that was kept
	Failed     state.Outcome = "failed"
	NotReached state.Outcome = "not_reached"
)

// The outcomes of a run, in addition to Settled and RolledBack.
const (
	outcomePartial   state.Outcome = "partial"
	outcomeRecovered               = state.Recovered
)

// A Report describes a run: its plan, and the outcome of each leaf.
type Report struct {
	Type          string        `json:"type"`
	plan.Document               // Changes is empty until ForJSON fills it in
	Leaves        []*LeafReport `json:"leaves"`
	UnitsDone     []UnitReport  `json:"units_done"`
	Outcome       state.Outcome `json:"outcome"` // settled, partial, rolled_back
	Elapsed       float64       `json:"elapsed"` // seconds since the plan was approved
	Recovered     *Recovered    `json:"recovered"`
	Notes         []string      `json:"notes,omitempty"` // remarks for the user
	Deletions     []string      `json:"-"`               // those of the Notes that name a deleted checkpoint
	Blocks        Blocks        `json:"-"`
	Retry         *Retry        `json:"-"`
	Kept          []state.Kept  `json:"-"`

	// Worse has the checks that passed before the run, and fail at its very end.
	Worse []checks.Failure `json:"worse"`
	// RolledBackFor has the checks for which golem rolled the whole run back.
	RolledBackFor []checks.Failure `json:"rolled_back_for,omitempty"`
	// Broken has the checks that earlier runs broke, and that still fail.
	Broken []Break `json:"broken,omitempty"`
	// UndoComplete is false if the undo of any leaf is incomplete.
	UndoComplete bool `json:"undo_complete"`

	// LoggedErrors quotes at most three new errors of the units that the run started, restarted or reloaded, and
	// AppArmor's denials that may explain them.
	LoggedErrors []effect.LoggedError `json:"logged_errors,omitempty"`
	// Ports has the ports that the run's services opened or closed.
	Ports []effect.PortChange `json:"ports,omitempty"`

	Plan *plan.Plan `json:"-"`

	leafByPath     map[string]*LeafReport
	needs          needsGraph
	unitActions    unitActions
	plannedUnits   []port.UnitEffect // as approved; a step may replace those in Plan
	removalByKey   map[scrolls.Key]*GlyphReport
	undoneKeys     map[scrolls.Key]bool // the keys whose change of an earlier run was undone
	approvedAt     time.Time
	secrets        *scrolls.Secrets // the values to redact; nil in a report that Run did not create
	mustBeInEffect bool             // the run is an apply or a rollback
	isCommitted    bool             // the journal has the run's revision
	wroteNothing   bool             // neither the host nor the journal changed
	rebootReasons  []string
	// lacksOnlySources is true if an upgrade is partial only because it left out apt sources or packages.
	lacksOnlySources  bool
	isOnlyStillBroken bool // see IsOnlyStillBroken
	// substitutes maps planned turns to the turns that ran instead. See shared_keys.go.
	substitutes map[*port.Turn]*port.Turn
	// lateWarnings are the entries of Warnings that the plan has not shown.
	lateWarnings []plan.Warning
	// byProducts describes the entries of Remains that are by-products, and isData marks those that are data.
	byProducts map[plan.Remaining]port.ByProduct
	isData     map[plan.Remaining]bool
}

// A LeafReport describes the outcome of one leaf.
type LeafReport struct {
	Leaf      string        `json:"leaf"`
	Outcome   state.Outcome `json:"outcome"`
	Attempts  int           `json:"attempts"`
	Unchanged int           `json:"unchanged"` // the number of glyphs that were already correct
	Glyphs    []GlyphReport `json:"glyphs"`
	Failures  []Failure     `json:"failures"`
	// UnmetNeeds lists the failed leaves because of which this leaf was skipped.
	UnmetNeeds []string `json:"unmet_needs,omitempty"`
	// UndoComplete is false if some change should have been undone and was not.
	UndoComplete bool `json:"undo_complete"`
	// UnprovenSince is the earlier revision with whose change of this leaf a pending trigger has failed, or 0.
	UnprovenSince int `json:"unproven_since,omitempty"`

	isUnprovenUndone bool // the run has undone that change
	hasLostChange    bool // no change of this run has taken the undone change's place

	byKey             map[scrolls.Key]*GlyphReport
	fireCounts        map[scrolls.Key]int // how often each glyph's triggers fired
	refireCounts      map[scrolls.Key]int // how often each glyph's triggers fired after the leaf's undo
	commits           []state.CommitRange
	notes             []string // see port.Turn.Notes
	undoneSteps       int
	hasLeftovers      bool // some change has no undo
	passedChecks      int
	postponedRemovals int  // see executor.postponeRemovals
	hasEnded          bool // the "leaf_ended" event was emitted
	foundFault        bool // one of the leaf's triggers failed, and another leaf was at fault
	isRepeated        bool // golem has undone the leaf, to apply it again
	// rolledBackWithRun is true if the leaf succeeded, and was then rolled back with the whole run.
	rolledBackWithRun bool
}

// A GlyphReport describes the outcome of one glyph.
type GlyphReport struct {
	Key      string        `json:"key"`
	Op       state.Op      `json:"op"`
	Changed  bool          `json:"changed"`
	Outcome  state.Outcome `json:"outcome"`            // applied, failed, rolled_back, not_reached
	Attempts int           `json:"attempts,omitempty"` // set only after a retry

	verb              plan.Verb // as shown in the plan
	doneByEarlierStep bool      // for example, installing a package already started the unit
	undoFailed        bool
}

// A Failure is an error that stopped a leaf, or that occurred during its undo.
type Failure struct {
	Key string `json:"key"`
	// Message is the full error. Cause is the error without the output that is in Diagnostics.
	Message     string            `json:"message"`
	Cause       string            `json:"cause"`
	Diagnostics []host.Diagnostic `json:"diagnostics"`
	Hint        string            `json:"hint,omitempty"` // advice for the user
	// Description is the scroll's own text for the command that failed.
	Description string `json:"description,omitempty"`

	err error
	// undoErr is the undoError that err wraps, if any. It is cleared if the step's name contains a secret.
	undoErr *undoError
	// attemptCause is Cause without the failed undo that followed. It is set only if err wraps an attemptUndoError.
	attemptCause string
}

// setPlan resets the report to a plan, with every glyph marked as not reached.
func (r *Report) setPlan(p *plan.Plan) {
	r.Type, r.Plan, r.Document, r.UndoComplete = "report", p, p.Outline(), true
	r.Outcome = outcomePartial // until the revision is committed
	r.Remains, r.byProducts, r.isData = []plan.Remaining{}, map[plan.Remaining]port.ByProduct{}, map[plan.Remaining]bool{}
	r.Leaves, r.UnitsDone, r.Worse = []*LeafReport{}, []UnitReport{}, []checks.Failure{}
	r.leafByPath, r.removalByKey = map[string]*LeafReport{}, map[scrolls.Key]*GlyphReport{}
	r.needs, r.undoneKeys, r.plannedUnits = newNeedsGraph(p), map[scrolls.Key]bool{}, p.Effects()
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
		r.indexGlyphs(l)
	}
	if p.Empty() {
		r.Outcome, r.isCommitted = Settled, true
		for _, l := range r.Leaves {
			l.Outcome = Settled
		}
	}
}

// forgetUndo resets the report of an undone leaf that golem applies again.
func (l *LeafReport) forgetUndo() {
	l.Outcome, l.Attempts, l.Failures, l.hasEnded, l.isRepeated = Skipped, 0, []Failure{}, false, true
	l.undoneSteps, l.passedChecks, l.notes = 0, 0, nil
	clear(l.fireCounts)
	clear(l.refireCounts)
	for i := range l.Glyphs {
		if g := &l.Glyphs[i]; g.Outcome != Applied {
			g.Outcome, g.Attempts = NotReached, 0
		}
	}
}

func (r *Report) removeGlyph(leaf string, key scrolls.Key) {
	l := r.leaf(leaf)
	l.Glyphs = slices.DeleteFunc(l.Glyphs, func(g GlyphReport) bool { return g.Key == string(key) })
	delete(l.byKey, key)
	delete(r.removalByKey, key)
	r.indexGlyphs(l)
}

// addSubstitute records that a leaf runs t instead of a planned turn. The plan lists t's changes under another leaf.
func (r *Report) addSubstitute(leaf string, planned, t *port.Turn) {
	if r.substitutes == nil {
		r.substitutes = map[*port.Turn]*port.Turn{}
	}
	r.substitutes[planned] = t
	l := r.leaf(leaf)
	for _, c := range t.Changes {
		if l.byKey[c.Key] == nil {
			l.Glyphs = append(l.Glyphs, GlyphReport{Key: string(c.Key), Op: c.Op, Outcome: NotReached, verb: plan.VerbOf(c)})
		}
	}
	r.indexGlyphs(l)
}

func (r *Report) indexGlyphs(l *LeafReport) {
	for i := range l.Glyphs {
		g := &l.Glyphs[i]
		l.byKey[scrolls.Key(g.Key)] = g
		if g.Op == state.Remove {
			r.removalByKey[scrolls.Key(g.Key)] = g
		}
	}
}

// ForJSON returns the report with the plan's changes.
func (r *Report) ForJSON() *Report {
	whole := *r
	whole.Changes = r.Plan.ChangesJSON()
	return &whole
}

// Nothing returns the report for a plan that has nothing to do.
func Nothing(p *plan.Plan) *Report {
	r := &Report{}
	r.setPlan(p)
	r.UnitsDone = r.unitReports()
	return r
}

// successOutcome returns the outcome of a leaf that ran without an error: Settled, unless removals were postponed or
// have left something behind, or golem has undone an earlier change of the leaf.
func (l *LeafReport) successOutcome() state.Outcome {
	switch {
	case l.hasFailedLook():
		return Kept
	case l.postponedRemovals == 0 && !l.hasLostChange:
		return Settled
	case l.count(func(g GlyphReport) bool { return g.Outcome == Applied }) > 0:
		return Kept
	case l.hasLostChange:
		return RolledBack
	}
	return Skipped
}

// leaf returns the report of a leaf or of the cleanup, and creates it if necessary.
func (r *Report) leaf(path string) *LeafReport {
	if l := r.leafByPath[path]; l != nil {
		return l
	}
	l := &LeafReport{
		Leaf: path, Outcome: Skipped, Glyphs: []GlyphReport{}, Failures: []Failure{}, UndoComplete: true,
		byKey: map[scrolls.Key]*GlyphReport{}, fireCounts: map[scrolls.Key]int{}, refireCounts: map[scrolls.Key]int{},
	}
	r.leafByPath[path] = l
	r.Leaves = append(r.Leaves, l)
	return l
}

// description returns the scroll's own text for a declared key, or "".
func (r *Report) description(key scrolls.Key) string {
	if r.Plan == nil {
		return ""
	}
	return port.DescriptionOf(r.Plan.InForce(key))
}

// addFailure adds an error to a leaf's report, redacted and with a hint.
func (r *Report) addFailure(leaf string, err error) {
	f := Failure{Key: string(failedKey(err)), Message: errorMessage(err), Description: r.description(failedKey(err)), err: err}
	f.Cause, f.Diagnostics = splitDiagnostics(err)
	f.undoErr, _ = errors.AsType[*undoError](err)
	if attempt, ok := errors.AsType[*attemptUndoError](err); ok {
		f.attemptCause, _ = splitDiagnostics(attempt.failure)
	}
	if !Interrupted(err) {
		f.Hint = phrases.HintOf(err)
	}
	if r.secrets != nil {
		f.redact(r.secrets)
	}
	switch g := r.glyph(leaf, scrolls.Key(f.Key)); {
	case f.Hint != "" || Interrupted(err):
	case leaf == plan.WaveLeaf && f.Key != "":
		f.Hint = fmt.Sprintf("the next run of %s tries again; to leave it as it is, run: golem state forget %s", r.Name, f.Key)
	case g != nil && g.Op == state.Remove:
		f.Hint = fmt.Sprintf("fix that and run golem again; or leave it as it is with: golem state forget %s", f.Key)
	}
	l := r.leaf(leaf)
	if needs, ok := errors.AsType[*plan.NeedsError](err); ok {
		l.UnmetNeeds = needs.Leaves
	}
	if errors.As(err, new(*notUndoneError)) {
		r.markUndoIncomplete(leaf)
	}
	l.Failures = append(l.Failures, f)
}

// addCommits records the git checkouts that an applied turn has moved.
func (r *Report) addCommits(leaf string, t *port.Turn) {
	for i := range t.Changes {
		if moved := t.Changes[i].Commits; moved != nil {
			r.leaf(leaf).commits = append(r.leaf(leaf).commits, *moved)
		}
	}
}

// toJournal returns the leaf in the journal's format, with the given outcome.
func (l *LeafReport) toJournal(outcome state.Outcome) state.LeafOutcome {
	stored := state.LeafOutcome{Leaf: l.Leaf, Outcome: outcome, Commits: l.commits, UnprovenSince: l.UnprovenSince, UnprovenUndone: l.isUnprovenUndone}
	for _, f := range l.Failures {
		stored.Failures = append(stored.Failures, f.Message)
	}
	if outcome == RolledBack || !l.UndoComplete {
		stored.UndoComplete = new(l.UndoComplete)
	}
	return stored
}

// recordAttempts records the number of attempts for each key that was retried.
func (l *LeafReport) recordAttempts(tries map[scrolls.Key]int) {
	l.Attempts = max(l.Attempts, 1)
	for key, n := range tries {
		l.Attempts = max(l.Attempts, n)
		if g := l.byKey[key]; g != nil {
			g.Attempts = max(g.Attempts, n)
		}
	}
}

// glyph returns the report of a leaf's glyph, or nil. For the cleanup (plan.WaveLeaf), which has no glyphs of its own,
// it searches the removed glyphs of all leaves.
func (r *Report) glyph(leaf string, key scrolls.Key) *GlyphReport {
	if l := r.leafByPath[leaf]; l != nil && l.byKey[key] != nil {
		return l.byKey[key]
	}
	if leaf == plan.WaveLeaf {
		return r.removalByKey[key]
	}
	return nil
}

func (r *Report) setGlyphOutcome(leaf string, part state.StepGlyph, outcome state.Outcome) {
	if g := r.glyph(leaf, part.Key); g != nil {
		g.Outcome, g.Changed = outcome, part.Changed && outcome == Applied
	}
}

// markFailedGlyph marks the glyph that err names as failed, unless err is an interrupt. An applied glyph stays applied,
// because then only its trigger failed.
func (r *Report) markFailedGlyph(leaf string, err error) {
	if g := r.glyph(leaf, failedKey(err)); g != nil && g.Outcome != Applied && !Interrupted(err) {
		g.Outcome, g.Changed = Failed, false
	}
}

func (r *Report) outcome() state.Outcome {
	isApplied, failed := false, false
	for _, l := range r.Leaves {
		failed = failed || l.Outcome != Settled
		// A successful cleanup alone does not make the run partly applied.
		isApplied = isApplied || l.Outcome == Kept || (l.Outcome == Settled && l.Leaf != plan.WaveLeaf)
	}
	switch {
	case !failed:
		return Settled
	case !isApplied:
		return RolledBack
	}
	return outcomePartial
}

// leafOutcomes returns the outcomes of all leaves in the journal's format.
func (r *Report) leafOutcomes() []state.LeafOutcome {
	all := make([]state.LeafOutcome, 0, len(r.Leaves))
	for _, l := range r.Leaves {
		stored := l.toJournal(l.Outcome)
		if l.hasActivity() || l.Leaf == plan.WaveLeaf {
			stored.Worse = checkNames(r.Worse)
		}
		all = append(all, stored)
	}
	return all
}

func (r *Report) finish(revision int, at time.Time) {
	r.Elapsed = at.Sub(r.approvedAt).Seconds()
	r.Revision, r.Outcome, r.isCommitted = revision, r.outcome(), true
	// Only the report becomes partial. The revision stays settled, so that a later rollback does not skip it.
	if r.Outcome == Settled && len(r.Worse)+len(r.failedEffects()) > 0 {
		r.Outcome = outcomePartial
	}
}

// Partial reports whether a leaf did not succeed, the run broke a check, or a change is not in effect.
func (r *Report) Partial() bool { return r.Outcome != Settled && !r.lacksOnlySources }

// Closed takes the error from closing the journal, and wraps it in a TouchedError if the run has changed the host.
func (r *Report) Closed(err error) error {
	if err == nil {
		return nil
	}
	if wasExecuted := r.Plan != nil && !r.Plan.Empty() && r.Ran(); wasExecuted || r.Recovered != nil {
		return &TouchedError{err}
	}
	return err
}

func (r *Report) firstFailure() error {
	for _, l := range r.Leaves {
		if len(l.Failures) > 0 {
			return l.Failures[0].err
		}
	}
	return nil
}

// Ran reports whether the run began to execute its plan.
func (r *Report) Ran() bool {
	if r.isCommitted && r.Plan != nil && len(r.Plan.HandOvers) > 0 { // a scroll that has given all its keys away has no leaf
		return true
	}
	return !r.wroteNothing && slices.ContainsFunc(r.Leaves, func(l *LeafReport) bool {
		return l.hasEnded || l.Attempts > 0 || len(l.Failures) > 0
	})
}
