package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The files of a database in a checkpoint.
const (
	checkpointDump       = "dump"
	checkpointDefinition = "definition.json"
)

// Checkpoints implements checkpoint.Databases for the servers of this host.
type Checkpoints struct{ World *port.World }

// find returns the server and the name of a database. The name is "" if no server has it. It fails if a server that may
// have it does not answer.
func (c Checkpoints) find(ctx context.Context, key scrolls.Key) (_ Server, name string, err error) {
	parts, engine := key.Parts(), postgresql
	if len(parts) > 1 {
		engine = parts[1]
	}
	if engines[engine] == nil {
		return Server{}, "", nil
	}
	for _, s := range serversOf(ctx, c.World, engine) {
		switch isNamed := slices.Contains(s.Keys(parts[0]), key); {
		case isNamed && s.Err != nil:
			err = s.Err
		case isNamed && slices.Contains(s.Databases, parts[0]):
			return s, parts[0], nil
		}
	}
	return Server{}, "", err
}

func (c Checkpoints) mustFind(ctx context.Context, key scrolls.Key) (Server, string, error) {
	s, name, err := c.find(ctx, key)
	if err == nil && name == "" {
		err = fmt.Errorf("there is no %s on this host", key)
	}
	return s, name, err
}

// Size implements checkpoint.Databases. It returns the room that the database takes on its server.
func (c Checkpoints) Size(ctx context.Context, key scrolls.Key) (size int64, err error) {
	s, name, err := c.find(ctx, key)
	if err != nil || name == "" {
		return -1, err
	}
	switch client := s.client.(type) {
	case *postgresClient:
		err = client.query(ctx, client.adminDatabase, "SELECT pg_database_size("+quoteText(name)+")", &size)
	case *mariaClient:
		err = client.queryJSON(ctx, "SELECT IFNULL(SUM(DATA_LENGTH + INDEX_LENGTH), 0) FROM information_schema.TABLES WHERE TABLE_SCHEMA = "+quoteMariaText(name), &size)
	}
	return size, inOneLine(failed(err, "measure the database %s", name))
}

// Dump implements checkpoint.Databases.
func (c Checkpoints) Dump(ctx context.Context, key scrolls.Key, dir string) (notes []string, err error) {
	s, name, err := c.mustFind(ctx, key)
	if err != nil {
		return nil, err
	}
	var dumped Dumped
	err = writeWhole(filepath.Join(dir, checkpointDump), func(f *os.File) (err error) {
		dumped, err = s.Dump(ctx, Dump{Name: name, Compress: true}, f)
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(dumped.Changed) > 0 {
		return nil, fmt.Errorf("dump the database %s: a program keeps truncating, rewriting or renaming %s", name, named("table", dumped.Changed))
	}
	_, notes = dumped.Describe(string(key), nil)
	return notes, s.saveDefinition(ctx, name, dir)
}

// saveDefinition keeps the file of an earlier attempt, which may have swapped the database since.
func (s Server) saveDefinition(ctx context.Context, name, dir string) error {
	file := filepath.Join(dir, checkpointDefinition)
	if _, err := os.Lstat(file); err == nil {
		return nil
	}
	definition, err := s.Definition(ctx, name)
	if err != nil {
		return err
	}
	return writeWhole(file, func(f *os.File) error { _, err := f.Write(definition); return err })
}

// request returns the server of a database, and the request that loads its checkpoint.
func (c Checkpoints) request(ctx context.Context, key scrolls.Key, dir string) (Server, Load, error) {
	s, name, err := c.mustFind(ctx, key)
	if err != nil {
		return s, Load{}, err
	}
	definition, err := os.ReadFile(filepath.Join(dir, checkpointDefinition))
	load := Load{Name: name, Dump: filepath.Join(dir, checkpointDump), Definition: json.RawMessage(definition), Replace: true}
	if _, missing := os.Lstat(load.Dump); missing != nil {
		err = fmt.Errorf("the checkpoint has no dump of %s: %w", key, missing)
	}
	return s, load, err
}

// Stage implements checkpoint.Databases.
func (c Checkpoints) Stage(ctx context.Context, key scrolls.Key, dir string) error {
	s, load, err := c.request(ctx, key, dir)
	if err == nil {
		_, err = s.Stage(ctx, load)
	}
	return failed(err, "load the checkpoint of %s", key)
}

// Discard implements checkpoint.Databases.
func (c Checkpoints) Discard(ctx context.Context, key scrolls.Key, dir string) error {
	s, name, err := c.find(ctx, key)
	if err != nil || name == "" {
		return err
	}
	if err := unlessMissing(os.Remove(filepath.Join(dir, checkpointDump+ProgressSuffix))); err != nil {
		return err
	}
	return inOneLine(s.client.dropScratch(ctx, scratchNameOf(name)))
}

// Swap implements checkpoint.Databases.
func (c Checkpoints) Swap(ctx context.Context, key scrolls.Key, dir, keepIn string) (notes []string, err error) {
	s, load, err := c.request(ctx, key, dir)
	if err != nil {
		return nil, err
	}
	lock, err := Lock(ctx, s.w.Host, s.DumpsDir(load.Name)) // a module's nightly dump must not see the swap
	if unlessMissing(err) != nil {
		return nil, err
	}
	defer lock.Close()
	if err := s.saveDefinition(ctx, load.Name, keepIn); err != nil {
		return nil, err
	}
	load.Resume, load.AsideDir = true, keepIn
	staged, err := s.Stage(ctx, load)
	if err != nil {
		return nil, err
	}
	if !staged.load.HadData && !staged.isSwapped { // the swap saves no dump of an empty database
		if _, err := c.Dump(ctx, key, keepIn); err != nil {
			return nil, err
		}
	}
	loaded, err := staged.Swap(ctx)
	if IsUnchanged(err) {
		return nil, fmt.Errorf("restore %s: %w; %w", key, err, checkpoint.ErrUnchanged)
	}
	if err != nil {
		return nil, failed(err, "restore %s", key)
	}
	return describeSwap(key, loaded), keepSavedDump(keepIn)
}

// keepSavedDump gives the dump of the earlier data the name of a checkpoint's dump, and makes it golem's.
func keepSavedDump(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if isSaved, _ := filepath.Match(savedPrefix+"*", e.Name()); isSaved && slices.Contains([]string{".dump", ".gz"}, filepath.Ext(e.Name())) {
			saved := filepath.Join(dir, e.Name())
			return errors.Join(os.Lchown(saved, os.Geteuid(), os.Getegid()), os.Rename(saved, filepath.Join(dir, checkpointDump)), host.SyncDir(dir))
		}
	}
	return err
}

func describeSwap(key scrolls.Key, loaded Loaded) []string {
	notes := loaded.Notes
	if len(loaded.Missing) > 0 {
		notes = append(notes, fmt.Sprintf("The rows of %s are restored, but not %s. Mend that in the database.", key, DescribeMissing(loaded.Missing)))
	}
	if loaded.Kept != "" {
		notes = append(notes, loaded.DescribeEarlierData(string(key)))
	}
	if loaded.StoppedPgCron {
		notes = append(notes, PgCronNote)
	}
	return notes
}
