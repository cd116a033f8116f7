package checkcmd

import (
	"slices"

	"golem/commands/command"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/scrolls"
	"golem/state"
)

// A backupStop has the services that a backup has stopped. A check that fails because of them is skipped.
type backupStop struct {
	units []string
	text  string // also counts the containers; "" if nothing is stopped
}

// look reads the stopped services. It keeps the earlier ones if the stop has ended since.
func (s *backupStop) look(env *command.Env) {
	if units, text := stopped.ByBackup(env.Host); text != "" {
		s.units, s.text = units, text
	}
}

// excuse changes the result of a failed check to Skipped, if the check may need a stopped service. A request may reach any
// service, also through a proxy. A command counts only if its own leaf has a stopped unit, or a compose project.
func (s *backupStop) excuse(r *Result, check *scrolls.Glyph, snap *state.Snapshot) {
	if s.text == "" {
		return
	}
	isStoppedInLeaf := func(a state.Applied) bool {
		if a.Lineage != r.Name || a.Leaf != r.Leaf {
			return false
		}
		unitOf := port.TypeOf(a.Sort).UnitOf
		return a.Key.Kind() == "compose" || (unitOf != nil && slices.Contains(s.units, unitOf(a.Resource)))
	}
	isRequest := check.Kind == "http" || check.Kind == "tcp" || check.Kind == "tls"
	if isRequest || (check.Kind == "command" && slices.ContainsFunc(snap.Applied, isStoppedInLeaf)) {
		r.Outcome, r.Cause, r.isInBackup = Skipped, "a backup has stopped "+s.text, true
	}
}
