package archive

import (
	"context"

	"golem/reconcilers/port"
)

// ReadBack implements port.Reconciler.
func (Reconciler) ReadBack(_ context.Context, _ *port.World, r *port.Reading) error {
	if r.Turn != nil { // decoding the step would cost more than reading its paths
		if t, ok := r.Turn.Work.(*turn); ok {
			t.readBack(r)
		}
		return nil
	}
	before, after, err := readStep(r.Step)
	if err != nil {
		return err
	}
	for i, p := range before.Paths {
		r.Path(string(p.Path), p.Node, after.Paths[i].Node)
	}
	return nil
}

// readBack reads the paths that t has changed. One that changes its type has two replacements, of which the first counts.
func (t *turn) readBack(r *port.Reading) {
	isCleared := map[string]bool{}
	for i, s := range t.replacements {
		switch {
		case i < t.clearing:
			isCleared[s.Path] = true
			r.Path(s.Path, s.From, t.paths[below(t.Resource, s.Path)].to)
		case !isCleared[s.Path]:
			r.Path(s.Path, s.From, s.To)
		}
	}
}
