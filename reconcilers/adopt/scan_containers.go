package adopt

import (
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/container"
	"golem/scrolls"
)

// engineDirs has each container engine's storage directory. If it is missing, golem does not run that engine, because
// even listing containers might create the directory.
var engineDirs = map[string]string{"podman": "/var/lib/containers/storage", "docker": "/var/lib/docker"}

// containers proposes the networks and containers that somebody created by hand. An unreachable engine gets a remark.
func (s *scanner) containers() error {
	for _, engine := range container.Engines {
		if n, err := s.w.Look(engineDirs[engine]); err != nil {
			return err
		} else if n.Type != host.Dir {
			continue
		}
		images, networks, err := container.ByHand(s.ctx, s.w, engine)
		switch {
		case errors.As(err, new(*container.NoEngineError)): // the engine was uninstalled, and left its directory
			continue
		case s.ctx.Err() != nil:
			return s.ctx.Err()
		case err != nil:
			s.remark("%v: its networks and containers are not told", err)
			continue
		}
		for _, name := range networks {
			s.propose(container.NetworkKind.Name, name, "made by hand")
		}
		for _, name := range slices.Sorted(maps.Keys(images)) {
			s.propose(container.Kind.Name, name, "made by hand, of "+images[name])
		}
		if engine == "docker" {
			s.composeProjects()
		}
	}
	return nil
}

// composeProjects suggests declaring the host's compose projects. It skips a project whose systemd unit golem already
// manages, as it does for a scroll that uses the compose module instead of a compose glyph.
func (s *scanner) composeProjects() {
	names, err := compose.Names(s.ctx, s.w)
	if err != nil {
		s.remark("%v", err)
	}
	s.projects = map[string]compose.Paths{}
	for _, name := range names {
		key := string(scrolls.MakeKey(compose.Kind.Name, name))
		switch files, err := compose.PathsOf(s.ctx, s.w, name); {
		case err != nil:
			s.remark("%s: %v", key, err)
		case s.managed.known[compose.UnitPath(name)]:
			for _, p := range files.ComposeFiles {
				s.managed.known[p] = true
			}
		case !s.skips(files.ComposeFiles[0]):
			s.projects[name] = files
			s.propose(compose.Kind.Name, key, "a compose project")
		}
	}
}
