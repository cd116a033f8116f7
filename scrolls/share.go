package scrolls

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// Several leaves may declare one key (ADR 0088). This file has what the language allows them, and sum.go what they add up to.

// A Share is one leaf's part in a key that several leaves declare.
type Share struct {
	Leaf  string `json:"Leaf"`
	Glyph *Glyph `json:"Glyph"` // as the leaf last applied it
	// Gone says that the leaf no longer declares the key. Its glyph has only what outlasts that: that data stays, or all of
	// it under on_undeclare = "leave".
	Gone bool `json:"Gone"`
}

// A SumRule says how the values of an attribute in several leaves make one.
type SumRule int

const (
	// OneValue is an attribute that leaves must not write differently.
	OneValue SumRule = iota
	// AddsUp is a list whose members add up.
	AddsUp
	// FromTheStart is like OneValue, and is needed when the thing is created. So the first leaf takes it from later ones.
	FromTheStart
	// Unanimous is like OneValue, but is true only if every leaf says so.
	Unanimous
	// UnanimousForGood is like Unanimous, and counts the leaves that have gone, too.
	UnanimousForGood
)

// SharesIn returns the shares of a glyph that is in force in a leaf. One that no other leaf declares is that leaf's only share.
func (g *Glyph) SharesIn(leaf string) []Share {
	if g.Shares != nil {
		return g.Shares
	}
	return []Share{{Leaf: leaf, Glyph: g}}
}

// LeavesIn lists the leaves that hold a glyph which is in force in a leaf.
func (g *Glyph) LeavesIn(leaf string) []string {
	var leaves []string
	for _, s := range g.SharesIn(leaf) {
		if !s.Gone {
			leaves = append(leaves, s.Leaf)
		}
	}
	return leaves
}

func (k *Kind) rule(attr string) SumRule {
	if i := slices.IndexFunc(k.Attrs, func(a Attr) bool { return a.Name == attr }); i >= 0 {
		return k.Attrs[i].Sum
	}
	return OneValue
}

func (r SumRule) isVote() bool { return r == Unanimous || r == UnanimousForGood }

// isOwn says whether each leaf keeps its own value of an attribute, whatever another leaf applies.
func (k *Kind) isOwn(attr string) bool { return k.rule(attr) == AddsUp || k.rule(attr).isVote() }

// common returns the attributes that leaves have to agree on.
func (k *Kind) common(a Attrs) Attrs {
	c := maps.Clone(a)
	maps.DeleteFunc(c, func(name string, _ any) bool { return k.isOwn(name) })
	return c
}

// sameContent says whether two sets of attributes have one content id, but for those that each leaf has for itself.
func (k *Kind) sameContent(a, b Attrs) bool {
	return CID(*k, &Glyph{Attrs: k.common(a)}) == CID(*k, &Glyph{Attrs: k.common(b)})
}

// sameValue says whether two sets of attributes mean the same by one, however they spell it.
func (k *Kind) sameValue(a, b Attrs, attr string) bool {
	if attr == k.LabelAttr || reflect.DeepEqual(a[attr], b[attr]) {
		return true // the key has shown that the label means the same
	}
	if attr == "ensure" {
		return isAbsent(a) == isAbsent(b)
	}
	if k.Canonical != nil {
		if ca, cb := k.Canonical(a), k.Canonical(b); ca[attr] != nil && cb[attr] != nil {
			a, b = ca, cb
		}
	}
	return reflect.DeepEqual(canonical(withoutNames(*k, a)[attr]), canonical(withoutNames(*k, b)[attr]))
}

// alikeButForLists reports whether two sets of attributes write the same arguments, and differ only in members that add up.
func (k *Kind) alikeButForLists(a, b Attrs) bool {
	for name, value := range a {
		other, written := b[name]
		if !written || (k.rule(name) != AddsUp && !reflect.DeepEqual(value, other)) {
			return false
		}
	}
	return len(a) == len(b)
}

func isAbsent(a Attrs) bool { return a["ensure"] == "absent" }

// problems is Check, of a kind that may have none.
func (k *Kind) problems(a Attrs) []Problem {
	if k.Check == nil {
		return nil
	}
	return k.Check(a)
}

// contradiction returns an attribute in which two declarations of a key contradict each other, and how. It reports false if
// they do not.
func (k *Kind) contradiction(g, other *Glyph) (attr, how string, found bool) {
	a, b := g.Attrs, other.Attrs
	if isAbsent(a) != isAbsent(b) {
		return "ensure", `One has ensure = "absent", and the other declares it present.`, true
	}
	both := maps.Clone(a)
	maps.Copy(both, b)
	names := slices.Sorted(maps.Keys(both))
	isOpen := len(g.open)+len(other.open) > 0
	for _, name := range names {
		_, inA := a[name]
		_, inB := b[name]
		mustAgree := inA && inB && k.rule(name) != AddsUp
		if mustAgree && !isOpen && !k.sameValue(a, b, name) {
			return name, fmt.Sprintf("They give %s different values. Write the same in both.", name), true
		}
	}
	if isOpen {
		return "", "", false
	}
	if k.Combines {
		if problems := k.problems(both); len(problems) > 0 {
			return problems[0].Attr, fmt.Sprintf("Their arguments do not go together, at %s: %s", problems[0].Attr, problems[0].Detail), true
		}
		return "", "", false
	}
	if k.sameContent(a, b) {
		return "", "", false
	}
	for _, name := range names {
		_, inA := a[name]
		_, inB := b[name]
		writer := map[bool]Attrs{true: a, false: b}[inA]
		if inA != inB && !k.isOwn(name) && !k.fits(without(writer, name), name, writer[name]) {
			return name, fmt.Sprintf("Only one writes %s, but leaves that share this kind of glyph must declare it alike.", name), true
		}
	}
	return "", "Leaves that share this kind of glyph must declare it alike.", true
}

func without(a Attrs, name string) Attrs {
	c := maps.Clone(a)
	delete(c, name)
	return c
}

// fits says whether one more attribute leaves valid attributes valid, and their content id as it is.
func (k *Kind) fits(a Attrs, name string, value any) bool {
	more := maps.Clone(a)
	more[name] = value
	return len(k.problems(a))+len(k.problems(more)) == 0 && k.sameContent(a, more)
}

// checkShares refuses the declarations of a key in several leaves that contradict each other. All hide what any of them hides.
func (l *loader) checkShares(all []*Glyph, told map[[2]Place]bool) {
	kind := l.kinds[all[0].Kind]
	samples := []*Glyph{all[0]}  // one of each way to declare the key: the instances of a module are all alike
	refused := map[string]bool{} // each argument gets one message, however many leaves write it
	for _, g := range all[1:] {
		all[0].hideAlso(g)
		for _, other := range samples {
			attr, how, found := kind.contradiction(g, other)
			if !found {
				continue
			}
			pair := [2]Place{g.At, other.At} // a glyph may bring another one, from the same block
			if !told[pair] && !refused[attr] {
				l.contradict(g, other, attr, how)
			}
			told[pair], refused[attr] = true, true
			break
		}
		if !slices.ContainsFunc(samples, func(other *Glyph) bool { return len(other.open) == 0 && kind.alikeButForLists(g.Attrs, other.Attrs) }) {
			samples = append(samples, g)
		}
	}
	for _, g := range all[1:] {
		g.hideAlso(all[0])
	}
}

// joinBrought gives the leaves of a shared key their part in a glyph that one of them brings. So their arguments add up there, too.
func (l *loader) joinBrought(all []*Glyph, declared map[Key]*Glyph) {
	brings := l.kinds[all[0].Kind].Brings
	if brings == nil {
		return
	}
	for _, g := range all {
		for _, b := range brings(g.Attrs) {
			with := l.brought(g, b)
			if !b.Joins || declared[with.Key] == nil {
				continue
			}
			leaf := l.s.Leaves[slices.IndexFunc(l.s.Leaves, func(leaf *Leaf) bool { return leaf.Path == g.Leaf })]
			at := slices.Index(leaf.Glyphs, g)
			if b.After {
				at++
			}
			leaf.Glyphs = slices.Insert(leaf.Glyphs, at, with)
		}
	}
}

func (l *loader) contradict(g, other *Glyph, attr, how string) {
	const summary = "Leaves contradict each other"
	at, also := g.At, other.At
	if place, written := g.Where(attr); written {
		at = place
	}
	if place, written := other.Where(attr); written {
		also = place
	}
	detail := fmt.Sprintf("The leaves %q and %q both declare %s. %s", other.Leaf, g.Leaf, g.Key, how)
	if g.At == other.At {
		l.fail(summary, detail+" If each is to have its own, put what tells them apart into its name.", at)
		return
	}
	l.clash(at, also, summary, detail)
}
