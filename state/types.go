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

// A Layer is one glyph's share of a resource, like one line of a file, with the data needed to undo only that
// glyph.
type Layer struct {
	Key     scrolls.Key
	Lineage string
	Glyph   *scrolls.Glyph // as stored: kind, key, attributes, secrets, version
	// Changed is set if a step changed the host for this glyph. Otherwise, removing the glyph does not touch the
	// host.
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

// A LedgerChange is a step's change to one ledger entry. A nil Before or After means that the entry does not
// exist.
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

// A StepGlyph is one glyph's part in a step.
type StepGlyph struct {
	Op      Op
	Key     scrolls.Key
	CID     scrolls.ContentID // of New, or of Old for a remove
	Old     *scrolls.Glyph    // nil for an install
	New     *scrolls.Glyph    // nil for a remove
	Leaf    string            // the glyph's leaf after the step
	Changed bool
	Reason  string
	// Unnoticed is set if no program can observe the change, which then fires no trigger. It is not stored.
	Unnoticed bool
}

// A Step is one change of one resource, by one leaf. The journal has all of it before the host is touched.
type Step struct {
	ID            int64 // given by Intend
	Run           int64
	Lineage       string
	Leaf          string // the unit of rollback
	Sort          string
	Resource      string
	Before, After *Record         // nil: none
	Inverse       json.RawMessage // the resource's state just before the step, for its undo
	Expect        json.RawMessage // the resource's expected state after the step
	Ledger        []LedgerChange
	Glyphs        []StepGlyph
	Status        Status
	Detail        string // why it failed or was reversed
	// Stays describes, for the report, anything that an undo or a removal had to leave on the host. It is not
	// stored.
	Stays string `json:"-"`
	// NotRestored is set together with Stays if an undo restored nothing, and retrying would not help.
	NotRestored bool `json:"-"`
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
	Position int   // of the glyph in that step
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
	Revision int    // the newest; 0 for none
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
	Version  string // golem's
	BootID   string
	Machine  string
	PID      int
	Source   string // the scroll's path; "" for a destroy by name
	Digest   string // the scroll's
	Target   int    // the revision that a rollback restores; 0 for none
	Origin   Origin
	Checkout Checkout
}

// An Origin identifies who started a run from another machine. It is empty for a local run.
type Origin struct {
	Run    string `json:"run"`              // the id of the run, which is the same on all its hosts
	By     string `json:"by"`               // USER@MACHINE
	Commit string `json:"commit,omitempty"` // of the scroll, with "-dirty" if files differ from it
	Undoes string `json:"undoes,omitempty"` // the id of the run that it rolls back
}

// GoesBack reports whether the run is a manual or automatic rollback. A plain rollback never targets such a run's
// revision.
func (r *Run) GoesBack() bool { return r.Command == CommandRollback || r.Command == CommandReturn }

// The values of Run.Command for rollbacks.
const (
	CommandRollback = "rollback"
	CommandReturn   = "return" // an automatic rollback, as of an unconfirmed run
)

// An Outcome is the result of a glyph, a leaf, a run or a revision. Package apply defines more values.
type Outcome string

// Settled is the outcome of a leaf or run if every step is done and on disk.
const Settled Outcome = "settled"

// A LeafOutcome is how one leaf of a run ended.
type LeafOutcome struct {
	Leaf     string   `json:"leaf"`
	Outcome  Outcome  `json:"outcome"` // settled, rolled_back, kept, skipped
	Failures []string `json:"failures,omitempty"`
	// UndoComplete is false if the leaf was only partly undone. It is nil for a successful leaf, and in older
	// journals.
	UndoComplete *bool `json:"undo_complete,omitempty"`
	// Worse names the checks that passed before the run and failed at its end. Only a leaf that changed the host has it.
	Worse []string `json:"worse,omitempty"`
}

// A Declared is one leaf in a revision.
type Declared struct {
	Leaf   string
	Glyphs []*scrolls.Glyph // in source order
	Checks []*scrolls.Glyph
	Policy *scrolls.Policy // nil: the built-in one
	Needs  []string        // paths of other leaves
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
	ID     int64
	At     time.Time
	Run    int64
	Step   int64 // 0 for none
	Path   string
	Node   json.RawMessage // the reconciler's description: type, mode, owner, …
	Blob   string          // hash of the content; "" without content, as for a link
	Size   int64
	Reason string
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
	Steps   []*Step       // of all other leaves, oldest first: recovery undoes them
	Settled []*Step       // the done steps of the leaves that had ended, oldest first
}

// A Snapshot is everything that a plan needs of the journal, read at one instant.
type Snapshot struct {
	Journal  string // its id; "" if there is no journal yet
	Lineages map[string]*Lineage
	Applied  []Applied // of all lineages, in the order of application
	// Order has each lineage's keys in the order of its scroll, as that was last applied.
	Order   map[string][]scrolls.Key
	Records map[string]*Record // by Sort + ":" + Resource
	Ledger  map[string]*Entry  // by Sort + ":" + Resource
	Stuck   map[string]string  // by-products that could not be removed, with the lineage whose run tried
	Due     []Due
	Pending *Pending      // nil: no run waits to be confirmed
	Dead    *Dead         // nil: no run died
	Busy    *Holder       // another golem that holds the journal; nil: none is known
	Owed    []*Step       // steps whose undo failed and must be retried, oldest first
	Unknown []scrolls.Key // of kinds that this golem does not know; left alone
	Lost    int           // the number of runs that are missing because the journal was restored from a backup
	// MovedDirs are the moves of directories that the records have followed, oldest first.
	MovedDirs []MovedDir
	// NotInEffect is the text of NotInEffectRow.
	NotInEffect string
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
