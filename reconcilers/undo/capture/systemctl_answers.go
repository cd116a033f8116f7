package capture

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/system/systemd"
)

// answers returns a handler for each systemctl verb that the shim answers itself.
func (m manager) answers() map[string]func(call) int {
	done := func(call) int { return 0 } // golem reloads systemd later, once the files are on the host
	return map[string]func(call) int{
		"daemon-reload": done, "daemon-reexec": done, "reset-failed": done,
		"is-system-running": m.isSystemRunning, "is-active": m.isActive, "is-failed": m.isActive,
		"status": m.status, "show": m.show, "cat": m.cat, "list-units": m.list, "": m.list,
	}
}

func (m manager) isSystemRunning(c call) int {
	c.say(m.System)
	if m.System != "running" {
		return exitFailed
	}
	return 0
}

// isActive implements is-active and is-failed, which succeed if at least one unit is in that state.
func (m manager) isActive(c call) int {
	code := map[string]int{"is-active": exitInactive, "is-failed": exitFailed}[c.verb]
	for _, id := range m.ids(c.names) {
		state := m.unit(id)["ActiveState"]
		c.say(state)
		switch {
		case c.verb == "is-active" && systemd.IsUp(state), c.verb == "is-failed" && state == "failed":
			code = 0
		}
	}
	return code
}

func (m manager) status(c call) int {
	code := 0
	if len(c.names) == 0 {
		c.say("    State: " + m.System)
	}
	for _, id := range m.ids(c.names) {
		u := m.unit(id)
		runs := systemd.IsUp(u["ActiveState"])
		if u["LoadState"] == "not-found" && !runs {
			code = failed(exitNoUnit, "Unit %s could not be found.", id)
			continue
		}
		c.say(fmt.Sprintf("* %s - %s\n     Loaded: %s (%s; %s)\n     Active: %s (%s)", id, u["Description"], u["LoadState"], u["FragmentPath"],
			enablement(id), u["ActiveState"], u["SubState"]))
		if !runs {
			code = max(code, exitInactive)
		}
	}
	return code
}

// enablement returns the output of `systemctl is-enabled` in the sandbox, or "" if there is none.
func enablement(id string) string {
	said, _ := realCommand("is-enabled", "--", id).Output() // it fails for every answer but "enabled"
	return strings.TrimSpace(string(said))
}

func (m manager) show(c call) int {
	wanted := slices.Concat(c.options["--property"], c.options["-P"])
	blocks := []map[string]string{{"SystemState": m.System}}
	if len(c.names) > 0 {
		blocks = nil
	}
	for _, id := range m.ids(c.names) {
		u := m.unit(id)
		if len(wanted) == 0 || slices.Contains(wanted, "UnitFileState") {
			u["UnitFileState"] = enablement(id)
		}
		blocks = append(blocks, u)
	}
	for i, u := range blocks {
		if i > 0 {
			fmt.Fprintln(os.Stdout)
		}
		for _, name := range slices.Sorted(maps.Keys(u)) {
			switch {
			case len(wanted) > 0 && !slices.Contains(wanted, name):
			case c.has("--value", "-P"):
				fmt.Fprintln(os.Stdout, u[name])
			default:
				fmt.Fprintf(os.Stdout, "%s=%s\n", name, u[name])
			}
		}
	}
	return 0
}

func (m manager) cat(c call) int {
	for _, id := range m.ids(c.names) {
		file := m.unit(id)["FragmentPath"]
		text, err := os.ReadFile(file)
		if err != nil {
			return failed(exitFailed, "No files found for %s.", id)
		}
		fmt.Fprintf(os.Stdout, "# %s\n%s", file, text)
	}
	return 0
}

func (m manager) list(c call) int {
	ids := m.loaded()
	if len(c.names) > 0 {
		named := m.ids(c.names)
		ids = slices.DeleteFunc(ids, func(id string) bool { return !slices.Contains(named, id) })
	}
	states := c.options["--state"]
	if c.has("--failed") {
		states = append(states, "failed")
	}
	if !c.has("--no-legend", "-q", "--quiet") {
		fmt.Fprintln(os.Stdout, "UNIT LOAD ACTIVE SUB DESCRIPTION")
	}
	for _, id := range ids {
		u := m.unit(id)
		row := []string{id, u["LoadState"], u["ActiveState"], u["SubState"], u["Description"]}
		shown := c.has("--all", "-a") || u["ActiveState"] != "inactive"
		if len(states) > 0 {
			shown = slices.ContainsFunc(row[1:4], func(state string) bool { return slices.Contains(states, state) })
		}
		if types := c.options["--type"]; shown && (len(types) == 0 || slices.Contains(types, systemd.Suffix(id))) {
			fmt.Fprintln(os.Stdout, strings.Join(row, " "))
		}
	}
	return 0
}
