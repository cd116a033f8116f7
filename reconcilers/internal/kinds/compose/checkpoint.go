package compose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/checkpoint"
	"golem/reconcilers/internal/system/images"
	"golem/reconcilers/internal/system/pathclass"
	"golem/reconcilers/internal/undo/changeset"
	"golem/reconcilers/port"
	"golem/scrolls/pattern"
)

// This file tells package checkpoint where a project's data is, and when a change may migrate it.

// mayMigrate reports whether the change gives a service another image, or replaces a service by one of another name.
func (c *change) mayMigrate() bool {
	isNew := func(name string) bool { return c.creates(name) && c.Actions[name].Replaced.ID == "" }
	return len(c.newImages()) > 0 || (len(c.services(verbRemove)) > 0 && slices.ContainsFunc(c.services(), isNew))
}

// planCheckpoint restarts each running service that the change would otherwise spare, since all stop for the copy.
// Without a checkpoint, it warns of a database.
func (t *turn) planCheckpoint() {
	switch {
	case !t.mayMigrate():
	case t.w.RollsBack:
		old := t.OnlyLayer()
		t.HasCheckpoint = old != nil && len(argumentsOf(old.Glyph.Attrs).checkpoint) > 0
	case len(t.args.checkpoint) == 0 || t.w.Host.SkipsCheckpoints:
		t.warnOfDatabase()
	default:
		t.HasCheckpoint = true
		for _, name := range t.To.names() {
			if t.Actions[name] == nil && t.From.Services[name].has(statusUp) {
				t.act(name, verbRestart, "it stops for the checkpoint")
			}
		}
	}
}

// takeCheckpoint leaves the containers stopped: each has an action that starts it.
func (t *turn) takeCheckpoint(ctx context.Context) error {
	if !t.HasCheckpoint || t.w.Checkpoint == nil {
		return nil
	}
	set, err := t.dataSet(ctx)
	if err != nil {
		return err
	}
	return t.w.Checkpoint(ctx, set)
}

// DataOf implements port.Checkpointer.
func (Reconciler) DataOf(ctx context.Context, _ *port.World, planned *port.Turn) (port.DataSet, bool, error) {
	t := planned.Work.(*turn)
	if t.Deferred != nil {
		return port.DataSet{Key: t.glyph.Key, IsTakenInStep: true}, len(t.From.Services) > 0, nil
	}
	set, err := t.dataSet(ctx)
	return set, t.HasCheckpoint, err
}

// plannedModel returns the project's configuration after the change, or nil if the journal is too old to have it.
func (t *turn) plannedModel() (*model, error) {
	if t.model != nil || t.To.Resolved.Blob == "" {
		return t.model, nil
	}
	text, err := t.To.Resolved.read(t.w)
	if err != nil {
		return nil, err
	}
	return parseModel(t.name, text, allProfiles)
}

// dataSet leaves out the volumes that do not exist yet.
func (t *turn) dataSet(ctx context.Context) (port.DataSet, error) {
	set := port.DataSet{Key: t.glyph.Key, Services: []string{checkpoint.ProjectPrefix + t.name}, IsTakenInStep: true}
	m, err := t.plannedModel()
	if err != nil || m == nil {
		return set, err
	}
	for _, s := range slices.Concat(slices.Collect(maps.Values(t.From.Services)), slices.Collect(maps.Values(t.To.Services))) {
		set.Mounts = append(set.Mounts, s.Reads...)
	}
	for _, e := range t.args.checkpoint {
		at, err := t.locateData(ctx, m, e, &set)
		if err != nil {
			return set, err
		}
		if at != "" {
			e.Add(&set, at)
		}
	}
	for _, f := range t.Files {
		if f.Before.Type != host.Dir && f.After.Type != host.Dir {
			set.Declared = append(set.Declared, string(f.Path))
		}
	}
	set.Mounts, set.Outside = slices.Compact(slices.Sorted(slices.Values(set.Mounts))), t.dataOutside(m)
	return set, nil
}

// locateData returns the path of an entry, or "" for a volume that does not exist yet. It adds a volume to the set's mounts.
func (t *turn) locateData(ctx context.Context, m *model, e checkpoint.Entry, set *port.DataSet) (string, error) {
	if e.Volume == "" {
		at := realPath(t.w, e.Path)
		isMounted := slices.ContainsFunc(set.Mounts, func(dir string) bool { return changeset.Within(at, dir) || host.Beneath(dir, at) })
		if n, err := t.w.Look(at); err == nil && n.Type == host.Absent && !isMounted {
			return "", checkpoint.UnknownDataError(fmt.Errorf("%s does not exist, and no service mounts it", e.Text))
		}
		return e.Path, nil
	}
	if _, isDefined := m.Volumes[e.Volume]; !isDefined {
		known := "it has no volumes"
		if len(m.Volumes) > 0 {
			known = "it has " + port.NounNames("volume", slices.Sorted(maps.Keys(m.Volumes)))
		}
		return "", checkpoint.UnknownDataError(fmt.Errorf("the project has no volume %s: %s. For a directory, write ./%s", e.Volume, known, e.Text))
	}
	dir, err := t.volumeDir(ctx, m.dockerName(m.Volumes, e.Volume))
	if err != nil || dir == "" {
		return "", err
	}
	set.Mounts = append(set.Mounts, realPath(t.w, dir))
	return path.Join(dir, e.Path), nil
}

// volumeDir returns the directory that has a volume's files, or "" if there is no such volume.
func (c client) volumeDir(ctx context.Context, name string) (string, error) {
	var found []struct {
		Driver, Mountpoint string
		Options            map[string]string
	}
	out, err := c.query(ctx, "volume", "inspect", name)
	if failed, ok := errors.AsType[*host.CommandError](err); ok && strings.Contains(strings.ToLower(failed.Message), "no such volume") {
		return "", nil
	}
	if err == nil {
		err = json.Unmarshal([]byte(out), &found)
	}
	if err != nil || len(found) == 0 {
		return "", host.Wrap(err, "inspect the volume", name)
	}
	switch v := found[0]; {
	case v.Driver == "local" && len(v.Options) == 0:
		return v.Mountpoint, nil
	case v.Driver == "local" && slices.Contains(strings.Split(v.Options["o"], ","), "bind"):
		return v.Options["device"], nil
	}
	return "", checkpoint.UnknownDataError(fmt.Errorf("the volume %s is no directory of this host, so golem cannot copy it: leave it out", name))
}

// dataOutside names the writable volumes and directories that the checkpoint does not have whole.
func (t *turn) dataOutside(m *model) (names []string) {
	for name := range m.Services {
		for _, one := range m.mountsOf(name) {
			isSystems := !one.IsVolume && (host.Protected[one.Source] || host.IsKernels(one.Source) || pathclass.IsPassing(one.Source))
			if text, isCovered := t.describeMount(m, one); one.IsWritable && !isSystems && !isCovered {
				names = append(names, text)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// describeMount names a mount for the plan, and reports whether the checkpoint has it, or names it as an exclusion.
func (t *turn) describeMount(m *model, one mount) (text string, isCovered bool) {
	written := t.asEntry(m, one)
	text, hasPart := written, false
	if one.IsVolume {
		text = "volume " + written
	}
	for _, e := range t.args.checkpoint {
		switch {
		case one.IsVolume && e.Volume == written:
			isCovered, hasPart = isCovered || e.Path == "/", true
		case !one.IsVolume && e.Volume == "":
			isCovered, hasPart = isCovered || changeset.Within(one.Source, e.Path, realPath(t.w, e.Path)), hasPart || host.Beneath(e.Path, one.Source)
		}
	}
	if hasPart {
		text = "the rest of " + text
	}
	return text, isCovered
}

// asEntry spells a mount as in the argument `checkpoint`.
func (t *turn) asEntry(m *model, one mount) string {
	for key := range m.Volumes {
		if one.IsVolume && m.dockerName(m.Volumes, key) == one.Source {
			return key
		}
	}
	for _, dir := range []string{t.args.dir, t.dir} {
		if host.Beneath(one.Source, dir) {
			return "." + strings.TrimPrefix(one.Source, dir)
		}
	}
	return one.Source
}

var (
	databaseTarget = pattern.Of(`^/(var/lib/(postgresql|mysql|mariadb|clickhouse|influxdb2?)|data/db|bitnami/(postgresql|mariadb|mysql|mongodb))(/|$)`)
	databaseFile   = pattern.Of(`^(PG_VERSION|ibdata1|WiredTiger)$|\.(db|sqlite3?)$`)
)

// warnOfDatabase says that a database has no way back. It knows one by its place in a container, or by its files' names.
func (t *turn) warnOfDatabase() {
	if t.model == nil {
		return
	}
	var entries []string
	for _, c := range t.From.containers() {
		for _, one := range c.Mounts {
			if one.IsWritable && !one.isAnonymous() && (databaseTarget().MatchString(one.Target) || t.hasDatabaseFile(c, one)) {
				entries = append(entries, fmt.Sprintf("%q", t.asEntry(t.model, one)))
			}
		}
	}
	if len(entries) == 0 {
		return
	}
	advice := "add checkpoint = [" + strings.Join(slices.Compact(slices.Sorted(slices.Values(entries))), ", ") + "]"
	if len(t.args.checkpoint) > 0 {
		advice = "--no-checkpoint makes no copy"
	}
	t.chooser.irreversible = append(t.chooser.irreversible, "its data has no way back if the new image migrates it; "+advice)
}

func (t *turn) hasDatabaseFile(c container, one mount) bool {
	if c.details == nil {
		return false
	}
	for _, m := range c.details.Mounts {
		if m.Destination == one.Target {
			names, _ := t.w.Host.ReadDir(realPath(t.w, m.Source)) // a file or an unreadable directory has no names
			return slices.ContainsFunc(append(names, path.Base(m.Source)), databaseFile().MatchString)
		}
	}
	return false
}

// CheckEarlierImages fails if a rollback cannot give a service the image that it had.
func CheckEarlierImages(planned *port.Turn) error {
	t := planned.Work.(*turn)
	past, err := t.chooser.undoneActions()
	for _, name := range t.services() {
		if id := past.services[name].image.ID; id != "" && t.creates(name) && t.Actions[name].ImageID != id {
			return port.WithHint(fmt.Sprintf("the earlier image of %s, %s, is gone from this host, and came from no registry", name, images.ShortID(id)),
				"bring it with docker load, and roll back again")
		}
	}
	return err
}

// FetchImages pulls the images that a planned change lacks.
func FetchImages(ctx context.Context, w *port.World, planned *port.Turn) error {
	t := planned.Work.(*turn)
	return (&operator{client: client{w, t.name}, change: &t.change}).fetchImages(ctx)
}
