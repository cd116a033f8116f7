package apply

import (
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A staleness tells the run's own changes from those of others. A resource may differ from the plan's observation only
// if the run may have changed it.
type staleness struct {
	changed     map[string]bool // record keys of resources that this run's steps changed
	trees       []string        // directories that this run's steps moved aside or back, with all that is in them
	programsRan bool            // a program ran that may have changed any resource
	strayed     bool            // a leaf failed, or a step changed more than a plain file or directory
	// previous has the turn that was worked out last on each resource with several in this run.
	previous map[string]*port.Turn
	// first has the plan's first turn with a step on each resource; nil until one is looked for.
	first map[string]*port.Turn
}

func newStaleness() staleness {
	return staleness{changed: map[string]bool{}, previous: map[string]*port.Turn{}}
}

// intended notes turns whose intents are on disk.
func (s *staleness) intended(turns []*port.Turn) {
	for _, t := range turns {
		s.programsRan = s.programsRan || t.RunsPrograms
		s.strayed = s.strayed || !isPlain(t)
		for _, name := range t.Touched() {
			s.changed[name] = true
		}
		if r := t.Replacement; r != nil && (r.From.Aside != "" || r.To.Aside != "") {
			s.trees = append(s.trees, r.Path)
		}
	}
}

// programRan notes a program that runs outside a turn, like a trigger.
func (s *staleness) programRan() { s.programsRan = true }

// leafEnded notes the outcome of a leaf.
func (s *staleness) leafEnded(outcome state.Outcome) { s.strayed = s.strayed || outcome != Settled }

// onPlan reports whether the run so far did only what was planned, to plain files and directories.
func (s *staleness) onPlan() bool { return !s.strayed }

// hostMoved reports whether somebody else changed a resource since the plan. now is the planned turn, worked out again.
// It has to see what the plan foresaw for it or, after a leaf that failed, what the plan found.
func (s *staleness) hostMoved(p *plan.Plan, planned, now *port.Turn) bool {
	mayDiffer := s.programsRan || s.changed[host.RecordKey(planned.Sort, planned.Resource)] || now.SawBeyond && len(s.changed) > 0
	inTree := func(dir string) bool { return host.Beneath(planned.Resource, dir) }
	if mayDiffer || slices.ContainsFunc(s.trees, inTree) || planned.Seen != nil && !now.Moved(planned) {
		return false
	}
	return now.Moved(s.firstTurn(p, planned))
}

// isPlain reports whether a turn changes a file or directory, and nothing that a file's turn may rest on.
func isPlain(t *port.Turn) bool {
	plain := func(n host.Node) bool { return n.Type == host.File || n.Type == host.Dir || n.Type == host.Absent }
	return t.Sort == port.PathSort && t.Replacement != nil && plain(t.Replacement.From) && plain(t.Replacement.To) &&
		len(t.Touches) == 0 && !t.RunsPrograms && !host.HoldsNames(t.Resource)
}

// firstTurn is the plan's first turn with a step on the resource of a turn. It saw the resource as the host had it. If
// this run has not changed the resource, an earlier leaf that was to do so has failed.
func (s *staleness) firstTurn(p *plan.Plan, planned *port.Turn) *port.Turn {
	if s.first == nil {
		s.first = map[string]*port.Turn{}
		for _, leaf := range slices.Backward(p.Leaves) {
			for _, t := range slices.Backward(leaf.Turns) {
				if t.Step != nil {
					s.first[host.RecordKey(t.Sort, t.Resource)] = t
				}
			}
		}
	}
	if first := s.first[host.RecordKey(planned.Sort, planned.Resource)]; first != nil {
		return first
	}
	return planned
}
