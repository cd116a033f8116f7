package dnf

import (
	"context"
	"maps"
	"slices"

	"golem/internal/lists"
	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
)

// bringsRepository matches the usual names of packages that add a repository, like epel-release.
var bringsRepository = pattern.Of(`-(release|repos?)(-|$)`)

// Batch is a part of the port.ResourceType. Installations and removals get separate transactions, and dnf has one setting for weak
// dependencies in each.
func (Reconciler) Batch(turns []*port.Turn) int {
	first := turnOf(turns[0])
	for i := 1; i < len(turns); i++ {
		t := turnOf(turns[i])
		mixesOptions := t.args.recommends != first.args.recommends || bringsRepository().MatchString(turns[i-1].Resource)
		if t.isPresent() != first.isPresent() || (t.isPresent() && mixesOptions) {
			return i
		}
	}
	return len(turns)
}

// A batch plans one transaction for adjacent glyphs.
type batch struct {
	ctx   context.Context
	w     *port.World
	view  *view
	outs  []*port.Turn
	turns []*turn

	// before and after are the packages around the transaction.
	before, after database
	originals     *originals
	// undone has the states before the steps that a rollback undoes.
	undone []*snapshot
	tx     *transaction
	// arrivals has dnf's description of each arriving package, by its NEVRA.
	arrivals map[string]libdnf.Arrival
	// contents has the paths of each arriving package, by its NEVRA.
	contents map[string][]libdnf.File
	// obtainable has the NEVRAs of the installed packages whose files dnf could download.
	obtainable []string
	// restores has the earlier state of each name that gets one back.
	restores map[string]*snapshot
	// firstVersions has original.FirstVersion for each name without a glyph, whose entry may be gone.
	firstVersions map[string]string
	// predecessors has the name under which golem installed a package that an upgrade has renamed.
	predecessors map[string]string
	// isOpen is true if only the run can resolve the transaction.
	isOpen bool
	// stays says for a name why its original does not come back.
	stays map[string]string
	// irreversible says for a name which of its versions cannot come back.
	irreversible map[string][]string
	warnings     []string
}

func newBatch(ctx context.Context, w *port.World, outs []*port.Turn) (b *batch, err error) {
	b = &batch{
		ctx: ctx, w: w, outs: outs, tx: &transaction{}, firstVersions: map[string]string{}, predecessors: map[string]string{},
		contents: map[string][]libdnf.File{}, irreversible: map[string][]string{},
		arrivals: map[string]libdnf.Arrival{}, restores: map[string]*snapshot{}, stays: map[string]string{},
	}
	for _, out := range outs {
		b.turns = append(b.turns, turnOf(out))
	}
	if b.view, err = look(ctx, w); err != nil {
		return nil, err
	}
	b.before, b.after = b.view.predicted, b.view.predicted.clone()
	if b.originals, err = readOriginals(w); err != nil {
		return nil, err
	}
	b.undone, err = undoneSnapshots(w)
	return b, err
}

// PlanBatch is a part of the port.ResourceType.
func (Reconciler) PlanBatch(ctx context.Context, w *port.World, outs []*port.Turn) error {
	b, err := newBatch(ctx, w, outs)
	if err != nil {
		return err
	}
	if err := b.plan(); err != nil || b.isOpen {
		b.leaveUnresolved()
		if err != nil {
			return b.stopLeaf(err)
		}
		return b.guessUnits()
	}
	return b.finish()
}

// plan computes b.after and the originals.
func (b *batch) plan() error {
	if b.outs[0].ByProduct() {
		return b.restore(nil)
	}
	for _, t := range b.turns {
		if left := b.originals.claimedBy(t.Resource); left != "" && t.Record == nil && len(b.originals.entries[left].By) == 1 {
			b.originals.entries[left] = nil // an earlier glyph has gone with on_undeclare = "leave"
		}
	}
	if err := b.install(); err != nil || b.isOpen {
		return err
	}
	for _, t := range b.turns {
		b.claim(t)
	}
	changed := b.originals.recordInstallation(b.before, b.after)
	getsSuccessor := func(name string) bool { return slices.Contains(changed, b.originals.entries[name].Successor) }
	onlyAdds := b.turns[0].isPresent() && len(b.before.without(b.after)) == 0
	if onlyAdds && !slices.ContainsFunc(b.originals.packages(), getsSuccessor) {
		return nil // no package has lost a reason to stay
	}
	return b.restore(changed)
}

// claim records which package a glyph means, and gives a declared package its reason.
func (b *batch) claim(t *turn) {
	claimed := b.originals.claimedBy(t.Resource)
	switch {
	case t.isDropped():
		if claimed != "" {
			t.name = claimed
		}
		b.originals.release(t.Resource)
		return
	case t.name == "" && claimed != "":
		t.name = claimed
	case t.name == "":
		t.name = t.args.name
	}
	b.originals.claim(t.Resource, t.name, b.before.packages[t.name])
	if all := b.after.packages[t.name]; t.isPresent() {
		b.after.set(t.name, all.with(asDeclared(all.named(t.args.name))...))
	}
}

// declared returns the arguments of all glyphs that the host will have after the run, by their resources.
func (b *batch) declared() map[string]arguments {
	all, resources := map[string]arguments{}, solverOf(b.w).declared
	for _, r := range b.w.RecordsOf(Sort) {
		resources = lists.AppendMissing(slices.Clip(resources), []string{r.Resource})
	}
	for _, resource := range resources {
		if g := b.w.Declares(Sort, resource); g != nil {
			all[resource] = argumentsOf(g.Attrs)
		}
	}
	for _, t := range b.turns {
		if !t.isDropped() {
			all[t.Resource] = t.args
		}
	}
	return all
}

// limits keeps the solver from installing a package that a glyph forbids, or another version than a glyph demands.
func (b *batch) limits() (all []libdnf.Want) {
	declared := b.declared()
	for _, resource := range slices.Sorted(maps.Keys(declared)) {
		if args := declared[resource]; args.isAbsent || args.pin() != "" {
			all = append(all, libdnf.Want{Name: resource, Version: versionPattern(args.pin())})
		}
	}
	return all
}

// finish turns the difference between the two databases into the transaction, and completes the turns.
func (b *batch) finish() error {
	kept := b.keptFiles()
	for _, name := range b.before.changedNames(b.after) {
		c := &change{Name: name, From: snapshot{Packages: b.before.packages[name].bare()}, To: b.after.packages[name], restores: b.restores[name]}
		c.takeContents(b.contents)
		c.isDowngrade = slices.ContainsFunc(c.arriving(), func(p libdnf.Package) bool { return b.arrivals[p.NEVRA()].IsDowngrade })
		b.planDownloads(c, kept)
		b.tx.Changes = append(b.tx.Changes, c)
	}
	b.originals.dropRestored()
	for i, t := range b.turns {
		t.now, t.to = b.before.packages[t.name].named(t.args.name), b.after.packages[t.name].named(t.args.name)
		t.tx, t.isLast = b.tx, i == len(b.turns)-1
		if t.isDropped() {
			t.remark = b.remarkOn(t)
		}
		t.describe(b.outs[i])
	}
	b.outs[0].BatchPlan = b.tx
	b.originals.commit(b.outs[len(b.outs)-1])
	b.describeTransaction()
	if b.w.Applying {
		b.noteUnplanned()
		return nil
	}
	b.predict()
	return b.describeFilesAndUnits()
}

// keptFiles returns the packages whose files are in the journal.
func (b *batch) keptFiles() versions {
	kept := b.originals.keptFiles()
	for _, s := range b.undone {
		kept = kept.with(s.Packages.where(func(p libdnf.Package) bool { return p.Blob != "" })...)
	}
	return kept
}

// planDownloads finds a file for each package that a change takes away, or warns that there is none.
func (b *batch) planDownloads(c *change, kept versions) {
	for _, p := range c.leaving() {
		isPredicted := !b.view.installed.packages[p.Name].has(p)
		switch saved := kept.find(p); {
		case saved != nil:
			own := c.From.Packages.find(p)
			own.Blob, own.WasHidden = saved.Blob, saved.WasHidden
		case isPredicted || slices.Contains(b.obtainable, p.NEVRA()):
			b.tx.downloads = append(b.tx.downloads, p)
		default:
			b.irreversible[p.Name] = append(b.irreversible[p.Name], "no repository has "+p.Name+" "+p.Version+" now, so golem cannot install it again")
		}
	}
}

// predict lets the rest of the plan see the transaction's result.
func (b *batch) predict() {
	b.view.predicted = b.after
	for _, c := range b.tx.Changes {
		if len(c.From.Packages) == 0 {
			b.view.askedBy[c.Name] = b.turns[b.reporterOf(c.Name)].glyph.Key
		}
	}
}

// leaveUnresolved lets later glyphs count on the batch's packages, so that they add no errors of their own.
func (b *batch) leaveUnresolved() {
	for _, t := range b.turns {
		if t.want != nil && len(t.now) == 0 {
			b.view.unresolved, b.view.askedBy[t.args.name] = append(b.view.unresolved, t.args.name), t.glyph.Key
		}
	}
}

// stopLeaf returns err in the form that stops only the batch's leaf. All of dnf's refusals depend on the host and its repositories.
func (b *batch) stopLeaf(err error) error {
	if b.w.Applying || b.ctx.Err() != nil {
		return err
	}
	return &port.TurnError{At: port.TurnAt(err), Err: &port.UnavailableError{Err: err}}
}
