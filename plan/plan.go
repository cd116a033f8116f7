package plan

import (
	"iter"
	"slices"
	"strings"

	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Head is what a plan, its View and a Drift have in common.
type Head struct {
	Name     string `json:"Name"`     // of the lineage
	Host     string `json:"Host"`     // its name, for people
	Revision int    `json:"Revision"` // the current one; 0 for none
	Back     int    `json:"Back"`     // the revision that a rollback goes to; 0 for any other run
	// Source is the path of the scroll, and LastSource that of the one of the same name that was last applied, if
	// it lies elsewhere.
	Source     string `json:"Source"`
	LastSource string `json:"LastSource"`
	// Recovers tells what an interrupted run left, which is taken back first; nil for nothing.
	Recovers *Recovery `json:"Recovers"`
	// Busy is another golem that is at work, so that the plan saw a state in between; nil for none.
	Busy *state.Holder `json:"Busy"`
	// Pending is a run that waits to be confirmed and lets no other begin; nil for none.
	Pending *Pending      `json:"Pending"`
	Unknown []scrolls.Key `json:"Unknown"` // of kinds that this golem does not know
	Lost    int           `json:"Lost"`    // runs that the journal lacks: it was restored from a backup
	LeftOut *LeftOut      `json:"LeftOut"` // what the run is not about; nil if it is about everything
	Data    []DataView    `json:"Data"`    // what the scroll read from the host
	Reboot  *facts.Reboot `json:"Reboot"`  // that the host wants one; nil for none
	// Paused is set if only a typed "yes" applies the plan.
	Paused *Pause `json:"Paused,omitempty"`
	// Reboots is set for a run with --reboot that will or may reboot the host.
	Reboots *Reboots `json:"Reboots,omitempty"`
	// Upgrade is set for an upgrade of the host, and for its way back.
	Upgrade *port.Upgrade `json:"Upgrade,omitempty"`
	// Notes say how far the plan can be trusted.
	Notes []string `json:"Notes,omitempty"`
	// Unplanned are leaves that could not be planned: what they need is not to be had now.
	Unplanned []Unplanned `json:"Unplanned"`
	// Warnings name what may not work as its author expects.
	Warnings []Warning `json:"Warnings,omitempty"`
}

// A Plan is what a run will do, leaf by leaf, in the order of the run.
type Plan struct {
	Head
	Leaves []*Leaf
	// Wave has the turns of the run's last wave.
	Wave []*port.Turn
	// AllChecks are those that the scroll declares, and Checks those that the run makes.
	AllChecks, Checks []Check
	// Updates are keys whose record changes, though the host does not.
	Updates []Update
	// MovedDirs are the directories that have moved behind a link since the last run. The plan has their new paths.
	MovedDirs []state.MovedDir
	// Triggers are all that the scroll declares, and those in force of what is left out.
	Triggers []Trigger
	// LeftDue are the triggers and checks that earlier runs left due, each in the leaf where it now is.
	LeftDue []state.Due
	// Due are the triggers that the run has to fire, in that order.
	Due []Due
	// Checkout is the scroll's place in git, for the revision. The caller sets it before it approves the plan.
	Checkout state.Checkout

	declared  []scrolls.Key       // in source order; a shared key by its slots, as in was
	was       []*state.Applied    // what was in force of the lineage, in the order of its scroll as that was last applied
	places    map[scrolls.Key]int // in was; nil until somebody asks
	unchanged int
	doubts    int             // how many of the last Warnings are Doubts
	traced    bool            // a trace of the host has all that the plan was made of
	wholes    map[string]bool // leaves that are as the scroll has them after the run
	policies  map[string]scrolls.Policy
	secrets   *scrolls.Secrets

	// What will be in force when the run is over, of any lineage.
	needed  []string                       // paths and other port.ResourceNames, sorted
	inForce map[scrolls.Key]*scrolls.Glyph // by key
	claims  map[string][]scrolls.Key       // by port.ResourceName

	shared map[scrolls.Key]*sharedKey // nil if there is none
	shares map[string][]*Share        // by leaf

	before func(key, other scrolls.Key) bool // as port.World.Before
}

// WaveLeaf is the name under which the journal has the steps of the last wave. The wave fails alone, as
// a leaf does. No declared leaf can have this name.
const WaveLeaf = "(last wave)"

// A Leaf is one leaf's part of a plan. A leaf whose removes have to run early has several.
type Leaf struct {
	Path   string
	Gone   bool // no longer declared
	Policy scrolls.Policy
	Needs  []string // paths of leaves; if one of them fails, this one is left as it is
	Turns  []*port.Turn
	// GoesOn says that this is only a part of what the leaf does: another one follows behind other leaves.
	GoesOn bool

	holds int // glyphs that hold already, of a leaf that is remembered without its turns
}

// An Update is a key that moved to another leaf, or is written differently, but means the same.
type Update struct {
	Key   scrolls.Key
	Leaf  string
	Glyph *scrolls.Glyph
}

// stages lists the leaves, and behind them the last wave as one more.
func (p *Plan) stages() []*Leaf {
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

// EachChange has them without a list: there may be very many.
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

// CountChanges says how many changes the leaf has.
func (l *Leaf) CountChanges() int {
	n := 0
	for _, t := range l.Turns {
		n += len(t.Changes)
	}
	return n
}

// EachChange has the leaf's changes, without a list of them: there may be very many.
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

// Unchanged counts the leaf's glyphs that hold already.
func (l *Leaf) Unchanged() int {
	n := l.holds
	for _, t := range l.Turns {
		n += len(t.Noops)
	}
	return n
}

// noops has the glyphs that hold already.
func (p *Plan) noops(yield func(scrolls.Key) bool) {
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

// Summary counts the plan's glyphs.
func (p *Plan) Summary() Summary {
	s := Summary{Unchanged: p.unchanged}
	for _, leaf := range p.Leaves {
		for c := range leaf.EachChange() {
			s.Add(c.Op)
		}
	}
	return s
}

// Add counts one glyph.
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

// Terse returns the plan without what is only worth a word to a person: what other scrolls could not undo, and Doubts.
func (p *Plan) Terse() *Plan {
	own := *p
	own.Reboot, own.Warnings, own.doubts = nil, p.Warnings[:len(p.Warnings)-p.doubts], 0
	if own.Recovers.elsewhere() {
		own.Recovers = nil
	}
	return &own
}

// Empty says that a run would do nothing to the host and write nothing about it.
func (p *Plan) Empty() bool {
	acts := func(t *port.Turn) bool { return t.Step != nil || t.Postpone }
	return (p.Recovers == nil || p.Recovers.elsewhere()) && len(p.Due)+len(p.Checks) == 0 &&
		// What the journal only forgets waits for a run that does something.
		!slices.ContainsFunc(p.Wave, func(t *port.Turn) bool { return t.Acts || !t.ByProduct() }) &&
		!slices.ContainsFunc(p.Leaves, func(l *Leaf) bool { return slices.ContainsFunc(l.Turns, acts) })
}

// Needed says whether something at or beneath a path is declared when the run is over. A resource of
// another sort goes by its port.ResourceName.
func (p *Plan) Needed(path string) bool { return Covers(p.needed, path) }

// Leads says whether the scroll has a key's glyph before everything that will be declared in a directory.
func (p *Plan) Leads(key scrolls.Key, dir string) bool {
	inside, _ := slices.BinarySearch(p.needed, dir+"/")
	for _, path := range p.needed[inside:] {
		if !strings.HasPrefix(path, dir+"/") {
			break
		}
		keys := p.claims[path] // none for what a glyph only keeps, like a user's home
		if len(keys) == 0 || slices.ContainsFunc(keys, func(other scrolls.Key) bool { return !p.before(key, other) }) {
			return false
		}
	}
	return true
}

// Declares returns the glyph that will be in force on a resource that has but one; nil for none.
func (p *Plan) Declares(sort, resource string) *scrolls.Glyph {
	if keys := p.claims[port.ResourceName(sort, resource)]; len(keys) > 0 {
		return p.inForce[keys[len(keys)-1]]
	}
	return nil
}

// InForce returns the glyph that a key will stand for; nil for none.
func (p *Plan) InForce(key scrolls.Key) *scrolls.Glyph { return p.inForce[key] }

// Claims lists the glyphs that will be layers on a path.
func (p *Plan) Claims(path string) []scrolls.Key { return p.claims[path] }

// Covers says whether a sorted list holds a path or something inside it.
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
