package compose

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A comparison chooses the actions that take the running services to their new definitions and files.
type comparison struct {
	*change
	left      project // after the last apply
	isManaged bool    // the journal has a record of the project
	inputs    *inputs
}

// compareServices plans each declared service. matched lists the services whose containers somebody else created, and whose
// hash shows that they have the new definition.
func (c *comparison) compareServices(matched []string) {
	for name := range c.To.Services {
		left, wasManaged := c.left.Services[name]
		now := c.From.Services[name]
		switch {
		case !now.exists() && wasManaged:
			c.act(name, verbStart, "its container is gone").isDrift = true
			if newImage := settingsChange(left, c.To.Services[name], nil); newImage != "" {
				c.act(name, verbStart, newImage)
			}
			continue
		case !now.exists():
			c.act(name, verbStart, "new")
			continue
		case !slices.Contains(matched, name):
			c.compareDefinition(name, wasManaged && !now.hasHash(left.first().Hash))
		}
		if v := c.left.Unfinished[name]; v != "" {
			c.act(name, v, "an earlier run failed before it got to this service").isDrift = true
		}
		switch {
		case c.To.Services[name].with(now.Containers).has(statusDown):
			c.act(name, verbStart, "it is stopped").isDrift = wasManaged
		case len(now.Containers) < c.To.Services[name].Replicas && c.Actions[name] == nil:
			c.act(name, verbStart, "a replica is gone").isDrift = wasManaged
		}
	}
}

// compareDefinition plans to recreate a service whose containers have another definition.
func (c *comparison) compareDefinition(name string, wasRecreatedByHand bool) {
	now, want := c.From.Services[name], c.To.Services[name]
	changed := changedKeys(now.Settings, want.Settings)
	if now.EnvSecrets != "" && now.EnvSecrets != want.EnvSecrets && !slices.Contains(changed, "secrets") {
		changed = append(changed, "secrets")
	}
	switch {
	case len(changed) == 0:
	case wasRecreatedByHand:
		c.act(name, verbRecreate, "somebody recreated it with another configuration").isDrift = true
	case now.otherVersion != "":
		c.act(name, verbRecreate, "compose "+now.otherVersion+" created it, and the present version cannot compare its configuration")
	case now.Settings == nil:
		c.act(name, verbRecreate, "it runs with another configuration")
	default:
		c.act(name, verbRecreate, settingsChange(now, want, changed)).Build = want.Context != "" && slices.Contains(changed, "build")
	}
}

// changedPaths lists the changed files that affect the project: its own, those that other glyphs manage, and undeclared ones.
func (c *comparison) changedPaths() []string {
	paths := slices.Concat(c.inputs.causes.paths, c.inputs.edited)
	for _, f := range c.Files {
		if f.Before.Type != host.Dir && f.After.Type != host.Dir {
			paths = append(paths, string(f.Path))
		}
	}
	for _, versions := range []map[string]string{c.left.Inputs, c.To.Inputs} {
		for p := range versions {
			if c.isManaged && c.left.Inputs[p] != c.To.Inputs[p] {
				paths = append(paths, p)
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// compareInputs rebuilds or restarts the services that read a changed path, and handles restart_on.
func (c *comparison) compareInputs() error {
	changed := c.changedPaths()
	for name, s := range c.To.Services {
		if !c.From.Services[name].exists() {
			continue
		}
		built, err := c.inBuildContext(s, changed)
		if err != nil {
			return err
		}
		if len(built) > 0 {
			c.act(name, verbRecreate, "rebuilt, because "+c.inputs.pathsChange(built)).Build = true
		}
		mounted := slices.DeleteFunc(slices.Clone(changed), func(p string) bool {
			return !s.mounts(p) || (c.isForCompose(c.inputs.view, p) && !slices.Contains(s.Reads, p))
		})
		if len(mounted) > 0 {
			c.act(name, verbRestart, c.inputs.pathsChange(mounted))
		}
		for key, resource := range c.inputs.causes.restartKeys {
			if !c.To.reads(resource) && c.From.Services[name].has(statusUp) {
				c.act(name, verbRestart, string(key)+" changes")
			}
		}
	}
	return nil
}

// inBuildContext returns the paths that a service's build reads.
func (c *comparison) inBuildContext(s service, paths []string) ([]string, error) {
	paths = slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return !s.builds(p) || c.isForCompose(c.inputs.view, p) })
	if len(paths) == 0 {
		return nil, nil
	}
	ignoreFile := path.Join(s.Context, ".dockerignore")
	text, err := c.inputs.futureText(ignoreFile)
	if err != nil {
		return nil, err
	}
	patterns, err := ignorefile.ReadAll(bytes.NewReader(text))
	return slices.DeleteFunc(paths, func(p string) bool {
		name, inside := strings.CutPrefix(p, s.Context+"/")
		if !inside || p == s.Dockerfile || p == ignoreFile {
			return false
		}
		isIgnored, err := patternmatcher.MatchesOrParentMatches(name, patterns)
		return isIgnored && err == nil // the build reports a bad pattern
	}), host.Wrap(err, "read", ignoreFile)
}

func changedKeys(before, after map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return before[key] == after[key] })
}

// settingsChange describes the changed keys of a service's definition. It shows no value except the image.
func settingsChange(now, want service, keys []string) string {
	var image, others string
	if now.Image != want.Image {
		image = now.Image + " → " + want.Image
		keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return key == "image" })
	}
	if len(keys) > 0 {
		others = "changed " + phrases.AndList(keys)
	}
	return port.JoinReasons(image, others)
}
