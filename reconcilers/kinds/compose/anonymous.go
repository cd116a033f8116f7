package compose

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/images"
	"golem/reconcilers/undo/changeset"
)

// An image's VOLUME gets an anonymous volume, unless the compose file mounts something at exactly that path. With a volume
// at /var/lib/postgresql, the rows of PostgreSQL 17 so lie in an anonymous one at /var/lib/postgresql/data.

// An anonymousVolume is a writable anonymous volume of one container.
type anonymousVolume struct {
	mount
	service string
	beside  []mount // all mounts of the container
}

func (v anonymousVolume) String() string {
	return fmt.Sprintf("the anonymous volume %s at %s of %s", images.ShortID(v.Source), v.Target, v.service)
}

// containersBefore returns a service's containers. If those are gone, it returns the ones whose volumes the change attaches again.
func (c *change) containersBefore(name string) []container {
	if a := c.Actions[name]; a != nil && !c.From.Services[name].exists() {
		return a.earlier
	}
	return c.From.Services[name].Containers
}

// namesBefore lists the services for which containersBefore may have containers.
func (c *change) namesBefore() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.From.names(), c.services()))))
}

func (c *change) anonymousVolumes() (all []anonymousVolume) {
	for _, name := range c.namesBefore() {
		for _, k := range c.containersBefore(name) {
			for _, m := range k.Mounts {
				isMoved := c.Actions[name] != nil && c.Actions[name].Verb == verbRemove && c.goesToOther(name, m)
				if m.IsWritable && m.isAnonymous() && !isMoved {
					all = append(all, anonymousVolume{m, name, k.Mounts})
				}
			}
		}
	}
	return all
}

// addAnonymous adds an anonymous volume to a set, as far as the container sees it inside the named data. It names the rest
// in set.Outside.
func (d dataFinder) addAnonymous(ctx context.Context, v anonymousVolume, set *port.DataSet) error {
	dir, err := d.volumeDir(ctx, v.Source)
	if err != nil || dir == "" {
		return err
	}
	isNamed, isExcluded := slices.Contains(d.anonymous, v.Source), false
	var parts []checkpoint.Entry
	for _, e := range d.list {
		switch target := d.targetOf(e, v.outerMount()); {
		case target == "":
		case changeset.Within(v.Target, target):
			isNamed, isExcluded = true, isExcluded || e.IsExcluded
		case host.Beneath(target, v.Target):
			e.Path = strings.TrimPrefix(target, v.Target)
			parts = append(parts, e)
		}
	}
	set.Mounts = append(set.Mounts, realPath(d.w, dir))
	for _, e := range parts {
		e.Add(set, path.Join(dir, e.Path))
	}
	switch hasPart := slices.ContainsFunc(parts, func(e checkpoint.Entry) bool { return !e.IsExcluded }); {
	case isNamed && !isExcluded:
		set.Items = append(set.Items, port.DataItem{Name: v.String(), Path: dir})
	case hasPart:
		set.Outside = append(set.Outside, "the rest of "+v.String())
	default:
		set.Outside = append(set.Outside, v.String())
	}
	return nil
}

// outerMount returns the innermost mount above the volume that a checkpoint can name, or the zero mount.
func (v anonymousVolume) outerMount() (outer mount) {
	for _, m := range v.beside {
		if host.Beneath(v.Target, m.Target) && !m.isAnonymous() && len(m.Target) > len(outer.Target) {
			outer = m
		}
	}
	return outer
}

// targetOf returns the path at which a container sees an entry's data through a mount, or "".
func (d dataFinder) targetOf(e checkpoint.Entry, m mount) string {
	switch {
	case m.Source == "" || m.IsVolume != (e.Volume != ""):
		return ""
	case m.IsVolume && d.asEntry(m) == e.Volume:
		return path.Join(m.Target, e.Path)
	case m.IsVolume:
		return ""
	}
	source, named := realPath(d.w, m.Source), realPath(d.w, e.Path)
	switch {
	case changeset.Within(source, named):
		return m.Target
	case host.Beneath(named, source):
		return path.Join(m.Target, strings.TrimPrefix(named, source))
	}
	return ""
}

// mountsAt reports whether a service's definition has any volume at a path, even one without a name.
func (m *model) mountsAt(name, target string) bool {
	return slices.ContainsFunc(listOf(m.Services[name], "volumes"), func(entry any) bool {
		if long, isLong := entry.(definition); isLong {
			return path.Clean(port.Str(long, "target")) == target
		}
		parts := strings.Split(fmt.Sprint(entry), ":")
		return slices.ContainsFunc(parts, func(part string) bool { return path.Clean(part) == target })
	})
}
