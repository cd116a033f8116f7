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

	"golem/internal/phrases"
	"golem/plan/firstboot"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/port/due"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
	"golem/state"
)

// An Input is everything a plan is made from.
type Input struct {
	Context context.Context // cancels the inspection of the host; may be nil
	Scroll  *scrolls.Scroll // the desired state; nil plans a destroy
	// Policies holds the policies for a destroy, by leaf path; the host's own policy is under "". It is used only if
	// Scroll is nil.
	Policies  map[string]scrolls.Policy
	Lineage   string
	Source    string // the scroll's path, even for a destroy; "" if there is none
	Host      string // the host's name, for display
	Snapshot  *state.Snapshot
	World     *port.World
	History   history.Journal // tells which checkpoints a run may delete to make room; may be nil
	NoObserve bool            // do not look for drift (--no-observe)
	Choice    *Choice         // the selected part of the scroll; nil selects everything
	Back      *Back           // the target of a rollback; nil for any other run
	// Ignored has patterns of ignore_checks besides those of Scroll. An undo keeps to those of the revision that it undoes.
	Ignored []string
	// List has the host's scrolls, or is nil. Snapshot must then be a result of AfterHandOvers.
	List *scrolls.List
	// FollowsPlans is true if earlier scrolls of the run have changes that they have not made yet.
	FollowsPlans bool
}

// Back is the target of a rollback.
type Back struct {
	Revision int
	// Since holds the lineage's steps on systemd units after Revision, oldest first. The rollback starts the units that
	// these steps stopped.
	Since []*state.Step
	// Move is set if the rollback restores data, too. Make completes a move that has not begun.
	Move *checkpoint.Move
}

// A planner holds the intermediate state of Make.
type planner struct {
	Input
	plan *Plan
	snap *state.Snapshot // the journal as it will be after an interrupted run is recovered

	applied       map[scrolls.Key]*state.Applied // the applied glyphs of this lineage
	appliedByLeaf map[string][]*state.Applied    // nil if the whole scroll is selected
	selection     Picks
	chosen        Picks // the selection, with the glyphs that wait for the boot
	waiting       *firstboot.List
	leafIndex     map[string]int // index in plan.Leaves by leaf path, until assembleLeaves splits the leaves

	allGlyphs            []*scrolls.Glyph // every declared glyph, in source order
	selectedGlyphs       []*scrolls.Glyph // the declared glyphs that the run includes
	locations            map[*scrolls.Glyph]port.Spot
	sourcePositions      map[scrolls.Key]int // index of each key's first declaration
	oldPositions         map[scrolls.Key]int // index of each key in the last applied scroll
	firstRemovedPosition int                 // the lowest oldPosition of any removed glyph; math.MaxInt if none
	resources            map[string]*resource
	resourceOrder        []*resource    // in order of first mention
	firstLeafInDir       map[string]int // the first leaf that declares a path beneath each directory; built lazily
	queue                *due.Queue     // the triggers that are set off but not yet in Plan.Due
	group                *leafGroup     // the leaves that the next leaf may join; nil for none
	omittedTriggers      []Trigger      // the restarts and commands that do not fire, because their glyphs are removed

	// newVersions[i] is the scroll's glyph with the key of snap.Applied[i], or nil.
	newVersions  []*scrolls.Glyph
	editedGlyphs map[scrolls.Key]*scrolls.Glyph // glyphs whose declaration differs from the journal's

	warnedAttrs map[string]bool // key and argument pairs that already have a warning about an exposed secret

	problems problems
}

// Make computes a plan. Glyphs that cannot be applied on this host are reported as diagnostics in the error, and those
// that would do a harm as refusals.
func Make(in Input) (*Plan, error) {
	if in.Context == nil {
		in.Context = context.Background()
	}
	isDestroy := in.Scroll == nil
	if isDestroy {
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
	last := in.Snapshot.Lineages[in.Lineage]
	if isAppliedAgain := last != nil && in.Back == nil && !in.Scroll.IsLeaving(); isAppliedAgain && !inSameDir(in.Source, last.Source) {
		head.Source, head.LastSource = in.Source, last.Source
	}
	head.Data, head.Reboot = dataViews(in.Scroll), facts.WantsReboot(in.World.Host)
	head.NotBooted, head.IsDestroy = in.World.Host.IsAhead(), isDestroy
	in.announceData()
	if in.Back != nil {
		head.Back, in.World.RollsBack, in.World.TakenBack = in.Back.Revision, true, in.Back.Since
	}
	pl := &planner{
		Input: in, plan: &Plan{Head: head, secrets: secrets, policies: in.Scroll.Policies, completeLeaves: map[string]bool{}, hasBreaks: in.Snapshot.HasBreaks},
		applied: make(map[scrolls.Key]*state.Applied, len(in.Snapshot.Applied)), leafIndex: map[string]int{},
		firstRemovedPosition: math.MaxInt,
	}
	pl.loadList()
	pl.Scroll = pl.withoutJointEdits()
	pl.allGlyphs = pl.Scroll.Glyphs()
	pl.findJointKeys()
	if err := pl.loadSnapshot(); err != nil {
		return nil, err
	}
	pl.findSharedKeys()
	if err := pl.applyChoice(); err != nil {
		return nil, err
	}
	// Each phase depends on the earlier ones, and starts only if they found no error.
	for _, phase := range [][]func(){
		{pl.rejectContradictedScrolls},
		{pl.loadOrder, pl.listLeaves, pl.listShares, pl.selectGlyphs, pl.findEditedGlyphs, pl.locateResources, pl.rejectReplacingExcluded, pl.rejectReplacingShared},
		{pl.groupByResource, pl.findPreexistingShared, pl.listTriggers, pl.listOthersTriggers, pl.holdTriggers, pl.listChecks, pl.loadPending, pl.addOverdueTriggers, pl.planAllTurns},
		{pl.assembleLeaves, pl.planCleanup, pl.scheduleLateTriggers, pl.markRerunCommands, pl.forecastOmittedTriggers},
		{pl.markPossibleRuns, pl.markDeferred, pl.rejectForbiddenRestarts, pl.addDependentUnits, pl.correctStopReasons, pl.warnOfBrokenUndos, pl.scheduleChecks, pl.listStillPending, pl.listWaiting, pl.markAdoptions, pl.checkProtection},
		{pl.refuseUnsureRemovals, pl.listCheckpoints, pl.warnOfQueuedActions},
	} {
		for _, step := range phase {
			step()
		}
		if err := pl.problems.combined(pl.Context, pl.Scroll); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(pl.refuseHarms(), pl.forecastEffects()); err != nil {
		return nil, err
	}
	pl.findAwaitedCorrections()
	pl.listJournalUpdates()
	pl.copyUpgradeDetails()
	pl.plan.Notes = in.World.Notes
	pl.noteDisabledBlocks()
	pl.noteUnproven()
	pl.plan.isFullyTraced = pl.isFullyTraced()
	pl.redact()
	pl.warnOfMissingInventory()
	pl.warnOfExposedSecrets()
	pl.warnOfSelfMoves()
	pl.suggestMovedFrom()
	pl.warnOfData()
	pl.warnOfNewSecrets()
	pl.warnOfNewMachineID()
	pl.warnOfDefaultServers()
	pl.warnOfBlockedPurges()
	pl.warnOfHeldClaims()
	pl.warnOfIneffectiveConfig()
	return pl.plan, nil
}

// inSameDir reports whether two scrolls are in the same directory. It returns true if either path is unknown.
func inSameDir(a, b string) bool {
	dir := func(scroll string) string {
		if filepath.Ext(scroll) == ".hcl" {
			return filepath.Dir(scroll)
		}
		return scroll
	}
	return a == "" || b == "" || dir(a) == dir(b)
}

// loadSnapshot copies the journal's snapshot, simulates recovery on the copy, and makes it available to the World.
func (pl *planner) loadSnapshot() error {
	snap := *pl.Snapshot
	snap.Ledger = map[string]*state.Entry{}
	for name, entry := range pl.Snapshot.Ledger { // copy the entries: another plan may use the same snapshot
		snap.Ledger[name] = new(*entry)
	}
	pl.snap, pl.World.MovedDirs = &snap, snap.MovedDirs
	if err := pl.simulateRecovery(); err != nil {
		return err
	}
	if err := cmp.Or(pl.noteUnfinishedMove(), pl.followMovedDirs()); err != nil {
		return err
	}
	pl.viewSharedKeys()
	for i := range snap.Applied {
		if a := &snap.Applied[i]; a.Lineage == pl.Lineage {
			pl.applied[a.Key] = a
		}
	}
	pl.plan.Revision = snap.Revision(pl.Lineage)
	pl.World.Ledger = snap.Ledger
	pl.World.SetRecords(snap.Records)
	pl.World.LeftTo = LeftTo(&snap, pl.Lineage)
	pl.World.ResourceOf = func(key scrolls.Key) string {
		if a := pl.applied[key]; a != nil {
			return a.Resource
		}
		return ""
	}
	pl.World.LeafNeeds = func(leaf, other string) bool {
		return slices.ContainsFunc(pl.Scroll.Leaves, func(l *scrolls.Leaf) bool { return l.Path == leaf && slices.Contains(l.Needs, other) })
	}
	pl.World.Before = pl.sourceOrderFunc(nil)
	return nil
}

// LeftTo returns the by-products that other lineages failed to remove, each mapped to the lineage that failed. Only
// that lineage retries the removal.
func LeftTo(snap *state.Snapshot, lineage string) map[string]string {
	others := maps.Clone(snap.Stuck)
	maps.DeleteFunc(others, func(_, owner string) bool { return owner == lineage })
	return others
}

// oldPosition returns a key's index in the last applied scroll, or math.MaxInt if it was not in that scroll.
func (pl *planner) oldPosition(key scrolls.Key) int {
	if place, known := pl.oldPositions[key]; known {
		return place
	}
	return math.MaxInt
}

// listLeaves lists the run's leaves: first the removed ones in reverse order, then the declared ones in source order.
// A leaf that a module's output removes comes right after that module.
func (pl *planner) listLeaves() {
	declared := map[string]int{} // positions, from 1
	for i, leaf := range pl.Scroll.Leaves {
		declared[leaf.Path] = i + 1
	}
	first := map[string]int{}
	for _, a := range pl.plan.oldApplied {
		if declared[a.Leaf] == 0 && pl.selection.Has(a.Key) {
			place := pl.oldPosition(a.Key)
			if was, listed := first[a.Leaf]; !listed || place < was {
				first[a.Leaf] = place
			}
		}
	}
	needs := Part{Scroll: pl.Scroll, Lineage: pl.Lineage, Applied: pl.snap.Applied}.needsByLeaf()
	removedAfter := map[string][]*Leaf{} // by the last leaf that they need; "" for none
	for _, path := range slices.SortedFunc(maps.Keys(first), func(a, b string) int {
		return cmp.Or(cmp.Compare(first[b], first[a]), strings.Compare(a, b))
	}) {
		last := slices.MaxFunc(append([]string{""}, needs[path]...), func(a, b string) int { return declared[a] - declared[b] })
		removedAfter[last] = append(removedAfter[last], &Leaf{Path: path, Gone: true, Policy: pl.plan.PolicyAt(path), Needs: needs[path]})
	}
	pl.addLeaves(removedAfter[""]...)
	for _, leaf := range pl.Scroll.Leaves {
		if pl.isLeafSelected(leaf) {
			pl.addLeaves(&Leaf{Path: leaf.Path, Policy: leaf.Policy, Needs: needs[leaf.Path], DeclaredNeeds: leaf.Needs, Claims: leaf.Claims, InModule: leaf.InModule})
		}
		pl.addLeaves(removedAfter[leaf.Path]...)
		pl.plan.completeLeaves[leaf.Path] = pl.isCompleteAfterRun(leaf)
	}
}

// loadOrder lists the declared keys in source order, and the applied glyphs in the order of the last applied scroll.
func (pl *planner) loadOrder() {
	pl.plan.declaredKeys = make([]scrolls.Key, len(pl.allGlyphs))
	for i, g := range pl.allGlyphs {
		pl.plan.declaredKeys[i] = pl.plan.declarationID(g.Key, g.Leaf)
	}
	order, held := pl.storedOrder(), pl.appliedByID()
	pl.oldPositions = make(map[scrolls.Key]int, len(order))
	for i, key := range order {
		pl.oldPositions[key] = i
	}
	pl.plan.oldApplied = make([]*state.Applied, 0, len(held))
	for i, key := range order {
		if a := held[key]; a != nil && (len(pl.oldPositions) == len(order) || pl.oldPositions[key] == i) {
			pl.plan.oldApplied = append(pl.plan.oldApplied, a)
		}
	}
	if len(pl.plan.oldApplied) == len(held) {
		return
	}
	var unplaced []*state.Applied // glyphs missing from the stored order; they are appended last
	for key, a := range held {
		if _, known := pl.oldPositions[key]; !known {
			unplaced = append(unplaced, a)
		}
	}
	slices.SortFunc(unplaced, func(a, b *state.Applied) int {
		return cmp.Or(cmp.Compare(a.Step, b.Step), cmp.Compare(a.Position, b.Position), cmp.Compare(a.Key, b.Key))
	})
	pl.plan.oldApplied = append(pl.plan.oldApplied, unplaced...)
}

func (pl *planner) addLeaves(leaves ...*Leaf) {
	for _, leaf := range leaves {
		pl.leafIndex[leaf.Path] = len(pl.plan.Leaves)
		pl.plan.Leaves = append(pl.plan.Leaves, leaf)
	}
}

// selectGlyphs lists the declared glyphs that the run includes, and rejects keys that another lineage manages.
func (pl *planner) selectGlyphs() {
	others := map[scrolls.Key]string{}
	for _, a := range pl.snap.Applied {
		if a.Lineage != pl.Lineage {
			others[a.Key] = a.Lineage
		}
	}
	pl.newVersions = make([]*scrolls.Glyph, len(pl.snap.Applied))
	for i := range pl.snap.Applied {
		if at, declared := pl.sourcePositions[pl.snap.Applied[i].Key]; declared {
			pl.newVersions[i] = pl.allGlyphs[at]
		}
	}
	pl.selectedGlyphs = pl.selection.Of(pl.allGlyphs)
	pl.World.Glyphs = pl.mergedGlyphs()
	for _, g := range pl.World.Glyphs {
		if lineage, taken := others[g.Key]; taken {
			pl.addDiagnostic(g, scrolls.Problem{
				Summary: "Key belongs to another scroll",
				Detail: string(g.Key) + ` is managed by the scroll "` + lineage + "\". " + sharingRule() + " " +
					"Remove it there first, or leave it out here. If that scroll only has a new name: " +
					host.CommandText([]string{"golem", "state", "rename", lineage, pl.Lineage}),
			}, nil)
		}
	}
}

// addDiagnostic records an error at g's position in the scroll. other is the glyph that g conflicts with, or nil.
func (pl *planner) addDiagnostic(g *scrolls.Glyph, p scrolls.Problem, other *scrolls.Glyph) {
	if g.At.Filename == "" && !strings.HasPrefix(p.Detail, string(g.Key)) { // a glyph from the journal has no source position
		p.Detail = string(g.Key) + ": " + p.Detail
	}
	about := []scrolls.Key{g.Key, cmp.Or(other, g).Key}
	p.Detail = pl.plan.secrets.RedactMessage(pl.plan.secrets.Redact(p.Detail, about...), about...)
	placed := scrolls.PlacedProblem{Problem: p, At: g.At}
	if at, ok := g.Where(p.Attr); ok {
		placed.At = at
	}
	if other != nil {
		also := other.At
		placed.Also = &also
	}
	pl.problems.addPlaced(placed)
}

// addTurnError records an error from planning r. It becomes a diagnostic at the affected glyph's source position, or a
// plain error if the scroll does not declare that glyph.
func (pl *planner) addTurnError(r port.Request, err error) {
	pl.problems.noteLackOfRoom(err)
	if missing, ok := errors.AsType[*port.UnavailableError](err); ok {
		keys := missing.Keys
		for _, g := range r.Set {
			keys = append(keys, g.Key)
		}
		pl.problems.markUnavailable(slices.AppendSeq(keys, maps.Keys(r.Drop))...)
	}
	if attrErr, ok := errors.AsType[*port.AttrError](err); ok && len(r.Set) == 0 && attrErr.Glyph != nil && r.Drop[attrErr.Glyph.Key] == nil {
		if declared := pl.findDeclared(attrErr.Glyph.Key); declared != nil {
			r.Set, attrErr.Glyph = []*scrolls.Glyph{declared}, declared
		} else {
			err = fmt.Errorf("keep %s in place: %w", attrErr.Glyph.Key, err)
		}
	}
	if len(r.Set) == 0 {
		pl.problems.add(pl.mentionExcludedLayer(r, err))
		return
	}
	g, other := r.Set[0], (*scrolls.Glyph)(nil)
	p := scrolls.Problem{Attr: "path", Summary: "Glyph cannot be applied here", Detail: port.Sentence(err)}
	if hint := phrases.HintOf(err); hint != "" {
		p.Detail += " " + port.Sentence(errors.New(hint))
	}
	if attrErr, ok := errors.AsType[*port.AttrError](err); ok {
		p.Attr, p.Summary, other = attrErr.Attr, attrErr.Summary, attrErr.Other
		for _, set := range r.Set {
			if _, ok := set.Attrs[attrErr.Attr]; ok {
				g = set
			}
		}
		g = cmp.Or(attrErr.Glyph, g)
	}
	pl.addDiagnostic(g, p, other)
}

func (pl *planner) findDeclared(key scrolls.Key) *scrolls.Glyph {
	for _, leaf := range pl.Scroll.Leaves {
		if i := slices.IndexFunc(leaf.Glyphs, func(g *scrolls.Glyph) bool { return g.Key == key }); i >= 0 {
			return leaf.Glyphs[i]
		}
	}
	return nil
}
