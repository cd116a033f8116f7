package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
)

// staleUnits finds running services that the command does not restart, although it replaces or removes their executable.
// It maps each to that executable. This happens because an installer in the sandbox cannot see the host's processes,
// and may conclude that no restart is needed.
func (l *lister) staleUnits() map[string]string {
	stale := map[string]string{}
	if !l.h.Systemd() {
		return stale
	}
	renewed := unitsWith(l.out.Actions, "start", "restart", "stop")
	running, _ := proc.All(l.h.Root) // without the list, the plan only lacks this warning
	for _, process := range running {
		p := l.own[strings.TrimSuffix(process.Link("exe"), " (deleted)")]
		isReplaced := p != nil && !p.Made() && !p.Before.SameContent(p.After)
		if !isReplaced {
			continue
		}
		unit := process.Service()
		isSystemService := unit != "" && !strings.HasPrefix(unit, "user@")
		if isSystemService && !slices.Contains(renewed, unit) {
			stale[unit] = string(p.Path)
		}
	}
	return stale
}

// writeStale names the services that keep running an old program.
func (l *lister) writeStale(b *strings.Builder) {
	stale := l.staleUnits()
	for _, unit := range slices.Sorted(maps.Keys(stale)) {
		fmt.Fprintf(b, "! %s keeps running the old %s; restart it yourself\n", host.Quoted(unit), host.Quoted(stale[unit]))
	}
}
