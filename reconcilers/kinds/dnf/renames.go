package dnf

import (
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/system/rpm"
)

// followRenames hands the entry of a package that golem installed to the successors that an upgrade has put in its place, so that
// those go instead. It returns the entries that have to wait, because a glyph still means a successor.
func (b *batch) followRenames(meant []string) (waiting []string, _ error) {
	for _, name := range b.originals.packages() {
		o := b.originals.entries[name]
		isGone := o.isNew() && len(b.before.packages[name]) == 0
		if !isGone || len(o.By) > 0 {
			continue
		}
		successors, err := b.successorsOf(name)
		if err != nil {
			return nil, err
		}
		isMeant := func(successor string) bool {
			own := b.originals.entries[successor]
			return slices.Contains(meant, successor) || (own != nil && len(own.By) > 0)
		}
		if slices.ContainsFunc(successors, isMeant) {
			waiting = append(waiting, name)
		} else if len(successors) > 0 {
			b.handOver(name, successors)
		}
	}
	return waiting, nil
}

// successorsOf returns the installed packages that have replaced a name, perhaps in several steps.
func (b *batch) successorsOf(name string) (installed []string, _ error) {
	names := []string{name}
	for i := 0; i < len(names); i++ {
		if len(b.after.packages[names[i]]) > 0 {
			installed = append(installed, names[i])
			continue
		}
		next, err := rpm.Successors(b.ctx, b.w, names[i])
		if err != nil {
			return nil, err
		}
		names = lists.AppendMissing(names, next)
	}
	return installed, nil
}

func (b *batch) handOver(name string, successors []string) {
	o := b.originals.entries[name]
	b.originals.entries[name] = nil
	for _, successor := range successors {
		left := b.after.packages[successor].bare().withReasonsOf(o.Left)
		b.originals.entries[successor] = &original{Found: o.Found, Left: left, Repository: o.Repository}
		b.predecessors[successor] = name
	}
	for _, t := range b.turns {
		if t.isDropped() && t.name == name {
			t.name = successors[0]
		}
	}
}
