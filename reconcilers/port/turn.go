package port

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/swap"
	"golem/scrolls"
	"golem/state"
)

// A Request is what one leaf wants of one resource. The plan makes it.
type Request struct {
	Lineage, Leaf string
	Sort          string
	Resource      string
	// Record is what the journal has of the resource now; nil for nothing.
	Record *state.Record
	// Set lists the leaf's glyphs on the resource, in the order of the source.
	Set []*scrolls.Glyph
	// Drop has the glyphs that go in this turn, by key.
	Drop map[scrolls.Key]*scrolls.Glyph
	// Moves says which of the dropped glyphs this run sets on another resource. Nothing is
	// told of those here.
	Moves map[scrolls.Key]bool
	// Order is the place of each layer when the whole run is over, the oldest first. Keys that
	// a later turn drops are in it too.
	Order map[scrolls.Key]int
	// Shares says that the run has other turns on the same resource.
	Shares bool
	// Previous is the turn on the resource that was worked out before this one; nil for none.
	// What both would work out of the same bytes is taken from it.
	Previous *Turn
	// Via has the links that led a glyph to the resource, for the plan to tell.
	Via map[scrolls.Key][]string
	// NoObserve asks for no repairs (--no-observe): a glyph that is declared as it is in force is
	// taken for right.
	NoObserve bool
	// NoDiff asks for no diffs: nobody will read them.
	NoDiff bool
	// Leave says that what is dropped is left as it is (on_undeclare = "leave").
	Leave bool
	// Retires asks only for the undo of a version whose place another one takes in the next turn. The key stays in
	// force.
	Retires bool
	// LastWave marks a turn of the run's last wave.
	LastWave bool
	// Foreseen, where set, is what the resource will be by then: the Leaves of an earlier turn.
	Foreseen any
	// Planned, where set, is the turn as the approved plan has it. This turn looks again.
	Planned *Turn
	// Steady says that the run did what the plan foresaw so far, and changed files and directories alone. So nothing but the resource
	// itself can make this turn another one than the planned.
	Steady bool
}

// A Turn is what one leaf does to one resource in one run: the step as the journal will have it,
// and how a person is told. A reconciler makes it (see step.go). The engine adds the run, lineage and
// leaf, marks the changes of a deferred turn, and clears Memo and BatchPlan when they no longer apply.
type Turn struct {
	Request
	// Step is nil if there is nothing to do and nothing to record.
	Step *state.Step
	// Changes tells the part of each glyph. A glyph that holds already has none.
	Changes []Change
	// Noops lists the glyphs that hold already.
	Noops []scrolls.Key
	// Acts says that the turn changes the host.
	Acts bool
	// Postpone says that the run's last wave has to do this, not the leaf.
	Postpone bool
	// Deferred says that the plan leaves the result to the run; nil if it knows it. World.Defer sets it.
	Deferred *Deferral
	// Seen and Leaves are what the resource was and will be, in the reconciler's own type. A
	// Seen that can be compared is a Sight.
	Seen, Leaves any
	// BatchPlan, on the first turn of a batch, is what the batch does together. It is a Sight.
	BatchPlan any
	// Units lists the systemd units that the turn stops, starts or leaves.
	Units []UnitEffect
	// Breaks lists the units and the files that use something which the turn removes. The plan names them, so their checks do not count.
	Breaks []string
	// RunsPrograms says that the turn runs programs, which may change anything on the host.
	RunsPrograms bool
	// ReadsChanges says that what the turn starts has read everything that was changed before
	// it. So the triggers of its glyph that are due by then are met.
	ReadsChanges bool
	// SawBeyond says that the turn looked at more than its resource. Any step before it in the
	// run may have changed what it saw.
	SawBeyond bool
	// Touches lists paths that the turn makes or changes beside its resource.
	Touches []string
	// Displaces lists what goes and nobody declared. The journal keeps it.
	Displaces []state.Kept
	// BacksUp lists the backups that Enact makes by itself, so that the plan can name them beside Displaces.
	BacksUp []state.Kept
	// Remains lists what Enact found that it has to leave. The report names it.
	Remains []Remain
	// KeptData lists the data that Enact leaves although the plan did not name it, like a file that a stopping service wrote.
	KeptData []Remain
	// Reboot says why the host needs a reboot after the turn, as a clause; "" if it needs none. --reboot heeds it.
	Reboot string

	// Upgrade is what the plan tells of an upgrade of the host beside its changes; nil for any other turn.
	Upgrade *Upgrade

	// Warnings are shown in the plan if the turn has a step, or if they are standing.
	Warnings []Warning
	// Marked reports that the resource has no record, but a mark on the host shows that golem made or changed it.
	Marked bool

	// ModeFrom names the packages of the run that may bring the turn's new file, and so decide its mode; "" if the plan knows the mode.
	ModeFrom string

	// Work is for the reconciler alone.
	Work any
	// Replacement is the change of a path, for reconcilers that change one.
	Replacement *swap.Replacement

	// What follows is for the reconciler of paths alone.

	Memo any // what was worked out of bytes, for the next turn on the path
	// BroughtBy is the record key of the package or user whose file was found at the path, and
	// BringerThere says that this package or user is there.
	BroughtBy    string
	BringerThere bool
	Beneath      *host.Node  // the file that lies beneath the base after the turn; nil for none
	Lost         []host.Node // bytes that go and are no file's: they are kept
	KeptAsParent bool        // the directory stays for what is in it
	Tried        bool        // the turn was enacted once
	// OnlyMeta says that the turn changes a file's mode or owner and cannot lose its content. Awaits says that the file
	// is to be there by then.
	OnlyMeta, Awaits bool
}

// A Remain is something that stays on the host, with the reason.
type Remain struct{ Name, Why string }

// A Warning tells the reader of a plan that a glyph may not do what its author expects.
type Warning struct {
	Key      scrolls.Key // "" for the first glyph of the turn
	Argument string
	Message  string // whole sentences, which end with what to do
	Standing bool   // the plan shows it even if the turn changes nothing
}

// ByProduct says that a turn is about no glyph, but about what golem made beside one.
func (t *Turn) ByProduct() bool { return len(t.Set) == 0 && len(t.Drop) == 0 }

// Removes says that the turn undoes glyphs of which nothing stays declared in its leaf.
func (t *Turn) Removes() bool { return len(t.Set) == 0 && len(t.Drop) > 0 && !t.Leave && !t.Retires }

// ReleaseMemory drops the nodes of an applied turn on a path, because a run keeps all of its turns. An undo needs only
// the step.
func (t *Turn) ReleaseMemory() {
	if t.Sort == PathSort && !t.Shares && !t.LastWave {
		t.Replacement, t.Beneath, t.Seen, t.Leaves = nil, nil, nil, nil
	}
}

// Makes lists the directories that a turn makes on the way to its resource.
func (t *Turn) Makes() []string {
	if t.Replacement == nil {
		return nil
	}
	made := make([]string, 0, len(t.Replacement.Parents))
	for _, up := range t.Replacement.Parents {
		made = append(made, up.Path)
	}
	return made
}

// Touched returns the record keys of all resources that a turn makes or changes.
func (t *Turn) Touched() []string {
	keys := []string{host.RecordKey(t.Sort, t.Resource)}
	for _, path := range slices.Concat(t.Makes(), t.Touches) {
		keys = append(keys, host.RecordKey(PathSort, path))
	}
	return keys
}

// An Effect is what a change does to the host. Here are those of every sort. Units have others of
// their own (start, stop, enable, …), and so have packages (upgrade, hold, …) and commands (run,
// undo).
type Effect string

const (
	EffectWrite   Effect = "write"
	EffectDelete  Effect = "delete"
	EffectRestore Effect = "restore" // what was found, or was there before a step
	EffectForget  Effect = "forget"  // the journal drops it; the host is left alone
	EffectRecord  Effect = "record"  // it is so already
)

// A Change is one glyph's part in a turn, as plan tells it.
type Change struct {
	Key    scrolls.Key `json:"Key"`
	Kind   string      `json:"Kind"`
	Op     state.Op    `json:"Op"`
	Effect Effect      `json:"Effect"`
	Reason string      `json:"Reason"`
	// Cause is the part of Reason that says why: in a repair, how the host differs. Turn.Part takes the whole reason for
	// it, unless the kind has set it. Notes are the parts that AddNote added.
	Cause string   `json:"-"`
	Notes []string `json:"-"`
	// Detail has sizes, modes and hashes, for who wants to know more than the reason.
	Detail string `json:"Detail"`
	// VerboseReason continues Reason in JSON and with --verbose. It has harmless possibilities, and facts that a section
	// of the plan repeats.
	VerboseReason string `json:"VerboseReason,omitempty"`
	// KeptData lists the data that a removal leaves on the host. Each name has paths with their sizes.
	KeptData []Remain `json:"KeptData,omitempty"`
	// Brings lists the by-products that come with the change, like a package's dependencies.
	Brings []ByProduct `json:"-"`
	// Verb is what a person is told that happens; "" where the effect says it.
	Verb string `json:"Verb"`
	// Before and After are the object for JSON, or null. Each is a map of its fields (see Fields). Only paths have a struct
	// instead: there may be very many.
	Before any    `json:"Before"`
	After  any    `json:"After"`
	Diff   string `json:"Diff"`
	// Drift says that somebody else changed what golem had made.
	Drift bool `json:"Drift"`
	// Irreversible lists the parts of the change that cannot be taken back.
	Irreversible []string `json:"Irreversible"`
	// Destroys says that what is there is made anew, and that something of it is lost.
	Destroys bool `json:"Destroys"`
	// Secret says that the content must not be shown.
	Secret bool `json:"Secret"`
	// HasOldText says that the host has the secret text as it was last declared. The plan then makes a masked Diff.
	HasOldText bool `json:"-"`
	// There says that the thing was there, made by somebody else, before golem's first step on
	// it.
	There bool `json:"There"`
	// Adopts says that an adopt block lets golem take it over.
	Adopts bool `json:"Adopts"`
	// DuringRun says that the result is known only during the run. The plan sets it from Turn.Deferred.
	DuringRun bool `json:"DuringRun,omitempty"`
	// IsListing says that Diff has a line for each of many paths, with their own diffs beneath (see ListingIndent).
	IsListing bool `json:"IsListing,omitempty"`
	// FollowsSource says that neither the scroll nor the host has changed, but the source: a branch has another commit.
	FollowsSource bool `json:"-"`
	// Brief says that a plan shows the creation or deletion of the thing in one line, without Diff.
	Brief bool `json:"Brief,omitempty"`
	// SaysAdopted says that Reason already tells of the adoption.
	SaysAdopted bool `json:"-"`
	// CreatesFile says that an edit creates its file. Cause ends with that.
	CreatesFile bool `json:"-"`
}

// Fields returns the fields of a change's Before or After; nil if it is no map.
func Fields(object any) map[string]any {
	fields, _ := object.(map[string]any)
	return fields
}

// A UnitEffect is what becomes of one systemd unit.
type UnitEffect struct {
	Do     string      `json:"Do"` // one of UnitVerbs
	Unit   string      `json:"Unit"`
	Key    scrolls.Key `json:"Key"` // the glyph that it is about
	Reason string      `json:"Reason"`
	// Done is how a report tells it once it is done; "" for the verb and the reason.
	Done string `json:"Done"`
	// Todo is what golem leaves to a person, whatever else becomes of the unit; "" for nothing.
	Todo string `json:"Todo"`
	// Along lists the units that go the same way with it.
	Along []string `json:"Along"`
}

// UnitVerbs are the things that can become of a unit, the strongest first.
var UnitVerbs = []string{"stop", "restart", "start", "reload", "restore", "forget"}

// Moved says whether a second look saw something else than the approved plan did.
func (t *Turn) Moved(planned *Turn) bool {
	now, ok := t.Seen.(Sight)
	return ok && planned.Seen != nil && !now.Same(planned.Seen)
}

// Fingerprint encodes a turn's observation, so that a saved plan can keep it and a later turn's can be compared with it.
// Nothing in it changes by itself, not by a reboot either.
func Fingerprint(seen any) string {
	if seen == nil {
		return ""
	}
	if own, ok := seen.(Fingerprinter); ok {
		return own.Print()
	}
	return string(host.Encode(seen))
}

// A node is the observation of a path. Package host cannot state that itself.
var (
	_ Sight         = host.Node{}
	_ Fingerprinter = host.Node{}
)
