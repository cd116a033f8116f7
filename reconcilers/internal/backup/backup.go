package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/internal/backup/sqlitecopy"
	"golem/reconcilers/internal/kinds/databases"
)

// A backup is the making of one snapshot. A fault of one item makes the snapshot partial, and the other items are still saved.
type backup struct {
	*program
	acceptsEmpty bool
	items        items
	servers      []databases.Server
	declared     *declared
	baselines    baselines

	snapshot series.Snapshot
	copies   []*itemCopy
	exclude  []string // patterns for restic
	omitted  []string // paths that restic must not read: dead mounts, and the journals of SQLite files
	faults   []string // of the snapshot as a whole
}

// An itemCopy is an item's part of a backup.
type itemCopy struct {
	*item
	manifest
	sqliteFiles []sqliteFile
	uncopied    map[string]string // the SQLite files that are saved as they are, with the reason
}

func (c *itemCopy) addFaultf(format string, args ...any) {
	c.Faults = append(c.Faults, fmt.Sprintf(format, args...))
}

// backUp makes a snapshot, and records the outcome for check.
func (p *program) backUp(ctx context.Context, acceptsEmpty bool) error {
	startErr := p.startUnits(ctx, p.state) // after a killed backup
	if err := p.checkMayWrite(); err != nil {
		return errors.Join(failf("No backup was made. %s", err), startErr)
	}
	b := &backup{program: p, acceptsEmpty: acceptsEmpty}
	err := b.write(ctx)
	startErr = errors.Join(startErr, p.startUnits(ctx, p.state))
	err = errors.Join(err, clearStage()) // before the next writes, since the disk may be full
	if err == nil {
		err = b.finish(ctx)
	}
	if ctx.Err() != nil {
		return ctx.Err() // runningFile stays
	}
	if err != nil {
		if p.state.save(failureFile, strings.ReplaceAll(err.Error(), "\n", " ")) != nil {
			return errors.Join(err, startErr) // runningFile stays, so that the check fails all the same
		}
		return errors.Join(err, startErr, p.state.remove(runningFile))
	}
	p.out.sayf("Backup %d is whole.", b.snapshot.Serial)
	return errors.Join(startErr, p.state.remove(failureFile, runningFile), p.forgetFailedNight(ctx))
}

func clearStage() error { return errors.Join(os.RemoveAll(stageDir), os.RemoveAll(copiesDir)) }

// write writes the snapshot. It fails unless the snapshot is whole.
func (b *backup) write(ctx context.Context) error {
	err := b.begin(ctx)
	if err == nil {
		for _, c := range b.copies { // before the files, so that no row names an upload that is missing
			b.dumpItem(ctx, c)
		}
		b.scanItems(ctx)
		err = ctx.Err()
	}
	if err == nil {
		b.warnOfUnknownUnits(ctx, b.items.values("stop"))
		if err := b.stopUnits(ctx, b.state, b.items.values("stop")); err != nil {
			b.faults = append(b.faults, "A program did not stop: "+causeOf(err)+".")
		}
		err = sqlitecopy.Run(b.host, copiesDir, func(view *sqlitecopy.View) error {
			b.copySQLiteFiles(ctx, view)
			return b.runRestic(ctx)
		})
	}
	if _, isSentence := errors.AsType[failure](err); isSentence {
		return failf("No backup was made. %s", err)
	} else if err != nil {
		return failf("No backup was made: %s.", causeOf(err))
	}
	return b.checkWhole(ctx)
}

// begin checks that this host may write, and finds the items.
func (b *backup) begin(ctx context.Context) (err error) {
	if err := errors.Join(clearStage(), b.state.save(runningFile)); err != nil {
		return err
	}
	if err := b.readSnapshots(ctx); err != nil {
		return err
	}
	if err := b.checkFollowsNewest(); err != nil {
		return err
	}
	if b.state.has(fullFile) {
		if _, err := b.expire(ctx, true); err != nil {
			b.out.sayf("No room was made: %s.", causeOf(err)) // somebody may have made room by now
		}
	}
	if b.items, err = readItems(); err != nil {
		return err
	}
	if b.declared, err = b.readDeclared(ctx, b.items); err != nil {
		b.out.sayf("golem's journal cannot be read, so declared files count as data: %s.", causeOf(err))
	}
	if b.baselines, err = b.readBaselines(); err != nil {
		return err
	}
	b.findDatabases(ctx)
	for _, it := range b.items.sorted() {
		m := manifest{Counts: series.Counts{}, mounts: b.mounts.Paths(), IsUndeclared: b.declared.lacksStep(it)}
		b.copies = append(b.copies, &itemCopy{item: it, manifest: m, uncopied: map[string]string{}})
	}
	b.snapshot = b.writer().Next(b.snapshots, randomID())
	if err := errors.Join(os.MkdirAll(metaDir, 0o700), os.Mkdir(copiesDir, 0o700), os.Chmod(copiesDir, 0o711)); err != nil {
		return err
	}
	for _, name := range []string{keyFile, fingerprintFile} {
		if err := os.WriteFile(metaDir+"/"+name, []byte(b.state.files[name]), 0o600); err != nil {
			return err
		}
	}
	return b.state.add(marksFile, b.snapshot.Mark)
}

// runRestic writes the manifests, and then the snapshot.
func (b *backup) runRestic(ctx context.Context) error {
	if err := b.compareWithBaselines(ctx); err != nil {
		return err
	}
	sources, totals := []string{stageDir}, series.Counts{}
	for _, c := range b.copies {
		if err := c.write(manifestDir(c.name)); err != nil {
			return err
		}
		for _, saved := range c.paths {
			sources = append(sources, saved.Real)
		}
		totals[c.name], b.faults = c.Counts.Total(), append(b.faults, c.Faults...)
	}
	const omittedFile = copiesDir + "/omitted"
	var omitted []string
	for _, file := range b.omitted {
		omitted = append(omitted, restic.Literal(file))
	}
	if err := os.WriteFile(omittedFile, []byte(textOf(omitted)), 0o600); err != nil {
		return err
	}
	b.snapshot.IsWhole, b.snapshot.Time = len(b.faults) == 0, time.Now()
	b.out.beginf("Saving %s", sizeOf(totals.Total()))
	id, unread, err := b.restic.Backup(ctx, restic.Backup{
		Sources: slices.Compact(slices.Sorted(slices.Values(sources))), Tags: b.snapshot.Tags(), Exclude: b.exclude, ExcludeFile: omittedFile, Parent: b.snapshots.Newest().ID,
		Progress: func(done int64) { b.out.advance(done, totals.Total().Bytes) },
	})
	if restic.MayBeFull(err) {
		return errors.Join(b.state.save(fullFile), failf("The repository takes no more data: %s. Give it more room, or lower keep_snapshots "+
			"or add to exclude, and apply. Then run: golem-restic expire; golem-restic run", causeOf(err)))
	}
	if len(unread) > 0 {
		b.faults = append(b.faults, "Files are missing: "+unread[0]+".")
	}
	b.snapshot.ID = id
	return err
}

// checkWhole reports the faults of a written snapshot. If one occurred while restic ran, it corrects the snapshot's tag.
func (b *backup) checkWhole(ctx context.Context) error {
	now, err := files.ReadMounts()
	if err != nil {
		return err
	}
	for _, c := range b.copies {
		for _, count := range c.Counts {
			if at := slices.IndexFunc(count.Mounts, func(mount string) bool { return !now.Has(mount) }); at >= 0 {
				b.faults = append(b.faults, count.Mounts[at]+" was unmounted during the backup.")
			}
		}
	}
	if len(b.faults) > 0 && b.snapshot.IsWhole {
		if err := b.restic.MarkPartial(ctx, b.snapshot); err != nil {
			b.faults = append(b.faults, "The snapshot is still listed as whole: "+causeOf(err)+".")
		}
	}
	if err := b.state.remove(seenFile, fullFile, acceptedFile); err != nil || len(b.faults) == 0 {
		return err
	}
	return failf("The backup is not whole, so no snapshot expired. %s", strings.Join(slices.Compact(b.faults), " "))
}

// finish runs after a whole snapshot. It searches for data that no item covers, while restic checks the repository.
func (b *backup) finish(ctx context.Context) error {
	if err := errors.Join(b.dropJobs(pending.FilledDir), b.state.save(latestFile, b.snapshot.ID), b.state.save(succeededFile, b.repositoryHash())); err != nil {
		return err
	}
	var uncovered []finding
	searched := make(chan error)
	go func() {
		var err error
		uncovered, err = b.findUncovered(ctx, b.items, b.declared, b.servers)
		searched <- err
	}()
	err := b.maintainRepository(ctx)
	if searchErr := <-searched; searchErr != nil {
		return errors.Join(err, failf("The backup was made, but the search for other data failed: %s.", causeOf(searchErr)))
	}
	return errors.Join(err, b.state.save(uncoveredFile, namesOf(uncovered)...), b.state.save(examplesFile, examplesOf(uncovered)...))
}
