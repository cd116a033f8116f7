package port

import (
	"golem/reconcilers/host"
	"golem/state"
)

// A Reading collects the result of reading back one step.
type Reading struct {
	Step *state.Step
	// Turn is nil if Step has been undone. Otherwise Step is itself the undo, and Turn has planned it.
	Turn *Turn

	// ReadPath returns how a path still has the state from, which the undo should have changed to to; or "".
	ReadPath func(s *state.Step, path string, from, to host.Node) (how string, err error)

	Leftovers []string
	Err       error // the first path that could not be read
}

// Sides returns the state that the undo should end and the one that it should bring, given those before and after r.Step.
func Sides[T any](r *Reading, before, after T) (from, to T) {
	if r.Turn == nil {
		return after, before
	}
	return before, after
}

// Add records a thing that the undo has left unchanged, like "web.service" and StillRunning.
func (r *Reading) Add(thing, how string) { r.Leftovers = append(r.Leftovers, thing+" "+how) }

// Path reads back a path, given its states before and after r.Step.
func (r *Reading) Path(path string, before, after host.Node) { r.PathUnless(path, before, after, nil) }

// PathUnless is Path for an undo whose rules may spare the path. It calls isSpared only if the path is unchanged.
func (r *Reading) PathUnless(path string, before, after host.Node, isSpared func(path string) (bool, error)) {
	from, to := Sides(r, before, after)
	how, err := r.ReadPath(r.Step, path, from, to)
	if how != "" && isSpared != nil {
		var spared bool
		if spared, err = isSpared(path); spared {
			return
		}
	}
	switch {
	case err != nil && r.Err == nil:
		r.Err = err
	case err == nil && how != "":
		r.Add(host.Quoted(path), how)
	}
}
