package state

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"golem/scrolls"
)

// An Op is the operation that a run performs on one key.
type Op string

// The ops, in the order a summary counts them.
const (
	Install Op = "install"
	Replace Op = "replace"
	Repair  Op = "repair"
	Remove  Op = "remove"
	Noop    Op = "noop"
)

// A Layer is the part of a resource that one glyph manages, like a line of a file, with the data to undo that part.
type Layer struct {
	Key     scrolls.Key
	Lineage string
	Glyph   *scrolls.Glyph // as stored: kind, key, attributes, secrets, version
	// Changed is set if a step changed the host for this glyph. If not, removing the glyph leaves the host alone.
	Changed bool
	Inverse json.RawMessage // undo data in the reconciler's format; may be nil
}

// A Record is the journal's state of one resource: its original, and the layers of all lineages.
type Record struct {
	Sort     string          // selects the reconciler, like "path"
	Resource string          // the name on the host; may hold any bytes
	Found    json.RawMessage // the original, from before golem's first step; never overwritten
	Layers   []Layer         // oldest first
	After    json.RawMessage // the state after golem's last step
}

// An Entry is a row of the ledger, which tracks by-products: things that no glyph declares, like a created parent
// directory or an installed dependency.
type Entry struct {
	Sort     string
	Resource string
	Body     json.RawMessage
}

// A LedgerChange is a step's change to one ledger entry. Before is nil for a new entry, and After for a deleted one.
type LedgerChange struct {
	Sort, Resource string
	Before, After  *Entry
}

// Overtaken reports whether a later step changed the entry again. Undoing this change must then leave the entry
// alone, because the later step may belong to another leaf that has succeeded.
func (c LedgerChange) Overtaken(now *Entry) bool {
	return !c.Before.equal(c.After) && !now.equal(c.Before) && !now.equal(c.After)
}

func (e *Entry) equal(other *Entry) bool {
	return e == other || e != nil && other != nil && bytes.Equal(e.Body, other.Body)
}

// A StepGlyph is the operation that a step performs on one glyph.
type StepGlyph struct {
	Op      Op
	Key     scrolls.Key
	CID     scrolls.ContentID // of New, or of Old for a remove
	Old     *scrolls.Glyph    // nil for an install, unless other lineages declare the key
	New     *scrolls.Glyph    // nil for a remove, likewise
	Leaf    string            // the glyph's leaf after the step
	Changed bool
	Reason  string
	// Unnoticed is set if no program can observe the change, which then fires no trigger. It is not stored.
	Unnoticed bool
}

// A Step is one leaf's change to one resource. It is journaled with its undo data before the host is touched.
type Step struct {
	ID            int64 // set by Intend
	Run           int64
	Lineage       string
	Leaf          string // the leaf's path; a leaf's steps are rolled back together
	Sort          string
	Resource      string
	Before, After *Record         // the resource's record before and after the step; nil if it has none
	Inverse       json.RawMessage // the resource's state just before the step, for its undo
	Expect        json.RawMessage // the resource's expected state after the step
	Ledger        []LedgerChange
	Glyphs        []StepGlyph
	Status        Status
	Detail        string // why it failed or was reversed
	// Stays describes anything that an undo or a removal had to leave on the host. It is reported, but not stored.
	Stays string `json:"-"`
	// NotRestored is set together with Stays if an undo restored nothing, and retrying would not help.
	NotRestored bool `json:"-"`
	// IsLastAttempt tells the undo of a command to go on without a script that fails.
	IsLastAttempt bool `json:"-"`
}

// A Status is the state of a step.
type Status string

// A step is Intended until its result is recorded. A Done step may later become Reversed.
const (
	Intended Status = "intended"
	Done     Status = "done"
	Failed   Status = "failed" // undone at once, or never begun
	Reversed Status = "reversed"
)

// An Applied is one key that golem currently manages. All of them form the applied set.
type Applied struct {
	Lineage  string
	Key      scrolls.Key
	Leaf     string
	Glyph    *scrolls.Glyph
	Resource string
	Sort     string
	Step     int64 // the last done step for the key that was not reversed
	Position int   // the glyph's index in that step's Glyphs
	Revision int   // the number of the step's revision; 0 until the run commits
	Changed  bool
}

// An InForce is a managed glyph with its key and leaf.
type InForce struct {
	Key   scrolls.Key
	Leaf  string
	Glyph *scrolls.Glyph
}

// A Lineage is the history of one scroll.
type Lineage struct {
	Name     string
	Dir      string // for a scroll that is named after its directory, that directory; otherwise ""
	Revision int    // the number of the newest revision; 0 for none
	Source   string // the path of the scroll that was last applied; "" if none is known
}

// A Run describes one invocation of golem: the user, the machine and the scroll.
type Run struct {
	ID       int64
	Lineage  string
	Command  string // "apply", "destroy", "rollback", …
	Started  time.Time
	UID      int
	SudoUser string
	Version  string // golem's version
	BootID   string
	Machine  string
	PID      int
	Source   string // the scroll's path; "" for a destroy by name
	Digest   string // the scroll's digest
	Target   int    // the revision that a rollback restores; 0 for none
	Origin   Origin
	Checkout Checkout
}

// An Origin identifies who started a run from another machine. It is empty for a local run.
type Origin struct {
	Run    string `json:"run"`              // the id of the run, which is the same on all its hosts
	By     string `json:"by"`               // USER@MACHINE
	Commit string `json:"commit,omitempty"` // the scroll's git commit, with "-dirty" if files differ from it
	Undoes string `json:"undoes,omitempty"` // the id of the run that it rolls back
	Broke  string `json:"broke,omitempty"`  // another host that the rolled-back run broke through this host alone
}

// GoesBack reports whether the run is a manual or automatic rollback. A plain rollback never targets such a run's
// revision.
func (r *Run) GoesBack() bool { return r.Command == CommandRollback || r.Command == CommandReturn }

// The values of Run.Command for rollbacks.
const (
	CommandRollback = "rollback"
	CommandReturn   = "return" // an automatic rollback, e.g. of a run that was not confirmed
)

// An Outcome is the result of a glyph, a leaf, a run or a revision. Package apply defines more values.
type Outcome string

// Settled is the outcome of a leaf or run if every step is done and on disk.
const Settled Outcome = "settled"

// Recovered is the outcome of a run that crashed.
const Recovered Outcome = "recovered"

// A LeafOutcome is how one leaf of a run ended.
type LeafOutcome struct {
	Leaf     string   `json:"leaf"`
	Outcome  Outcome  `json:"outcome"` // settled, rolled_back, kept, skipped
	Failures []string `json:"failures,omitempty"`
	// UndoComplete is false if the leaf was only partly undone. It is nil if no undo was needed, and in older journals.
	UndoComplete *bool `json:"undo_complete,omitempty"`
	// Worse names the checks that passed before the run and failed after it. It is set only if the leaf made changes.
	Worse []string `json:"worse,omitempty"`
	// UnprovenSince is the earlier revision with whose change of this leaf a pending trigger has failed in this run, or 0.
	// UnprovenUndone reports that this run has undone that change.
	UnprovenSince  int  `json:"unproven_since,omitempty"`
	UnprovenUndone bool `json:"unproven_undone,omitempty"`
	// Commits has the git checkouts that the leaf moved, even if the leaf was then rolled back.
	Commits []CommitRange `json:"commits,omitempty"`
}

// A Declared holds one leaf's declarations, as a revision stores them.
type Declared struct {
	Leaf   string
	Glyphs []*scrolls.Glyph // in source order
	Checks []*scrolls.Glyph
	Policy *scrolls.Policy // nil means the default policy
	Needs  []string        // paths of the leaves that this one depends on

	InModule bool
	Claims   []string // see scrolls.Leaf
}

// A Revision is one committed run.
type Revision struct {
	ID       int64
	Lineage  string
	Number   int
	Kind     string // "init" for the first, "reconcile" after that
	Run      Run
	At       time.Time
	Outcome  Outcome // settled, partial, rolled_back, recovered
	Leaves   []LeafOutcome
	Declared []Declared // all glyphs that the lineage manages after the revision
	Counts   map[Op]int // how many glyphs had each op
}

// ChangesScroll reports whether the revision added, replaced or removed a glyph, rather than only repairing drift.
func (r *Revision) ChangesScroll() bool {
	return r.Counts[Install]+r.Counts[Replace]+r.Counts[Remove] > 0
}

// A Kept is a backup of something that golem overwrote or deleted, like a manual edit, or of an original that
// could not be restored.
type Kept struct {
	ID     int64           `json:"ID"`
	At     time.Time       `json:"At"`
	Run    int64           `json:"Run"`
	Step   int64           `json:"Step"` // 0 for none
	Path   string          `json:"Path"`
	Node   json.RawMessage `json:"Node"` // the reconciler's description: type, mode, owner, …
	Blob   string          `json:"Blob"` // hash of the content; "" without content, as for a link
	Size   int64           `json:"Size"`
	Reason string          `json:"Reason"`
}

// A Due is a trigger or check that must still run.
type Due struct {
	Lineage, Leaf, Name string          // the primary key
	Step                int64           // the step that caused it; 0 for none
	Body                json.RawMessage // in package apply's format
}

// A Pending is a run that waits to be confirmed.
type Pending struct {
	Run  int64
	Body json.RawMessage // in package apply's format
}

// A Dead is a run that was killed or crashed before its commit.
type Dead struct {
	Run     Run
	Leaves  []LeafOutcome // the leaves that had finished
	Steps   []*Step       // the steps of unfinished leaves, and those whose undo is pending, oldest first; recovery undoes them
	Settled []*Step       // the done steps of the finished leaves, oldest first
}

// A Snapshot is everything that a plan needs of the journal, read at one instant.
type Snapshot struct {
	Journal  string // the journal's id; "" if there is no journal yet
	Lineages map[string]*Lineage
	Applied  []Applied // the managed keys of all lineages, in the order they were applied; a shared key once per lineage
	// Order maps each lineage to its keys, ordered as in the scroll that was applied last.
	Order   map[string][]scrolls.Key
	Records map[string]*Record // by Sort + ":" + Resource
	Ledger  map[string]*Entry  // by Sort + ":" + Resource
	Stuck   map[string]string  // maps each Ledger key whose removal failed to the lineage that tried it
	Due     []Due
	// SincePending has the done steps of all lineages, from the run on that set off the oldest pending trigger. RevisionOfRun
	// has the revisions of their runs.
	SincePending  []*Step
	RevisionOfRun map[int64]int

	Pending *Pending      // nil: no run waits to be confirmed
	Dead    *Dead         // nil: no run died
	Busy    *Holder       // another golem that holds the journal's lock; nil if none is known
	Owed    []*Step       // steps whose undo failed and must be retried, oldest first
	Unknown []scrolls.Key // managed keys of kinds that this golem does not support, and leaves alone
	Lost    int           // the number of runs that are missing because the journal was restored from a backup
	// MovedDirs lists the moved directories whose paths were rewritten by Follow, oldest first.
	MovedDirs []MovedDir
	// NotInEffect is the value of NotInEffectRow: the changed files that running services have not loaded.
	NotInEffect string
	UnitsRan    string            // the value of UnitsRanRow
	Claims      map[string]Claims // by lineage
	HasBreaks   bool              // a lineage has a BreaksRow

	// HandOvers has the hand-overs that each lineage's next revision has to record. NewHandOvers has those that After has added.
	HandOvers    map[string][]HandOver
	NewHandOvers []HandOver

	lineageIDs map[string]int64
}

// InForce looks up a managed key in all lineages.
func (s *Snapshot) InForce(key scrolls.Key) (Applied, bool) {
	i := slices.IndexFunc(s.Applied, func(a Applied) bool { return a.Key == key })
	if i < 0 {
		return Applied{}, false
	}
	return s.Applied[i], true
}

// Revision is the number of a lineage's newest revision; 0 for none.
func (s *Snapshot) Revision(lineage string) int {
	if l := s.Lineages[lineage]; l != nil {
		return l.Revision
	}
	return 0
}

// Unsettled reports whether a recovery is needed: a run was interrupted, or an undo is pending.
func (s *Snapshot) Unsettled() bool { return s.Dead != nil || len(s.Owed) > 0 }
