package scrolls

import (
	"errors"
	"maps"
)

// loadWithOwnFacts loads a scroll with the facts that its run leaves, so that a new hostname and its uses take one run. The
// present facts hold if the scroll does not load with the new ones, or declares others then.
func loadWithOwnFacts(o Options, load func(Options) (*Scroll, error)) (*Scroll, error) {
	first, err := load(o)
	if err != nil || o.Offline {
		return first, err
	}
	declared := first.declaredFacts(o.Kinds)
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
	case errors.As(err, new(*Diagnostics)), err == nil && !maps.Equal(second.declaredFacts(o.Kinds), declared):
		return first, nil
	case err != nil:
		return nil, err
	}
	return second, nil
}

// declaredFacts returns the facts of the host that the scroll's glyphs set.
func (s *Scroll) declaredFacts(kinds []Kind) map[string]string {
	facts := map[string]string{}
	for i := range kinds {
		if kinds[i].Facts == nil {
			continue
		}
		for _, leaf := range s.Leaves {
			for _, g := range leaf.Glyphs {
				if g.Kind == kinds[i].Name && len(g.Secret) == 0 { // a fact is never sensitive
					maps.Copy(facts, kinds[i].Facts(g.Attrs))
				}
			}
		}
	}
	return facts
}
