package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// An Input is everything a plan is made from.
type Input struct {
	Context context.Context // ends the look at the host; nil never does
	Scroll  *scrolls.Scroll // what is wanted; nil for nothing
	// Policies are those of a scroll that is destroyed, by the paths of its leaves, or the host's own
	// under "". They count only if Scroll is nil.
	Policies  map[string]scrolls.Policy
	Lineage   string
	Source    string // the path of the scroll, also of one that is destroyed; "" for none
	Host      string // its name, for people
	Snapshot  *state.Snapshot
	World     *port.World
	NoObserve bool    // look for no drift (--no-observe)
	Choice    *Choice // the part that the run is about; nil for everything
	Back      *Back   // where a rollback goes; nil for any other run

	// Deprecated: use NoObserve.
	Blind bool
	// Deprecated: Destroy has no effect. A nil Scroll plans a destroy.
	Destroy bool
}

// Back is where a rollback goes.
type Back struct {
	Revision int
	// Since has the lineage's steps on units after that revision, oldest first. What they stopped is started.
	Since []*state.Step
}

// A maker holds what Make works out on the way to a plan.
type maker struct {
	Input
	plan *Plan
	snap *state.Snapshot // as it will be once an interrupted run is taken back

	own    map[scrolls.Key]*state.Applied // what is in force of this lineage
	ownIn  map[string][]*state.Applied    // the same, by leaf; nil if the run is about everything
	picks  Picks                          // what the run is about
	leafAt map[string]int                 // by path; leaves that are gone come first

	all       []*scrolls.Glyph // declared
	glyphs    []*scrolls.Glyph // declared, of those the run is about
	spots     map[*scrolls.Glyph]port.Spot
	sources   map[scrolls.Key]int // first place in the scroll, from 0
	places    map[scrolls.Key]int // place in the scroll as it was last applied
	firstGone int                 // the first place there of what goes
	resources map[string]*resource
	order     []*resource     // in order of first mention
	within    map[string]int  // the first leaf that declares a path in a directory; nil until somebody asks
	due       map[string]*Due // what is due at this point of the run, by name

	// successors has, for each of snap.Applied, what the scroll declares by its key; nil for nothing.
	successors []*scrolls.Glyph
	rewritten  map[scrolls.Key]*scrolls.Glyph // those of them that are written differently

	warned map[string]bool // the keys and arguments that have a Warning

	wrong  []scrolls.PlacedProblem
	failed error // what has no place in the scroll
	// found counts all that was found wrong, and lacks what of it is only that something is not to be had now.
	// lacking has the glyphs that need that.
	found, lacks int
	lacking      []scrolls.Key
}

// Make works out a plan. What is wrong with glyphs on this host comes back as diagnostics.
func Make(in Input) (*Plan, error) {
	in.NoObserve = in.NoObserve || in.Blind
	if in.Context == nil {
		in.Context = context.Background()
	}
	if in.Scroll == nil {
		in.Scroll = &scrolls.Scroll{Policies: in.Policies}
	}
	secrets := &in.World.Host.Secrets
	LearnSecrets(secrets, in.Scroll, in.Snapshot, nil)
	pending, err := ReadPending(in.Snapshot.Pending)
	if err != nil {
		return nil, err
	}
	if in.Scroll, err = Expand(in.Context, in.World, in.Scroll, in.Lineage, in.Snapshot); err != nil {
		return nil, err
	}
	head := Head{Name: in.Lineage, Host: in.Host, Busy: in.Snapshot.Busy, Pending: pending, Unknown: in.Snapshot.Unknown, Lost: in.Snapshot.Lost}
	if last := in.Snapshot.Lineages[in.Lineage]; last != nil && in.Back == nil && !samePlace(in.Source, last.Source) {
		head.Source, head.LastSource = in.Source, last.Source
	}
	head.Data, head.Reboot = dataViews(in.Scroll), facts.WantsReboot(in.World.Host)
	if in.Back != nil {
		head.Back, in.World.RollsBack, in.World.TakenBack = in.Back.Revision, true, in.Back.Since
	}
	m := &maker{
		Input: in, plan: &Plan{Head: head, secrets: secrets, policies: in.Scroll.Policies, wholes: map[string]bool{}},
		own: make(map[scrolls.Key]*state.Applied, len(in.Snapshot.Applied)), leafAt: map[string]int{},
		all: in.Scroll.Glyphs(), firstGone: math.MaxInt, due: map[string]*Due{},
	}
	if err := m.recall(); err != nil {
		return nil, err
	}
	m.findShared()
	if err := m.choose(); err != nil {
		return nil, err
	}
	// A phase builds on the ones before it, and begins only if they found no mistake.
	for _, phase := range [][]func(){
		{m.listOrder, m.listLeaves, m.listShares, m.claim, m.compare, m.locate, m.displaced},
		{m.gather, m.probeShared, m.triggers, m.listChecks, m.recallDue, m.work},
		{m.assemble, m.wave},
		{m.markDeferred, m.tellDependents, m.retell, m.tellNeeded, m.checks, m.stayDue, m.adopts, m.protect},
	} {
		for _, step := range phase {
			step()
		}
		if err := m.mistakes(); err != nil {
			return nil, err
		}
	}
	m.updates()
	m.tellUpgrade()
	m.plan.Notes = in.World.Notes
	m.plan.traced = m.isTraced()
	m.redact()
	m.warnOfLostEntry()
	m.warnExposed()
	m.warnOfIdleMoves()
	m.warnOfNewSecrets()
	m.warnOfVetoes()
	m.warnOfDoubts()
	return m.plan, nil
}

// samePlace says whether two scrolls lie in one directory. Of an unknown one, nothing is said.
func samePlace(a, b string) bool {
	dir := func(scroll string) string {
		if filepath.Ext(scroll) == ".hcl" {
			return filepath.Dir(scroll)
		}
		return scroll
	}
	return a == "" || b == "" || dir(a) == dir(b)
}

// recall reads the snapshot, as it will be once an interrupted run is taken back.
func (m *maker) recall() error {
	snap := *m.Snapshot
	snap.Ledger = map[string]*state.Entry{}
	for name, entry := range m.Snapshot.Ledger { // the snapshot may serve another plan
		snap.Ledger[name] = new(*entry)
	}
	m.snap, m.World.MovedDirs = &snap, snap.MovedDirs
	if err := m.foresee(); err != nil {
		return err
	}
	if err := m.followMovedDirs(); err != nil {
		return err
	}
	for i := range snap.Applied {
		if a := &snap.Applied[i]; a.Lineage == m.Lineage {
			m.own[a.Key] = a
		}
	}
	m.plan.Revision = snap.Revision(m.Lineage)
	m.World.Ledger = snap.Ledger
	m.World.SetRecords(snap.Records)
	m.World.LeftTo = LeftTo(&snap, m.Lineage)
	m.World.ResourceOf = func(key scrolls.Key) string {
		if a := m.own[key]; a != nil {
			return a.Resource
		}
		return ""
	}
	m.World.LeafNeeds = func(leaf, other string) bool {
		return slices.ContainsFunc(m.Scroll.Leaves, func(l *scrolls.Leaf) bool { return l.Path == leaf && slices.Contains(l.Needs, other) })
	}
	m.World.Before = m.before(nil)
	return nil
}

// LeftTo lists the by-products that only other scrolls' runs try to remove.
func LeftTo(snap *state.Snapshot, lineage string) map[string]string {
	others := maps.Clone(snap.Stuck)
	maps.DeleteFunc(others, func(_, owes string) bool { return owes == lineage })
	return others
}

// placeWas is where the scroll had a key when it was last applied. What no scroll had comes last.
func (m *maker) placeWas(key scrolls.Key) int {
	if place, known := m.places[key]; known {
		return place
	}
	return math.MaxInt
}

// listLeaves lists the run's leaves: those that are gone, the scroll's last one first, then the scroll's in
// source order.
func (m *maker) listLeaves() {
	declared := map[string]bool{}
	for _, leaf := range m.Scroll.Leaves {
		declared[leaf.Path] = true
	}
	first := map[string]int{}
	for _, a := range m.plan.was {
		if !declared[a.Leaf] && m.picks.Has(a.Key) {
			place := m.placeWas(a.Key)
			if was, listed := first[a.Leaf]; !listed || place < was {
				first[a.Leaf] = place
			}
		}
	}
	for _, path := range slices.SortedFunc(maps.Keys(first), func(a, b string) int {
		return cmp.Or(cmp.Compare(first[b], first[a]), strings.Compare(a, b))
	}) {
		m.addLeaf(&Leaf{Path: path, Gone: true, Policy: m.plan.PolicyAt(path)})
	}
	for _, leaf := range m.Scroll.Leaves {
		if m.touches(leaf) {
			m.addLeaf(&Leaf{Path: leaf.Path, Policy: leaf.Policy, Needs: leaf.Needs})
		}
		m.plan.wholes[leaf.Path] = m.whole(leaf)
	}
}

// listOrder sorts what is in force by the scroll as it was last applied, and lists the declared keys.
func (m *maker) listOrder() {
	m.plan.declared = make([]scrolls.Key, len(m.all))
	for i, g := range m.all {
		m.plan.declared[i] = m.plan.idOf(g.Key, g.Leaf)
	}
	order, held := m.orderWas(), m.heldByID()
	m.places = make(map[scrolls.Key]int, len(order))
	for i, key := range order {
		m.places[key] = i
	}
	m.plan.was = make([]*state.Applied, 0, len(held))
	for i, key := range order {
		if a := held[key]; a != nil && (len(m.places) == len(order) || m.places[key] == i) {
			m.plan.was = append(m.plan.was, a)
		}
	}
	if len(m.plan.was) == len(held) {
		return
	}
	var unplaced []*state.Applied // what no scroll had comes last
	for key, a := range held {
		if _, known := m.places[key]; !known {
			unplaced = append(unplaced, a)
		}
	}
	slices.SortFunc(unplaced, func(a, b *state.Applied) int {
		return cmp.Or(cmp.Compare(a.Step, b.Step), cmp.Compare(a.Position, b.Position), cmp.Compare(a.Key, b.Key))
	})
	m.plan.was = append(m.plan.was, unplaced...)
}

func (m *maker) addLeaf(leaf *Leaf) {
	m.leafAt[leaf.Path] = len(m.plan.Leaves)
	m.plan.Leaves = append(m.plan.Leaves, leaf)
}

// claim lists the declared glyphs that the run is about, and refuses keys that another lineage holds.
func (m *maker) claim() {
	others := map[scrolls.Key]string{}
	for _, a := range m.snap.Applied {
		if a.Lineage != m.Lineage {
			others[a.Key] = a.Lineage
		}
	}
	m.successors = make([]*scrolls.Glyph, len(m.snap.Applied))
	for i := range m.snap.Applied {
		if at, declared := m.sources[m.snap.Applied[i].Key]; declared {
			m.successors[i] = m.all[at]
		}
	}
	m.glyphs = m.picks.Of(m.all)
	m.World.Glyphs = m.oncePerKey()
	for _, g := range m.World.Glyphs {
		if lineage, taken := others[g.Key]; taken {
			m.blame(g, scrolls.Problem{
				Summary: "Key belongs to another scroll",
				Detail: string(g.Key) + ` is managed by the scroll "` + lineage + "\". A key belongs to at most one. " +
					"Remove it there first, or leave it out here.",
			}, nil)
		}
	}
}

// blame notes a mistake at a glyph's place. The other glyph is one that it clashes with; nil for none.
func (m *maker) blame(g *scrolls.Glyph, p scrolls.Problem, other *scrolls.Glyph) {
	m.found++
	if g.At.Filename == "" && !strings.HasPrefix(p.Detail, string(g.Key)) { // it comes from the journal
		p.Detail = string(g.Key) + ": " + p.Detail
	}
	about := []scrolls.Key{g.Key, cmp.Or(other, g).Key}
	p.Detail = m.plan.secrets.RedactMessage(m.plan.secrets.Redact(p.Detail, about...), about...)
	placed := scrolls.PlacedProblem{Problem: p, At: g.At}
	if at, ok := g.Where(p.Attr); ok {
		placed.At = at
	}
	if other != nil {
		also := other.At
		placed.Also = &also
	}
	m.wrong = append(m.wrong, placed)
}

// fail notes an error of a turn at the glyph that it is about. It has no place if the scroll does not declare that glyph.
func (m *maker) fail(r port.Request, err error) {
	if missing, ok := errors.AsType[*port.UnavailableError](err); ok {
		keys := missing.Keys
		for _, g := range r.Set {
			keys = append(keys, g.Key)
		}
		m.lack(slices.AppendSeq(keys, maps.Keys(r.Drop))...)
	}
	if wrong, ok := errors.AsType[*port.AttrError](err); ok && len(r.Set) == 0 && wrong.Glyph != nil && r.Drop[wrong.Glyph.Key] == nil {
		if declared := m.declared(wrong.Glyph.Key); declared != nil {
			r.Set, wrong.Glyph = []*scrolls.Glyph{declared}, declared
		} else {
			err = fmt.Errorf("keep %s in place: %w", wrong.Glyph.Key, err)
		}
	}
	if len(r.Set) == 0 {
		m.found++
		m.failed = errors.Join(m.failed, m.besideLeft(r, err))
		return
	}
	g, other := r.Set[0], (*scrolls.Glyph)(nil)
	p := scrolls.Problem{Attr: "path", Summary: "Glyph cannot be applied here", Detail: port.Sentence(err)}
	if hint := port.HintOf(err); hint != "" {
		p.Detail += " " + port.Sentence(errors.New(hint))
	}
	if wrong, ok := errors.AsType[*port.AttrError](err); ok {
		p.Attr, p.Summary, other = wrong.Attr, wrong.Summary, wrong.Other
		for _, set := range r.Set {
			if _, ok := set.Attrs[wrong.Attr]; ok {
				g = set
			}
		}
		g = cmp.Or(wrong.Glyph, g)
	}
	m.blame(g, p, other)
}

// declared returns the scroll's glyph with a key; nil for none.
func (m *maker) declared(key scrolls.Key) *scrolls.Glyph {
	for _, leaf := range m.Scroll.Leaves {
		if i := slices.IndexFunc(leaf.Glyphs, func(g *scrolls.Glyph) bool { return g.Key == key }); i >= 0 {
			return leaf.Glyphs[i]
		}
	}
	return nil
}

// mistakes returns all that was noted up to here as one error; nil for none.
func (m *maker) mistakes() error {
	if len(m.wrong) == 0 {
		return m.unavailable(m.failed)
	}
	if err := m.Context.Err(); err != nil {
		return err // what could not be looked at for that is no mistake
	}
	return m.unavailable(errors.Join(m.Scroll.Diagnose(m.wrong...), m.failed))
}
