package apt

import (
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// A purged package can leave files that dpkg no longer lists. After a manual purge, these are the files and users that
// its scripts created. After golem undid the purge of a removed package, they include its conffiles, which only an
// installation would register again. golem removes such leftovers in a transaction that does not run apt.

// planLeftovers reports whether an already purged package has leftovers to remove. If so, it sets t.leftovers and the reason.
func (t *turn) planLeftovers(mode purge.Mode) bool {
	if !mode.Purges() || t.now.Status != dpkg.NotInstalled || t.db.State(t.Resource).Status != dpkg.NotInstalled {
		return false
	}
	h := journaledOf(t.w, t.Resource).history
	switch {
	case len(t.orphans()) > 0:
		t.leftovers, t.reason = true, "already gone; removes its configuration too"
	case h.Recorded && h.Changed && !h.Removed:
		t.leftovers, t.reason = true, t.whyGone()+"; undoes what its scripts left"
	}
	return t.leftovers
}

// orphans returns deletions for the package's leftover conffiles that are unmodified and have no other owner.
func (t *turn) orphans() []replace.PathNode {
	var files []replace.PathNode
	for _, name := range slices.Sorted(maps.Keys(t.record.Shipped)) {
		at, err := t.w.Resolve(name, false)
		if err != nil {
			continue // golem never writes to a path that it cannot resolve
		}
		if sum, err := dpkg.MD5(t.w.Host, at.Real); err == nil && sum == t.record.Shipped[name] && !t.isClaimed(name, at.Real) {
			files = append(files, replace.PathNode{Path: at.Real, Node: host.Nothing()})
		}
	}
	return files
}

// isOrphan reports whether path is still an unmodified leftover conffile of the package resource.
func isOrphan(turns []*port.Turn, resource, path string) bool {
	return slices.ContainsFunc(turns, func(out *port.Turn) bool {
		return out.Resource == resource && has(out.Work.(*turn).orphans(), path)
	})
}

// isClaimed reports whether a configuration file was there before golem, or belongs to a glyph or to another package.
func (t *turn) isClaimed(name, at string) bool {
	found := func(f replace.PathNode) bool { return f.Path == at && f.Node.Type != host.Absent }
	lists := func(p *dpkg.Package) bool { return slices.Contains(p.ConffilePaths(), name) }
	return slices.ContainsFunc(t.record.Before, found) || t.w.Owners(at).Any(port.ByGlyph|port.ByArchiveFile) ||
		slices.ContainsFunc(slices.Collect(maps.Values(t.db.Packages)), lists)
}

// recordShipped records the conffile checksums of the packages that a transaction installed, except for preexisting packages.
func recordShipped(w *port.World, db *dpkg.Database, tx *txn.Transaction, turns []*port.Turn, lead *port.Turn) {
	shipped := map[string]map[string]string{}
	for _, e := range tx.Effects {
		p := db.Packages[e.Resource]
		if p == nil || !e.To.Installed() {
			continue
		}
		sums := map[string]string{}
		for _, c := range p.Conffiles {
			sums[c.Path] = c.MD5
		}
		shipped[e.Resource] = sums
		if entry := journaledOf(w, e.Resource); entry.wasPulledIn() && !maps.Equal(entry.Shipped, sums) {
			entry.Shipped = sums
			setByProduct(lead, w, e.Resource, &entry.byProduct)
		}
	}
	for _, out := range turns {
		t := out.Work.(*turn)
		isNew := t.record.found != nil && !t.record.found.Installed()
		if sums := shipped[out.Resource]; sums != nil && out.Step.After != nil && isNew {
			t.record.Shipped = sums
			out.Step.After = t.after(out)
		}
	}
}

// addLeftovers adds to the transaction the already purged packages whose leftover files or accounts are to be removed.
func (b *batch) addLeftovers() {
	for _, t := range b.turns {
		t.leftovers = t.leftovers && b.tx.Effect(t.Resource) == nil
		if t.leftovers {
			e := txn.Effect{Resource: t.Resource, From: t.now, To: t.now, Own: true, RestoresFound: t.restoresFound}
			if !t.restoresFound {
				e.After = t.orphans()
			}
			b.tx.Effects = append(b.tx.Effects, e)
		}
	}
}
