package service

import (
	"slices"
	"testing"

	"golem/reconcilers/system/systemd"
)

// Enabling a unit renames the K links of its init script to S links, and the undo renames them back.
func TestRestoringTheStopLinkOfAnInitScriptIsNotReportedAsEnabling(t *testing.T) {
	undo := turn{acts: []action{
		{do: "take", links: []systemd.Link{{Path: "/etc/rc2.d/S01postgresql"}}},
		{do: "put", links: []systemd.Link{{Path: "/etc/rc2.d/K01postgresql"}}},
	}}
	if text := undo.actionsText(); text != "disabled again" {
		t.Errorf("the undo of enable says %q", text)
	}
	slices.Reverse(undo.acts)
	undo.acts[0].do, undo.acts[1].do = "take", "put"
	if text := undo.actionsText(); text != "enabled again" {
		t.Errorf("the undo of disable says %q", text)
	}
}
