package backup

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"golem/internal/lists"
	"golem/reconcilers/backup/sqlitecopy"
	"golem/reconcilers/data/files"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
)

// An uploader saves a draft's dumps, manifests and files as a snapshot.
type uploader struct {
	units        unitManager
	host         *host.Host
	dirs         *dirs
	out          *output
	state        *hostState
	repository   *repository
	scanner      *scanner // has scanned the draft
	acceptsEmpty bool
}

// upload writes the snapshot, with a consistent copy in place of each SQLite file.
func (u *uploader) upload(ctx context.Context, d *draft) error {
	return u.inView(func(view *sqlitecopy.View) error {
		u.scanner.copySQLiteFiles(ctx, view, d.copies)
		return u.runRestic(ctx, d)
	})
}

// inView calls work with a view that has no copies yet.
func (u *uploader) inView(work func(*sqlitecopy.View) error) error {
	if err := errors.Join(os.RemoveAll(u.dirs.copies), os.Mkdir(u.dirs.copies, 0o700), os.Chmod(u.dirs.copies, 0o711)); err != nil {
		return err
	}
	return sqlitecopy.Run(u.host, u.dirs.copies, work)
}

// runRestic writes the manifests, and then the snapshot.
func (u *uploader) runRestic(ctx context.Context, d *draft) error {
	if err := u.state.compareWithBaselines(ctx, d, u.acceptsEmpty); err != nil {
		return err
	}
	for _, c := range d.copies {
		u.recordImages(ctx, c)
		if err := c.write(u.dirs.manifestOf(c.name)); err != nil {
			return err
		}
		d.faults = append(d.faults, c.Faults...)
	}
	d.snapshot.IsWhole, d.snapshot.Time = len(d.faults) == 0, time.Now()
	id, unread, err := u.send(ctx, d, "Saving %s", restic.Backup{Tags: d.snapshot.Tags(), Parent: d.parent})
	if len(unread) > 0 {
		d.faults = append(d.faults, "Files are missing: "+unread[0]+".")
	}
	d.snapshot.ID = id
	return err
}

// uploadFirstPass writes a snapshot that is no backup, and returns its id. earlier is the first pass of an attempt that gave way
// to a run, or "". The second pass reports the files that cannot be read.
func (u *uploader) uploadFirstPass(ctx context.Context, d *draft, earlier string) (id string, err error) {
	pass := restic.Backup{IsFirstPass: true, Parent: d.parent}
	if earlier != "" { // a backup of that run may have deleted it
		all, err := u.repository.restic.FirstPasses(ctx)
		if err != nil {
			return "", err
		}
		if _, isThere := all.Find(earlier); isThere {
			pass.Parent = earlier
		}
	}
	err = u.inView(func(*sqlitecopy.View) (err error) {
		id, _, err = u.send(ctx, d, "Saving %s while the services run", pass)
		return err
	})
	return id, err
}

// send completes restic's input with the draft's paths, and runs restic. task is a format for the size.
func (u *uploader) send(ctx context.Context, d *draft, task string, input restic.Backup) (id string, unread []string, err error) {
	sources, totals := []string{u.dirs.stage}, series.Counts{}
	for _, c := range d.copies {
		for _, saved := range c.paths {
			sources = append(sources, saved.Real)
		}
		totals[c.name] = c.Counts.Total()
	}
	var omitted []string
	for _, file := range u.scanner.omitted {
		omitted = append(omitted, restic.Literal(file))
	}
	input.Sources, input.Exclude, input.ExcludeFile = slices.Compact(slices.Sorted(slices.Values(sources))), u.scanner.exclude, u.dirs.copies+"/omitted"
	input.Progress = func(done int64) { u.out.advance(done, totals.Total().Bytes) }
	if err := os.WriteFile(input.ExcludeFile, []byte(textOf(omitted)), 0o600); err != nil {
		return "", nil, err
	}
	u.out.beginf(task, sizeOf(totals.Total()))
	id, unread, err = u.repository.restic.Backup(ctx, input)
	if restic.MayBeFull(err) {
		return "", nil, u.state.explainFullDisk(err)
	}
	return id, unread, err
}

// checkWhole reports the faults of a written snapshot. If one occurred while restic ran, it corrects the snapshot's tag.
func (u *uploader) checkWhole(ctx context.Context, d *draft) error {
	now, err := files.ReadMounts()
	if err != nil {
		return err
	}
	for _, c := range d.copies {
		for _, count := range c.Counts {
			if at := slices.IndexFunc(count.Mounts, func(mount string) bool { return !now.Has(mount) }); at >= 0 {
				d.faults = append(d.faults, count.Mounts[at]+" was unmounted during the backup.")
			}
		}
	}
	if len(d.faults) > 0 && d.snapshot.IsWhole {
		if err := u.repository.restic.MarkPartial(ctx, d.snapshot); err != nil {
			d.faults = append(d.faults, "The snapshot is still listed as whole: "+causeOf(err)+".")
		}
	}
	if err := u.state.remove(seenFile, fullFile, acceptedFile); err != nil || len(d.faults) == 0 {
		return err
	}
	return failf("The backup is not whole, so no snapshot expired. %s", strings.Join(lists.AppendMissing(nil, d.faults), " "))
}
