package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

// A dataFinder translates between the entries of the argument checkpoint and a project's volumes and mounts.
type dataFinder struct {
	client
	*change
	model *model
	dataChoice
	dirs []string // the project's directory, as declared and as a real path
}

// complete adds the paths of the data to a set. It leaves out the volumes that do not exist yet.
func (d dataFinder) complete(ctx context.Context, set port.DataSet) (port.DataSet, error) {
	for _, s := range slices.Concat(slices.Collect(maps.Values(d.From.Services)), slices.Collect(maps.Values(d.To.Services))) {
		set.Mounts = append(set.Mounts, s.Reads...)
	}
	for _, e := range d.list {
		at, err := d.locateData(ctx, e, &set)
		if err != nil {
			return set, err
		}
		if at != "" {
			e.Add(&set, at)
		}
	}
	set.Outside = d.dataOutside()
	for _, v := range d.anonymousVolumes() {
		if err := d.addAnonymous(ctx, v, &set); err != nil {
			return set, err
		}
	}
	for _, f := range d.Files {
		if f.Before.Type != host.Dir && f.After.Type != host.Dir {
			set.Declared = append(set.Declared, string(f.Path))
		}
	}
	set.Mounts = slices.Compact(slices.Sorted(slices.Values(set.Mounts)))
	return set, nil
}

// locateData returns the path of an entry, or "" for a volume that does not exist yet. It adds a volume to the set's mounts.
func (d dataFinder) locateData(ctx context.Context, e checkpoint.Entry, set *port.DataSet) (string, error) {
	if e.Volume == "" {
		at := realPath(d.w, e.Path)
		isMounted := slices.ContainsFunc(set.Mounts, func(dir string) bool { return changeset.Within(at, dir) || host.Beneath(dir, at) })
		if n, err := d.w.Look(at); err == nil && n.Type == host.Absent && !isMounted {
			return "", checkpoint.UnknownDataError(fmt.Errorf("%s does not exist, and no service mounts it", e.Text))
		}
		return e.Path, nil
	}
	if _, isDefined := d.model.Volumes[e.Volume]; !isDefined {
		known := "it has no volumes"
		if len(d.model.Volumes) > 0 {
			known = "it has " + port.NounNames("volume", slices.Sorted(maps.Keys(d.model.Volumes)))
		}
		return "", checkpoint.UnknownDataError(fmt.Errorf("the project has no volume %s: %s. For a directory, write ./%s", e.Volume, known, e.Text))
	}
	dir, err := d.volumeDir(ctx, d.model.dockerName(d.model.Volumes, e.Volume))
	if err != nil || dir == "" {
		return "", err
	}
	set.Mounts = append(set.Mounts, realPath(d.w, dir))
	return path.Join(dir, e.Path), nil
}

// volumeDir returns the directory that has a volume's files, or "" if there is no such volume.
func (c client) volumeDir(ctx context.Context, name string) (string, error) {
	v, err := c.inspectVolume(ctx, name)
	if v == nil {
		return "", err
	}
	switch {
	case v.Driver == "local" && len(v.Options) == 0:
		return v.Mountpoint, nil
	case v.Driver == "local" && slices.Contains(strings.Split(v.Options["o"], ","), "bind"):
		return v.Options["device"], nil
	}
	return "", checkpoint.UnknownDataError(fmt.Errorf("the volume %s is %w, so golem cannot copy it: leave it out", name, errForeignVolume))
}

var errForeignVolume = errors.New("no directory of this host")

// localVolumeDir is volumeDir, but also returns "" for a volume on another machine.
func (c client) localVolumeDir(ctx context.Context, name string) (string, error) {
	dir, err := c.volumeDir(ctx, name)
	if errors.Is(err, errForeignVolume) {
		return "", nil
	}
	return dir, err
}

// dataOutside names the writable volumes and directories that the checkpoint does not have whole: those of the new
// definition, and those that docker reports. It leaves the anonymous volumes to addAnonymous.
func (d dataFinder) dataOutside() (names []string) {
	var mounts []mount
	for name := range d.model.Services {
		mounts = append(mounts, d.model.mountsOf(name)...)
	}
	for _, k := range d.From.containers() {
		mounts = append(mounts, k.Mounts...)
	}
	for _, one := range mounts {
		holdsData := one.IsWritable && !one.isSystems() && !one.isAnonymous()
		if text, isCovered := d.describeMount(one); holdsData && !isCovered {
			names = append(names, text)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// isSystems reports whether a mount is a path that belongs to the host's system.
func (m mount) isSystems() bool {
	return !m.IsVolume && (host.Protected[m.Source] || host.IsKernels(m.Source) || pathclass.IsPassing(m.Source))
}

// describeMount names a mount for the plan, and reports whether the checkpoint has it, or names it as an exclusion.
func (d dataFinder) describeMount(one mount) (text string, isCovered bool) {
	written := d.asEntry(one)
	text, hasPart := written, false
	if one.IsVolume {
		text = "volume " + written
	}
	for _, e := range d.list {
		switch {
		case one.IsVolume && e.Volume == written:
			isCovered, hasPart = isCovered || e.Path == "/", true
		case !one.IsVolume && e.Volume == "":
			isCovered, hasPart = isCovered || changeset.Within(one.Source, e.Path, realPath(d.w, e.Path)), hasPart || host.Beneath(e.Path, one.Source)
		}
	}
	if hasPart {
		text = "the rest of " + text
	}
	return text, isCovered
}

// asEntry spells a mount as in the argument `checkpoint`.
func (d dataFinder) asEntry(one mount) string {
	for key := range d.model.Volumes {
		if one.IsVolume && d.model.dockerName(d.model.Volumes, key) == one.Source {
			return key
		}
	}
	for _, dir := range d.dirs {
		if host.Beneath(one.Source, dir) {
			return "." + strings.TrimPrefix(one.Source, dir)
		}
	}
	return one.Source
}
