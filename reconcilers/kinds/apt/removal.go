package apt

import (
	"cmp"
	"maps"
	"slices"

	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// This file collects the facts from which purge.Decide chooses between remove and purge, and puts the result in the plan.

// modeOf returns a glyph's purge mode, which defaults to Auto.
func modeOf(g *scrolls.Glyph) purge.Mode {
	return cmp.Or(argumentsOf(g.Attrs).purge, purge.Auto)
}

// installMode returns the combined purge mode of the glyphs for which a package is installed.
func installMode(glyphs []*scrolls.Glyph) purge.Mode {
	var modes []purge.Mode
	for _, g := range glyphs {
		modes = append(modes, modeOf(g))
	}
	return purge.OfInstalled(modes)
}

// mode returns the purge mode of a package that was removed from the scroll, or is declared absent.
func (t *turn) mode() purge.Mode {
	var modes []purge.Mode
	if len(t.Set) == 0 {
		for _, key := range t.dropped() {
			modes = append(modes, modeOf(t.Drop[key]))
		}
		return purge.OfUndeclared(modes)
	}
	if asked := installMode(t.Set); asked != purge.Unset {
		return asked
	}
	for _, l := range t.record.layers {
		modes = append(modes, modeOf(l.Glyph))
	}
	return purge.OfAbsent(t.installedByGolem(), append(modes, journaledOf(t.w, t.Resource).dependencyMode()))
}

// dependencyMode returns the purge mode of a package that golem installed as a dependency.
func (j journaled) dependencyMode() purge.Mode {
	return purge.OfDependency(j.history.Recorded, j.Purge, slices.Collect(maps.Values(j.Asked)))
}

// purgeFacts collects the facts that decide whether p can be purged. The last argument is p's state before golem.
// HoldsData stays unset, because batch.forecast searches for data once for the whole transaction.
func (v view) purgeFacts(p *dpkg.Package, mode purge.Mode, found dpkg.State) purge.Package {
	resource := v.db.Resource(p.Name, p.Arch)
	return purge.Package{
		Mode: mode, HadConfiguration: found.Status != dpkg.NotInstalled, Script: scripts.ReadRemovalScript(v.w.Host, p),
		Recorded: journaledOf(v.w, resource).history.Recorded, Successor: v.stayingSuccessor(resource),
	}
}

// purgesDependency reports whether a package that is removed along with a declared one is also purged.
func (v view) purgesDependency(p *dpkg.Package, j journaled) bool {
	if p != nil && v.isFollower(v.db.Resource(p.Name, p.Arch)) {
		return v.followerFacts(p).Purges()
	}
	return j.isByProduct && p != nil && v.purgeFacts(p, j.dependencyMode(), j.Found).Purges()
}

// leavesTrace reports whether dpkg would keep a removed package in the config-files state, because it has conffiles or a postrm.
func leavesTrace(w *port.World, p *dpkg.Package) bool {
	if p.Status == dpkg.ConfigFiles || len(p.Conffiles) > 0 {
		return true
	}
	script, err := p.Info().Script(w.Host, "postrm")
	return err != nil || script != ""
}

// asked returns a dependency's journal entries. If this transaction removes a package that pulled the dependency in, it
// adds that package's purge mode to Asked.
func (b *batch) asked(resource string) journaled {
	if b.pulled == nil {
		b.pulled = map[*turn]map[string]bool{}
		hasHistory := func(_, other string, _ dpkg.Relation) bool { return journaledOf(b.w, other).history.Exists }
		for _, t := range b.turns {
			if t.removes() && len(t.Drop) > 0 && len(t.Set) == 0 {
				b.pulled[t] = b.graph().Reach([]string{t.Resource}, scripts.Wants, hasHistory)
			}
		}
	}
	j := journaledOf(b.w, resource)
	for t, pulled := range b.pulled {
		wasReplaced := slices.Contains(j.With, t.Resource) && !b.db.State(resource).Installed()
		if !pulled[resource] && !wasReplaced {
			continue
		}
		if j.Asked == nil {
			j.Asked = map[string]purge.Mode{}
		}
		j.Asked[t.Resource] = t.mode()
	}
	return j
}

// recordPurgeModes copies each removed package's purge mode to the journal entries of its dependencies, so that it still
// applies when they are removed later.
func (b *batch) recordPurgeModes(out *port.Turn) {
	for resource, was := range byProducts(b.w) {
		if j := b.asked(resource); !maps.Equal(j.Asked, was.Asked) {
			setByProduct(out, b.w, resource, &j.byProduct)
		}
	}
}

// modes returns the purge mode of each removed package for which golem can search for data.
func (b *batch) modes() map[string]purge.Mode {
	going := map[string]purge.Mode{}
	for _, e := range b.tx.Effects {
		switch t := turnOn(b.turns, e.Resource); {
		case e.PurgesFound, e.RestoresFound:
		case e.To.Installed() || !journaledOf(b.w, e.Resource).history.Judged:
		case t != nil && t.isFoundInstalled(): // the recorded script changes are from an older installation, and will be dropped
		case e.To.Status == dpkg.ConfigFiles: // a purge is already ruled out
			going[e.Resource] = purge.Never
		case t != nil && !t.cleanup:
			going[e.Resource] = t.mode()
		default:
			going[e.Resource] = b.asked(e.Resource).dependencyMode()
		}
	}
	return going
}

// laterModes returns the purge mode of each dependency that becomes unneeded now, and is removed at the end of the run.
func (b *batch) laterModes() (map[string]purge.Mode, error) {
	if b.turns[0].cleanup {
		return nil, nil
	}
	gone := map[string]bool{}
	for _, e := range b.tx.Effects {
		gone[e.Resource] = !e.To.Installed()
	}
	unneeded, err := b.unneededWithout(gone)
	if err != nil {
		return nil, err
	}
	if _, err := b.spareUsed(unneeded, gone); err != nil {
		return nil, err
	}
	stays := func(other string) bool { return !gone[other] && b.state(other).Installed() }
	for resource, j := range byProducts(b.w) {
		isReplaced := j.wasPulledIn() && !b.db.State(resource).Installed() && !slices.ContainsFunc(j.With, stays)
		if isReplaced && b.stayingSuccessor(resource) == (purge.Successor{}) {
			unneeded[resource] = true
		}
	}
	later := map[string]purge.Mode{}
	for resource := range unneeded {
		if j := b.asked(resource); j.history.Recorded && len(j.Asked) > 0 {
			later[resource] = j.dependencyMode()
		}
	}
	return later, nil
}

const staysWithData = "its configuration and users stay with its data"

// forecast searches for the data of the packages to remove, and adds the results to the plan. Data can cancel a purge.
func (b *batch) forecast() error {
	b.tx.Modes = b.modes()
	asked := scripts.Batch{Tx: b.tx, Leader: b.leader().Resource, Later: b.laterModes}
	for _, t := range b.turns {
		asked.Turns = append(asked.Turns, t.Resource)
	}
	f, err := b.recorder().Forecast(asked)
	if err != nil {
		return err
	}
	b.stale = f.Stale
	for _, t := range b.turns {
		if n := f.Details[t.Resource]; n != nil {
			t.reason, t.verboseReason, t.keptData = t.reason+n.Reason, n.VerboseReason, n.KeptData
			t.irreversible, t.backsUp = append(t.irreversible, n.Irreversible...), append(t.backsUp, n.BacksUp...)
		}
		if spared, ok := f.Spared[t.Resource]; ok {
			t.spare(spared)
		}
	}
	return nil
}

// spare updates the target state and the plan's message for a package that is removed without a purge.
func (t *turn) spare(s scripts.Spared) {
	if j, p := journaledOf(t.w, t.Resource), t.db.Packages[t.Resource]; j.history.Recorded && p != nil {
		_, why := purge.Decide(t.purgeFacts(p, j.dependencyMode(), j.Found))
		t.why = string(cmp.Or(why, purge.Forbidden))
	}
	if t.leftovers {
		t.reason = t.whyGone() + "; what it left stays with its data"
	}
	if !s.WasPurge {
		return
	}
	t.want, t.effect, t.reason = s.To, "remove", "golem installed it; "+staysWithData
	if s.ForData {
		t.why = "it belongs to the data"
	}
	if !t.acts() {
		t.effect, t.reason = port.EffectForget, "already gone; "+staysWithData
	}
}

// isFoundInstalled reports whether golem starts managing a package that is already installed. Script changes recorded
// earlier, for example when golem reinstalled it in an undo, are then obsolete.
func (t *turn) isFoundInstalled() bool {
	isNew := t.Record == nil && !t.record.inherited && !t.cleanup
	return isNew && t.record.found.Status == t.now.Status && t.now.Installed()
}

// forgetHistory deletes the recorded changes of a package's scripts if they are obsolete, or golem stops managing the package.
func (t *turn) forgetHistory(out *port.Turn) {
	isForgotten := out.Step.After == nil && !journaledOf(t.w, t.Resource).isByProduct
	isUntouched := t.tx.Effect(t.Resource) == nil && t.want.Status != dpkg.ConfigFiles
	isObsolete := t.succeeded || t.isFoundInstalled()
	if isObsolete || (isForgotten && isUntouched) {
		scripts.Forget(out, t.w, t.Resource)
	}
	isBack := t.now.Installed() && t.want.Installed() // somebody else has installed it
	if (isForgotten || isBack) && t.tx.Effect(t.Resource) == nil {
		scripts.ForgetSavedPurge(out, t.w, t.Resource)
	}
}
