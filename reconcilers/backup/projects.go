package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/port"
	"golem/reconcilers/system/images"
	"golem/reconcilers/system/stopped"
	"golem/scrolls"
)

// A newer image would migrate a compose project's restored data again as soon as it starts. So a snapshot records the project's
// images, and a restore by hand leaves the project stopped if it has other ones now.

// projectImages maps the services of a compose project to their images.
type projectImages = map[string]compose.ServiceImage

// project returns the name of the compose project whose data an item is, or "".
func (it *item) project() string {
	for _, unit := range it.lines["unit"] {
		if name, isProject := strings.CutPrefix(unit, checkpoint.ProjectPrefix); isProject {
			return name
		}
	}
	return ""
}

// recordImages adds its project's images to an item's manifest.
func (u *uploader) recordImages(ctx context.Context, c *itemCopy) {
	if c.project() == "" {
		return
	}
	var err error
	if c.Images, err = u.units.ImagesOf(ctx, c.project()); err != nil {
		u.out.warnf("The snapshot does not record the images of %s: %s.", c.project(), causeOf(err))
	}
}

// volumeAt returns the anonymous volume that has a directory, or nil.
func (m *manifest) volumeAt(dir string) *compose.AnonymousVolume {
	if at := slices.IndexFunc(m.Volumes, func(v compose.AnonymousVolume) bool { return v.Dir == dir }); at >= 0 {
		return &m.Volumes[at]
	}
	return nil
}

// redirectTo gives each saved anonymous volume the path of the present one with the same service and mount point.
func (m *manifest) redirectTo(present []compose.AnonymousVolume) {
	for i, saved := range m.paths {
		at := slices.IndexFunc(present, func(v compose.AnonymousVolume) bool {
			v.Dir = saved.Path
			return slices.Contains(m.Volumes, v)
		})
		if at >= 0 {
			dir := present[at].Dir
			m.paths[i].Path, m.Counts[dir] = dir, m.Counts[saved.Path]
			m.recordAllocated(dir, m.Allocated[saved.Path])
		}
	}
}

// changedImages describes each service that has another image now than in a snapshot, like "web has app:2, not app:1".
func changedImages(saved, now projectImages) (changes []string) {
	for _, service := range slices.Sorted(maps.Keys(saved)) {
		was, is := saved[service], now[service]
		if was.ID == "" || is.ID == "" || was.ID == is.ID {
			continue
		}
		if was.Name == is.Name {
			was.Name, is.Name = images.ShortID(was.ID), is.Name+" with the id "+images.ShortID(is.ID)
		}
		changes = append(changes, fmt.Sprintf("%s has %s, not %s", service, is.Name, was.Name))
	}
	return changes
}

// holdIfUpdated makes a restore by hand leave its project stopped, if the project has other images than in the snapshot. It
// returns sentences that say so, or "".
func (p *placer) holdIfUpdated(ctx context.Context) (news string, _ error) {
	project := p.item.project()
	if project == "" || len(p.job.Images) == 0 {
		return "", nil
	}
	now, err := p.stopper.units.ImagesOf(ctx, project)
	changes := changedImages(p.job.Images, now)
	if err != nil || len(changes) == 0 {
		return "", err
	}
	p.leavesContainersStopped = true
	return fmt.Sprintf("The project %s stays stopped, because its images have changed since the snapshot: %s. "+
		"To return to the earlier images, run: golem rollback\nTo start the present ones on the restored data, run: golem apply",
		project, strings.Join(changes, "; ")), nil
}

// holdProject keeps the stopper from starting the project's containers, and --no-repeat from doing so in its place.
func (p *placer) holdProject() error {
	project := p.item.project()
	others := slices.DeleteFunc(p.state.lines(heldProjectsFile), func(line string) bool { return strings.HasPrefix(line, project+"\t") })
	if err := p.state.save(heldProjectsFile, append(others, project+"\t"+time.Now().UTC().Format(time.RFC3339Nano))...); err != nil {
		return err
	}
	units, _ := stopped.List(p.stopper.record.lines(stoppedFile)).Split()
	return p.stopper.record.save(stoppedFile, units...)
}

// heldProjects lists the projects that a restore by hand has left stopped, and whose containers have not run since.
func heldProjects(h *host.Host) (held []HeldMigration, _ error) {
	projects, err := port.ReadFile(h, stopped.BackupStateDir+"/"+heldProjectsFile)
	if err != nil {
		return nil, err
	}
	w := port.NewWorld(h, nil)
	defer w.Close()
	for _, line := range linesOf(projects) {
		project, text, _ := strings.Cut(line, "\t")
		since, err := time.Parse(time.RFC3339Nano, text)
		if err == nil && compose.IsStoppedSince(context.Background(), w, project, since) {
			held = append(held, HeldMigration{Application: project, Key: scrolls.MakeKey(compose.Sort, project), Since: since})
		}
	}
	return held, nil
}
