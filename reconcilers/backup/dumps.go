package backup

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"

	"golem/internal/pattern"
	"golem/reconcilers/backup/dumplog"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/system/room"
)

// A dumper writes the dumps of a backup to the stage.
type dumper struct {
	host *host.Host
	dirs *dirs
	out  *output
	log  dumplog.Store
}

// dumpItem writes an item's dumps to the stage, and counts its tables.
func (d *dumper) dumpItem(ctx context.Context, c *itemCopy) {
	if c.database == nil && !c.has("dump") {
		return
	}
	d.out.beginf("Dumping %s", c.name)
	before, beforeErr := c.countTables(ctx, d.host)
	size, err := d.writeDumps(ctx, c)
	if err != nil {
		c.addFaultf("The dump of %s failed: %s.", c.name, causeOf(err))
		return
	}
	after, afterErr := c.countTables(ctx, d.host)
	if err := errors.Join(beforeErr, afterErr); err != nil {
		c.addFaultf("The tables of %s cannot be listed: %s.", c.name, causeOf(err))
	}
	c.Counts[c.name] = series.Count{Bytes: size, Tables: min(before, after)} // a migration may have run meanwhile
}

// writeDumps returns the size of the main dump.
func (d *dumper) writeDumps(ctx context.Context, c *itemCopy) (size int64, err error) {
	db := c.database
	if db != nil {
		c.Database = &savedDatabase{Engine: db.server.Engine, Name: db.name}
		if c.Database.Definition, err = db.server.Definition(ctx, db.name); err != nil {
			return 0, err
		}
		if _, err := writeFile(ctx, d.dirs.manifestOf(c.name)+"/"+rolesFile, db.server.DumpRoles); err != nil {
			return 0, err
		}
	}
	for _, part := range dumpParts {
		write := func(ctx context.Context, f *os.File) error { return c.call(ctx, d.host, part, f) }
		if part == "dump" && db != nil && (!c.has(part) || releasedDump().MatchString(c.command(part))) {
			write = func(ctx context.Context, f *os.File) error { return d.dumpDatabase(ctx, c, f) }
		} else if !c.has(part) {
			continue
		}
		if size, err = writeFile(ctx, d.dirs.stagedDump(c.name, part), write); err != nil {
			return 0, err
		}
		c.dumps = append(c.dumps, part)
	}
	return size, nil
}

// releasedDump matches the unedited lines "dump" of golem 1.2's modules. golem's dumper writes the same formats.
var releasedDump = pattern.Of(`^(runuser -u postgres -- env -i PATH=/usr/bin:/bin pg_dump --format=custom --compress=0 --dbname=|` +
	`mariadb-dump --single-transaction --routines --events --hex-blob --comments --max-allowed-packet=1G )[\w-]+$`)

// dumpDatabase gives the item a fault if a table changed under each attempt, unless a person has accepted that table.
func (d *dumper) dumpDatabase(ctx context.Context, c *itemCopy, to *os.File) error {
	log, err := d.log.Read()
	if err != nil {
		d.out.warnf("no table counts as accepted: %s.", causeOf(err))
	}
	accepted := log.Item(c.name).AcceptedTables
	dumped, err := c.database.server.Dump(ctx, database.Dump{Name: c.database.name, Accepted: accepted}, to)
	if err != nil {
		return err
	}
	fault, warnings := dumped.Describe(c.name, accepted)
	for _, warning := range warnings {
		d.out.warnf("%s", warning)
	}
	if fault != "" {
		c.addFaultf("%s Back up at a quieter time. If no restore needs those rows, run \"golem-restic accept %s\".", fault, c.name)
	}
	changed := slices.DeleteFunc(dumped.Changed, func(table string) bool { return slices.Contains(accepted, table) })
	if !slices.Equal(changed, log.Item(c.name).Changed) {
		if err := d.log.Update(func(log *dumplog.Log) { log.Item(c.name).Changed = changed }); err != nil {
			c.addFaultf("The changed tables of %s cannot be recorded: %s.", c.name, causeOf(err))
		}
	}
	return nil
}

// writeFile creates a file, and returns its size. It cancels write before the disk is full. After an error it removes the file.
func writeFile(ctx context.Context, file string, write func(context.Context, *os.File) error) (int64, error) {
	dir := path.Dir(file)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return 0, err
	}
	f, err := os.Create(file)
	if err != nil {
		return 0, err
	}
	err = room.MarginFor(dir).Watch(ctx, dir, func(ctx context.Context) error { return write(ctx, f) })
	info, statErr := f.Stat()
	if err := errors.Join(err, statErr, f.Close()); err != nil {
		return 0, errors.Join(err, os.Remove(file))
	}
	return info.Size(), nil
}
