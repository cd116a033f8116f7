package checkpoint

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/port"
)

// The catalog is the directory host.Host.Checkpoints. It has these files, and a directory for each checkpoint.
const (
	counterFile  = "counter"
	pendingFile  = "pending.json"
	manifestFile = "checkpoint.json" // in a checkpoint's directory
)

// CatalogSuffix and the path of a journal make the path of its catalog.
const CatalogSuffix = ".golem-checkpoints"

// idPrefix tells the id of a checkpoint from that of a backup in the journal.
const idPrefix = "c"

// A Store has the checkpoints of one journal. Only the holder of the journal's lock may change it.
// The methods that only list and delete need no Services and Databases.
type Store struct {
	Host      *host.Host
	Services  Services
	Databases Databases

	world *port.World // has the journal's records; nil in a store that only lists and deletes
}

// NewStore returns a store that can take and restore checkpoints.
func NewStore(w *port.World, services Services, databases Databases) Store {
	return Store{Host: w.Host, Services: services, Databases: databases, world: w}
}

// IsID reports whether a text has the form of a checkpoint's id, like "c7".
func IsID(text string) bool { return numberOf(text) > 0 }

func numberOf(id string) int {
	digits, hasPrefix := strings.CutPrefix(id, idPrefix)
	number, err := strconv.Atoi(digits)
	if err != nil || !hasPrefix {
		return 0
	}
	return number
}

func (s Store) catalog() string { return s.Host.Checkpoints }

// real returns a path of the host for package os.
func (s Store) real(file string) string { return path.Join(s.Host.Root, file) }

// List returns the whole checkpoints, oldest first.
func (s Store) List() ([]*Checkpoint, error) {
	all, err := s.listAll()
	return slices.DeleteFunc(all, func(c *Checkpoint) bool { return !c.IsWhole }), err
}

func (s Store) listAll() (all []*Checkpoint, _ error) {
	if s.catalog() == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(s.real(s.catalog()))
	if host.NoDir(err) {
		return nil, nil
	}
	for _, e := range entries {
		if !IsID(e.Name()) {
			continue
		}
		c := &Checkpoint{ID: e.Name()} // a kill may have come before its manifest
		if err := s.read(path.Join(e.Name(), manifestFile), c); err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *Checkpoint) int { return cmp.Compare(numberOf(a.ID), numberOf(b.ID)) })
	return all, err
}

// read decodes a file of the catalog. A missing file leaves value as it is.
func (s Store) read(name string, value any) error {
	file := path.Join(s.catalog(), name)
	text, err := os.ReadFile(s.real(file))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, value)
	}
	return host.Wrap(err, "read", file)
}

// write replaces a file of the catalog durably.
func (s Store) write(name string, value any) error {
	file := path.Join(s.catalog(), name)
	if err := cmp.Or(s.Host.MayChange("write", file), s.ensureDir(s.catalog()), s.ensureDir(path.Dir(file))); err != nil {
		return err
	}
	err := host.ReplaceFile(s.real(file), ".new-*", func(f *os.File) error { return errors.Join(json.NewEncoder(f).Encode(value), f.Sync()) })
	if err == nil {
		err = host.SyncDir(s.real(path.Dir(file)))
	}
	return host.Wrap(err, "write", file)
}

// ensureDir durably creates a missing directory that only golem's user can enter.
func (s Store) ensureDir(dir string) error {
	opened, err := files.PrivateDir(s.Host, dir)
	if err != nil {
		return err
	}
	return errors.Join(opened.Close(), host.SyncDir(s.real(path.Dir(dir))))
}

func (s Store) save(c *Checkpoint) error { return s.write(path.Join(c.ID, manifestFile), c) }

// create gives a new checkpoint an id that no other has had, and creates its directories. The manifest comes first, so that
// a recovery finds them.
func (s Store) create(c *Checkpoint) error {
	var last int
	if err := s.read(counterFile, &last); err != nil {
		return err
	}
	if err := s.write(counterFile, last+1); err != nil {
		return err
	}
	c.ID = idPrefix + strconv.Itoa(last+1)
	if err := s.save(c); err != nil {
		return err
	}
	for i, p := range c.Parts {
		if err := s.ensurePlace(p.Home, c); err != nil {
			return err
		}
		if p.Database == "" {
			continue
		}
		if err := s.ensureDir(copyOf(c, i)); err != nil {
			return err
		}
	}
	return nil
}

// ensurePlace creates a checkpoint's directory in a part's Home or Work.
func (s Store) ensurePlace(place string, c *Checkpoint) error {
	if err := s.ensureDir(place); err != nil {
		return err
	}
	return s.ensureDir(path.Join(place, c.ID))
}

// sync writes all file systems that have copies of a checkpoint to their disks.
func (s Store) sync(c *Checkpoint) error {
	for _, place := range placesOf(c) {
		dir, err := files.OpenDir(s.Host, place)
		if host.NoDir(err) {
			continue // only a move creates a part's Work
		}
		if err == nil {
			err = errors.Join(linux.Syncfs(int(dir.Fd())), dir.Close())
		}
		if err != nil {
			return host.Wrap(err, "sync", place)
		}
	}
	return nil
}

func placesOf(c *Checkpoint) (all []string) {
	for _, p := range c.Parts {
		all = append(all, p.Home, p.Work)
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// Delete deletes a checkpoint for good.
func (s Store) Delete(c *Checkpoint) error {
	manifest := path.Join(s.catalog(), c.ID, manifestFile)
	if err := s.Host.MayChange("remove", manifest); err != nil {
		return err
	}
	// A rename needs no room, and a recovery finishes the work.
	if c.IsWhole {
		if err := errors.Join(os.Rename(s.real(manifest), s.real(manifest+deletingSuffix)), host.SyncDir(s.real(path.Dir(manifest)))); err != nil {
			return fmt.Errorf("delete the checkpoint %s: %w", c.ID, err)
		}
	} else if err := s.read(path.Join(c.ID, manifestFile+deletingSuffix), c); err != nil {
		return err
	}
	for _, place := range placesOf(c) {
		if err := s.clearPlace(place, c); err != nil {
			return err
		}
	}
	return files.RemoveAll(s.Host, path.Join(s.catalog(), c.ID))
}

const deletingSuffix = ".deleting"

// clearPlace deletes a checkpoint's directory on another file system than the catalog's, and then the place if it is empty.
func (s Store) clearPlace(place string, c *Checkpoint) error {
	if place == s.catalog() {
		return nil
	}
	if err := files.RemoveAll(s.Host, path.Join(place, c.ID)); err != nil {
		return err
	}
	if names, err := s.Host.ReadDir(place); err != nil || len(names) > 0 {
		return nil // the place is gone, or has other checkpoints
	}
	return files.RemoveAll(s.Host, place)
}

// Rename gives the checkpoints of a scroll its new name.
func (s Store) Rename(old, name string) error {
	all, err := s.List()
	for _, c := range all {
		if c.Scroll == old {
			c.Scroll = name
			err = errors.Join(err, s.save(c))
		}
	}
	return err
}
