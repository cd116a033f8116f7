package process

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// An older golem wrote all settings into [Service], where systemd ignores those of [Unit]. An upgrade of golem moves them and
// leaves the program running. If one of them would stop the program or prevent its next start, the unit stays as it is.

// reviewMisplaced decides whether to move settings from [Service] to [Unit] in an otherwise unchanged unit, or only to warn.
func (t *turn) reviewMisplaced(ctx context.Context, w *port.World, now State) error {
	file := now.at(t.serviceFile())
	if file == nil || !t.isAsWritten(*file) {
		return nil
	}
	lines := misplacedLines(string(file.Node.Data))
	if len(lines) == 0 {
		return nil
	}
	why, err := obstacle(ctx, w, lines)
	if err != nil {
		return err
	}
	if t.movesSettings = why == ""; !t.movesSettings {
		t.warnings = []port.Warning{{Argument: "settings", Standing: true, Message: fmt.Sprintf(
			"systemd ignores %s, because an older golem wrote it into [Service]. golem leaves the unit as it is, because %s. "+
				"The next change of the unit moves it to [Unit], so remove the setting or correct the host before that.", phrases.AndList(lines), why)}}
	}
	return nil
}

func (t *turn) serviceFile() string { return systemd.Dir + "/" + port.ServiceOf(t.name) }

func (t *turn) movesSettingsIn(path string) bool { return t.movesSettings && path == t.serviceFile() }

// onlyMovesSettings reports whether the only change is to move settings into [Unit], which the program cannot notice.
func (t *turn) onlyMovesSettings() bool {
	return t.movesSettings && len(t.replacements) == 1 && len(t.starts())+len(t.stops()) == 0
}

// misplacedLines returns the lines of a unit's section [Service] that belong in [Unit].
func misplacedLines(text string) []string {
	_, service, _ := strings.Cut(text, "\n[Service]\n")
	return slices.DeleteFunc(strings.Split(service, "\n"), func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return !isUnitSetting(name)
	})
}

// obstacle returns why the given [Unit] settings could keep a program from running on this host, or "".
func obstacle(ctx context.Context, w *port.World, lines []string) (string, error) {
	var conditions []string
	for _, line := range lines {
		switch name, value, _ := strings.Cut(line, "="); name {
		case "Requires", "Requisite", "BindsTo", "Conflicts":
			if why, err := unmetDependency(ctx, w, name, strings.Fields(value)); why != "" || err != nil {
				return why, err
			}
		case "StopWhenUnneeded", "RefuseManualStart", "RefuseManualStop":
			if !slices.Contains([]string{"0", "no", "false", "off"}, strings.ToLower(value)) {
				return name + " could keep the program from running", nil
			}
		default:
			if isCondition(name) {
				conditions = append(conditions, line)
			}
		}
	}
	if len(conditions) == 0 {
		return "", nil
	}
	// A condition that systemd-analyze cannot test counts as unmet.
	if _, err := w.Host.Query(ctx, host.QueryTimeout, append([]string{"systemd-analyze", "condition", "--"}, conditions...)...); err != nil {
		return "systemd-analyze does not find its conditions met", ctx.Err()
	}
	return "", nil
}

// unmetDependency describes the first unit whose state violates a setting like Requires or Conflicts, or returns "".
func unmetDependency(ctx context.Context, w *port.World, setting string, names []string) (string, error) {
	for _, name := range names {
		if len(systemd.CheckName("settings", name)) > 0 {
			return "golem cannot look up the unit " + name, nil
		}
		u, err := systemd.Find(ctx, w, systemd.FullName(name))
		switch {
		case err != nil:
			return "", err
		case setting == "Conflicts":
			if isUp(u.Active) {
				return name + " runs", nil
			}
		case !u.Known():
			return "there is no unit " + name, nil
		case !isUp(u.Active):
			return name + " does not run", nil
		}
	}
	return "", nil
}
