package plan

import (
	"iter"
	"slices"
	"strings"

	"golem/plan/firstboot"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

// A Head holds the fields that Plan, View and Drift have in common.
type Head struct {
	Name     string `json:"Name"`     // the lineage's name
	Host     string `json:"Host"`     // the host's name, for display
	Revision int    `json:"Revision"` // the current revision; 0 if there is none
	Back     int    `json:"Back"`     // the target revision of a rollback; 0 for any other run
	// IsDestroy is true if the plan undoes the scroll, as golem destroy does.
	IsDestroy bool `json:"IsDestroy,omitempty"`
	// Source is the scroll's path, and LastSource is the path from which the lineage was last applied. Both are set
	// only if their directories differ.
	Source     string `json:"Source"`
	LastSource string `json:"LastSource"`
	// Recovers describes unfinished work of earlier runs, which this run undoes first. It is nil if there is none.
	Recovers *Recovery `json:"Recovers"`
	// Busy is set if another golem is running, so the plan may be based on an intermediate state.
	Busy *state.Holder `json:"Busy"`
	// Pending is set if an earlier run awaits golem confirm or a rollback. Meanwhile, all other runs are blocked.
	Pending *Pending      `json:"Pending"`
	Unknown []scrolls.Key `json:"Unknown"` // managed keys of kinds that this golem does not know
	Lost    int           `json:"Lost"`    // number of runs missing from a journal that was restored from a backup
	LeftOut *LeftOut      `json:"LeftOut"` // the excluded glyphs; nil if the whole scroll is selected
	Data    []DataView    `json:"Data"`    // the values that the scroll read from the host
	Reboot  *facts.Reboot `json:"Reboot"`  // set if the host needs a reboot
	// Paused is set if unattended runs are paused, so the plan needs interactive approval.
	Paused *Pause `json:"Paused,omitempty"`
	// Reboots is set for a run with --reboot that will or may reboot the host.
	Reboots *Reboots `json:"Reboots,omitempty"`
	// Upgrade is set for an upgrade of the host, and for its rollback.
	Upgrade *port.Upgrade `json:"Upgrade,omitempty"`
	// Notes are remarks for the user, like limits of the plan's accuracy.
	Notes []string `json:"Notes,omitempty"`
	// Unplanned lists the leaves that are refused, or need something that is temporarily unavailable.
	Unplanned []Unplanned `json:"Unplanned"`
	// LeftHarms lists the harms that the host has from glyphs which the run does not change. golem status shows them.
	LeftHarms []port.Harm `json:"-"`
	// NotBooted is true in a chroot, and with --for-image. WaitsForBoot lists the work that needs a running system.
	NotBooted    bool             `json:"NotBooted,omitempty"`
	WaitsForBoot []firstboot.Item `json:"WaitsForBoot,omitempty"`
	// Warnings lists the parts of the scroll that may not work as intended.
	Warnings []Warning `json:"Warnings,omitempty"`
	// Checkpoints lists the checkpoints that the run takes, or else those that it restores.
	Checkpoints []port.CheckpointChange `json:"Checkpoints,omitempty"`
	// DataUndo is the command that brings back the data which the restored checkpoints displace.
	DataUndo string `json:"DataUndo,omitempty"`
	// NotInEffect lists the changed files that no service will load, or that the program they configure ignores.
	NotInEffect []effect.Finding `json:"NotInEffect,omitempty"`
	// HandOvers lists the keys that come from other scrolls of the host, or go to them.
	HandOvers []HandOverView `json:"HandOvers,omitempty"`
}

// A Plan lists the changes that a run will make, leaf by leaf, in execution order.
type Plan struct {
	Head
	Leaves []*Leaf
	// Wave holds the turns of the cleanup phase, which runs after all leaves.
	Wave []*port.Turn
	// AllChecks lists the checks that the scroll declares, and Checks those that this run executes.
	AllChecks, Checks []Check
	// Updates lists the keys whose journal entry changes although the host does not.
	Updates []Update
	// NewSources lists the changes that only record a proven URL.
	NewSources []NewSource
	// NewClaims has the scroll's claims after the run, or is nil if the journal already has the same.
	NewClaims state.Claims
	// MovedDirs lists the directories that were moved and replaced by a symlink since the last run. The plan uses their
	// new paths.
	MovedDirs []state.MovedDir
	// Triggers lists the declared triggers, and those of managed glyphs that are excluded from the run.
	Triggers []Trigger
	// LeftDue lists the triggers and checks still pending from earlier runs, with their current leaf names.
	LeftDue []state.Due
	// TakenOver has the journal's rows for those among them that other scrolls have left.
	TakenOver []state.Due
	// NewHandOvers has the hand-overs between all scrolls of the host that the run must journal first.
	NewHandOvers []state.HandOver
	// Unproven has the changes of earlier runs that have set off those triggers, oldest first. StepsSinceUnproven has their
	// steps, and those that may rest on them.
	Unproven           []*Unproven
	StepsSinceUnproven []*state.Step
	// Due lists the triggers that the run fires, in firing order.
	Due []Due
	// Checkout is the scroll's git state, which the revision stores. The caller sets it before approving the plan.
	Checkout state.Checkout

	declaredKeys     []scrolls.Key       // in source order; a shared key appears once per leaf, as a state.Slot
	oldApplied       []*state.Applied    // the lineage's applied glyphs, in the order of the last applied scroll
	oldPositionCache map[scrolls.Key]int // index in oldApplied; built lazily
	unchangedCount   int
	lintWarningCount int             // number of entries at the end of Warnings that come from Doubts
	isFullyTraced    bool            // host.Trace recorded everything that the plan read
	completeLeaves   map[string]bool // leaves that fully match the scroll after the run
	policies         map[string]scrolls.Policy
	secrets          *scrolls.Secrets
	forecast         *effect.Forecast
	hasBreaks        bool
	postponed        []due.ID               // see planner.postponeLeftTriggers
	unprovenCauses   map[due.ID][]due.Cause // by trigger

	others           []*standing          // the other scrolls of the host's list
	pendingFrom      map[due.ID]string    // the other scroll that has left a trigger pending
	jointKeys        map[scrolls.Key]bool // see planner.findJointKeys
	waitingUnits     []string             // the units whose triggers wait for a later scroll
	awaitsCorrection map[string]bool      // by leaf

	// The next three fields describe the state after the run, across all lineages.
	neededPaths    []string // the paths and other resources (as port.ResourceName) that glyphs need, sorted
	managedGlyphs  map[scrolls.Key]*scrolls.Glyph
	keysByResource map[string][]scrolls.Key // by port.ResourceName

	sharedKeys     map[scrolls.Key]*sharedKey // nil if there is none
	sharesByLeaf   map[string][]*Share
	changesHolders bool // the scroll begins or stops to share a key with another scroll

	isDeclaredBefore func(key, other scrolls.Key) bool // see port.World.Before
}

// WaveLeaf is the leaf name under which the journal stores the steps of the cleanup phase at the end of a run. The
// phase succeeds or fails independently of the real leaves. No declared leaf can have this name.
const WaveLeaf = "(last wave)"

// A Leaf holds the planned turns of one leaf. A leaf whose removals must run early is split into several Leaf values.
type Leaf struct {
	Path   string
	Gone   bool // no longer declared
	Policy scrolls.Policy
	Needs  []string // paths of leaves; if one of them fails, this leaf is skipped
	// DeclaredNeeds lists only the needs written in the scroll. Needs adds those implied by module outputs.
	DeclaredNeeds []string
	Claims        []string
	Turns         []*port.Turn
	// GoesOn is true if another part of the same leaf follows later in the plan.
	GoesOn bool
	// InModule is true if a module declares the leaf.
	InModule bool

	cachedUnchangedCount int // number of unchanged glyphs in a cached plan, which has no turns
}

// An Update is a journal-only change: a glyph moved to another leaf, or was edited without any effect on the host.
type Update struct {
	Key   scrolls.Key
	Leaf  string
	Glyph *scrolls.Glyph
}

// leavesAndCleanup returns the leaves, followed by the cleanup phase as one more leaf.
func (p *Plan) leavesAndCleanup() []*Leaf {
	return append(slices.Clone(p.Leaves), &Leaf{Path: WaveLeaf, Turns: p.Wave})
}

// A LeafChange is a change with the leaf it belongs to.
type LeafChange struct {
	Leaf string
	port.Change
}

// Changes lists the changes of all leaves, in the order of the run.
func (p *Plan) Changes() []LeafChange {
	return slices.AppendSeq(make([]LeafChange, 0, p.countChanges()), p.EachChange)
}

// EachChange iterates over the changes of all leaves without allocating a slice.
func (p *Plan) EachChange(yield func(LeafChange) bool) {
	for _, leaf := range p.Leaves {
		for c := range leaf.EachChange() {
			if !yield(LeafChange{leaf.Path, *c}) {
				return
			}
		}
	}
}

func (p *Plan) countChanges() int {
	n := 0
	for _, leaf := range p.Leaves {
		n += leaf.CountChanges()
	}
	return n
}

// Changes lists the leaf's changes.
func (l *Leaf) Changes() []port.Change {
	var all []port.Change
	if n := l.CountChanges(); n > 0 {
		all = make([]port.Change, 0, n)
	}
	for _, t := range l.Turns {
		all = append(all, t.Changes...)
	}
	return all
}

// CountChanges returns the number of changes in the leaf.
func (l *Leaf) CountChanges() int {
	n := 0
	for _, t := range l.Turns {
		n += len(t.Changes)
	}
	return n
}

// EachChange iterates over the leaf's changes without allocating a slice.
func (l *Leaf) EachChange() iter.Seq[*port.Change] {
	return func(yield func(*port.Change) bool) {
		for _, t := range l.Turns {
			for i := range t.Changes {
				if !yield(&t.Changes[i]) {
					return
				}
			}
		}
	}
}

// Unchanged returns the number of the leaf's glyphs that need no change.
func (l *Leaf) Unchanged() int {
	n := l.cachedUnchangedCount
	for _, t := range l.Turns {
		n += len(t.Noops)
	}
	return n
}

func (p *Plan) unchangedKeys(yield func(scrolls.Key) bool) {
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			for _, key := range t.Noops {
				if !yield(key) {
					return
				}
			}
		}
	}
}

// A Summary counts glyphs by op.
type Summary struct {
	Install   int `json:"install"`
	Replace   int `json:"replace"`
	Repair    int `json:"repair"`
	Remove    int `json:"remove"`
	Unchanged int `json:"unchanged"`
}

// Summary counts the plan's glyphs by operation.
func (p *Plan) Summary() Summary {
	s := Summary{Unchanged: p.unchangedCount}
	for _, leaf := range p.Leaves {
		for c := range leaf.EachChange() {
			s.Add(c.Op)
		}
	}
	return s
}

// Add increments the counter for op.
func (s *Summary) Add(op state.Op) {
	switch op {
	case state.Install:
		s.Install++
	case state.Replace:
		s.Replace++
	case state.Repair:
		s.Repair++
	case state.Remove:
		s.Remove++
	case state.Noop:
		s.Unchanged++
	}
}

// Terse returns a copy of the plan without its advisory parts: the reboot notice, the warnings from Doubts, and the
// failed undos of other scrolls.
func (p *Plan) Terse() *Plan {
	own := *p
	own.Reboot, own.Warnings, own.lintWarningCount = nil, p.Warnings[:len(p.Warnings)-p.lintWarningCount], 0
	if own.Recovers.affectsOnlyOtherScrolls() {
		own.Recovers = nil
	}
	return &own
}

// Empty reports whether the run has no steps, cleanup, recovery, triggers or checks. It may still have Updates.
func (p *Plan) Empty() bool {
	acts := func(t *port.Turn) bool { return t.Step != nil || t.Postpone }
	changesRecords := p.changesHolders || len(p.NewSources)+len(p.HandOvers) > 0
	hasSteps := changesRecords || p.restoresData() || slices.ContainsFunc(p.Leaves, func(l *Leaf) bool { return slices.ContainsFunc(l.Turns, acts) })
	// Merely dropping a by-product from the journal can wait for a run that has other work.
	hasCleanup := slices.ContainsFunc(p.Wave, func(t *port.Turn) bool { return t.Acts || !t.ByProduct() })
	hasRecovery := p.Recovers != nil && !p.Recovers.affectsOnlyOtherScrolls()
	return !hasSteps && !hasCleanup && !hasRecovery && len(p.Due)+len(p.Checks) == 0
}

// Needed reports whether a managed glyph needs path, or something beneath it, after the run. For a resource that is not
// a path, pass its port.ResourceName.
func (p *Plan) Needed(path string) bool { return Covers(p.neededPaths, path) }

// Leads reports whether key is declared before every glyph that will be managed beneath dir.
func (p *Plan) Leads(key scrolls.Key, dir string) bool {
	inside, _ := slices.BinarySearch(p.neededPaths, dir+"/")
	for _, path := range p.neededPaths[inside:] {
		if !strings.HasPrefix(path, dir+"/") {
			break
		}
		keys := p.keysByResource[path] // empty for a path that a glyph only uses, like a user's home
		if len(keys) == 0 || slices.ContainsFunc(keys, func(other scrolls.Key) bool { return !p.isDeclaredBefore(key, other) }) {
			return false
		}
	}
	return true
}

// Declares returns the glyph that manages a resource after the run, or nil. It assumes one glyph per resource.
func (p *Plan) Declares(sort, resource string) *scrolls.Glyph {
	if keys := p.keysByResource[port.ResourceName(sort, resource)]; len(keys) > 0 {
		return p.managedGlyphs[keys[len(keys)-1]]
	}
	return nil
}

// InForce returns the glyph that is managed under key after the run, or nil.
func (p *Plan) InForce(key scrolls.Key) *scrolls.Glyph { return p.managedGlyphs[key] }

// Claims returns the keys of the glyphs that manage path after the run.
func (p *Plan) Claims(path string) []scrolls.Key { return p.keysByResource[path] }

// Covers reports whether the sorted list contains path or a path beneath it.
func Covers(paths []string, path string) bool {
	i, found := slices.BinarySearch(paths, path)
	if found {
		return true
	}
	inside, _ := slices.BinarySearch(paths[i:], path+"/")
	return i+inside < len(paths) && strings.HasPrefix(paths[i+inside], path+"/")
}

// PolicyAt returns the policy of the scroll at a path, or of its nearest ancestor that is declared.
func (p *Plan) PolicyAt(path string) scrolls.Policy { return scrolls.PolicyAt(p.policies, path) }

func parentLeaf(path string) string { return path[:max(strings.LastIndexByte(path, '/'), 0)] }
