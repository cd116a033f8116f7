package command

import (
	"golem/reconcilers/kit/modulesteps"
	"golem/reconcilers/kit/selfcopy"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// The modules for backups keep a copy of golem on the host, with a command whose `unless` fails for each newer golem.

// hasOlderCopy reports whether a command that must run again keeps a copy of golem, and that copy is still there.
func hasOlderCopy(g *scrolls.Glyph) bool {
	user := modulesteps.CopyUserOf(g)
	return user != "" && selfcopy.Exists(user)
}

// journalCopyAsRepair keeps the update of such a copy from counting as a release, which golem rollback would undo in place of
// the last real one.
func journalCopyAsRepair(t *port.Turn) {
	if t.Step != nil && len(t.Changes) == 1 && t.Changes[0].FollowsSource {
		t.Step.Glyphs[0].Op = state.Repair
	}
}
