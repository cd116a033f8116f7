package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/engines"
)

// `golem restic` backs up the data that a file in /etc/golem-restic.d names, and restores it on a new host.

func backupItemName(project string) string { return "compose-" + project }

func backupItemPath(project string) string { return pending.ItemsDir + "/" + backupItemName(project) }

// addBackupItem plans the file that names the project's directory and volumes. It also names the declared files, which win
// over a snapshot's, and the other directories that services write to, so that `golem status` reports those without a backup.
func (t *turn) addBackupItem(l layout) {
	const localVolumes = `'{{if and (eq .Driver "local") (not .Options)}}{{.Mountpoint}}{{end}}'`
	lines := []string{
		"path " + l.Dir,
		"list-paths docker volume ls --quiet --filter label=" + labelProject + "=" + t.name + " | xargs -r docker volume inspect --format " + localVolumes,
		"create-paths cd " + pending.CommandLine(l.Dir) + "; " + pending.CommandLine(t.argv(l.invocation)...) + " up --no-start --no-recreate",
		"owners numeric",
		"unit " + string(t.glyph.Key),
	}
	for _, p := range slices.Sorted(maps.Keys(l.nodes)) {
		if l.nodes[p].Type != host.Dir && !t.filePlanner.isShared(p, l.nodes[p]) {
			lines = append(lines, "declared "+p)
		}
	}
	for _, p := range t.writtenElsewhere() {
		lines = append(lines, "search "+p)
	}
	if t.args.stopForBackup {
		lines = append(lines, "stop "+string(t.glyph.Key))
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, "\n") })
	l.nodes[backupItemPath(t.name)] = textNode(strings.Join(lines, "\n")+"\n", host.DefaultFileMode)
}

// writtenElsewhere returns the sources of the writable bind mounts outside the project's directory, except the system's own.
func (t *turn) writtenElsewhere() (sources []string) {
	for _, s := range t.To.Services {
		for _, p := range s.Writes {
			isSystems := host.Protected[p] || host.IsKernels(p) || pathclass.IsPassing(p)
			if !isSystems && p != t.dir && !host.Beneath(p, t.dir) {
				sources = append(sources, p)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(sources)))
}

// pendingRestore describes the restore that the project waits for on a rebuilt host, or returns "".
func (c client) pendingRestore() string {
	text, _ := pending.Look(c.w, backupItemName(c.name))
	return text
}

// restoreData fills the project's directory and volumes, before any container starts.
func (t *turn) restoreData(ctx context.Context) error {
	if !t.Restores {
		return nil
	}
	return pending.Fill(ctx, t.w, backupItemName(t.name))
}

// undoRestore marks the project's restore as pending again.
func (c client) undoRestore(ctx context.Context, done *change) error {
	if !done.Restores {
		return nil
	}
	return pending.Unfill(ctx, c.w, backupItemName(c.name))
}

// An AnonymousVolume is a volume without a name, which a new host knows by its place in the project. Snapshots store it.
type AnonymousVolume struct {
	Service string `json:"service"`
	Number  string `json:"number"` // of the container, among the service's replicas
	Target  string `json:"target"`
	Dir     string `json:"dir"` // on the host
}

// AnonymousVolumesOf returns the writable anonymous volumes of a project. For a service without a container, it returns the
// ones that the next apply attaches again.
func AnonymousVolumesOf(ctx context.Context, w *port.World, name string) (all []AnonymousVolume, _ error) {
	c := client{w, name}
	_, left, recordErr := readRecord(w.Record(Sort, name))
	now, err := c.observe(ctx)
	if err := cmp.Or(recordErr, err); err != nil {
		return nil, err
	}
	if known := left.containers(); len(known) > 0 && len(now.Services) == 0 { // a backup would neither stop nor find anything
		if _, err := c.query(ctx, "container", "inspect", known[0].ID); !engines.Says(err, "no such") {
			return nil, cmp.Or(err, fmt.Errorf("docker lists no container of %s, but does not say that %s is gone", name, known[0].Name))
		}
	}
	for service, s := range left.Services {
		if !now.Services[service].exists() {
			now.Services[service] = s
		}
	}
	for _, service := range now.names() {
		for _, k := range now.Services[service].Containers {
			for _, m := range k.Mounts {
				if !m.IsWritable || !m.isAnonymous() {
					continue
				}
				dir, err := c.localVolumeDir(ctx, m.Source)
				if err != nil {
					return all, err
				}
				if dir != "" {
					all = append(all, AnonymousVolume{service, k.Number, m.Target, dir})
				}
			}
		}
	}
	return all, nil
}

// A ServiceImage is the image of a service's containers. Snapshots store it.
type ServiceImage struct {
	Name string `json:"name"`
	ID   string `json:"id"`
}

// ImagesOf returns the image of each service of a project. For a service without a container, and while docker is stopped, it
// returns the image of the last apply.
func ImagesOf(ctx context.Context, w *port.World, name string) (map[string]ServiceImage, error) {
	c := client{w, name}
	_, left, err := readRecord(w.Record(Sort, name))
	var now project
	if err == nil {
		_, err = c.checkRunning(ctx)
	}
	if err == nil {
		now, err = c.observe(ctx)
	}
	if err != nil && !errors.Is(err, errDockerStopped) && !errors.Is(err, errNoDocker) {
		return nil, err
	}
	all := map[string]ServiceImage{}
	for _, version := range []project{left, now} {
		for name, s := range version.Services {
			all[name] = ServiceImage{s.Image, s.first().ImageID}
		}
	}
	return all, nil
}
