package changeset

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
)

// enabledDir is where `systemctl enable` and `systemctl link` create their symbolic links.
const enabledDir = "/etc/systemd/system"

// RemovedUnits returns the units whose files or links the changes remove. For a template, it returns a pattern that
// matches all instances.
func RemovedUnits(w *port.World, changes []Path) []string {
	var all []string
	for i := range changes {
		p := &changes[i]
		dir, name := host.Split(string(p.Path))
		if p.After.Type != host.Absent || p.Before.Type == host.Dir || p.Before.Target == "/dev/null" {
			continue
		}
		if dir == "/etc/init.d" {
			name = strings.TrimSuffix(name, ".sh") + ".service"
		} else if !slices.Contains(host.UnitDirs, dir) || isAlias(p) {
			continue
		}
		if slices.Contains([]string{"service", "socket", "timer", "path", "target"}, systemd.Suffix(name)) && !keepsAFile(w, changes, name) {
			all = append(all, strings.Replace(name, "@.", "@*.", 1))
		}
	}
	return all
}

// keepsAFile reports whether a unit still has a unit file after the changes, because they only remove an overriding file.
func keepsAFile(w *port.World, changes []Path, unit string) bool {
	return slices.ContainsFunc(host.UnitDirs, func(dir string) bool {
		at := path.Join(dir, unit)
		n, err := w.Look(at)
		return err == nil && n.Type == host.File && !slices.ContainsFunc(changes, func(p Path) bool { return string(p.Path) == at && p.After.Type == host.Absent })
	})
}

// isAlias reports whether a path is a link that gives a unit another name. Removing an alias does not remove the unit.
func isAlias(p *Path) bool {
	return p.Before.Type == host.Link && slices.Contains(host.UnitDirs, path.Dir(LinkTarget(string(p.Path), p.Before)))
}

// undoUnitLinks plans the removal of the links with which somebody enabled the program's units. They would dangle, or
// keep a unit enabled whose file stays in a data directory.
func (pl *planner) undoUnitLinks() error {
	goes := map[string]bool{}
	for i := range pl.set {
		p := &pl.set[i]
		at := string(p.Path)
		if !p.Made() || systemd.Suffix(path.Base(at)) == "" {
			continue
		}
		if pl.removes(at) || (pl.rules.Mode == Remove && pl.staysAsData(p)) {
			goes[at], goes[strings.TrimPrefix(at, "/usr")] = true, true // /lib leads to /usr/lib
		}
	}
	if len(goes) == 0 || pl.rules.Mode == Plain {
		return nil
	}
	return pl.removeLinks(enabledDir, goes)
}

func (pl *planner) removeLinks(dir string, goes map[string]bool) error {
	names, err := pl.w.Names(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		at := path.Join(dir, name)
		n, err := pl.w.Lstat(at)
		enablesRemovedUnit := n.Type == host.Link && goes[LinkTarget(at, n)]
		switch {
		case err != nil:
		case n.Type == host.Dir && dir == enabledDir && systemd.IsWantDir(at):
			err = pl.removeLinks(at, goes)
		case enablesRemovedUnit && pl.own[at] == nil && !pl.explains(at):
			pl.now[at], err = pl.observe(at)
			pl.change(at, host.Nothing())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Running returns the running units whose files the undo removes.
func (r *Return) Running(ctx context.Context, w *port.World) ([]string, error) {
	return RunningUnits(ctx, w, r.units)
}

// RunningUnits returns the running units that match the given names or patterns, except those that the plan stops earlier.
func RunningUnits(ctx context.Context, w *port.World, patterns []string) ([]string, error) {
	all, err := listUnits(ctx, w, "active,activating,reloading", patterns)
	return slices.DeleteFunc(all, func(id string) bool {
		running, planned := systemd.Planned(w, id)
		return planned && !running
	}), err
}

// StartedUnits returns the running or failed units that match the given names or patterns.
func StartedUnits(ctx context.Context, w *port.World, patterns []string) ([]string, error) {
	return listUnits(ctx, w, "active,activating,reloading,failed", patterns)
}

func listUnits(ctx context.Context, w *port.World, states string, patterns []string) ([]string, error) {
	if len(patterns) == 0 || !w.Host.Systemd() {
		return nil, nil
	}
	args := []string{"list-units", "--plain", "--no-legend", "--full", "--no-pager", "--state=" + states, "--"}
	for _, pattern := range patterns {
		args = append(args, strings.ReplaceAll(pattern, `\`, "?")) // match a backslash with "?", because systemd versions disagree on whether it is an escape
	}
	said, err := systemd.Query(ctx, w.Host, args...)
	if err != nil {
		return nil, fmt.Errorf("ask systemd which units run: %w", err)
	}
	var all []string
	for line := range strings.Lines(string(said.Stdout)) {
		if words := strings.Fields(line); len(words) > 0 {
			all = append(all, words[0])
		}
	}
	return all, nil
}

// stopUnits stops units, and resets the failed state of those whose files are removed. Otherwise systemd would keep
// listing them.
func (r *Return) stopUnits(ctx context.Context, w *port.World, stops []string) error {
	if err := systemd.Stop(ctx, w, stops...); err != nil {
		return err
	}
	return ForgetFailures(ctx, w, r.units)
}

// ForgetFailures runs `systemctl reset-failed` for the failed units that match the given names or patterns.
func ForgetFailures(ctx context.Context, w *port.World, patterns []string) error {
	failed, err := listUnits(ctx, w, "failed", patterns)
	for _, id := range failed {
		if err == nil {
			err = systemd.System.ResetFailed(ctx, w, id)
		}
	}
	return err
}
