package dnf

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
)

// install lets dnf resolve the batch's wants, and puts the result into b.after.
func (b *batch) install() error {
	request := libdnf.Request{Verb: libdnf.Resolve, Weak: b.turns[0].args.recommends}
	for _, t := range b.turns {
		if t.want != nil {
			request.Wants = append(request.Wants, *t.want)
		}
	}
	if len(request.Wants) == 0 {
		return nil
	}
	request.Limits = b.limits()
	if slices.ContainsFunc(request.Wants, func(want libdnf.Want) bool { return want.Version != "" }) {
		request.Kept = b.keptFiles()
	}
	if b.leaveOpen(changesChoice) {
		return nil
	}
	answer, err := solverOf(b.w).ask(b.ctx, b.w, b.before, request)
	if failure, ok := errors.AsType[*libdnf.Failure](err); ok {
		return b.explain(failure)
	}
	if err != nil {
		return err
	}
	b.take(answer, request.Kept)
	b.takeKeys(answer)
	b.takeStreams(answer)
	return b.refuseUnasked()
}

// explain returns dnf's failure at the glyph that caused it. It returns nil if an earlier change of the run may end the failure.
func (b *batch) explain(failure *libdnf.Failure) error {
	mayMend := func(earlier *port.Turn) bool {
		mayServe := (earlier.RunsPrograms && earlier.Sort != Sort) || earlier.Sort == port.ArchiveSort || host.Beneath(earlier.Resource, "/etc/pki")
		return len(failure.Dead) > 0 && mayServe
	}
	at := slices.IndexFunc(b.turns, func(t *turn) bool { return t.want != nil && (failure.Want == "" || t.want.Name == failure.Want) })
	if at = max(at, 0); failure.IsMissing() && b.leaveOpen(mayMend) {
		b.outs[at].Warnings = append(b.outs[at].Warnings, port.Warning{Message: port.Sentence(failure) + " Unless a step above changes that, the leaf fails."})
		return nil
	}
	problem := &port.AttrError{Attr: "name", Summary: "Package cannot be installed", Err: failure}
	switch {
	case failure.Kind == libdnf.Locked:
		problem.Summary = "dnf is busy"
	case failure.Kind == libdnf.Unknown && len(failure.Dead) == 0:
		problem.Summary = "Unknown package"
	case failure.Kind == libdnf.NoVersion:
		problem.Attr, problem.Summary = "version", "Version is not available"
	}
	return &port.TurnError{At: at, Err: problem}
}

// take puts dnf's transaction into b.after. A name that stays keeps its reason.
func (b *batch) take(a *answer, kept versions) {
	for _, arrival := range a.Add {
		b.arrivals[arrival.NEVRA()] = arrival
	}
	for _, name := range b.before.changedNames(a.after) {
		now, to := b.before.packages[name], a.after.packages[name]
		if to.same(now) {
			continue
		}
		to = to.withReasonsOf(now).edited(func(p *libdnf.Package) {
			if stays := now.find(*p); stays != nil {
				*p = *stays
			} else if saved := kept.find(*p); saved != nil && p.Repository == "" {
				p.Blob, p.WasHidden = saved.Blob, saved.WasHidden
			}
		})
		b.after.set(name, to)
		b.restores[name] = b.earlierState(name, to)
	}
	for _, t := range b.turns {
		if t.want != nil {
			t.name = a.Chosen[t.want.Name]
		}
	}
	b.takeDownloads(a)
	if len(a.Dead) > 0 {
		b.warnings = append(b.warnings, "dnf has resolved this without all repositories: "+libdnf.DeadText(a.Dead)+". "+port.Sentence(errors.New(libdnf.DeadHint(a.Dead))))
	}
}

// takeDownloads notes what dnf has learned from the packages' files.
func (b *batch) takeDownloads(a *answer) {
	b.obtainable, b.tx.dead = slices.Concat(b.obtainable, a.Obtainable), a.Dead
	if maps.Copy(b.contents, a.Contents); a.Unfetched != "" {
		b.warnings = append(b.warnings, port.Sentence(a.downloadFailure())+" The plan may not name all files that they replace.")
	}
}

// earlierState returns the saved state in which a package had the given versions, or nil.
func (b *batch) earlierState(name string, to versions) *snapshot {
	saved := slices.Clone(b.undone)
	if o := b.originals.entries[name]; o != nil && o.isChanged() {
		saved = append(saved, new(o.Found))
	}
	for _, s := range saved {
		if s.Packages.same(to) && (len(to) > 0 || s == saved[len(saved)-1]) {
			return s
		}
	}
	return nil
}

// takeKeys adds the keys that dnf may import. An apply imports only keys that its plan has named, unless that could name none.
func (b *batch) takeKeys(a *answer) {
	shown := solverOf(b.w).shownKeys
	for _, k := range a.Keys {
		isApproved := !b.w.Applying || shown[k.Fingerprint] || b.wasDeferred()
		if isApproved && !b.before.keys[k.ID] {
			shown[k.Fingerprint], b.after.keys[k.ID] = true, true
			b.tx.Imports = append(b.tx.Imports, k)
			b.originals.entries[keyEntry(k)] = &original{Key: &k}
		}
	}
	for _, url := range a.UnreadKeys {
		unless := "rpm has it already"
		if b.markDeferred(keySubject, mayProvide(url)) {
			unless = "a step above provides it or " + unless
		}
		b.warnings = append(b.warnings, "The signing key "+url+" cannot be read. Unless "+unless+", the installation fails.")
	}
}

// refuseUnasked returns an error if dnf would remove or downgrade a package, and no glyph asks for that.
func (b *batch) refuseUnasked() error {
	var removed, downgraded []string
	declared := b.declared()
	for _, name := range b.before.changedNames(b.after) {
		now, to := b.before.packages[name], b.after.packages[name]
		for _, p := range now.without(to) {
			hasSuccessor := slices.ContainsFunc(to, func(q libdnf.Package) bool { return q.Arch == p.Arch || !now.has(q) })
			if !hasSuccessor && !b.mayRemove(p, declared) {
				removed = append(removed, name)
			}
		}
		for _, p := range to.without(now) {
			if b.arrivals[p.NEVRA()].IsDowngrade && !b.mayDowngrade(p) {
				downgraded = append(downgraded, fmt.Sprintf("%s from %s to %s", name, now.text(), p.Version))
			}
		}
	}
	at := slices.IndexFunc(b.turns, func(t *turn) bool { return t.want != nil })
	refuse := func(summary, does, hint string) error {
		message := fmt.Sprintf("to install %s, dnf would %s, which no glyph asks for", port.SomeNames(b.wanted()), does)
		return &port.TurnError{At: at, Err: &port.AttrError{Attr: "name", Summary: summary, Err: phrases.WithHint(message, hint)}}
	}
	switch removed = slices.Compact(removed); {
	case len(removed) > 0:
		return refuse("Other packages would be removed", "remove "+phrases.AndList(removed),
			fmt.Sprintf("if that is meant, declare each one below, like dnf %q { ensure = \"absent\" }", removed[0]))
	case len(downgraded) > 0:
		return refuse("Other packages would be downgraded", "downgrade "+phrases.AndList(downgraded), "if that is meant, declare each one with that version")
	}
	return nil
}

func (b *batch) wanted() (names []string) {
	for _, t := range b.turns {
		if t.want != nil {
			names = append(names, t.args.name)
		}
	}
	return names
}

// mayRemove reports whether a glyph declares a package absent, or golem installed it for a glyph that has gone or goes.
func (b *batch) mayRemove(p libdnf.Package, declared map[string]arguments) bool {
	if declared[p.Name].isAbsent || declared[p.Name+"."+p.Arch].isAbsent {
		return true
	}
	o := b.originals.entries[p.Name]
	if o == nil || !o.isNew() {
		return false
	}
	isStillMeant := func(resource string) bool { return declared[resource].name != "" || b.w.Record(Sort, resource) == nil }
	return !slices.ContainsFunc(o.By, isStillMeant) && (len(o.By) > 0 || isAutomatic(p))
}

// mayDowngrade reports whether a glyph names a package's version. That extends to the other packages from the same source,
// and to those that golem itself has upgraded.
func (b *batch) mayDowngrade(p libdnf.Package) bool {
	if pin := b.declared()[p.Name].pin(); pin != "" && len(versions{p}.fitting(pin)) > 0 {
		return true
	}
	return slices.ContainsFunc(b.turns, func(t *turn) bool {
		if t.want == nil || t.want.Version == "" {
			return false
		}
		sharesSource := slices.ContainsFunc(b.after.packages[t.name], func(own libdnf.Package) bool {
			return b.arrivals[own.NEVRA()].Source == b.arrivals[p.NEVRA()].Source
		})
		o := b.originals.entries[p.Name]
		wasChangedAsDependency := o != nil && o.isChanged() && len(o.By) == 0 && o.Left.same(b.before.packages[p.Name])
		return sharesSource || wasChangedAsDependency
	})
}
