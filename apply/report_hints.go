package apply

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// addHintsOfChanges adds a change's HintIfFailure to each failure whose log names the changed file. A failure without such a log
// gets the hint of the first change in its own leaf, if a program has failed there.
func (r *Report) addHintsOfChanges() {
	var hinted []*port.Turn
	for _, leaf := range r.Plan.Leaves {
		for _, t := range leaf.Turns {
			if t.HintIfFailure != "" {
				hinted = append(hinted, t)
			}
		}
	}
	for _, leaf := range r.Leaves {
		for i := range leaf.Failures {
			f := &leaf.Failures[i]
			at := slices.IndexFunc(hinted, func(t *port.Turn) bool { return f.mentions(path.Base(t.Resource)) })
			if at < 0 {
				at = slices.IndexFunc(hinted, func(t *port.Turn) bool { return t.Leaf == leaf.Leaf })
			}
			if at >= 0 && f.isOfProgram() {
				f.Hint = port.JoinReasons(r.Plan.Redact(hinted[at].HintIfFailure), f.Hint)
			}
		}
	}
}

func (f *Failure) mentions(name string) bool {
	return slices.ContainsFunc(f.Diagnostics, func(d host.Diagnostic) bool { return strings.Contains(strings.Join(d.Lines, "\n"), name) })
}

// isOfProgram reports whether a unit, a check or a command has failed, and not the writing of a file or the whole run.
func (f *Failure) isOfProgram() bool {
	kind := port.KindOf(scrolls.Key(f.Key).Kind())
	isOfFile := kind != nil && kind.Sort == port.PathSort
	return f.Key != "" && !isOfFile && !Interrupted(f.err)
}
