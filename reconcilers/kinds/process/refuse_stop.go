package process

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// refuseStops returns an error if a unit forbids the stop or restart that the change needs.
func (t *turn) refuseStops(w *port.World, p *port.Turn) error {
	for _, id := range t.stops() {
		if u := systemd.Cached(w, id); u != nil && !systemd.IsRewritten(w, id) {
			if err := systemd.System.Refusal("stop", u).Refused("state"); err != nil {
				return err
			}
		}
	}
	u := systemd.Cached(w, t.restart)
	if u == nil || systemd.IsRewritten(w, u.ID) {
		return nil
	}
	next := *u // the restart follows the new unit file
	if u.Suffix() == "service" {
		next.RefuseStop = isSetAfter(p, "RefuseManualStop", u.RefuseStop)
		next.RefuseStart = isSetAfter(p, "RefuseManualStart", u.RefuseStart)
	}
	return systemd.System.Refusal("restart", &next).Refused("settings")
}

// isSetAfter reports whether a boolean setting of the service is true after a change. isSet is its present value, which
// may come from a drop-in.
func isSetAfter(p *port.Turn, name string, isSet bool) bool {
	if value, isDeclared := argumentsOf(p.Set[0].Attrs).settings[name]; isDeclared {
		return slices.Contains([]string{"1", "yes", "true", "on"}, strings.ToLower(fmt.Sprint(value)))
	}
	if old := p.OnlyLayer(); old != nil && old.Glyph != nil {
		_, wasDeclared := argumentsOf(old.Glyph.Attrs).settings[name]
		return isSet && !wasDeclared
	}
	return isSet
}
