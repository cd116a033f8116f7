package systemd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A Verdict says whether golem may stop or restart a unit now. Manager.Change asks for one before each stop and restart.
// Other code calls Manager.Judge only for a plan, or for an action that cannot wait until golem ends, like a backup's stop.
type Verdict struct {
	Verb, Unit string
	// Refusal is the setting with which the unit forbids the action, like "RefuseManualStop"; "" for none.
	Refusal string
	// Kills is the service in which golem runs, if the action would kill golem; otherwise "".
	Kills string
	// Along lists the running units that go down with Unit. It is set only with Kills.
	Along []string
}

// Allows reports whether the action can happen at once.
func (v Verdict) Allows() bool { return v.Refusal == "" && v.Kills == "" }

// WhyKills explains why the action would kill golem, like "golem runs in ci.service".
func (v Verdict) WhyKills() string {
	if v.Kills == v.Unit {
		return "golem runs in " + v.Kills
	}
	return fmt.Sprintf("golem runs in %s, which goes down with %s", v.Kills, v.Unit)
}

// Refused returns the plan's error for a unit that forbids the action, or nil. The error leaves out only the leaves of
// the glyph. attr is the argument that asks for the action.
func (v Verdict) Refused(attr string) error {
	if v.Refusal == "" {
		return nil
	}
	past := map[string]string{"stop": "stopped", "restart": "restarted"}[v.Verb]
	return &port.UnavailableError{Err: &port.AttrError{Attr: attr, Summary: "Unit cannot be " + past + " by hand", Err: v.refusalError()}}
}

func (v Verdict) refusalError() error {
	return fmt.Errorf("%s says %s: only another unit may %s it; remove that setting first", v.Unit, v.Refusal, v.Verb)
}

// Err returns why the action cannot happen at once, or nil.
func (v Verdict) Err() error {
	switch {
	case v.Refusal != "":
		return Final(v.refusalError())
	case v.Kills != "":
		return Final(fmt.Errorf("%s %s: %s; start golem outside that service: systemd-run --wait --pipe --same-dir golem …", v.Verb, v.Unit, v.WhyKills()))
	}
	return nil
}

// Refusal returns the part of a Verdict that needs no query. verb is "stop" or "restart".
func (m *Manager) Refusal(verb string, u *Unit) Verdict {
	v := Verdict{Verb: verb, Unit: m.Label(u.ID)}
	switch {
	case u.RefuseStop:
		v.Refusal = "RefuseManualStop"
	case u.RefuseStart && verb == "restart":
		v.Refusal = "RefuseManualStart"
	}
	return v
}

// Judge says whether golem may stop or restart a unit. It queries systemd only if golem runs in a service.
func (m *Manager) Judge(ctx context.Context, h *host.Host, verb string, u *Unit) (Verdict, error) {
	v, own := m.Refusal(verb, u), m.OwnService(h)
	if v.Refusal != "" || own == "" {
		return v, nil
	}
	reached, err := m.goingDownWith(ctx, h, verb, u.ID)
	if err != nil || reached[own] == nil || !killsGolem(reached[own]) {
		return v, err
	}
	v.Kills = m.Label(own)
	for id, unit := range reached {
		if id != u.ID && IsUp(unit["ActiveState"]) {
			v.Along = append(v.Along, id)
		}
	}
	slices.Sort(v.Along)
	return v, nil
}

// OwnService returns the service of this systemd in which golem runs, or "".
func (m *Manager) OwnService(h *host.Host) string {
	if !h.IsUp() || m.Offline {
		return ""
	}
	text, _ := os.ReadFile(filepath.Join(h.Root, "proc/self/cgroup")) // without the file, golem is in no service
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		isOfSystemd := len(fields) == 3 && (fields[1] == "" || fields[1] == "name=systemd")
		if !isOfSystemd {
			continue
		}
		services := slices.DeleteFunc(strings.Split(fields[2], "/"), func(name string) bool { return Suffix(name) != "service" })
		switch {
		case m == System && len(services) > 0:
			return services[0]
		case len(services) > 1 && services[0] == UserUnitOf(m.UID):
			return services[1]
		}
	}
	return ""
}

// dependencyProperties name the units to which systemd passes a stop or restart on.
var dependencyProperties = []string{"RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo"}

// goingDownWith returns the properties of a unit, and of all units to which systemd passes its stop or restart on.
func (m *Manager) goingDownWith(ctx context.Context, h *host.Host, verb, id string) (map[string]map[string]string, error) {
	names := slices.Concat([]string{"ActiveState", "KillMode", "MainPID", "ControlPID"}, dependencyProperties)
	reached := map[string]map[string]string{}
	for todo := []string{id}; len(todo) > 0; {
		found, err := m.propertiesOf(ctx, h, todo, names...)
		if err != nil {
			return nil, err
		}
		var next []string
		for i, unit := range found {
			reached[todo[i]] = unit
			isDown := unit["ActiveState"] == "inactive" || unit["ActiveState"] == "failed"
			if verb == "restart" && isDown && todo[i] != id { // such a unit passes a stop on, but no restart
				continue
			}
			for _, name := range dependencyProperties {
				next = append(next, words(unit[name])...)
			}
		}
		slices.Sort(next)
		todo = slices.DeleteFunc(slices.Compact(next), func(other string) bool { return reached[other] != nil })
	}
	return reached, nil
}

// killsGolem reports whether a stop of the service in which golem runs kills golem. With KillMode=process, as in ssh and
// cron, systemd kills only the main process and the running Exec… command.
func killsGolem(own map[string]string) bool {
	pid := strconv.Itoa(os.Getpid())
	if own["MainPID"] == pid || own["ControlPID"] == pid || own["ActiveState"] == "activating" { // a start may be waiting for golem
		return true
	}
	return own["KillMode"] != "process" && own["KillMode"] != "none"
}

// propertiesOf queries some properties of several units, in their order.
func (m *Manager) propertiesOf(ctx context.Context, h *host.Host, ids []string, names ...string) (all []map[string]string, _ error) {
	out, err := m.query(ctx, h, slices.Concat([]string{"show", "--no-pager", "--property=Id," + strings.Join(names, ","), "--"}, ids)...)
	if err != nil {
		return nil, fmt.Errorf("ask %s about %s: %w", m, port.SomeNames(slices.Clone(ids)), err)
	}
	for block := range strings.SplitSeq(strings.TrimSpace(string(out.Stdout)), "\n\n") {
		all = append(all, readProperties(block))
	}
	if len(all) != len(ids) {
		return nil, fmt.Errorf("ask %s about %d units: it answered about %d", m, len(ids), len(all))
	}
	return all, nil
}
