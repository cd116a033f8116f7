package state

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"golem/scrolls"
)

// An Op is what one run does about one key.
type Op string

// The ops, in the order a summary counts them.
const (
	Install Op = "install"
	Replace Op = "replace"
	Repair  Op = "repair"
	Remove  Op = "remove"
	Noop    Op = "noop"
)

// A Layer is one glyph on a resource, with what takes just this glyph off again.
type Layer struct {
	Key     scrolls.Key
	Lineage string
	Glyph   *scrolls.Glyph // as stored: kind, key, attributes, secrets, version
	// Changed says that a step changed the host for this glyph. If none did, undeclaring only forgets it.
	Changed bool
	Inverse json.RawMessage // the reconciler's own; may be nil
}

// A Record is what the journal holds of one resource: all that golem put there, of every lineage.
type Record struct {
	Sort     string          // the reconciler that keeps it, as "path"
	Resource string          // as the host spells it; any bytes
	Found    json.RawMessage // what was there before golem's first step; never overwritten
	Layers   []Layer         // oldest first
	After    json.RawMessage // what golem left
}

// An Entry is a by-product in the ledger: something that a step made, or had to remember, beside its glyphs.
type Entry struct {
	Sort     string
	Resource string
	Body     json.RawMessage
}

// A LedgerChange is what a step does to one entry of the ledger; nil is no entry.
type LedgerChange struct {
	Sort, Resource string
	Before, After  *Entry
}

// Overtaken says that a later step changed the entry once more. That step stands if this one is undone: its leaf
// may have settled between two parts of this one's.
func (c LedgerChange) Overtaken(now *Entry) bool {
	return !c.Before.same(c.After) && !now.same(c.Before) && !now.same(c.After)
}

func (e *Entry) same(other *Entry) bool {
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
	// Unnoticed says that no program can notice the change, so it makes no trigger due. It is not stored.
	Unnoticed bool
}

// A Step is one change of one resource, by one leaf. The journal has all of it before the host is touched.
type Step struct {
	ID            int64 // given by Intend
	Run           int64
	Lineage       string
	Leaf          string // fails as a whole
	Sort          string
	Resource      string
	Before, After *Record         // nil: none
	Inverse       json.RawMessage // what the host had just before the step, for its undo
	Expect        json.RawMessage // what the host will have after it
	Ledger        []LedgerChange
	Glyphs        []StepGlyph
	Status        Status
	Detail        string // why it failed or was reversed
	// Stays is set by an undo or a removal that had to leave something, for the report. The journal does not hold it.
	Stays string `json:"-"`
	// NotRestored is set beside Stays by an undo that restored nothing, and that no later try would complete.
	NotRestored bool `json:"-"`
}

// A Status is how far a step came.
type Status string

// A step is intended until it has an end. A done step may later be reversed.
const (
	Intended Status = "intended"
	Done     Status = "done"
	Failed   Status = "failed" // undone at once, or never begun
	Reversed Status = "reversed"
)

// An Applied is one key in force.
type Applied struct {
	Lineage  string
	Key      scrolls.Key
	Leaf     string
	Glyph    *scrolls.Glyph
	Resource string
	Sort     string
	Step     int64 // the last done step for the key that was not reversed
	Position int   // of the glyph in that step
	Revision int   // of the lineage, that the step belongs to; 0 while its run goes on
	Changed  bool
}

// An InForce is a glyph that is in force, under its key.
type InForce struct {
	Key   scrolls.Key
	Leaf  string
	Glyph *scrolls.Glyph
}

// A Lineage is the history of one scroll.
type Lineage struct {
	Name     string
	Dir      string // the directory that a defaulted name is bound to; "" for a written name
	Revision int    // the newest; 0 for none
	Source   string // the path of the scroll that was last applied; "" if none is known
}

// A Run says who ran golem, from where, and on what.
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
	Target   int    // the revision that a rollback or a return goes back to; 0 for none
	Origin   Origin
	Checkout Checkout
}

// An Origin says who started a run from another machine. It is empty for a run that was started on the host.
type Origin struct {
	Run    string `json:"run"`              // the id of the run, which is the same on all its hosts
	By     string `json:"by"`               // USER@MACHINE
	Commit string `json:"commit,omitempty"` // of the scroll, with "-dirty" if files differ from it
	Undoes string `json:"undoes,omitempty"` // the id of the run that it rolls back
}

// GoesBack says that the run restores what an earlier one left. Its own revision is no place to go back to.
func (r *Run) GoesBack() bool { return r.Command == CommandRollback || r.Command == CommandReturn }

// The commands of runs that go back.
const (
	CommandRollback = "rollback"
	CommandReturn   = "return" // of a run that nobody confirmed
)

// An Outcome says how a glyph, a leaf, a run or a revision ended. Package apply has the others.
type Outcome string

// Settled is the outcome of a leaf or run if every step is done and on disk.
const Settled Outcome = "settled"

// A LeafOutcome is how one leaf of a run ended.
type LeafOutcome struct {
	Leaf     string   `json:"leaf"`
	Outcome  Outcome  `json:"outcome"` // settled, rolled_back, kept, skipped
	Failures []string `json:"failures,omitempty"`
	// UndoComplete is false if golem could not undo all that it was to undo. It is nil for a settled leaf, and in older journals.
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
	Declared []Declared // all that is in force after the revision
	Counts   map[Op]int // how many glyphs had each op
}

// A Kept is something that golem displaced and that nobody declared: somebody's edit, or an original that
// could not be restored.
type Kept struct {
	ID     int64
	At     time.Time
	Run    int64
	Step   int64 // 0 for none
	Path   string
	Node   json.RawMessage // the reconciler's description: type, mode, owner, …
	Blob   string          // hash of its bytes; "" for what has none, as a link
	Size   int64
	Reason string
}

// A Due is a trigger or check that must still run.
type Due struct {
	Lineage, Leaf, Name string          // together they tell one from another
	Step                int64           // the step that called for it; 0 for none
	Body                json.RawMessage // the engine's own
}

// A Pending is a run that waits to be confirmed.
type Pending struct {
	Run  int64
	Body json.RawMessage // the engine's own
}

// A Dead is a run that died.
type Dead struct {
	Run     Run
	Leaves  []LeafOutcome // that had ended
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
	Owed    []*Step       // that ended runs could not undo, oldest first
	Unknown []scrolls.Key // of kinds that this golem does not know; left alone
	Lost    int           // how many runs golem has made here that the journal lacks: it was restored from a backup
	// MovedDirs are the moves of directories that the records have followed, oldest first.
	MovedDirs []MovedDir
}

// InForce finds a key that is in force, in whatever lineage.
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

// Unsettled says that a run died, or that an ended one could not undo something.
func (s *Snapshot) Unsettled() bool { return s.Dead != nil || len(s.Owed) > 0 }
