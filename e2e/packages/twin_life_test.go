package packages

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A life is a list of steps, each a verb with its arguments. Any of them can be left out, so a life shrinks by lines.
//
// The first steps describe the toys:
//
//	trait TOY TRAIT      its scripts do what the table of traits says
//	sloppy TOY           its purge leaves what its scripts made
//	split TOY            it is an empty package that depends on one with a generation in its name, like php-fpm
//	depends TOY OTHER
//
// These are golem's, on one host. golem destroys after the last step.
//
//	declare TOY [purge]  adds an apt glyph to the scroll
//	manage WHAT [TOY]    adds a glyph of the table managed
//	apply
//
// All others are done by hand on both hosts; twins.byHand has them.
type life []string

func (l life) String() string { return strings.Join(l, "\n") + "\n" }

// toyNames are the toys of every life. No other path or line of a host has these words in it.
var toyNames = []string{"alder", "birch", "cedar", "rowan"}

// managed has glyphs on files that packages ship or edit. NAME stands for a toy.
var managed = map[string]string{
	"program":      `file "/usr/bin/base-managed" { content = "golem's" }`,
	"no-program":   `file "/usr/bin/base-absent" { ensure = "absent" }`,
	"conffile":     `file "/etc/base/managed.conf" { content = "golem's" }`,
	"line":         "line \"hosts\" {\n  path = \"/etc/hosts\"\n  line = \"127.0.3.1 golem\"\n}",
	"toy-conffile": `file "/etc/NAME/NAME.conf" { content = "golem's" }`,
}

// verbsByHand has each verb as often as it is to be drawn. A verb that ends in a blank takes a toy.
var verbsByHand = []string{
	"install ", "install ", "install ", "install ", "upgrade ", "upgrade ", "rename ", "rename ", "remove ", "purge ",
	"edit ", "use ", "join ", "upgrade base", "edit base", "autoremove", "autoremove --purge", "divert", "adduser", "reboot",
}

// drawLife returns a life with about so many steps by hand.
func drawLife(r *rand.Rand, steps int) life {
	var l life
	add := func(words ...string) { l = append(l, strings.Join(words, " ")) }
	oneOf := func(all []string) string { return all[r.IntN(len(all))] }
	oneIn := func(n int) bool { return r.IntN(n) == 0 }

	// Packages get in each other's way where they use the same tool, so most toys of a life share two traits.
	allTraits := slices.Sorted(maps.Keys(traits))
	shared := []string{oneOf(allTraits), oneOf(allTraits)}
	for i, name := range toyNames {
		for _, trait := range allTraits {
			if oneIn(7) || (slices.Contains(shared, trait) && !oneIn(5)) {
				add("trait", name, trait)
			}
		}
		if oneIn(2) {
			add("sloppy", name)
		}
		if oneIn(3) {
			add("split", name)
		}
		if i > 0 && oneIn(3) {
			add("depends", name, oneOf(toyNames[:i]))
		}
	}
	if oneIn(2) {
		add("install", oneOf(toyNames))
	}

	for _, i := range r.Perm(len(toyNames))[:1+r.IntN(2)] {
		name := toyNames[i]
		if oneIn(4) {
			add("declare", name, "purge")
		} else {
			add("declare", name)
		}
		if slices.Contains(l, "trait "+name+" conffile") && oneIn(3) {
			add("manage toy-conffile", name)
		}
	}
	for _, what := range []string{"program", "no-program", "conffile", "line"} {
		if oneIn(5) {
			add("manage", what)
		}
	}
	add("apply")

	for range steps {
		verb := oneOf(verbsByHand)
		if strings.HasSuffix(verb, " ") {
			verb += oneOf(toyNames)
		}
		add(verb)
		if oneIn(5) {
			add("apply")
		}
	}
	return l
}

// shrink returns a part of a failing life that still fails, and from which no step can be left out.
func shrink(l life, fails func(life) bool) life {
	for size := len(l) / 4; size > 1; size /= 2 {
		l = withoutRuns(l, size, fails)
	}
	for {
		shorter := withoutRuns(l, 1, fails)
		if len(shorter) == len(l) {
			return l
		}
		l = shorter
	}
}

// withoutRuns leaves out each run of so many steps that a life does not need to fail, from its end to its start.
func withoutRuns(l life, size int, fails func(life) bool) life {
	for end := len(l); end > 0; end -= size {
		if shorter := slices.Delete(slices.Clone(l), max(0, end-size), end); fails(shorter) {
			l = shorter
		}
	}
	return l
}

func TestShrinkingKeepsOnlyTheStepsThatALifeNeedsToFail(t *testing.T) {
	l := slices.Concat(drawLife(rand.New(rand.NewPCG(1, 0)), 20), life{"first", "reboot", "second"})
	fails := func(l life) bool { return slices.Contains(l, "first") && slices.Contains(l, "second") }
	if got := shrink(l, fails); !slices.Equal(got, life{"first", "second"}) {
		t.Errorf("the life shrinks to:\n%s", got)
	}
}
