package fleet

import (
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// A remote golem suggests commands as if the user were logged in to its host. This file adds --on to those commands, so
// that they work from the local machine.

// suggestedCommandPattern matches the start of a suggested golem command, even across a line break.
var suggestedCommandPattern = pattern.Of(`\bgolem(\s+(?:backups|check|confirm|destroy|history|kept|pause|recover|resume|rollback|show|state|status|upgrade)\b)`)

// addOnFlag inserts --on for the given hosts into each command in text that suggestedCommandPattern matches.
func (f *Fleet) addOnFlag(text string, targets ...*target) string {
	return suggestedCommandPattern().ReplaceAllString(text, "golem "+strings.ReplaceAll(f.hostFlagsFor(targets), "$", "$$")+"$1")
}

// hostFlagsFor returns --on for the given hosts, and the other flags that are needed to reach them.
func (f *Fleet) hostFlagsFor(targets []*target) string {
	words := convertEach(hostsOf(targets), (*hostRun).onFlagValue)
	return host.CommandText(slices.Concat([]string{"--on", strings.Join(words, ",")}, f.ConnectionFlags))
}

// onFlagValue returns the value of --on that selects h.
func (h *Host) onFlagValue() string {
	switch {
	case h.InventoryEntry == nil:
		return h.address.String()
	case h.overridesUser:
		return h.user + "@" + h.InventoryEntry.Name
	}
	return h.InventoryEntry.Name
}
