package packages

import "slices"

// dpkg forgets a package that somebody purged by hand, but the files and users of its scripts may still be there. Their undo is
// a transaction in which apt has nothing to do.

// leftoversReason tells of such an undo.
const leftoversReason = "removed by hand; undoes what its scripts left"

// hasLeftovers reports whether somebody else removed a package that golem installed, and whose scripts changed the host.
func (t *turn) hasLeftovers(purge string) bool {
	if purge == purgeFalse || t.now.Status != notInstalled || t.db.state(t.Resource).Status != notInstalled || !isKnown(t.w, t.Resource) {
		return false
	}
	h := historyOf(t.w, t.Resource)
	return !h.Removed && slices.ContainsFunc(h.Layers, func(l layer) bool { return len(l.Summary) > 0 })
}

// addLeftovers gives each turn that only undoes leftovers its effect.
func (b *batch) addLeftovers() {
	for _, t := range b.turns {
		if t.leftovers = t.leftovers && b.tx.effect(t.Resource) == nil; t.leftovers {
			b.tx.effects = append(b.tx.effects, effect{Resource: t.Resource, From: t.now, To: t.now, Own: true})
		}
	}
}

// isLeftover reports whether an effect is about a package that dpkg has forgotten.
func (e effect) isLeftover() bool {
	return e.From.Status == notInstalled && e.To.Status == notInstalled
}
