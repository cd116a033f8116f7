package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/kinds/databases"
)

// load loads the job's dump, if it has fetched one, and counts the tables.
func (r *restore) load(ctx context.Context) error {
	j := r.job
	if !exists(j.pathOf("dump")) || j.has(loadedFile) {
		return nil
	}
	r.out.beginf("Loading the dump of %s", j.name)
	isRepeated := j.has(loadingFile)
	err := j.save(loadingFile)
	if err == nil {
		err = r.loadDump(ctx, isRepeated)
	}
	if err == nil {
		err = r.checkTables(ctx)
	}
	if err != nil {
		return errors.Join(failf("The dump of %s did not load: %s.", j.name, causeOf(err)), r.dropDownloads(j))
	}
	return j.save(loadedFile)
}

func (r *restore) loadDump(ctx context.Context, isRepeated bool) error {
	j, db := r.job, r.item.database
	if db == nil {
		if err := r.dumpAside(ctx); err != nil {
			return err
		}
		r.out.clear()
		for _, part := range j.dumps {
			if err := r.call(ctx, r.item, "load"+part[len("dump"):], r.out.file, j.pathOf(part)); err != nil {
				return err
			}
		}
		return nil
	}
	load := databases.Load{Name: db.name, Dump: j.pathOf("dump"), Replace: j.mode() == replaceMode, Resume: isRepeated}
	if j.Database != nil {
		load.Roles, load.Definition = j.pathOf(rolesFile), j.Database.Definition
	} else if slices.Contains(j.dumps, "dump-roles") {
		load.Roles = j.pathOf("dump-roles")
	}
	if g := r.declared.glyphOf(db.keys()...); g != nil {
		load.Declared = g.Attrs
	}
	aside, err := db.server.Load(ctx, load)
	if aside != "" {
		r.out.sayf("%s", aside)
	}
	return err
}

// dumpAside saves the present data before an item's own command loads over it. A failing dump does not stop the restore,
// since damage may be the reason for it; a full disk does.
func (r *restore) dumpAside(ctx context.Context) error {
	file := "/var/backups/golem-restic/" + r.job.name + asideInfix + timestamp()
	if r.job.mode() == mergeMode || !r.item.has("dump") {
		return nil
	}
	_, err := writeFile(file, func(f *os.File) error { return errors.Join(r.call(ctx, r.item, "dump", f), f.Sync()) })
	switch {
	case err == nil:
		r.out.sayf("A dump of the earlier data is in %s.", file)
	case restic.MayBeFull(err), ctx.Err() != nil:
		return err
	default:
		r.out.sayf("The earlier data of %s cannot be dumped: %s.", r.job.name, causeOf(err))
	}
	return nil
}

// checkTables fails if tables are missing after a load.
func (r *restore) checkTables(ctx context.Context) error {
	want := r.job.Counts[r.job.name].Tables
	if r.item.database == nil && !r.item.has("list-tables") {
		return nil
	}
	got, err := r.countTables(ctx, r.item)
	if err == nil && got < want && !r.isAccepted(r.job.name) {
		return fmt.Errorf("only %d of %d tables came back. %s", got, want, r.acceptHint())
	}
	return err
}
