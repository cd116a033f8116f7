package apply

import (
	"slices"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A changeTracker distinguishes the run's own changes from external ones. A resource may differ from the plan's
// observation only if the run may have changed it.
type changeTracker struct {
	changed      map[string]bool // record keys of resources that this run's steps changed
	movedTrees   []string        // directories that this run's steps moved aside or back, with all that is in them
	programsRan  bool            // a program ran that may have changed any resource
	undidProgram bool            // the undo of a glyph like a command may have changed any package
	hasDeviated  bool            // a leaf failed, or a step changed more than a plain file or directory
	// latestTurns holds the most recently computed turn of each resource that has several turns in this run.
	latestTurns map[string]*port.Turn
	// firstTurns caches the results of firstTurn.
	firstTurns map[string]*port.Turn
}

func newChangeTracker() changeTracker {
	return changeTracker{changed: map[string]bool{}, latestTurns: map[string]*port.Turn{}}
}

// recordTurns records the resources that the turns are about to change.
func (s *changeTracker) recordTurns(turns []*port.Turn) {
	for _, t := range turns {
		s.programsRan = s.programsRan || t.RunsPrograms
		isOtherUndo := t.Removes() && !port.TraitsOfSort(t.Sort).IsPackage
		s.undidProgram = s.undidProgram || (isOtherUndo && t.RunsPrograms)
		s.hasDeviated = s.hasDeviated || !changesOnlyPlainPath(t)
		for _, name := range t.Touched() {
			s.changed[name] = true
		}
		if r := t.Replacement; r != nil && (r.From.Aside != "" || r.To.Aside != "") {
			s.movedTrees = append(s.movedTrees, r.Path)
		}
	}
}

// recordProgram records that a program ran outside a turn, like a trigger.
func (s *changeTracker) recordProgram() { s.programsRan = true }

func (s *changeTracker) recordLeafOutcome(outcome state.Outcome) {
	s.hasDeviated = s.hasDeviated || outcome != Settled
}

// isAsPlanned reports whether every finished leaf succeeded, and the steps changed only plain files and directories.
func (s *changeTracker) isAsPlanned() bool { return !s.hasDeviated }

// changedExternally reports whether somebody else changed a resource since the plan: its current state differs from
// both the predicted and the originally observed state. It returns false if this run may be the cause.
func (s *changeTracker) changedExternally(p *plan.Plan, planned, now *port.Turn) bool {
	mayDiffer := s.programsRan || s.changed[host.RecordKey(planned.Sort, planned.Resource)] || (now.SawBeyond && len(s.changed) > 0)
	inTree := func(dir string) bool { return host.Beneath(planned.Resource, dir) }
	mayDiffer = mayDiffer || slices.ContainsFunc(s.movedTrees, inTree) || slices.ContainsFunc(now.Reads, s.hasChangedPath)
	if mayDiffer || (planned.Seen != nil && !now.Moved(planned)) {
		return false
	}
	return now.Moved(s.firstTurn(p, planned))
}

// hasChangedPath reports whether the run has changed a path, or moved a directory above it.
func (s *changeTracker) hasChangedPath(path string) bool {
	return s.changed[host.RecordKey(port.PathSort, path)] || slices.ContainsFunc(s.movedTrees, func(dir string) bool { return host.Beneath(path, dir) })
}

// changesOnlyPlainPath reports whether a turn changes just one file or directory, and nothing that the turns of other
// files may depend on.
func changesOnlyPlainPath(t *port.Turn) bool {
	plain := func(n host.Node) bool { return n.Type == host.File || n.Type == host.Dir || n.Type == host.Absent }
	replacesPlainNode := t.Replacement != nil && plain(t.Replacement.From) && plain(t.Replacement.To)
	affectsOtherFiles := len(t.Touches) > 0 || t.RunsPrograms || host.HoldsNames(t.Resource)
	return t.Sort == port.PathSort && replacesPlainNode && !affectsOtherFiles
}

// firstTurn returns the plan's first turn that has a step on the given turn's resource, or else the given turn. The
// first turn observed the real host, while later ones saw a prediction.
func (s *changeTracker) firstTurn(p *plan.Plan, planned *port.Turn) *port.Turn {
	if s.firstTurns == nil {
		s.firstTurns = map[string]*port.Turn{}
		for _, leaf := range slices.Backward(p.Leaves) {
			for _, t := range slices.Backward(leaf.Turns) {
				if t.Step != nil {
					s.firstTurns[host.RecordKey(t.Sort, t.Resource)] = t
				}
			}
		}
	}
	if first := s.firstTurns[host.RecordKey(planned.Sort, planned.Resource)]; first != nil {
		return first
	}
	return planned
}
