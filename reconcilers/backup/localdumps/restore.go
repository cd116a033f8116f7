package localdumps

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/backup/dumplog"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
)

var databaseName = pattern.Of(`^[A-Za-z_][A-Za-z0-9_-]*$`)

// A restore replaces one database with the dump in a file.
type restore struct {
	host           *host.Host
	server         database.Server
	program        string // as the user has typed it
	database, file string
	out            io.Writer
}

// Restore runs "golem-ENGINE-restore DATABASE FILE".
func Restore(ctx context.Context, h *host.Host, engine string, args []string, out io.Writer) error {
	r := &restore{host: h, program: "golem-" + engine + "-restore", out: out}
	if len(args) != 2 {
		return failf("usage: %s DATABASE FILE", r.program)
	}
	r.database, r.file = args[0], args[1]
	info, err := os.Stat(r.file)
	switch {
	case h.UID != 0:
		return failf("Run this as root.")
	case !databaseName().MatchString(r.database):
		return failf("%s is not the name of a database.", r.database)
	case err != nil || !info.Mode().IsRegular():
		return failf("There is no file %s.", r.file)
	}
	w := port.NewWorld(h, nil)
	defer w.Close()
	r.server = database.DefaultServer(ctx, w, engine)
	if r.server.Err != nil {
		return failf("Nothing was restored: %s. golem apply starts the server and creates the database.", causeOf(r.server.Err))
	}
	if !slices.Contains(r.server.Databases, r.database) {
		return failf("Nothing was restored: found no database %s. golem apply creates it.", r.database)
	}
	lock, err := r.lock(ctx)
	if errors.Is(err, database.ErrBusy) {
		return failf("Nothing was restored: a dump or another restore of %s is running.", r.database)
	} else if err != nil {
		return failf("Nothing was restored: %s.", causeOf(err))
	}
	defer lock.Close()
	return r.run(ctx)
}

func (r *restore) item() string {
	return database.ItemName(r.server.Engine, r.server.Port, r.database)
}

// lock locks the database's dumps, and waits for the swap of a restore that was killed.
func (r *restore) lock(ctx context.Context) (*os.File, error) {
	if err := r.server.CreateDumpsDir(r.database); err != nil {
		return nil, err
	}
	lock, err := database.TryLock(r.server.DumpsDir(r.database))
	if err != nil {
		return nil, err
	}
	r.host.Running = "/run/golem-" + r.item() + ".running"
	if err := r.host.AwaitCommands(ctx, time.Hour); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

func (r *restore) run(ctx context.Context) error {
	staged, err := r.server.Stage(ctx, database.Load{Name: r.database, Dump: r.file, Replace: true, Standalone: true})
	var loaded database.Loaded
	if err == nil {
		loaded, err = staged.Swap(ctx)
	}
	switch {
	case err == nil:
		return r.report(loaded)
	case staged == nil || database.IsUnchanged(err):
		return failf("Nothing was restored: %s. %s is as it was.", causeOf(err), r.database)
	}
	return failf("The restore of %s did not finish: %s. Run it again. If the server has a database %[1]s_before_TIME, that has the earlier data.",
		r.database, causeOf(err))
}

// report prints the outcome. On a host with the module restic, `golem status` then names the objects that are missing.
func (r *restore) report(loaded database.Loaded) (err error) {
	notes := loaded.Notes
	if _, statErr := os.Stat(pending.Program); statErr == nil {
		err = dumplog.Store(stopped.BackupStateDir).Update(func(log *dumplog.Log) { log.Item(r.item()).SetLoaded(loaded, r.server.DataDir) })
		if len(loaded.Missing) > 0 {
			notes = append(notes, dumplog.DescribeNotRestored(r.item(), loaded.Missing))
		}
	} else if len(loaded.Missing) > 0 {
		notes = append(notes, fmt.Sprintf("The rows are restored, but not %s. Mend that in the database.", database.DescribeMissing(loaded.Missing)))
	}
	if loaded.StoppedPgCron {
		notes = append(notes, database.PgCronNote)
	}
	for _, note := range notes {
		fmt.Fprintln(r.out, note)
	}
	switch {
	case loaded.Kept != "":
		return errors.Join(failf("%s is restored. Its earlier data stays on the server, as the database %s: %s.", r.database, loaded.Kept, loaded.KeptWhy), err)
	case loaded.Saved == "":
		fmt.Fprintf(r.out, "%s is restored. It was empty before.\n", r.database)
	default:
		fmt.Fprintf(r.out, "%s is restored. To get its earlier data back, run:\n  %s %[1]s %[3]s\n", r.database, r.program, loaded.Saved)
	}
	return err
}
