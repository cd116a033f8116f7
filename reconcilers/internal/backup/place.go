package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/restic"
)

// place moves the job's downloads into place while the item's units are stopped, and then calls finish.
func (r *restore) place(ctx context.Context, finish func() error) error {
	j := r.job
	if len(j.downloads()) > 0 && !j.has(placedFile) {
		r.out.beginf("Moving the files of %s into place", j.name)
		err := r.stopServices(ctx)
		if err == nil {
			err = r.moveFiles()
		}
		if err != nil {
			return failf("%s is not restored yet: %s. Run golem apply to go on. To give up, run: golem-restic skip %[1]s", j.name, causeOf(err))
		}
	}
	// The scratch directories go before the job is finished: after a kill, only a pending job runs again.
	return errors.Join(r.startUnits(ctx, j.folder), r.recordBaseline(ctx), r.removeScratchDirs(j), finish())
}

func (r *restore) moveFiles() error {
	if !r.job.has(clearedFile) {
		if err := errors.Join(r.restoreParents(), r.eachPlacement(files.Placement.MakeRoom)); err != nil {
			return err
		}
		if err := r.job.save(clearedFile); err != nil {
			return err
		}
	}
	err := r.eachPlacement(files.Placement.MoveIn)
	for _, d := range r.job.downloads() {
		if exists(r.asideOf(d)) {
			r.out.sayf("The earlier files are in %s.", r.asideOf(d))
		}
	}
	if err != nil {
		return err
	}
	return r.job.save(placedFile)
}

func (r *restore) asideOf(d download) string {
	return r.beside(d.target, asideInfix+r.job.text("time"))
}

// eachPlacement runs one phase for all downloads, durably. It skips a download that is in place already, and a mount that the
// snapshot has nothing for.
func (r *restore) eachPlacement(phase func(files.Placement) error) error {
	spared, err := r.sparedPatterns()
	if err != nil {
		return err
	}
	for _, d := range r.job.downloads() {
		p := files.Placement{
			Host: r.host, Aside: r.asideOf(d), Replaces: r.job.mode() == replaceMode,
			ClaimOn: func(file string) files.Claim { return r.claimOn(d, file, spared) }, Spares: spared.Match,
		}
		err := r.withFetched(d, d.source, func(restored files.Entry) error {
			return files.With(r.host, d.target, func(target files.Entry) error {
				p.Restored, p.Target = restored, target
				return phase(p)
			})
		})
		if err := errors.Join(err, syncFileSystem(d.scratch)); err != nil {
			return err
		}
	}
	return nil
}

// withFetched calls use for a path of the snapshot, if the scratch directory has that path.
func (r *restore) withFetched(d download, source string, use func(files.Entry) error) error {
	return files.With(r.host, d.scratch, func(scratch files.Entry) error {
		if !scratch.IsDir() || scratch.Stat.Uid != 0 {
			return errors.Join(fmt.Errorf("somebody has moved %s", d.scratch), r.job.remove(downloadedFile))
		}
		if !exists(d.fetched(source)) {
			return nil
		}
		return files.With(r.host, d.fetched(source), use)
	})
}

// sparedPatterns match the present files that a restore leaves in place. Old ssh keys could lock the admins out.
func (r *restore) sparedPatterns() (restic.Patterns, error) {
	var patterns []string
	for _, saved := range r.job.paths {
		resolved, _, err := r.mounts.Resolve(saved.Path)
		if err != nil {
			return nil, err
		}
		patterns = append(patterns, r.exclusionsFor(r.item, saved.Path, resolved)...)
	}
	return restic.Parse(slices.Concat(patterns, r.ownPatterns(), []string{"lost+found", "/root/.ssh/authorized_keys", "/home/*/.ssh/authorized_keys"})), nil
}

// claimOn returns the properties of a present path that win over the snapshot's. A mount below the target has its own download.
func (r *restore) claimOn(d download, file string, spared restic.Patterns) files.Claim {
	if file != d.target && r.mounts.Has(file) {
		return files.Claim{Content: true}
	}
	claim := r.declared.claims[file]
	if r.job.has(clearedFile) && spared.Match(file) && deviceOf(file) == 0 {
		claim.Content = true
	}
	return claim
}

// restoreParents gives the directories above the targets the old host's permissions, which may be all that keeps the
// files private. It skips the directories that are open to all in the snapshot, and those of a host in use.
func (r *restore) restoreParents() error {
	const othersCanEnter = 0o001
	for _, d := range r.job.downloads() {
		for _, dir := range host.Ancestors(d.source) {
			isNewParent := !r.hasBackup() && host.Beneath(d.target, dir) && !host.Protected[dir]
			if !isNewParent {
				continue
			}
			err := r.withFetched(d, dir, func(old files.Entry) error {
				if old.Mode()&othersCanEnter != 0 {
					return nil
				}
				return r.closeLike(old, dir)
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *restore) closeLike(old files.Entry, dir string) error {
	from, err := old.Open()
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := files.OpenDir(r.host, dir)
	if err != nil {
		return err
	}
	defer to.Close()
	claim := r.declared.claims[dir]
	if r.item.hasNumericOwners() || r.job.Parents == nil { // the snapshot has no names for these owners
		claim.Owner, claim.Group = true, true
	}
	return files.CopyMetadata(from, to, claim)
}
