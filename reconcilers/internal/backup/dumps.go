package backup

import (
	"context"
	"errors"
	"maps"
	"os"
	"path"
	"slices"

	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/internal/kinds/databases"
)

// findDatabases adds an item for each database of the host, except for ignored ones that no scroll declares.
func (b *backup) findDatabases(ctx context.Context) {
	b.servers = databases.Servers(ctx, b.world)
	for _, s := range b.servers {
		for _, name := range b.databasesOf(s) {
			if !slices.Contains(b.settings.ignore, "database:"+name) || b.declared.glyphOf(s.Keys(name)...) != nil {
				b.items.addDatabase(database{s, name})
			}
		}
	}
	for name, last := range b.baselines {
		if b.items[name] == nil && b.declared.glyphOf(last.Keys...) != nil {
			b.items[name] = &item{name: name} // a declared database is gone; compareWithBaselines reports that
		}
	}
}

// databasesOf lists a server's databases. Of a server that does not answer, it lists the declared ones and those of the last
// backup, whose dumps then fail. If there are none, the server is not in use, and the search names its directory.
func (b *backup) databasesOf(s databases.Server) (names []string) {
	if s.Err == nil {
		return s.Databases
	}
	keys := slices.Collect(maps.Keys(b.declared.glyphs))
	for name, last := range b.baselines {
		if !b.isAccepted(name) {
			keys = append(keys, last.Keys...)
		}
	}
	for _, key := range keys {
		if key.Kind() == "database" && slices.Contains(s.Keys(key.Parts()[0]), key) {
			names = append(names, key.Parts()[0])
		}
	}
	return names
}

func stagedDump(item, part string) string { return stageDir + "/" + item + "." + part }

// dumpItem writes an item's dumps to the stage, and counts its tables.
func (b *backup) dumpItem(ctx context.Context, c *itemCopy) {
	if c.database == nil && !c.has("dump") {
		return
	}
	b.out.beginf("Dumping %s", c.name)
	before, beforeErr := b.countTables(ctx, c.item)
	size, err := b.writeDumps(ctx, c)
	if err != nil {
		c.addFaultf("The dump of %s failed: %s.", c.name, causeOf(err))
		return
	}
	after, afterErr := b.countTables(ctx, c.item)
	if err := errors.Join(beforeErr, afterErr); err != nil {
		c.addFaultf("The tables of %s cannot be listed: %s.", c.name, causeOf(err))
	}
	c.Counts[c.name] = series.Count{Bytes: size, Tables: min(before, after)} // a migration may have run meanwhile
}

// writeDumps returns the size of the main dump.
func (b *backup) writeDumps(ctx context.Context, c *itemCopy) (size int64, err error) {
	db := c.database
	if db != nil {
		c.Database = &savedDatabase{Engine: db.server.Engine, Name: db.name}
		if c.Database.Definition, err = db.server.Definition(ctx, db.name); err != nil {
			return 0, err
		}
		if _, err := writeFile(manifestDir(c.name)+"/"+rolesFile, func(f *os.File) error { return db.server.DumpRoles(ctx, f) }); err != nil {
			return 0, err
		}
	}
	for _, part := range dumpParts {
		switch {
		case c.has(part):
			size, err = writeFile(stagedDump(c.name, part), func(f *os.File) error { return b.call(ctx, c.item, part, f) })
		case part == "dump":
			size, err = writeFile(stagedDump(c.name, part), func(f *os.File) error { return db.server.Dump(ctx, db.name, f) })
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
