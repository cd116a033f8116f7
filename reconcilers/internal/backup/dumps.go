package backup

import (
	"context"
	"errors"
	"os"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/series"
)

// A dumper writes the dumps of a backup to the stage.
type dumper struct {
	host *host.Host
	dirs *dirs
	out  *output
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
		if _, err := writeFile(d.dirs.manifestOf(c.name)+"/"+rolesFile, func(f *os.File) error { return db.server.DumpRoles(ctx, f) }); err != nil {
			return 0, err
		}
	}
	for _, part := range dumpParts {
		switch {
		case c.has(part):
			size, err = writeFile(d.dirs.stagedDump(c.name, part), func(f *os.File) error { return c.call(ctx, d.host, part, f) })
		case part == "dump":
			size, err = writeFile(d.dirs.stagedDump(c.name, part), func(f *os.File) error { return db.server.Dump(ctx, db.name, f) })
		default:
			continue
		}
		if err != nil {
			return 0, err
		}
		c.dumps = append(c.dumps, part)
	}
	return size, nil
}

// writeFile creates a file, and returns its size. After an error it removes the file, which may have filled the disk.
func writeFile(file string, write func(*os.File) error) (int64, error) {
	if err := os.MkdirAll(path.Dir(file), 0o700); err != nil {
		return 0, err
	}
	f, err := os.Create(file)
	if err != nil {
		return 0, err
	}
	err = write(f)
	info, statErr := f.Stat()
	if err := errors.Join(err, statErr, f.Close()); err != nil {
		return 0, errors.Join(err, os.Remove(file))
	}
	return info.Size(), nil
}
