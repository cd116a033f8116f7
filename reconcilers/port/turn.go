package port

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/scrolls"
	"golem/state"
)

// A Request asks a reconciler to plan the changes to one resource for one leaf, a group of glyphs that are applied together.
type Request struct {
	Lineage, Leaf string
	Sort          string
	Resource      string
	// Record is the journal's current record of the resource, or nil.
	Record *state.Record
	// Set lists the declared glyphs to apply to the resource, in the scroll's order.
	Set []*scrolls.Glyph
	// Drop has the glyphs to remove from the resource, by key.
	Drop map[scrolls.Key]*scrolls.Glyph
	// Moves marks the glyphs in Drop that this run applies to another resource. They are not reported as removed.
	Moves map[scrolls.Key]bool
	// Order gives the order, oldest first, in which the glyphs apply to the resource at the end of the run, like the
	// edits of one file. It includes glyphs that are removed later in the run.
	Order map[scrolls.Key]int
	// Shares is true if the run plans other changes to the same resource.
	Shares bool
	// Previous is this run's preceding change to the same resource, or nil. A reconciler may reuse the results cached
	// there if the file's content still matches.
	Previous *Turn
	// Via lists, for display, the symbolic links through which each glyph reached the resource.
	Via map[scrolls.Key][]string
	// NoObserve (--no-observe) disables repairs: a glyph that is unchanged since the last apply is assumed to be correct.
	NoObserve bool
	// NoDiff asks for no diffs: nobody will read them.
	NoDiff bool
	// Leave means that the dropped glyphs' changes stay on the host (on_undeclare = "leave").
	Leave bool
	// Retires requests only the undo of a glyph's old version. The next request applies the new one, so the glyph stays managed.
	Retires bool
	// LastWave is true during the cleanup at the end of the run.
	LastWave bool
	// Foreseen, if set, is the state in which an earlier planned change leaves the resource (Turn.Leaves).
	Foreseen any
	// Planned is this change as it was in the approved plan. It is set during an apply, which plans each change again.
	Planned *Turn
	// Steady means that the run has followed the plan so far, and has changed only files and directories.
	// If the resource itself is unchanged, Planned is then still valid.
	Steady bool
}

// A Turn is one leaf's planned change to one resource, with its journal entry (Step) and its description for the user.
// A reconciler builds it (see step.go). The engine fills in the run, scroll and leaf, sets Change.DuringRun, and clears
// Memo and BatchPlan when they no longer apply.
type Turn struct {
	Request
	// Step is nil if there is nothing to do and nothing to record.
	Step *state.Step
	// Changes has the plan's entry for each glyph that is not in Noops.
	Changes []Change
	// Noops lists the glyphs that need neither a change nor a new record.
	Noops []scrolls.Key
	// Acts is true if applying this change modifies the host, and not only the journal.
	Acts bool
	// Postpone delays the change until the cleanup at the end of the run.
	Postpone bool
	// Deferred is set, usually by World.Defer, if the result is known only during the apply.
	Deferred *Deferral
	// Seen and Leaves are the resource's state before and after the change, in the reconciler's own type.
	// If Seen implements Sight, an apply uses it to detect that the host has changed since the plan.
	Seen, Leaves any
	// BatchPlan describes the shared work of changes that are applied together, like one apt transaction.
	// It is set on the first of them, and implements Sight.
	BatchPlan any
	// Units lists, for the plan, the systemd units that this change stops, starts or no longer manages.
	Units []UnitEffect
	// Breaks lists the units and files that stop working because this change removes a resource that they need. The plan
	// warns about them, so the run does not fail if their checks do.
	Breaks []string
	// RunsPrograms is true if this change runs programs with unpredictable effects on the host, like a package's scripts.
	RunsPrograms bool
	// ReadsChanges means that this change starts a program, which then reads its current configuration.
	// A pending restart or reload of the glyph is then unnecessary.
	ReadsChanges bool
	// SawBeyond is true if the observed state (Seen) depends on resources that other glyphs may change, like a file. Once
	// the run has changed the host, apply accepts that this state differs from the plan.
	SawBeyond bool
	// Reads is a narrower SawBeyond: Seen may differ from the plan once the run has changed one of these real paths.
	Reads []string
	// Touches lists the paths that this change creates or modifies, apart from its own resource.
	Touches []string
	// Displaces lists the files that this change overwrites or deletes, and whose content no glyph declared. The engine
	// records them as backups.
	Displaces []state.Kept
	// BacksUp lists the backups that the reconciler itself will make during the apply. It is only for display in the plan.
	BacksUp []state.Kept
	// Remains lists the resources that Enact could not remove, for the report.
	Remains []Remain
	// KeptData lists application files that the apply left on the host and that the plan did not mention, like a file that
	// a service wrote while it stopped.
	KeptData []Remain
	// Notes are sentences for the report, about results that the plan could not show. The undo of the leaf drops them.
	Notes []string
	// Reboot is the reason why the host needs a reboot after the turn, as a clause, or "". --reboot acts on it.
	Reboot string

	// Upgrade has the plan's details for `golem upgrade`. It is nil for all other turns.
	Upgrade *Upgrade

	// Harms are the reasons to refuse a glyph in Set, or the removal of one in Drop. Turn or Prepare adds them, whatever the run does with the glyph.
	Harms []Harm
	// Warnings are shown in the plan if the host or the journal changes. A warning with Standing set is always shown.
	Warnings []Warning
	// NeedsReview, if set, is the reason why an unattended run must leave out this change's leaf.
	NeedsReview string
	// SecretFiles lists files whose values no diff may show, even the diff of another glyph that manages them.
	SecretFiles []string
	// Marked means that the journal does not know the resource, but a marker on the host shows that golem made or changed it.
	Marked bool

	// HintIfFailure is advice for a failure of a unit, a check or a command that this change may have caused.
	HintIfFailure string

	// Work holds the reconciler's private data.
	Work any
	// Replacement is the change of a path, for reconcilers that change one.
	Replacement *replace.Replacement

	// Only package paths uses the remaining fields.

	Memo any // cached results for the next change to the same path
	// BroughtBy is the record key of the package or user that provided the original file.
	// BringerThere is true if that package or user still exists.
	BroughtBy    string
	BringerThere bool
	Beneath      *host.Node  // the file to restore when the glyph that declares the whole path is removed, or nil
	Lost         []host.Node // removed parts of a file, which need a backup
	KeptAsParent bool        // the directory stays because of its contents
	// WentEarlier is set if an earlier step of the run has removed the resource, so that nothing is left to undo.
	WentEarlier bool
	Tried       bool // golem has already attempted to apply this change
	// OnlyMeta is true if only a file's mode or owner changes. Awaits is true if the file is missing while planning, but
	// is expected to exist when this change is applied.
	OnlyMeta, Awaits bool
}

// A Remain names a resource that a removal leaves on the host, and the reason.
type Remain struct {
	Name string `json:"Name"`
	Why  string `json:"Why"`
}

// A Warning in a plan points out that a glyph may not work as its author expects.
type Warning struct {
	Key      scrolls.Key // the glyph that the warning is about; "" for the first glyph of the planned change
	Argument string
	Message  string // full sentences, ending with advice
	Standing bool   // the plan shows the warning even if the resource needs no change
}

// ByProduct reports whether t changes a resource that no glyph declares, like a parent directory or a dependency.
func (t *Turn) ByProduct() bool { return len(t.Set) == 0 && len(t.Drop) == 0 }

// Removes reports whether t does nothing but undo glyphs that were removed from the scroll.
func (t *Turn) Removes() bool { return len(t.Set) == 0 && len(t.Drop) > 0 && !t.Leave && !t.Retires }

// CreatesOrChanges reports whether t applies a glyph for the first time, or in a new version.
func (t *Turn) CreatesOrChanges(key scrolls.Key) bool {
	return t.Step != nil && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool {
		return part.Key == key && (part.Op == state.Install || part.Op == state.Replace)
	})
}

// ReleaseMemory drops the file states of a path's applied change, because t stays in memory until the run ends.
// An undo needs only t.Step.
func (t *Turn) ReleaseMemory() {
	if t.Sort == PathSort && !t.Shares && !t.LastWave {
		t.Replacement, t.Beneath, t.Seen, t.Leaves = nil, nil, nil, nil
	}
}

// Makes lists the parent directories that the turn creates.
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

// Touched returns the host.RecordKey of each resource that t creates or changes.
func (t *Turn) Touched() []string {
	keys := []string{host.RecordKey(t.Sort, t.Resource)}
	for _, path := range slices.Concat(t.Makes(), t.Touches) {
		keys = append(keys, host.RecordKey(PathSort, path))
	}
	return keys
}

// An Effect classifies a change to the host. The constants here apply to all resources. Units (start, stop, enable, …),
// packages (upgrade, hold, …) and commands (run, undo) define more.
type Effect string

const (
	EffectWrite   Effect = "write"
	EffectDelete  Effect = "delete"
	EffectRestore Effect = "restore" // restores the original, or the state before a step
	EffectForget  Effect = "forget"  // deletes the record, and leaves the host unchanged
	EffectRecord  Effect = "record"  // only records a resource that is already correct
)

// A Change is the plan's entry for one glyph.
type Change struct {
	Key    scrolls.Key `json:"Key"`
	Kind   string      `json:"Kind"`
	Op     state.Op    `json:"Op"`
	Effect Effect      `json:"Effect"`
	Reason string      `json:"Reason"`
	// Description is the scroll's own text for a command, or "".
	Description string `json:"Description,omitempty"`
	// Cause is the part of Reason that explains the change: in a repair, how the host differs. It defaults to the whole
	// Reason. Notes are the parts that AddNote appended.
	Cause string   `json:"-"`
	Notes []string `json:"-"`
	// Detail has sizes, modes and hashes, for verbose output.
	Detail string `json:"Detail"`
	// VerboseReason is appended to Reason in JSON and with --verbose. It holds minor caveats, and facts that the plan also
	// prints elsewhere.
	VerboseReason string `json:"VerboseReason,omitempty"`
	// KeptData lists the application files, like a database, that stay on the host when the glyph is removed. Each Name is
	// text for display, with paths and their sizes.
	KeptData []Remain `json:"KeptData,omitempty"`
	// Brings lists the undeclared resources that come with the change, like a package's dependencies.
	Brings []ByProduct `json:"-"`
	// Verb is the action shown in the plan. If empty, it is derived from Effect.
	Verb string `json:"Verb"`
	// Before and After describe the resource in JSON output, or are nil. Each is a map (see Fields), except that paths use
	// a struct, because a plan may have very many.
	Before any    `json:"Before"`
	After  any    `json:"After"`
	Diff   string `json:"Diff"`
	// Drift is true if somebody else changed the resource after golem applied it.
	Drift bool `json:"Drift"`
	// Irreversible lists the parts of the change that cannot be undone.
	Irreversible []string `json:"Irreversible"`
	// Destroys means that the resource is recreated, and loses data.
	Destroys bool `json:"Destroys"`
	// Secret means that the content must be hidden.
	Secret bool `json:"Secret"`
	// HasOldText is true if the host still has the sensitive text of the glyph's previous version. The plan can then diff
	// the two declarations, with the secrets masked.
	HasOldText bool `json:"-"`
	// There means that the resource existed before golem first managed it.
	There bool `json:"There"`
	// Adopts means that an adopt block allows golem to take the resource over.
	Adopts bool `json:"Adopts"`
	// DuringRun means that the result is known only during the run. The plan sets it from Turn.Deferred.
	DuringRun bool `json:"DuringRun,omitempty"`
	// IsListing means that Diff lists many paths, each followed by its own diff (see ListingIndent).
	IsListing bool `json:"IsListing,omitempty"`
	// FollowsSource means that only the source has changed, as when a git branch has a new commit.
	FollowsSource bool `json:"-"`
	// Brief makes the plan show a creation or deletion on one line, without Diff.
	Brief bool `json:"Brief,omitempty"`
	// AlwaysNamed keeps the line of a Brief creation in a module, where the plan would only count it.
	AlwaysNamed bool `json:"AlwaysNamed,omitempty"`
	// SaysAdopted is true if Reason already says that golem takes over an existing resource, so the plan need not repeat it.
	SaysAdopted bool `json:"-"`
	// NeverHasDiff is true if Reason describes the whole change, so that a secret hides no diff.
	NeverHasDiff bool `json:"NeverHasDiff,omitempty"`
	// CreatesFile is true if the file to edit is missing, so that golem creates it. The text in Cause already says so.
	CreatesFile bool `json:"-"`
	// Commits is set if a git checkout gets another commit.
	Commits *state.CommitRange `json:"Commits,omitempty"`
	// Services lists the services of a compose project that the change touches. It is nil for other kinds.
	Services []ServiceChange `json:"Services,omitzero"`
}

// SparesServices reports whether the change is of an existing compose project, and touches none of its services.
func (c Change) SparesServices() bool { return c.There && c.Services != nil && len(c.Services) == 0 }

// A ServiceChange is the change of one service of a compose project.
type ServiceChange struct {
	Name   string `json:"name"`
	Action string `json:"action"` // start, restart, recreate, stop or remove
	Reason string `json:"reason"`
}

// Fields returns the fields of a change's Before or After; nil if it is no map.
func Fields(object any) map[string]any {
	fields, _ := object.(map[string]any)
	return fields
}

// A UnitEffect is the plan's entry for an action on one systemd unit.
type UnitEffect struct {
	Do     string      `json:"Do"` // one of UnitVerbs
	Unit   string      `json:"Unit"`
	Key    scrolls.Key `json:"Key"` // the glyph that causes the action
	Reason string      `json:"Reason"`
	// Caveat follows the description of a triggered command, like "cannot be undone".
	Caveat string `json:"-"`
	// Done is the report's text for the finished action. If empty, the report uses Do and Reason.
	Done string `json:"Done"`
	// Todo describes a manual action that the user must take in any case, or is "".
	Todo string `json:"Todo"`
	// Along lists the units that start or stop together with this unit.
	Along []string `json:"Along"`
}

// IfRunning is the part of a UnitEffect's Reason that holds only before the run.
const IfRunning = "if it is running then"

// UnitVerbs are the values of UnitEffect.Do, highest precedence first.
var UnitVerbs = []string{"stop", "restart", "start", "reload", "restore", "forget"}

// Moved reports whether the resource has changed on the host since the approved plan observed it.
func (t *Turn) Moved(planned *Turn) bool {
	now, ok := t.Seen.(Sight)
	return ok && planned.Seen != nil && !now.Same(planned.Seen)
}

// Fingerprint encodes a resource's observed state for a saved plan, so that a later apply can detect changes.
// The result has no values that change by themselves, even across a reboot.
func Fingerprint(seen any) string {
	if seen == nil {
		return ""
	}
	if own, ok := seen.(Fingerprinter); ok {
		return own.Print()
	}
	return string(host.Encode(seen))
}

// host.Node implements these hooks. They are asserted here, because package host cannot import port.
var (
	_ Sight         = host.Node{}
	_ Fingerprinter = host.Node{}
)
