package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"golem/reconcilers/backup/dumplog"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/system/room"
)

// A loader fetches and loads the dump of one job.
type loader struct {
	job      *job
	item     *item
	declared *declared

	host       *host.Host
	dirs       *dirs
	out        *output
	state      *hostState
	jobs       *jobQueue
	downloader *downloader
	log        dumplog.Store
}

// load loads the job's dump, if it has fetched one, and counts the tables.
func (l *loader) load(ctx context.Context) error {
	j := l.job
	if !exists(j.pathOf("dump")) || j.has(loadedFile) {
		return nil
	}
	l.out.beginf("Loading the dump of %s", j.name)
	isRepeated := j.has(loadingFile)
	err := j.save(loadingFile)
	if err == nil {
		err = l.loadDump(ctx, isRepeated)
	}
	if err == nil {
		err = l.checkTables(ctx)
	}
	if err != nil {
		return errors.Join(l.fail(ctx, err), l.jobs.dropDownloads(j))
	}
	return errors.Join(j.remove(failedFile), j.save(loadedFile))
}

// fail returns the failure of a load. A pending job records it, so that the backups of the other data go on.
func (l *loader) fail(ctx context.Context, cause error) error {
	j := l.job
	text := fmt.Sprintf("The dump of %s did not load: %s.", j.name, causeOf(cause))
	if path.Dir(j.path) != l.dirs.pending || ctx.Err() != nil {
		return failure(text)
	}
	text += fmt.Sprintf(" Until it is restored, each backup is partial. Mend the cause, and apply again. "+
		`Or load it by hand from "golem-restic restic dump %s %s", and then run "golem-restic skip %s".`, j.snapshot(), l.dirs.stagedDump(j.name, "dump"), j.name)
	return errors.Join(failure(text), j.save(failedFile, text))
}

func (l *loader) loadDump(ctx context.Context, isRepeated bool) error {
	j, db := l.job, l.item.database
	if db == nil {
		if err := l.dumpAside(ctx); err != nil {
			return err
		}
		l.out.clear()
		for _, part := range j.dumps {
			if err := l.item.call(ctx, l.host, "load"+part[len("dump"):], l.out.file, j.pathOf(part)); err != nil {
				return err
			}
		}
		return nil
	}
	load := database.Load{Name: db.name, Dump: j.pathOf("dump"), Replace: j.mode() == replaceMode, Resume: isRepeated}
	if j.Database != nil {
		load.Roles, load.Definition = j.pathOf(rolesFile), j.Database.Definition
	} else if slices.Contains(j.dumps, "dump-roles") {
		load.Roles = j.pathOf("dump-roles")
	}
	if g := l.declared.glyphOf(db.keys()...); g != nil {
		load.Declared = g.Attrs
	}
	loaded, err := db.server.Load(ctx, load)
	if err != nil {
		return err
	}
	return l.report(loaded)
}

// report prints the outcome of a database's load, and logs it for `golem status`.
func (l *loader) report(loaded database.Loaded) error {
	db, sentences := l.item.database, loaded.Notes
	if earlier := loaded.DescribeEarlierData(db.name); earlier != "" {
		sentences = append([]string{earlier}, sentences...)
	}
	if len(loaded.Missing) > 0 {
		sentences = append(sentences, dumplog.DescribeNotRestored(l.job.name, loaded.Missing))
	}
	if loaded.StoppedPgCron {
		sentences = append(sentences, database.PgCronNote)
	}
	for _, sentence := range sentences {
		l.out.sayf("%s", sentence)
	}
	return l.log.Update(func(log *dumplog.Log) { log.Item(l.job.name).SetLoaded(loaded, db.server.DataDir) })
}

// dumpAside saves the present data before an item's own command loads over it. A failing dump does not stop the restore,
// since damage may be the reason for it; a full disk does.
func (l *loader) dumpAside(ctx context.Context) error {
	file := l.dirs.aside + "/" + l.job.name + asideInfix + timestamp()
	if l.job.mode() == mergeMode || !l.item.has("dump") {
		return nil
	}
	_, err := writeFile(ctx, file, func(ctx context.Context, f *os.File) error {
		return errors.Join(l.item.call(ctx, l.host, "dump", f), f.Sync())
	})
	switch {
	case err == nil:
		l.out.sayf("A dump of the earlier data is in %s.", file)
	case room.IsLacking(err), restic.MayBeFull(err), ctx.Err() != nil:
		return err
	default:
		l.out.sayf("The earlier data of %s cannot be dumped: %s.", l.job.name, causeOf(err))
	}
	return nil
}

// checkTables fails if tables are missing after a load.
func (l *loader) checkTables(ctx context.Context) error {
	want := l.job.Counts[l.job.name].Tables
	if l.item.database == nil && !l.item.has("list-tables") {
		return nil
	}
	got, err := l.item.countTables(ctx, l.host)
	if err == nil && got < want && !l.state.isAccepted(l.job.name) {
		return fmt.Errorf("only %d of %d tables came back. %s", got, want, l.job.acceptHint())
	}
	return err
}
