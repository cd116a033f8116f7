package backup

import (
	"context"
	"errors"
	"fmt"
	"path"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/host"
	"golem/reconcilers/port/claims"
)

// A placer moves the fetched files of one job into place, and the present ones aside.
type placer struct {
	job      *job
	item     *item
	declared *declared

	host    *host.Host
	out     *output
	state   *hostState
	scope   *scope
	jobs    *jobQueue
	scanner *scanner
	users   fileUsers
	stopper *stopper // records in the job's folder

	leavesContainersStopped bool // see holdIfUpdated

	// stopAndMove sets these two.
	excluded exclusions
	kept     restic.Patterns // the present files that no restore replaces
}

// place moves the job's downloads into place while the item's units are stopped, and then calls finish.
func (p *placer) place(ctx context.Context, finish func() error) error {
	j := p.job
	if len(j.downloads()) > 0 && !j.has(placedFile) {
		p.out.beginf("Moving the files of %s into place", j.name)
		if err := p.stopAndMove(ctx); err != nil {
			return failf("%s is not restored yet: %s. Run golem apply to go on. To give up, run: golem-restic skip %[1]s", j.name, causeOf(err))
		}
	}
	if p.leavesContainersStopped {
		if err := p.holdProject(); err != nil {
			return err
		}
	}
	// The scratch directories go before the job is finished: after a kill, only a pending job runs again.
	return errors.Join(
		p.recordVolumes(ctx), p.stopper.start(ctx), p.handOverAsides(), p.state.recordBaseline(ctx, p.scanner, p.item, j.Counts[j.name].Bytes),
		p.jobs.removeScratchDirs(j), p.state.markRestoredDatabase(j), finish(),
	)
}

func (p *placer) stopAndMove(ctx context.Context) (err error) {
	if p.excluded, err = p.scope.exclusionsOf(p.item, p.job.paths); err != nil {
		return err
	}
	// Old ssh keys could lock the admins out.
	p.kept = restic.Parse(append(p.scope.ownPatterns(), "lost+found", "/root/.ssh/authorized_keys", "/home/*/.ssh/authorized_keys"))
	if err := p.stopServices(ctx); err != nil {
		return err
	}
	return p.moveFiles()
}

func (p *placer) handOverAsides() (err error) {
	for _, d := range p.job.downloads() {
		if p.job.mode() == replaceMode {
			err = errors.Join(err, files.HandOver(p.host, p.asideOf(d), d.markers()))
		}
	}
	return err
}

func (p *placer) moveFiles() error {
	if !p.job.has(clearedFile) {
		if err := errors.Join(p.restoreParents(), p.eachPlacement(files.Placement.MakeRoom)); err != nil {
			return err
		}
		if err := p.job.save(clearedFile); err != nil {
			return err
		}
	}
	err := p.eachPlacement(files.Placement.MoveIn)
	if err == nil && p.restoresCertificates() {
		dir := path.Join(p.state.dirs.root, "/etc/letsencrypt")
		err = rejoinAccounts(dir, p.asideOf(download{target: dir + "/renewal"}))
	}
	for _, d := range p.job.downloads() {
		if exists(p.asideOf(d)) {
			p.out.sayf("The earlier files are in %s.", p.asideOf(d))
		}
	}
	if err != nil {
		return err
	}
	return p.job.save(placedFile)
}

// recordVolumes notes the item's present anonymous volumes as filled.
func (p *placer) recordVolumes(ctx context.Context) error {
	if len(p.job.Volumes) == 0 {
		return nil
	}
	_, volumes, err := p.item.allPaths(ctx, p.host)
	for _, v := range volumes {
		err = errors.Join(err, p.job.add(filledVolumesFile, v.Dir))
	}
	return err
}

func (p *placer) asideOf(d download) string {
	return p.scope.beside(d.target, asideInfix+p.job.text("time"))
}

// eachPlacement runs one phase for all downloads, durably. It skips a download that is in place already, and a mount that the
// snapshot has nothing for.
func (p *placer) eachPlacement(phase func(files.Placement) error) error {
	for _, d := range p.job.downloads() {
		one := files.Placement{
			Host: p.host, Aside: p.asideOf(d), Markers: d.markers(),
			Replaces: p.job.mode() == replaceMode, KeepsExtraChildren: p.restoresCertificates(),
			ClaimOn: func(file string) claims.Claim { return p.claimOn(d, file) }, Spares: p.spares,
		}
		err := p.withFetched(d, d.source, func(restored files.Entry) error {
			return files.With(p.host, d.target, func(target files.Entry) error {
				one.Restored, one.Target = restored, target
				return phase(one)
			})
		})
		if err := errors.Join(err, syncFileSystem(d.scratch)); err != nil {
			return err
		}
	}
	return nil
}

// withFetched calls use for a path of the snapshot, if the scratch directory has that path.
func (p *placer) withFetched(d download, source string, use func(files.Entry) error) error {
	return files.With(p.host, d.scratch, func(scratch files.Entry) error {
		if !scratch.IsDir() || int(scratch.Stat.Uid) != p.host.UID {
			return errors.Join(fmt.Errorf("somebody has moved %s", d.scratch), p.job.remove(downloadedFile))
		}
		if !exists(d.fetched(source)) {
			return nil
		}
		return files.With(p.host, d.fetched(source), use)
	})
}

// spares reports whether a restore leaves a present path in place.
func (p *placer) spares(file string) bool { return p.excluded.hasTree(file) || p.kept.Match(file) }

// claimOn returns the properties of a present path that win over the snapshot's. A mount below the target has its own download.
func (p *placer) claimOn(d download, file string) claims.Claim {
	if file != d.target && p.scope.mounts.Has(file) {
		return claims.Claim{Content: true}
	}
	claim := p.declared.claims[file]
	if p.job.has(clearedFile) && p.spares(file) && deviceOf(file) == 0 {
		claim.Content = true
	}
	if p.excluded.patterns.Match(file) { // a directory on the way to another path of the item
		claim.Owner, claim.Group, claim.Mode = true, true, true
	}
	return claim
}

// restoreParents gives the directories above the targets the old host's permissions, which may be all that keeps the
// files private. It skips the directories that are open to all in the snapshot, and those of a host in use.
func (p *placer) restoreParents() error {
	const othersCanEnter = 0o001
	for _, d := range p.job.downloads() {
		for _, dir := range host.Ancestors(d.source) {
			isNewParent := !p.state.hasBackup() && host.Beneath(d.target, dir) && !host.Protected[dir]
			if !isNewParent {
				continue
			}
			err := p.withFetched(d, dir, func(old files.Entry) error {
				if old.Mode()&othersCanEnter != 0 {
					return nil
				}
				return p.closeLike(old, dir)
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *placer) closeLike(old files.Entry, dir string) error {
	from, err := old.Open()
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := files.OpenDir(p.host, dir)
	if err != nil {
		return err
	}
	defer to.Close()
	claim := p.declared.claims[dir]
	if p.item.hasNumericOwners() || p.job.Parents == nil { // the snapshot has no names for these owners
		claim.Owner, claim.Group = true, true
	}
	return files.CopyMetadata(from, to, claim)
}
