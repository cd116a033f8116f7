package backup

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/backup/interlock"
)

// A backup makes one snapshot: it runs the other parts in order.
type backup struct {
	dirs       *dirs
	out        *output
	state      *hostState
	repository *repository
	jobs       *jobQueue

	lock        *interlock.Lock
	inventory   *inventory
	dumper      *dumper
	scanner     *scanner
	stopper     *stopper
	uploader    *uploader
	passes      *twoPasses
	maintenance *maintenance
	searcher    *searcher
	servers     serverStopper

	draft *draft // set by begin
}

// run makes a snapshot, and records the outcome for checker.check. It returns interlock.ErrGaveWay if it must begin again.
func (b *backup) run(ctx context.Context) error {
	startErr := b.stopper.start(ctx) // after a killed backup
	if err := b.state.checkMayBackUp(); err != nil {
		return errors.Join(failf("No backup was made. %s", err), startErr)
	}
	err := b.write(ctx)
	startErr = errors.Join(startErr, b.passes.startErr)
	err = errors.Join(err, b.dirs.clearStage()) // before the next writes, since the disk may be full
	if errors.Is(err, interlock.ErrGaveWay) {
		if startErr != nil {
			b.out.sayf("%s", startErr)
		}
		return err // runningFile stays
	}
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
	if err == nil {
		err = b.dump(ctx) // before the files, so that no row names an upload that is missing
	}
	if err == nil {
		err = b.save(ctx)
	}
	switch _, isSentence := errors.AsType[failure](err); {
	case errors.Is(err, interlock.ErrGaveWay):
		return err
	case isSentence:
		return failf("No backup was made. %s", err)
	case err != nil:
		return failf("No backup was made: %s.", causeOf(err))
	}
	err = errors.Join(b.uploader.checkWhole(ctx, b.draft), b.state.saveUnlessEmpty(warningsFile, b.out.warnings))
	if b.passes.first.id != "" {
		b.maintenance.forgetFirstPasses(ctx)
	}
	return err
}

// dump writes the dumps while no run changes the host: a migration would wait for them, and the application for the migration.
func (b *backup) dump(ctx context.Context) error {
	if !slices.ContainsFunc(b.draft.copies, func(c *itemCopy) bool { return c.database != nil || c.has("dump") }) {
		return nil
	}
	return b.lock.Phase(ctx, func(ctx context.Context) error {
		for _, c := range b.draft.copies {
			if b.dumper.dumpItem(ctx, c); ctx.Err() != nil {
				return ctx.Err()
			}
		}
		return nil
	})
}

// save uploads the dumps and the files.
func (b *backup) save(ctx context.Context) (err error) {
	if b.scanner.inUse, err = b.servers.filesInUse(); err != nil {
		return err
	}
	dumped, d := b.draft.clone(), b.draft
	b.scanner.scanItems(ctx, d.copies)
	live, _ := b.servers.find(ctx, d) // watch reports an error that lasts
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if len(d.items.values("stop")) > 0 || slices.ContainsFunc(live, func(s liveServer) bool { return s.obstacle == "" }) {
		b.draft, err = b.passes.save(ctx, dumped, d)
		return err
	}
	return b.servers.watch(ctx, d, nil, func() error { return b.uploader.upload(ctx, d) })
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
	b.draft.snapshot, b.draft.parent = b.state.writer().Next(b.repository.snapshots, randomID()), b.repository.snapshots.Newest().ID
	if err := b.addFaultsOfRestores(); err != nil {
		return err
	}
	if err := os.MkdirAll(b.dirs.meta, 0o700); err != nil {
		return err
	}
	for _, name := range []string{keyFile, fingerprintFile} {
		if err := os.WriteFile(b.dirs.meta+"/"+name, []byte(b.state.files[name]), 0o600); err != nil {
			return err
		}
	}
	if strings.HasPrefix(b.state.text(inputsFile), restoreNone+" ") {
		if err := os.WriteFile(b.dirs.meta+"/"+leftNoneFile, nil, 0o600); err != nil {
			return err
		}
	}
	return b.state.add(marksFile, b.draft.snapshot.Mark)
}

// addFaultsOfRestores makes the snapshot partial while data waits for its restore. So the snapshot that has that data stays
// the latest, and does not expire.
func (b *backup) addFaultsOfRestores() error {
	waiting, err := readJobs(b.dirs.pending)
	if err != nil || len(waiting) == 0 {
		return err
	}
	fault := describeWaiting(waiting)
	b.draft.faults = append(b.draft.faults, fault)
	for _, c := range b.draft.copies {
		if b.dirs.isPending(c.name) {
			c.Faults = append(c.Faults, fault)
		}
	}
	return nil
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
