package backup

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/internal/backup/sqlitecopy"
)

// An uploader saves a draft's dumps, manifests and files as a snapshot.
type uploader struct {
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
	return sqlitecopy.Run(u.host, u.dirs.copies, func(view *sqlitecopy.View) error {
		u.scanner.copySQLiteFiles(ctx, view, d.copies)
		return u.runRestic(ctx, d)
	})
}

// runRestic writes the manifests, and then the snapshot.
func (u *uploader) runRestic(ctx context.Context, d *draft) error {
	if err := u.state.compareWithBaselines(ctx, d, u.acceptsEmpty); err != nil {
		return err
	}
	sources, totals := []string{u.dirs.stage}, series.Counts{}
	for _, c := range d.copies {
		if err := c.write(u.dirs.manifestOf(c.name)); err != nil {
			return err
		}
		for _, saved := range c.paths {
			sources = append(sources, saved.Real)
		}
		totals[c.name], d.faults = c.Counts.Total(), append(d.faults, c.Faults...)
	}
	omittedFile := u.dirs.copies + "/omitted"
	var omitted []string
	for _, file := range u.scanner.omitted {
		omitted = append(omitted, restic.Literal(file))
	}
	if err := os.WriteFile(omittedFile, []byte(textOf(omitted)), 0o600); err != nil {
		return err
	}
	d.snapshot.IsWhole, d.snapshot.Time = len(d.faults) == 0, time.Now()
	u.out.beginf("Saving %s", sizeOf(totals.Total()))
	id, unread, err := u.repository.restic.Backup(ctx, restic.Backup{
		Sources: slices.Compact(slices.Sorted(slices.Values(sources))), Tags: d.snapshot.Tags(), Exclude: u.scanner.exclude, ExcludeFile: omittedFile, Parent: u.repository.snapshots.Newest().ID,
		Progress: func(done int64) { u.out.advance(done, totals.Total().Bytes) },
	})
	if restic.MayBeFull(err) {
		return u.state.explainFullDisk(err)
	}
	if len(unread) > 0 {
		d.faults = append(d.faults, "Files are missing: "+unread[0]+".")
	}
	d.snapshot.ID = id
	return err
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
	return failf("The backup is not whole, so no snapshot expired. %s", strings.Join(slices.Compact(d.faults), " "))
}
