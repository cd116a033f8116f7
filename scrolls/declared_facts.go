package scrolls

import (
	"errors"
	"maps"
	"reflect"
	"slices"
)

// loadWithDeclaredFacts loads a scroll with the facts that the host will have after the run, so that one run both sets
// a hostname and uses it. It falls back to the current facts if the second load has errors, or declares different
// facts.
func loadWithDeclaredFacts(o Options, load func(Options) (*Scroll, error)) (*Scroll, error) {
	first, err := load(o)
	if err != nil || o.Offline {
		return first, err
	}
	declared := first.declaredFacts(o)
	facts, differs := maps.Clone(o.Facts), false
	for name, value := range declared {
		if present, ok := facts[name].(string); ok && present != value {
			facts[name], differs = value, true
		}
	}
	if !differs {
		return first, nil
	}
	o.Facts = facts
	if read := o.Read; read != nil {
		o.Read = func(g *Glyph) (map[string]string, error) {
			if values, err := first.Recall(g); err == nil {
				return values, nil
			}
			return read(g)
		}
	}
	second, err := load(o)
	switch {
	case errors.As(err, new(*Diagnostics)), err == nil && !maps.Equal(second.declaredFacts(o), declared):
		return first, nil
	case err != nil:
		return nil, err
	}
	second.addFactDependencies(first, o)
	return second, nil
}

// declaredFacts returns the host facts, like the hostname, that applying the scroll will set.
func (s *Scroll) declaredFacts(o Options) map[string]string {
	facts := map[string]string{}
	for _, leaf := range s.Leaves {
		maps.Copy(facts, leaf.declaredFacts(o))
	}
	return facts
}

func (l *Leaf) declaredFacts(o Options) map[string]string {
	var facts map[string]string
	for i := range o.Kinds {
		if o.Kinds[i].Facts == nil {
			continue
		}
		for _, g := range l.Glyphs {
			isFact := g.Kind == o.Kinds[i].Name && !g.hasSensitive() // facts are public, so skip glyphs with sensitive values
			if !isFact || (o.LeftOut != nil && o.LeftOut(g)) {
				continue
			}
			if facts == nil {
				facts = map[string]string{}
			}
			maps.Copy(facts, o.Kinds[i].Facts(g.Attrs))
		}
	}
	return facts
}

// addFactDependencies makes each leaf that the new facts change depend on the earlier leaves that set facts. before is
// the scroll loaded with the current facts.
func (s *Scroll) addFactDependencies(before *Scroll, o Options) {
	was := make(map[string]*Leaf, len(before.Leaves))
	for _, leaf := range before.Leaves {
		was[leaf.Path] = leaf
	}
	var setters []string
	for _, leaf := range s.Leaves {
		for _, setter := range setters {
			if !leaf.hasSameContent(was[leaf.Path]) && !slices.Contains(leaf.Needs, setter) {
				leaf.Needs = append(leaf.Needs, setter)
			}
		}
		if len(leaf.declaredFacts(o)) > 0 {
			setters = append(setters, leaf.Path)
		}
	}
}

// hasSameContent reports whether two leaves have equal glyphs and checks. other may be nil.
func (l *Leaf) hasSameContent(other *Leaf) bool {
	equal := func(a, b *Glyph) bool { return a.Key == b.Key && reflect.DeepEqual(a.Attrs, b.Attrs) }
	return other != nil && slices.EqualFunc(l.Glyphs, other.Glyphs, equal) && slices.EqualFunc(l.Checks, other.Checks, equal)
}
