package compose

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

// checkApproved fails if the apply would restart, stop, recreate or remove a service, and the approved plan showed a
// milder action or none. Starting a service is always allowed, because the run may have restarted docker.
func (t *turn) checkApproved() error {
	if t.approved == nil || t.approved.Deferred != nil {
		return nil
	}
	for _, name := range t.services(verbRestart, verbStop, verbRecreate, verbRemove) {
		a, planned := t.Actions[name], t.approved.Actions[name]
		if planned == nil || slices.Index(byStrength, a.Verb) > slices.Index(byStrength, planned.Verb) {
			return fmt.Errorf("%s %s, which the plan did not name (%s): %w", a.Verb, name, a.reason(), replace.ErrMoved)
		}
	}
	return nil
}

// checkOtherProjects refuses a directory from which a project of another name runs. Both would write the same data.
func (t *turn) checkOtherProjects() error {
	if t.From.Dir == t.args.dir {
		return nil
	}
	for _, dir := range slices.Compact([]string{t.args.dir, t.dir}) {
		out, err := t.query(t.ctx, "ps", `--format={{.Label "`+labelProject+`"}}`, "--filter=label="+labelProject+".working_dir="+dir)
		if err != nil {
			return fmt.Errorf("list the projects in %s: %w", host.Quoted(dir), err)
		}
		for other := range strings.FieldsSeq(out) {
			isChangedFirst := slices.ContainsFunc(t.w.Earlier, func(e *port.Turn) bool { return e.Sort == Sort && e.Resource == other && e.RunsPrograms })
			if other != t.name && !isChangedFirst {
				return &port.AttrError{Attr: "dir", Summary: "Directory has another project", Err: phrases.WithHint(
					fmt.Sprintf("the project %s runs from %s", other, host.Quoted(dir)), fmt.Sprintf("to take it over, write name = %q", other))}
			}
		}
	}
	return nil
}

// An unsetError means that a variable of the compose files has no value.
type unsetError struct{ error }

func (e *unsetError) Unwrap() error { return e.error }

// checkVariables refuses to create containers while a variable has no value. Compose would only warn, and pass an empty password.
func (t *turn) checkVariables(m *model) error {
	if len(m.unset) == 0 || t.w.RollsBack {
		return nil
	}
	err := phrases.WithHint("the project has no value for "+port.NounNames("variable", m.unset),
		fmt.Sprintf(`set it in env; for an empty value, write env = { %s = "" }`, m.unset[0]))
	if slices.ContainsFunc(t.services(), func(name string) bool { return t.creates(name) && !t.Actions[name].isDrift }) {
		return &port.AttrError{Attr: t.sourceAttr(), Summary: "Variable is not set", Err: &unsetError{err}}
	}
	t.warn("env", "%s Before the next change, %s.", port.Sentence(err), err.Hint())
	return nil
}

// checkMounts refuses to take a project over, or to change its directory, if a service would lose the data of a bind mount.
func (t *turn) checkMounts(m *model) error {
	movesDir := realPath(t.w, t.From.Dir) != t.dir
	if t.Record != nil && !movesDir {
		return nil
	}
	known := t.From.Services
	if t.Record != nil { // after `docker compose down`, only the journal knows the mounts
		known = maps.Clone(t.left.Services)
		maps.Copy(known, t.From.Services)
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		if a := t.Actions[name]; t.From.Services[name].exists() && (a == nil || (a.Verb != verbRecreate && a.Verb != verbRemove)) {
			continue
		}
		for _, old := range known[name].first().Mounts {
			next, moves := t.newSource(m, name, old)
			if !moves {
				continue
			}
			isLost, err := t.lacksData(realPath(t.w, old.Source), next, old.IsWritable)
			if err != nil {
				return err
			}
			if !isLost {
				continue
			}
			hint := "mount the old path in the compose file, or stop the project and move its data to the new place in dir"
			if t.w.RollsBack {
				hint = "stop the project, and move its data back first"
			} else if movesDir && changeset.Within(old.Source, t.From.Dir) {
				hint = fmt.Sprintf("write dir = %q, or stop the project and move its data first", t.From.Dir)
			}
			return &port.AttrError{Attr: "dir", Summary: "Project would lose its data", Err: phrases.WithHint(
				fmt.Sprintf("the service %s has data in %s, and would get %s instead", name, host.Quoted(old.Source), host.Quoted(next)), hint)}
		}
	}
	return nil
}

// newSource returns the path or volume that takes the place of a service's bind mount; false if there is none.
func (t *turn) newSource(m *model, name string, old mount) (string, bool) {
	if old.IsVolume {
		return "", false
	}
	for _, next := range m.mountsOf(name) {
		if next.Target == old.Target {
			return next.Source, next.IsVolume || realPath(t.w, next.Source) != realPath(t.w, old.Source)
		}
	}
	rest, inside := strings.CutPrefix(old.Source, t.From.Dir+"/") // the service may have been renamed
	moved := path.Join(t.dir, rest)
	return moved, inside && moved != realPath(t.w, old.Source) && t.To.reads(moved)
}

// lacksData reports whether a service would lose files if its bind mount moved from the old path to a new path or volume.
// In a writable mount, a file also counts as lost if a container may have written it and golem's new copy differs.
func (t *turn) lacksData(old, next string, isWritable bool) (bool, error) {
	was, err := t.w.Dirs.Look(old)
	if err != nil || was.Type == host.Absent || was.Type == host.Special {
		return false, err
	}
	if was.Type != host.Dir {
		if !path.IsAbs(next) {
			return true, nil
		}
		next = path.Join(realPath(t.w, path.Dir(next)), path.Base(next))
		n, isPlanned := t.future[next]
		if !isPlanned {
			n, err = t.w.Look(next)
		} else if isWritable {
			was, err = t.look(old)
			isOwn := slices.ContainsFunc(t.left.Files, func(f managedFile) bool { return string(f.Path) == old && was.SameContent(f.Written) })
			return !isOwn && !n.SameContent(was), err
		}
		return n.Type != was.Type, err
	}
	names, err := t.w.Host.ReadDir(old)
	for _, name := range names {
		if isLost, err := t.lacksData(path.Join(old, name), path.Join(next, name), isWritable); err != nil || isLost {
			return isLost, err
		}
	}
	return false, err
}

// checkNetworks refuses to change a network that has other containers, before any service stops for it.
func (t *turn) checkNetworks() error {
	changing := project{Services: maps.Clone(t.From.Services)}
	maps.DeleteFunc(changing.Services, func(name string, _ service) bool { return t.Actions[name] == nil })
	for _, network := range t.changedNetworks() {
		others, err := t.foreignMembers(t.ctx, network, changing)
		if err != nil {
			return err
		}
		if len(others) > 0 {
			return &port.AttrError{Attr: t.sourceAttr(), Summary: "Network is in use", Err: phrases.WithHint(
				fmt.Sprintf("docker must create the network %s again for this change, but it also has %s", network, port.NounNames("container", others)),
				"disconnect that first, or give the changed network another name")}
		}
	}
	return nil
}

// checkExternalNetworks refuses to create a container in a network that does not exist, before the old container stops. If an
// earlier change of the run may create the network, only the apply checks.
func (t *turn) checkExternalNetworks(m *model) error {
	if slices.ContainsFunc(t.w.Earlier, func(e *port.Turn) bool { return e.RunsPrograms || e.Sort == networkSort }) {
		return nil
	}
	for _, name := range slices.DeleteFunc(t.services(), func(name string) bool { return !t.creates(name) }) {
		for _, key := range networkKeys(m.Services[name]) {
			d := m.Networks[key]
			if !isExternal(d) {
				continue
			}
			network := cmp.Or(port.Str(port.Object(d, "external"), "name"), port.Str(d, "name"), key)
			existing, err := t.query(t.ctx, "network", "ls", "--format={{.Name}}")
			if err != nil {
				return fmt.Errorf("list docker's networks: %w", err)
			}
			if !slices.Contains(strings.Fields(existing), network) {
				return &port.AttrError{Attr: t.sourceAttr(), Summary: "Network does not exist", Err: phrases.WithHint(
					fmt.Sprintf("the service %s needs the external network %s, which docker does not have", name, network),
					fmt.Sprintf(`declare network %q { engine = "docker" } above the project`, network))}
			}
		}
	}
	return nil
}

func (t *turn) warn(argument, format string, args ...any) {
	t.Warnings = append(t.Warnings, port.Warning{Key: t.glyph.Key, Argument: argument, Message: fmt.Sprintf(format, args...)})
}
