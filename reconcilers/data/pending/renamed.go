package pending

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/scrolls"
)

// An Owner is a glyph with data, and the names that its item may have in a snapshot.
type Owner struct {
	Glyph *scrolls.Glyph
	Items []string
	// MayHaveBeen reports whether an item could be the glyph's data under an earlier name.
	MayHaveBeen func(item string) bool
}

// HoldRenamed holds back each new owner for which a rebuild has no data, while similar data waits that no glyph will restore.
// That owner would start empty, and its later rows would stand in the way of the restore.
func HoldRenamed(w *port.World, owners []Owner) (mistakes []port.Mistake) {
	if isRebuild := w.Host.Booted && !w.RollsBack && exists(w, stopped.RestoreJobsDir); !isRebuild || !IsSetUp(w) {
		return nil
	}
	waiting := Names(w.Host)
	ownerless := slices.DeleteFunc(slices.Clone(waiting), func(item string) bool {
		isNamed := slices.ContainsFunc(owners, func(o Owner) bool { return slices.Contains(o.Items, item) })
		return isNamed || HasOwnStep(w, item) || exists(w, stopped.RestoreJobsDir+"/"+item+"/"+Undeclared)
	})
	for _, o := range owners {
		hasData := slices.ContainsFunc(o.Items, func(item string) bool { return slices.Contains(waiting, item) || IsFilled(w, item) })
		at := slices.IndexFunc(ownerless, o.MayHaveBeen)
		if hasData || at < 0 || w.ResourceOf(o.Glyph.Key) != "" {
			continue
		}
		mistakes = append(mistakes, port.Mistake{Glyph: o.Glyph, ForNow: true, Problem: scrolls.Problem{
			Summary: "It would start empty", Detail: fmt.Sprintf("The snapshot has no data %s, but it has %s, which this apply does not restore. "+
				"If you have renamed it, write its old name. If it belongs to another scroll, apply that first. "+
				"To give it up, run: golem-restic skip %[2]s", o.Items[0], ownerless[at]),
		}})
	}
	return mistakes
}

// PathsOf returns the declared paths of a pending item.
func PathsOf(w *port.World, item string) (paths []string) {
	for line := range strings.Lines(jobFile(w.Host, item, "paths")) {
		declared, _, _ := strings.Cut(line, "\t")
		paths = append(paths, declared)
	}
	return paths
}
