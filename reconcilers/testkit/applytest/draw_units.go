package applytest

import (
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"golem/scrolls"
)

// LawUnits are the units in random scrolls, each with the arguments that a scroll may set.
var LawUnits = map[string][]string{
	"web.service": {"state", "enabled", "masked"}, "docker.service": {"state", "enabled", "masked"}, "needs.service": {"state", "masked"},
	"web.socket": {"state", "enabled"}, "plain.service": {"state", "masked"}, "filter.service": {"state", "enabled"},
}

// DrawUnitScroll draws a scroll of one leaf or two.
func DrawUnitScroll(t *rapid.T) *scrolls.Scroll {
	leaves := []*scrolls.Leaf{LeafOf("one"), LeafOf("two")}
	for _, unit := range slices.Sorted(maps.Keys(LawUnits)) {
		a := scrolls.Attrs{"unit": unit}
		for _, attr := range LawUnits[unit] {
			switch draw := rapid.SampledFrom([]string{"", "", "yes", "no"}).Draw(t, unit+" "+attr); {
			case draw == "":
			case attr == "state":
				a["state"] = map[string]string{"yes": "running", "no": "stopped"}[draw]
			default:
				a[attr] = draw == "yes"
			}
		}
		if slices.Contains(LawUnits[unit], "enabled") && rapid.IntRange(0, 9).Draw(t, unit+" absent") == 0 {
			a = scrolls.Attrs{"unit": unit, "ensure": "absent"}
		}
		if a["masked"] == true && (a["state"] == "running" || a["enabled"] == true) {
			a["masked"] = false
		}
		if len(a) == 1 {
			continue
		}
		leaf := leaves[rapid.IntRange(0, 1).Draw(t, "leaf of "+unit)]
		g := Glyph("service", a)
		g.Leaf = leaf.Path
		leaf.Glyphs = append(leaf.Glyphs, g)
	}
	leaves = slices.DeleteFunc(leaves, func(l *scrolls.Leaf) bool { return len(l.Glyphs) == 0 })
	return ScrollOf(leaves...)
}

// DrawFound draws the systemctl commands that set up the units' initial state.
func DrawFound(t *rapid.T) [][]string {
	var found [][]string
	for _, does := range []string{
		"start web.socket", "start web.service", "start docker.service", "start needs.service", "start filter.service", "start plain.service",
		"enable web.service", "enable docker.service", "enable web.socket", "mask plain.service", "mask docker.service", "mask --runtime needs.service",
	} {
		if rapid.Bool().Draw(t, does) {
			found = append(found, strings.Fields(does))
		}
	}
	return found
}

// LawUnitHost returns a host on which the commands from DrawFound have run.
func LawUnitHost(t *rapid.T, found [][]string) *UnitHost {
	h := NewUnitHost(t)
	for _, does := range found {
		h.Ctl(does...)
	}
	return h
}
