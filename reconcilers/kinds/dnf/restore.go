package dnf

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
)

// restore removes the packages that are declared absent, and brings every package without a glyph back to its original, as
// far as the other packages allow. It leaves the names alone that the batch has just changed.
func (b *batch) restore(changed []string) error {
	declared, ws := b.declared(), newWishes(b.after.clone())
	meant, later, err := b.unclaimed(declared)
	if err != nil {
		return err
	}
	waiting, err := b.followRenames(meant)
	if err != nil {
		return err
	}
	leftAlone := slices.Concat(changed, meant, waiting)
	for _, name := range b.originals.packages() {
		if len(b.originals.entries[name].By) == 0 && !slices.Contains(leftAlone, name) {
			b.wishOriginal(ws, name)
		}
	}
	for _, t := range b.turns {
		if !t.isDropped() && t.args.isAbsent {
			b.wishAbsent(ws, t.args.name)
		}
	}
	if err := b.settle(ws, declared, later); err != nil {
		return err
	}
	if err := b.refuseNeeded(ws); err != nil {
		return err
	}
	for name, to := range ws.to {
		b.restores[name] = b.earlierState(name, to)
		b.change(name, to)
	}
	if err := b.bringBack(ws, declared); err != nil {
		return err
	}
	for name, why := range ws.obstacles {
		b.stays[name] = why.text
		b.originals.track(name, b.after.packages[name])
		b.keepAsDependency(name, why)
		b.originals.entries[name].HeldBy = cmp.Or(why.neededBy, why.rival)
		b.originals.entries[name].Successor = why.successor
		if why.isExcluded {
			b.stays[name] += ", and golem tries again once that changes"
			b.originals.entries[name].HeldBy = settingsMark(b.w)
		}
	}
	b.dropKeys()
	b.resetStreams()
	return nil
}

// unclaimed looks at the declared glyphs that later batches apply. It returns their installed packages, and wants for the others.
func (b *batch) unclaimed(declared map[string]arguments) (meant []string, later []libdnf.Want, _ error) {
	for _, resource := range slices.Sorted(maps.Keys(declared)) {
		args := declared[resource]
		name, err := b.view.packageOf(b.after, args, b.originals.claimedBy(resource))
		switch {
		case err != nil:
			return nil, nil, err
		case args.isAbsent && name == "":
			meant = append(meant, resource) // it must not come back
		case args.isAbsent:
		case len(b.after.packages[name].fitting(args.pin())) > 0:
			meant = append(meant, name)
		default:
			meant, later = append(meant, name), append(later, libdnf.Want{Name: resource, Version: versionPattern(args.pin())})
		}
	}
	return meant, later, nil
}

// wishOriginal adds to ws that a package returns to the versions that golem found.
// It forgets a package that somebody else has changed, or whose file golem lacks.
func (b *batch) wishOriginal(ws *wishes, name string) {
	now := b.after.packages[name]
	o := b.originals.track(name, now)
	found := o.Found.Packages
	b.firstVersions[name] = o.FirstVersion
	lost := found.without(now).where(func(p libdnf.Package) bool { return p.Blob == "" })
	isAdopted := o.isNew() && len(now) > 0 && isAutomatic(o.Left[0]) && now[0].Reason == rpm.User
	switch {
	case len(now) == 0 && len(o.Left) > 0:
		b.stays[name] = "already gone"
	case len(now) > 0 && len(o.Left) == 0:
		b.stays[name] = "somebody has installed it; left as it is"
	case isAdopted:
	case len(lost) > 0:
		b.stays[name] = "version " + lost.text() + ", the original, is no longer available"
		if len(now) > 0 {
			b.after.set(name, now.withReasonsOf(found))
		}
	case now.same(found) && !now.sameWithReasons(o.Left): // somebody else has set the reason
	default:
		ws.to[name] = found
		return
	}
	b.originals.entries[name] = nil
}

func (b *batch) wishAbsent(ws *wishes, resource string) {
	if name := b.after.nameOf(resource); name != "" {
		now := b.after.packages[name]
		ws.to[name] = now.without(now.named(resource))
	}
}

// settle asks dnf about the wishes. A package that needs an absent one goes with it if a later glyph declares it absent, too.
func (b *batch) settle(ws *wishes, declared map[string]arguments, later []libdnf.Want) error {
	holds := func(by libdnf.Package, name string) bool {
		o, dependency := b.originals.entries[by.Name], b.originals.entries[name]
		isFromGolem := o != nil && !o.Found.Packages.has(by) && o.isChanged()
		cameWithRepair := dependency != nil && slices.Contains(dependency.CameWith, by.Name)
		return !declared[name].isAbsent && (isFromGolem || cameWithRepair)
	}
	for wished := maps.Clone(ws.to); ; {
		request, asks := ws.request()
		if !asks {
			return nil
		}
		if request.Wants = later; len(later) > 0 {
			request.Limits, request.Weak = b.limits(), true
		}
		answer, err := solverOf(b.w).ask(b.ctx, b.w, b.after, request)
		if failure, ok := errors.AsType[*libdnf.Failure](err); ok {
			return &port.AttrError{Attr: "name", Summary: "Package cannot be removed", Err: failure}
		}
		if err != nil {
			return err
		}
		b.takeDownloads(answer)
		relations := answer.Reply
		if b.deferRestore(request, answer) || b.expectsNoLock() {
			relations.Excluded = nil // the plan shows the larger change, since an earlier step may lift the lock
		}
		ws.settle(relations, holds)
		dependant := ws.dependantAmong(declared, wished)
		if dependant == "" {
			return nil
		}
		ws.to = maps.Clone(wished)
		clear(ws.obstacles)
		b.wishAbsent(ws, dependant)
		wished = maps.Clone(ws.to)
	}
}

// dependantAmong returns a package that is in the way of a wish, is declared absent, and has no wish yet; or "".
func (ws *wishes) dependantAmong(declared map[string]arguments, wished map[string]versions) string {
	for _, name := range slices.Sorted(maps.Keys(ws.obstacles)) {
		by := ws.obstacles[name].neededBy
		if _, isWished := wished[by]; declared[name].isAbsent && declared[by].isAbsent && !isWished {
			return by
		}
	}
	return ""
}

// refuseNeeded returns an error if a package that is declared absent has to stay.
func (b *batch) refuseNeeded(ws *wishes) error {
	for at, t := range b.turns {
		why, stays := ws.obstacles[t.name]
		if !stays || t.isDropped() || !t.args.isAbsent {
			continue
		}
		hint := "remove the glyph, or the package's name from /etc/dnf/protected.d"
		if why.isExcluded {
			hint = "remove the glyph, or the package's name from exclude in /etc/dnf/dnf.conf"
		} else if why.successor != "" {
			hint = "move this glyph below the one that installs " + why.successor
		} else if why.neededBy != "" {
			hint = fmt.Sprintf("if that is to go too, declare dnf %q { ensure = \"absent\" }", why.neededBy)
		}
		return &port.TurnError{At: at, Err: &port.AttrError{
			Attr: "name", Summary: "Package is needed", Err: phrases.WithHint("the package "+t.name+" cannot be removed: "+why.text, hint),
		}}
	}
	return nil
}

func (b *batch) change(name string, to versions) {
	now := b.after.packages[name]
	to = to.edited(func(p *libdnf.Package) {
		if stays := now.find(*p); stays != nil {
			p.Repository, p.Blob, p.WasHidden = stays.Repository, stays.Blob, stays.WasHidden
		}
	})
	b.originals.record(name, now, to)
	b.after.set(name, to)
}

// keepAsDependency takes the glyph's reason from a package that has to stay, so that it goes once nothing needs it.
func (b *batch) keepAsDependency(name string, why obstacle) {
	o, now := b.originals.entries[name], b.after.packages[name]
	if len(now) == 0 {
		return
	}
	if o.isNew() && (isAutomatic(now[0]) || why.neededBy == "") {
		return
	}
	reason := rpm.Dependency
	if why.isWeak {
		reason = rpm.WeakDependency
	}
	b.change(name, now.withReasonsOf(versions{{Reason: reason}}).withReasonsOf(o.Found.Packages))
}

func (b *batch) dropKeys() {
	for _, k := range b.originals.unusedKeys() {
		if b.originals.entries[keyEntry(k)] = nil; b.before.keys[k.ID] {
			b.tx.Drops = append(b.tx.Drops, k)
			delete(b.after.keys, k.ID)
		}
	}
}

// remarkOn explains the result for a glyph that was removed from the scroll.
func (b *batch) remarkOn(t *turn) string {
	why, o, first := b.stays[t.name], b.originals.entries[t.name], b.firstVersions[t.name]
	switch {
	case o != nil && len(o.By) > 0:
		return string(keyOf(o.By[0])) + " is the same package"
	case why != "" && o == nil:
		return why
	case why != "" && len(t.to) == 0:
		return "stays removed for now: " + why
	case why != "":
		return "stays for now: " + why
	case len(t.to) == 0 && b.predecessors[t.name] != "":
		return "it has replaced " + b.predecessors[t.name] + ", which golem installed"
	case len(t.to) == 0 && len(t.now) > 0:
		return "golem installed it"
	case !t.to.same(t.now) && first != "" && first != t.to.text():
		return "version " + t.to.without(t.now).text() + " comes back, which had replaced the " + first + " from before golem"
	case !t.to.same(t.now):
		return "it was there before golem; " + returnText(t.now, t.to)
	case !t.to.sameWithReasons(t.now):
		return "it was there before golem, and stays"
	case o != nil && o.isChanged():
		return "another glyph of this scroll is the same package"
	case len(t.now) > 0: // perhaps in another version
		return "it was there before golem; left as it is"
	}
	return "it was like this before golem; left as it is"
}
