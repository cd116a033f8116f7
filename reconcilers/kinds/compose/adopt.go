package compose

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Names lists the projects that have a container, for `golem adopt --scan`.
func Names(ctx context.Context, w *port.World) ([]string, error) {
	out, err := client{w: w}.query(ctx, "ps", "--all", `--format={{.Label "`+labelProject+`"}}`, "--filter=label="+labelOneOff+"=False")
	if err != nil {
		return nil, fmt.Errorf("list the compose projects: %w", err)
	}
	return slices.Compact(slices.Sorted(strings.FieldsSeq(out))), nil
}

// Paths holds the locations of a compose project's files on the host, with symlinks resolved.
type Paths struct {
	Dir, EnvFile string
	ComposeFiles []string // `golem adopt` copies the first file into the `content` argument
}

// PathsOf returns the paths from which a project's containers were created. It returns at least one compose file, or an error.
func PathsOf(ctx context.Context, w *port.World, name string) (Paths, error) {
	running, err := client{w, name}.observeExisting(ctx)
	if err != nil {
		return Paths{}, err
	}
	p := Paths{Dir: realPath(w, running.Dir), EnvFile: realPath(w, path.Join(running.Dir, envName))}
	for _, file := range running.ComposeFiles {
		p.ComposeFiles = append(p.ComposeFiles, realPath(w, file))
	}
	return p, nil
}

// DirOf returns the real path of a glyph's directory, and reports whether golem fills it from `source`.
func DirOf(w *port.World, g *scrolls.Glyph) (dir string, hasSource bool) {
	args := argumentsOf(g.Attrs)
	return realPath(w, args.dir), args.hasSource
}

// UnitPath returns the path of a project's systemd unit. The compose module of golem 1.2 used the same path.
func UnitPath(project string) string { return unitPath(project) }

// observeExisting reads the project's containers from docker. It fails if there are none.
func (c client) observeExisting(ctx context.Context) (project, error) {
	if err := port.RefuseTree(c.w); err != nil {
		return project{}, err
	}
	if _, err := c.checkRunning(ctx); err != nil {
		return project{}, err
	}
	running, err := c.observe(ctx)
	if err == nil && len(running.ComposeFiles) == 0 {
		err = port.Refuse("docker has no such project")
	}
	return running, err
}

// Adopt is a part of the port.ResourceType. The glyph has the project's first compose file as its content. The other files, like .env,
// stay in use on the host.
func (Reconciler) Adopt(ctx context.Context, w *port.World, _, name string) (scrolls.Attrs, error) {
	c := client{w, name}
	running, err := c.observeExisting(ctx)
	if err != nil {
		return nil, err
	}
	file := running.ComposeFiles[0]
	n, err := w.Host.Observe(w.Dirs, path.Join(realPath(w, path.Dir(file)), path.Base(file)), maxTextSize)
	if err != nil {
		return nil, err
	}
	if n.Type != host.File || !scrolls.Spellable(string(n.Data)) {
		return nil, port.Refuse("it was started from %s, which is no text file now; write the block yourself", host.Quoted(file))
	}
	a := scrolls.Attrs{"name": name, "dir": running.Dir, "content": string(n.Data)}
	if err := c.addSelection(ctx, a, running); err != nil {
		return nil, port.Refuse("%v", err)
	}
	if err := port.RefuseFirst(check(a)); err != nil {
		return nil, err
	}
	return a, c.checkTakeover(ctx, a)
}

// trialTurn sets up planning for a temporary glyph with the given arguments, so that `golem adopt` can preview its
// effect.
func (c client) trialTurn(ctx context.Context, a scrolls.Attrs) (*turn, error) {
	g := &scrolls.Glyph{Kind: Kind.Name, Version: Kind.Version, Key: Kind.KeyOf(a), Attrs: a}
	return newTurn(ctx, c.w, port.Request{Sort: Sort, Resource: c.name, Set: []*scrolls.Glyph{g}})
}

// addSelection adds the arguments `files` and `profiles` to an adopted glyph, if the running project uses other compose
// files or more profiles than the defaults.
func (c client) addSelection(ctx context.Context, a scrolls.Attrs, running project) error {
	t, err := c.trialTurn(ctx, a)
	if err != nil {
		return err
	}
	t.From = running
	defaults, err := t.planLayout()
	if err != nil {
		return err
	}
	if !slices.Equal(defaults.ComposeFiles, running.ComposeFiles) {
		var names []any
		for _, file := range running.ComposeFiles {
			names = append(names, strings.TrimPrefix(file, running.Dir+"/"))
		}
		a["files"] = names
	}
	m, err := c.config(ctx, running.invocation, "", allProfiles)
	if err != nil {
		return err
	}
	if profiles := m.runningProfiles(running, defaults.profiles); len(profiles) > len(defaults.profiles) {
		a["profiles"] = port.AnyList(profiles)
	}
	return nil
}

// runningProfiles extends the active profiles, so that they cover the running services. It adds no profile that would start
// another service.
func (m *model) runningProfiles(running project, active []string) []string {
	var incomplete []string
	for name, d := range m.Services {
		if !running.Services[name].exists() {
			incomplete = append(incomplete, port.Strings(d, "profiles")...)
		}
	}
	for _, name := range running.names() {
		own := slices.DeleteFunc(port.Strings(m.Services[name], "profiles"), func(p string) bool { return slices.Contains(incomplete, p) })
		if len(own) > 0 && !slices.ContainsFunc(own, func(p string) bool { return slices.Contains(active, p) }) {
			active = append(active, own[0])
		}
	}
	return active
}

// checkTakeover refuses a glyph whose first apply would touch a service, or replace somebody's unit.
func (c client) checkTakeover(ctx context.Context, a scrolls.Attrs) error {
	const advice = "write the block yourself, and read its plan"
	t, err := c.trialTurn(ctx, a)
	if err != nil {
		return err
	}
	if err := t.planDeclared(); err != nil {
		return port.Refuse("%v; %s", err, advice)
	}
	if changes := t.serviceChanges(); len(changes) > 0 {
		return port.Refuse("golem would %s the service %s (%s); %s", changes[0].Action, changes[0].Name, changes[0].Reason, advice)
	}
	if _, writes := t.future[unitPath(c.name)]; writes && t.seen[unitPath(c.name)].Type != host.Absent {
		return port.Refuse("golem would replace the unit %s; %s", unitName(c.name), advice)
	}
	return nil
}
