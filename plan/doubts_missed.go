package plan

import (
	"fmt"
	"path"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/port/triggers"
	"golem/scrolls"
)

// A hiddenWrite is a change that shows at a path, but fires no trigger by that path.
type hiddenWrite struct {
	path  string
	key   scrolls.Key // the glyph that makes the change
	cause string      // a clause that says how the glyph reaches the path
}

// listHiddenWrites returns the files that commands create, and the declared files that declared links lead to.
func listHiddenWrites(glyphs []*scrolls.Glyph) (all []hiddenWrite) {
	linksTo := map[string][]string{}
	for _, g := range glyphs {
		link, target := triggers.PathOf(g.Key), port.Str(g.Attrs, "target")
		if created := port.Str(g.Attrs, "creates"); triggers.IsPath(created) && !slices.Contains(g.Secret, "creates") {
			all = append(all, hiddenWrite{created, g.Key, fmt.Sprintf("%s creates %s, but a trigger on a path misses the files that a command writes", g.Key.Typed(), created)})
		}
		isLink := link != "" && target != "" && target != link // a mount's target is its own path
		if isLink && !slices.Contains(g.Secret, "target") {
			if !path.IsAbs(target) {
				target = path.Join(path.Dir(link), target)
			}
			linksTo[target] = append(linksTo[target], link)
		}
	}
	for _, g := range glyphs {
		for _, link := range linksTo[triggers.PathOf(g.Key)] {
			if triggers.WritesOneFile(g.Kind) {
				all = append(all, hiddenWrite{link, g.Key, fmt.Sprintf("%s is only a link to %s", link, triggers.PathOf(g.Key))})
			}
		}
	}
	return all
}

// missedWriteWarnings warns of the hidden writes at a trigger's paths that no trigger of its block watches.
func missedWriteWarnings(t declaredTrigger, writes []hiddenWrite) (all []Doubt) {
	for _, w := range writes {
		if w.key != t.glyph.Key && t.hasEntry(w.path) && !isWatchedBy(t.glyph, w.key) {
			detail := fmt.Sprintf("%s. If its changes matter, add %q to %s.", w.cause, triggers.EntryFor(w.key), t.Argument())
			all = append(all, t.doubt("Trigger misses a change", detail))
		}
	}
	return all
}
