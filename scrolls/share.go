package scrolls

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
)

// Several leaves may declare the same key (docs/design/shared-keys.md). This file validates such declarations, and sum.go merges them.

// A Share is one leaf's declaration of a key that several leaves declare.
type Share struct {
	Leaf  string `json:"Leaf"`
	Glyph *Glyph `json:"Glyph"` // as the leaf last applied it
	// Gone means that the leaf no longer declares the key. Glyph then holds only its UnanimousForGood attribute, like
	// purge = false, or all attributes if it had on_undeclare = "leave".
	Gone bool `json:"Gone"`
	// Scroll is the journal's id of the leaf's scroll, if that is another one than the glyph's. Otherwise it is 0.
	Scroll int64 `json:"Scroll,omitempty"`
}

// A SumRule defines how the values of an attribute in several leaves are merged.
type SumRule int

const (
	// OneValue requires the same value in all leaves that set the attribute.
	OneValue SumRule = iota
	// AddsUp merges lists into their union.
	AddsUp
	// FromTheStart is like OneValue, for an attribute needed at creation, like a user's uid. The leaf that creates the
	// resource uses the value even if only a later leaf sets it.
	FromTheStart
	// Unanimous is like OneValue, but the result is true only if every leaf sets it to true.
	Unanimous
	// UnanimousForGood is like Unanimous, but also counts leaves that no longer declare the key.
	UnanimousForGood
)

// SharesIn returns each leaf's declaration of g. If g is not shared, it returns g itself as the declaration of leaf.
func (g *Glyph) SharesIn(leaf string) []Share {
	if g.Shares != nil {
		return g.Shares
	}
	return []Share{{Leaf: leaf, Glyph: g}}
}

// LeavesIn returns the paths of the leaves that still declare g in its own scroll. If g is not shared, it returns just leaf.
func (g *Glyph) LeavesIn(leaf string) []string {
	var leaves []string
	for _, s := range g.SharesIn(leaf) {
		if s.IsOwn() {
			leaves = append(leaves, s.Leaf)
		}
	}
	return leaves
}

func (k *Kind) sumRule(attr string) SumRule {
	if i := slices.IndexFunc(k.Attrs, func(a Attr) bool { return a.Name == attr }); i >= 0 {
		return k.Attrs[i].Sum
	}
	return OneValue
}

func (r SumRule) needsUnanimity() bool { return r == Unanimous || r == UnanimousForGood }

// isPerLeaf reports whether each leaf keeps its own value of an attribute, regardless of the other leaves.
func (k *Kind) isPerLeaf(attr string) bool {
	return k.sumRule(attr) == AddsUp || k.sumRule(attr).needsUnanimity()
}

// commonAttrs returns the attributes on which all leaves that declare the same key must agree.
func (k *Kind) commonAttrs(a Attrs) Attrs {
	c := maps.Clone(a)
	maps.DeleteFunc(c, func(name string, _ any) bool { return k.isPerLeaf(name) })
	return c
}

// sameContent reports whether a and b have the same content id, ignoring per-leaf attributes.
func (k *Kind) sameContent(a, b Attrs) bool {
	return CID(*k, &Glyph{Attrs: k.commonAttrs(a)}) == CID(*k, &Glyph{Attrs: k.commonAttrs(b)})
}

// sameValue reports whether attr has the same canonical value in a and b.
func (k *Kind) sameValue(a, b Attrs, attr string) bool {
	if attr == k.LabelAttr || reflect.DeepEqual(a[attr], b[attr]) {
		return true // a and b have the same key, so even different labels name the same resource
	}
	if attr == "ensure" {
		return isAbsent(a) == isAbsent(b)
	}
	if k.Canonical != nil {
		if ca, cb := k.Canonical(a), k.Canonical(b); ca[attr] != nil && cb[attr] != nil {
			a, b = ca, cb
		}
	}
	return reflect.DeepEqual(canonicalValue(withoutFilePaths(*k, a)[attr]), canonicalValue(withoutFilePaths(*k, b)[attr]))
}

// equalExceptLists reports whether a and b set the same arguments, and differ only in AddsUp lists.
func (k *Kind) equalExceptLists(a, b Attrs) bool {
	for name, value := range a {
		other, written := b[name]
		if !written || (k.sumRule(name) != AddsUp && !reflect.DeepEqual(value, other)) {
			return false
		}
	}
	return len(a) == len(b)
}

func isAbsent(a Attrs) bool { return a["ensure"] == "absent" }

func (k *Kind) validate(a Attrs) []Problem {
	if k.Check == nil {
		return nil
	}
	return k.Check(a)
}

// findContradiction returns an attribute in which two declarations of a key contradict each other, and how. It reports
// false if they do not.
func (k *Kind) findContradiction(g, other *Glyph) (attr, how string, found bool) {
	a, b := g.Attrs, other.Attrs
	if isAbsent(a) != isAbsent(b) {
		return "ensure", `One has ensure = "absent", and the other declares it present.`, true
	}
	both := maps.Clone(a)
	maps.Copy(both, b)
	names := slices.Sorted(maps.Keys(both))
	isOpen := len(g.unknownAttrs)+len(other.unknownAttrs) > 0
	for _, name := range names {
		_, inA := a[name]
		_, inB := b[name]
		mustAgree := inA && inB && k.sumRule(name) != AddsUp
		if mustAgree && !isOpen && !k.sameValue(a, b, name) {
			return name, fmt.Sprintf("They give %s different values. Write the same in both.", name), true
		}
	}
	if isOpen {
		return "", "", false
	}
	if k.Combines {
		if problems := k.validate(both); len(problems) > 0 {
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
		if inA != inB && !k.isPerLeaf(name) && !k.isRedundantAttr(withoutAttr(writer, name), name, writer[name]) {
			return name, fmt.Sprintf("Only one writes %s, but leaves that share this kind of glyph must declare it alike.", name), true
		}
	}
	return "", "Leaves that share this kind of glyph must declare it alike.", true
}

func withoutAttr(a Attrs, name string) Attrs {
	c := maps.Clone(a)
	delete(c, name)
	return c
}

// isRedundantAttr reports whether a is valid, and adding the attribute changes neither its validity nor its content id.
func (k *Kind) isRedundantAttr(a Attrs, name string, value any) bool {
	more := maps.Clone(a)
	more[name] = value
	return len(k.validate(a))+len(k.validate(more)) == 0 && k.sameContent(a, more)
}

// checkShares rejects conflicting declarations of one key in several leaves. A value that is sensitive in any of them
// becomes sensitive in all.
func (c *keyChecker) checkShares(all []*Glyph, reported map[[2]Place]bool) {
	kind := c.kinds[all[0].Kind]
	samples := []*Glyph{all[0]}  // compare only distinct declarations: a module's instances are usually equal
	refused := map[string]bool{} // each argument gets one message, however many leaves write it
	for _, g := range all[1:] {
		all[0].mergeSecrets(g)
		for _, other := range samples {
			attr, how, found := kind.findContradiction(g, other)
			if !found {
				continue
			}
			pair := [2]Place{g.At, other.At} // one block may declare several glyphs; report it once
			if !reported[pair] && !refused[attr] {
				c.failContradiction(g, other, attr, how)
			}
			reported[pair], refused[attr] = true, true
			break
		}
		if !slices.ContainsFunc(samples, func(other *Glyph) bool {
			return len(other.unknownAttrs) == 0 && kind.equalExceptLists(g.Attrs, other.Attrs)
		}) {
			samples = append(samples, g)
		}
	}
	for _, g := range all[1:] {
		g.mergeSecrets(all[0])
	}
}

// shareImpliedGlyphs adds the implied glyphs with Brought.Joins to their leaves, if another leaf already declares them,
// so that every leaf's arguments are merged. all holds the declarations of one shared key.
func (c *keyChecker) shareImpliedGlyphs(all []*Glyph, declared map[Key]*Glyph) {
	brings := c.kinds[all[0].Kind].Brings
	if brings == nil {
		return
	}
	for _, g := range all {
		for _, b := range brings(g.Attrs) {
			with := c.kinds.impliedGlyph(g, b)
			if !b.Joins || declared[with.Key] == nil {
				continue
			}
			leaf := c.leaves[slices.IndexFunc(c.leaves, func(leaf *Leaf) bool { return leaf.Path == g.Leaf })]
			at := slices.Index(leaf.Glyphs, g)
			if b.After {
				at++
			}
			leaf.Glyphs = slices.Insert(leaf.Glyphs, at, with)
		}
	}
}

func (c *keyChecker) failContradiction(g, other *Glyph, attr, how string) {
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
		c.log.fail(summary, detail+" If each is to have its own, put what tells them apart into its name.", at)
		return
	}
	c.log.failConflict(at, also, summary, detail)
}
