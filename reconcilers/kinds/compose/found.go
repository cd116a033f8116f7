package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/port"
)

// observeRunning reads the project's current containers into t.From. If a service's configuration hash matches the
// journal or the approved plan, its definition is copied from there.
func (t *turn) observeRunning() (err error) {
	if t.hasDockerUnit, err = t.checkRunning(t.ctx); err != nil {
		return err
	}
	if recovered, ok := recoveredProjects(t.w)[t.name]; ok {
		t.From = recovered
		return nil
	}
	if t.From, err = t.observe(t.ctx); err != nil {
		return err
	}
	if t.Record != nil {
		t.From.learnFrom(t.left)
	}
	if t.approved != nil && t.approved.Deferred == nil {
		t.From.learnFrom(t.approved.From)
		t.orphans = t.approved.orphans
	}
	return nil
}

// learnFrom copies the definitions of an earlier version of the project, for the services with the same configuration hash.
func (p *project) learnFrom(earlier project) {
	p.invocation, p.Networks, p.Volumes, p.Held = earlier.invocation, earlier.Networks, earlier.Volumes, earlier.Held
	p.Resolved, p.Copies = earlier.Resolved, earlier.Copies
	for name, s := range earlier.Services {
		if now := p.Services[name]; now.Settings == nil && now.hasHash(s.first().Hash) {
			p.define(name, s)
		}
	}
}

// define sets the definition of the named service, and keeps its list of containers.
func (p *project) define(name string, defined service) {
	p.Services[name] = defined.with(p.Services[name].Containers)
}

// unknownServices lists the services whose definition golem does not know, because somebody else created their containers.
func (p project) unknownServices() []string {
	return slices.DeleteFunc(p.names(), func(name string) bool { return p.Services[name].Settings != nil })
}

// A discovery finds out with which definitions a project's containers were created.
type discovery struct {
	client
	ctx     context.Context
	running *project
}

// defineUnknown looks up the definitions of services that golem did not start, in the compose files that they were started
// from. It returns the services that those files no longer define.
func (d discovery) defineUnknown(isTakeover bool) (orphans []string, _ error) {
	in := d.running.invocation
	m, err := d.configInPlace(d.ctx, in)
	if err != nil || len(m.Services) == 0 {
		return nil, err
	}
	matched, err := d.matching(d.ctx, m, &in, *d.running)
	if err != nil {
		return nil, err
	}
	defined := m.describe(d.w, in)
	for _, name := range matched {
		d.running.define(name, defined.Services[name])
	}
	if err := d.defineWithoutHash(m, defined); err != nil {
		return nil, err
	}
	if isTakeover {
		d.running.Networks, d.running.Volumes = defined.Networks, defined.Volumes
		d.running.Resolved, err = m.resolved()
	}
	return slices.DeleteFunc(d.running.names(), func(name string) bool { return m.Services[name] != nil }), err
}

// defineWithoutHash handles containers whose hash cannot match. Each version of compose hashes in its own way, and compose 1
// includes the id of a tag's present image. Such a service is taken to run as its files say, if its image, environment and
// mounts agree with them, and no file is newer than the project's newest container.
func (d discovery) defineWithoutHash(m *model, defined project) error {
	unknown := slices.DeleteFunc(d.running.unknownServices(), func(name string) bool { return d.running.Services[name].first().details == nil })
	if len(unknown) == 0 {
		return nil
	}
	version, err := d.askVersion(d.ctx)
	if err != nil {
		return err
	}
	isEdited, err := d.hasNewerFile(defined.ComposeFiles)
	if err != nil {
		return err
	}
	for _, name := range unknown {
		now, k := d.running.Services[name], d.running.Services[name].first()
		if creator := k.details.Config.Labels[labelVersion]; creator != "" && minorOf(creator) != minorOf(version) {
			now.otherVersion = creator
			d.running.Services[name] = now
		}
		if isEdited || now.Image != defined.Services[name].Image || !k.hasEnvironment(m.Services[name]) {
			continue
		}
		hasOtherHash := now.otherVersion != "" && k.hasMounts(m.mountsOf(name))
		if m.isVersion1() && !hasOtherHash {
			present, err := d.inspectImage(d.ctx, now.Image)
			if err != nil {
				return err
			}
			hasOtherHash = present.ID != k.ImageID
		}
		if hasOtherHash {
			d.running.define(name, defined.Services[name])
		}
	}
	return nil
}

// hasNewerFile reports whether any of some files was written after the project's newest container was created.
func (d discovery) hasNewerFile(files []string) (bool, error) {
	for _, file := range files {
		n, err := d.w.Host.Observe(d.w.Dirs, realPath(d.w, file), 0)
		isNewer := func(c container) bool { return c.details != nil && c.details.Created.UnixNano() > n.Mtime }
		if err != nil || !slices.ContainsFunc(d.running.containers(), isNewer) {
			return true, err
		}
	}
	return false, nil
}

var minorVersion = pattern.Of(`\d+\.\d+`)

// minorOf returns "2.26" for a version like "v2.26.1-4".
func minorOf(version string) string { return minorVersion().FindString(version) }

// ignoreRewording removes those differences from the wanted project that come from an upgrade of compose. Each version prints
// the same files in its own words, so the present version reads the configuration that the last apply has saved.
func (d discovery) ignoreRewording(left, want project) error {
	differs := slices.ContainsFunc(d.running.names(), func(name string) bool {
		keys := changedKeys(d.running.Services[name].Settings, want.Services[name].Settings)
		return want.Services[name].Settings != nil && slices.ContainsFunc(keys, func(key string) bool { return key != "image" })
	})
	if isSame := !differs && maps.Equal(left.Networks, want.Networks) && maps.Equal(left.Volumes, want.Volumes); isSame || left.Resolved.Blob == "" {
		return nil
	}
	saved, err := left.Resolved.read(d.w)
	if err != nil {
		return err
	}
	m, err := d.reword(d.ctx, saved)
	if m == nil {
		return err
	}
	reworded := m.describe(d.w, left.invocation)
	for name, s := range d.running.Services {
		if s.Settings != nil && maps.Equal(s.Settings, left.Services[name].Settings) {
			s.Settings = withRewording(s.Settings, reworded.Services[name].Settings, want.Services[name].Settings)
			d.running.Services[name] = s
		}
	}
	d.running.Networks = withRewording(d.running.Networks, reworded.Networks, want.Networks)
	d.running.Volumes = withRewording(d.running.Volumes, reworded.Volumes, want.Volumes)
	return nil
}

// withRewording returns the recorded hashes, with the wanted one for each key whose reworded hash is the wanted one.
func withRewording(recorded, reworded, want map[string]string) map[string]string {
	if recorded == nil || reworded == nil {
		return recorded
	}
	result := maps.Clone(recorded)
	for _, key := range changedKeys(recorded, want) {
		if reworded[key] == want[key] {
			result[key] = want[key]
		}
	}
	maps.DeleteFunc(result, func(_, hash string) bool { return hash == "" })
	return result
}

// hasEnvironment reports whether an observed container has each variable of a service's definition.
func (c container) hasEnvironment(d definition) bool {
	for name, value := range port.Object(d, "environment") {
		if value != nil && !slices.Contains(c.details.Config.Env, name+"="+strings.ReplaceAll(fmt.Sprint(value), "$$", "$")) {
			return false
		}
	}
	return true
}

// hasMounts reports whether a container has each of some mounts.
func (c container) hasMounts(want []mount) bool {
	return !slices.ContainsFunc(want, func(m mount) bool { return !slices.Contains(c.Mounts, m) })
}
