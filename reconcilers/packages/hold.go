package packages

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/port"
)

// A plan purges every package whose changes golem knows, unless data holds it back. The apply looks at the data again, once
// the services have stopped. It may then purge less than the plan showed, and never more.

// A promise is what the plans on a host said about data.
type promise struct {
	// held are the packages that are only removed.
	held map[string]bool
	// unsaved is the data that goes without a backup, because there is no room for one.
	unsaved map[string]bool
}

func promiseOf(h *host.Host) *promise {
	return host.Remember(&h.Cache, "data of packages", func() *promise { return &promise{map[string]bool{}, map[string]bool{}} })
}

// modes returns how the batch purges each package that goes and that golem installed while it watched.
func (b *batch) modes() map[string]string {
	going := map[string]string{}
	for _, e := range b.tx.effects {
		if h := historyOf(b.w, e.Resource); h == nil || !h.Origin || e.To.Installed() || !canWatch(b.w) {
			continue
		}
		switch t := turnOn(b.turns, e.Resource); {
		case t != nil && !t.cleanup:
			going[e.Resource] = t.purge()
		default:
			going[e.Resource] = b.asked(e.Resource).purge(b.w, e.Resource)
		}
		if e.To.Status == dpkg.ConfigFiles { // by the glyph, or by its removal script
			going[e.Resource] = purgeFalse
		}
	}
	return going
}

// asked returns the ledger's entry about a dependency, with the purge of the batch's glyphs that pulled it in.
func (b *batch) asked(resource string) byProduct {
	entry, _ := byProductOf(b.w, resource)
	if b.pulled == nil {
		b.pulled = map[*turn]map[string]bool{}
		for _, t := range b.turns {
			if t.removes() && len(t.Drop) > 0 && len(t.Set) == 0 {
				b.pulled[t] = b.closure(t.Resource, true, func(other string) bool { return b.w.Ledger[historyKey(other)] != nil })
			}
		}
	}
	for t, pulled := range b.pulled {
		if pulled[resource] {
			if entry.Asked == nil {
				entry.Asked = map[string]string{}
			}
			entry.Asked[t.Resource] = t.purge()
		}
	}
	return entry
}

// noteAsked tells the dependencies that go later how the glyphs that pulled them in were purged.
func (b *batch) noteAsked(out *port.Turn) {
	for resource, was := range byProducts(b.w) {
		if entry := b.asked(resource); !maps.Equal(entry.Asked, was.Asked) {
			setByProduct(out, b.w, resource, &entry)
		}
	}
}

// purge returns how a dependency is purged. Its data goes only if all glyphs that pulled it in ask for that.
func (b byProduct) purge(w *port.World, resource string) string {
	if !isKnown(w, resource) {
		return b.Purge
	}
	modes := slices.Collect(maps.Values(b.Asked))
	switch {
	case slices.Contains(modes, purgeFalse), len(modes) == 0 && b.Purge == purgeFalse:
		return purgeFalse
	case len(modes) == 0, slices.Contains(modes, purgeAuto):
		return purgeAuto
	}
	return purgeTrue
}

// holdForData takes the purge out of the transaction for the packages that have data, and tells what stays.
func (b *batch) holdForData() error {
	going := b.modes()
	if b.tx.modes = maps.Clone(going); len(going) == 0 {
		return nil
	}
	promised := promiseOf(b.w.Host)
	var v *verdict
	if !b.w.Applying {
		s, err := b.survey(b.tx.effects)
		if err == nil {
			err = b.addLater(going)
		}
		if err == nil {
			v, err = s.judge(going)
		}
		if err == nil {
			err = b.tellVerdict(s, going, v)
		}
		if err != nil {
			return err
		}
		for resource := range going {
			promised.held[resource] = len(v.held[resource]) > 0
		}
	}
	for resource, mode := range b.tx.modes {
		if b.tx.effect(resource).judged = true; mode == purgeFalse || promised.held[resource] {
			b.hold(resource, v)
		}
	}
	b.tx.dropIdle()
	return b.foreseeEmptied()
}

// hold changes the purge of a package into a removal.
func (b *batch) hold(resource string, v *verdict) {
	t := turnOn(b.turns, resource)
	if t != nil && isKnown(b.w, resource) {
		t.why = "purge = false"
	}
	if t != nil && t.leftovers {
		t.reason = "removed by hand; " + staysWithData
	}
	if !b.tx.effect(resource).hold() || t == nil {
		return
	}
	t.want, t.effect, t.reason = b.tx.effect(resource).To, "remove", "golem installed it; "+staysWithData
	if v != nil && len(v.held[resource]) > 0 {
		t.why = "it belongs to the data in " + dataText(v.held[resource])
	}
	if !t.acts() {
		t.effect, t.reason = port.EffectForget, "already gone; "+staysWithData
	}
}

const staysWithData = "its configuration and users stay with its data"

// hold changes a purge into a removal, and reports whether it was a purge.
func (e *effect) hold() bool {
	if !e.Purge {
		return false
	}
	if e.Purge, e.To = false, dpkg.RemovedState(e.From.Version); !e.From.Installed() {
		e.To = e.From
	}
	return true
}

// dropIdle drops the effects that a hold has left nothing to do.
func (tx *transaction) dropIdle() {
	tx.effects = slices.DeleteFunc(tx.effects, func(e effect) bool { return e.judged && e.From.Equal(e.To) && !e.isLeftover() })
}

// addLater adds the dependencies that the end of the run removes after the batch's packages.
func (b *batch) addLater(going map[string]string) error {
	if b.turns[0].cleanup {
		return nil
	}
	there, err := b.packages(nil)
	if err != nil {
		return err
	}
	var idle []string
	for resource := range there {
		if e := b.tx.effect(resource); e != nil && !e.To.Installed() {
			delete(there, resource)
		} else if isIdle(b.w, resource, b.state(resource)) {
			idle = append(idle, resource)
		}
	}
	for resource := range b.unneeded(there, idle) {
		if entry := b.asked(resource); isKnown(b.w, resource) && len(entry.Asked) > 0 && !b.told[resource] {
			going[resource] = entry.purge(b.w, resource)
		}
	}
	return nil
}

// forgetHistory drops the history of a package that is not golem's any more, or not yet.
func (t *turn) forgetHistory(out *port.Turn) {
	_, isByProduct := byProductOf(t.w, t.Resource)
	foundNow := t.Record == nil && !t.record.inherited && !t.cleanup && t.record.found.Status == t.now.Status
	leftAsItIs := out.Step.After == nil && !isByProduct && t.tx.effect(t.Resource) == nil && t.want.Status != dpkg.ConfigFiles
	if foundNow && t.now.Installed() || leftAsItIs {
		setHistory(out, t.w, t.Resource, nil)
	}
}
