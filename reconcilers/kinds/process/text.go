package process

import (
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// view returns the declared process's fields for the plan's JSON.
func (t *turn) view() map[string]any {
	state := "stopped"
	if t.want.running {
		state = "running"
	}
	v := map[string]any{"unit": port.ServiceOf(t.name), "state": state}
	if t.want.timed {
		v["timer"] = timerOf(t.name)
	}
	return v
}

// brief describes the process in one phrase for the plan.
func (t *turn) brief(g *scrolls.Glyph) string {
	args, text := argumentsOf(g.Attrs), "a service"
	if t.want.timed {
		text = "a timer (" + args.schedule + ") and its service"
	}
	if !slices.Contains(g.Secret, "command") {
		text += " that runs " + host.CommandText(args.command)
	}
	if len(args.bundle) > 0 {
		text += " with a bundle of " + phrases.Counted(len(args.bundle), "file")
	}
	if !args.enabled {
		text += ", not enabled"
	}
	return text
}

// starts and stops list the units that the planned change starts and stops.
func (t *turn) starts() []string { return t.units(func(was, is bool) bool { return !was && is }) }
func (t *turn) stops() []string  { return t.units(func(was, is bool) bool { return was && !is }) }

func (t *turn) units(which func(was, is bool) bool) []string {
	return slices.DeleteFunc(unitsOf(t.name), func(unit string) bool {
		return !which(isUp(t.before.Active[unit]), isUp(t.after.Active[unit]))
	})
}

// does returns a suffix for the plan's reason, like "; golem starts it", or "".
func (t *turn) does() string {
	switch {
	case len(t.starts()) > 0:
		return "; golem starts it"
	case t.restart != "":
		return "" // the plan's section Units has the restart
	case len(t.stops()) > 0:
		return "; golem stops it"
	case t.onlyMovesSettings():
		return "; golem moves them, and restarts nothing"
	}
	return ""
}

// drift describes the first difference between the host and the declared process.
func (t *turn) drift() string {
	if len(t.replacements) > 0 {
		first := t.replacements[0]
		if first.From.Type == host.Absent {
			return host.Quoted(first.Path) + " is gone"
		}
		if t.movesSettingsIn(first.Path) {
			return "an older golem wrote settings of [Unit] into [Service]"
		}
		return host.Quoted(first.Path) + " was changed by hand"
	}
	switch units := t.starts(); {
	case len(units) == 0:
		return "it runs"
	case t.before.Active[units[0]] == "failed":
		return units[0] + " failed"
	default:
		return units[0] + " does not run"
	}
}

// diff returns a unified diff of the process's unit files.
func (t *turn) diff(w *port.World) string {
	var b strings.Builder
	hasText := func(n host.Node) bool { return n.Type == host.File && n.Data != nil }
	for _, s := range t.replacements {
		if hasText(s.From) && hasText(s.To) && isUnitFile(s.Path) {
			filter := listing.NewFilter(listing.IsProtected(w, s.Path, s.From, s.To), s.From.Data, s.To.Data)
			filter.Allow(s.To.Data)
			b.WriteString(filter.Apply(port.Unified(s.From.Data, s.To.Data)))
		}
	}
	return b.String()
}

// removal describes the removal of a process for the plan.
func (t *turn) removal() string {
	if len(t.replacements) == 0 && len(t.stops()) == 0 {
		return "already gone"
	}
	goes := []string{"its unit"}
	if t.old.timed {
		goes = append(goes, "timer")
	}
	isInBundle := func(p string) bool { return strings.HasPrefix(p, bundleDir+"/") }
	if slices.ContainsFunc(slices.Collect(maps.Keys(t.old.paths)), isInBundle) {
		goes = append(goes, "bundle")
	}
	text := phrases.AndList(goes) + " removed; golem created it"
	if len(t.stops()) > 0 {
		text = "stopped; " + text
	}
	if len(t.displaced) > 0 {
		text += "; a backup keeps what was changed by hand"
	}
	return text
}

// listUnits adds the process's starts, stops and restarts to the plan's list of units.
func (t *turn) listUnits(p *port.Turn) {
	add := func(do, unit, reason string) {
		p.Units = append(p.Units, port.UnitEffect{Do: do, Unit: unit, Key: p.Changes[0].Key, Reason: reason})
	}
	goes := len(t.want.paths) == 0
	for _, unit := range t.stops() {
		reason := "golem created it; declared stopped"
		if goes {
			reason = "golem created it; it is removed"
		} else if unit != t.want.main {
			reason = "golem created it; no longer declared like this"
		}
		add("stop", unit, reason)
	}
	for _, unit := range t.starts() {
		add("start", unit, "declared as "+string(p.Changes[0].Key))
	}
	if t.restart != "" {
		add("restart", t.restart, "its process changes")
	}
	if !goes {
		return
	}
	for _, unit := range t.units(func(_, is bool) bool { return is }) { // the original state is unknown, so these units keep running
		add("forget", unit, p.Changes[0].Reason)
	}
}
