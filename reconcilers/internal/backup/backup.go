package backup

import (
	"context"
	"errors"
	"os"
	"strings"
)

// A backup makes one snapshot: it runs the other parts in order.
type backup struct {
	dirs       *dirs
	out        *output
	state      *hostState
	repository *repository
	jobs       *jobQueue

	inventory   *inventory
	dumper      *dumper
	scanner     *scanner
	stopper     *stopper
	uploader    *uploader
	maintenance *maintenance
	searcher    *searcher
	users       fileUsers

	draft *draft // set by begin
}

// run makes a snapshot, and records the outcome for checker.check.
func (b *backup) run(ctx context.Context) error {
	startErr := b.stopper.start(ctx) // after a killed backup
	if err := b.state.checkMayWrite(); err != nil {
		return errors.Join(failf("No backup was made. %s", err), startErr)
	}
	err := b.write(ctx)
	startErr = errors.Join(startErr, b.stopper.start(ctx))
	err = errors.Join(err, b.dirs.clearStage()) // before the next writes, since the disk may be full
	if err == nil {
		err = b.finish(ctx)
	}
	if ctx.Err() != nil {
		return ctx.Err() // runningFile stays
	}
	if err != nil {
		if b.state.save(failureFile, strings.ReplaceAll(err.Error(), "\n", " ")) != nil {
			return errors.Join(err, startErr) // runningFile stays, so that the check fails all the same
		}
		return errors.Join(err, startErr, b.state.remove(runningFile))
	}
	b.out.sayf("Backup %d is whole.", b.draft.snapshot.Serial)
	return errors.Join(startErr, b.state.remove(failureFile, runningFile), b.stopper.forgetFailedNight(ctx))
}

// write writes the snapshot. It fails unless the snapshot is whole.
func (b *backup) write(ctx context.Context) error {
	err := b.begin(ctx)
	d := b.draft
	if err == nil {
		for _, c := range d.copies { // before the files, so that no row names an upload that is missing
			b.dumper.dumpItem(ctx, c)
		}
		b.scanner.scanItems(ctx, d.copies)
		b.users.warnOfRunningDatabases(ctx, d, b.out)
		err = ctx.Err()
	}
	if err == nil {
		b.stopper.warnOfUnknownUnits(ctx, d.items.values("stop"))
		if err := b.stopper.stop(ctx, d.items.values("stop")); err != nil {
			d.faults = append(d.faults, "A program did not stop: "+causeOf(err)+".")
		}
		err = b.uploader.upload(ctx, d)
	}
	if _, isSentence := errors.AsType[failure](err); isSentence {
		return failf("No backup was made. %s", err)
	} else if err != nil {
		return failf("No backup was made: %s.", causeOf(err))
	}
	return b.uploader.checkWhole(ctx, d)
}

// begin checks that this host may write, and finds the items.
func (b *backup) begin(ctx context.Context) (err error) {
	if err := errors.Join(b.dirs.clearStage(), b.state.save(runningFile)); err != nil {
		return err
	}
	if err := b.maintenance.beforeBackup(ctx); err != nil {
		return err
	}
	if b.draft, err = b.inventory.newDraft(ctx, b.scanner.scope.mounts); err != nil {
		return err
	}
	b.draft.snapshot = b.state.writer().Next(b.repository.snapshots, randomID())
	if err := errors.Join(os.MkdirAll(b.dirs.meta, 0o700), os.Mkdir(b.dirs.copies, 0o700), os.Chmod(b.dirs.copies, 0o711)); err != nil {
		return err
	}
	for _, name := range []string{keyFile, fingerprintFile} {
		if err := os.WriteFile(b.dirs.meta+"/"+name, []byte(b.state.files[name]), 0o600); err != nil {
			return err
		}
	}
	return b.state.add(marksFile, b.draft.snapshot.Mark)
}

// finish runs after a whole snapshot. It searches for data that no item covers, while restic checks the repository.
func (b *backup) finish(ctx context.Context) error {
	d := b.draft
	if err := errors.Join(b.jobs.dropAll(b.dirs.filled), b.state.save(latestFile, d.snapshot.ID), b.state.save(succeededFile, b.state.repositoryHash())); err != nil {
		return err
	}
	var uncovered []finding
	searched := make(chan error)
	go func() {
		var err error
		uncovered, err = b.searcher.findUncovered(ctx, d.items, d.declared, d.servers)
		searched <- err
	}()
	err := b.maintenance.afterBackup(ctx, d.snapshot)
	if searchErr := <-searched; searchErr != nil {
		return errors.Join(err, failf("The backup was made, but the search for other data failed: %s.", causeOf(searchErr)))
	}
	return errors.Join(err, b.state.save(uncoveredFile, namesOf(uncovered)...), b.state.save(examplesFile, examplesOf(uncovered)...))
}
