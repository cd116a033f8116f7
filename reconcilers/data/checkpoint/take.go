package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"path"

	"golem/reconcilers/data/files"
	"golem/reconcilers/host/selinux"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
)

// Take fills a checkpoint from Survey. If that has files, it stops the services, and leaves them stopped for StartStopped, also
// after an error. It returns sentences about killed services, and about the limits of the dumps.
func (s Store) Take(ctx context.Context, c *Checkpoint) (notes []string, err error) {
	if err := s.CheckRoomFor(c); err != nil {
		return nil, err
	}
	if notes, err = s.fill(ctx, c); err == nil {
		c.IsWhole = true
		err = s.save(c)
	}
	if err != nil && c.ID != "" {
		c.IsWhole = false
		err = errors.Join(err, s.Delete(c))
	}
	return notes, err
}

func (s Store) fill(ctx context.Context, c *Checkpoint) (notes []string, err error) {
	if err := s.create(c); err != nil {
		return nil, err
	}
	if c.HasFiles() {
		if notes, err = s.stop(ctx, &pending{}, c.Services); err != nil {
			return nil, err
		}
	}
	before, err := s.stampOf(ctx, c)
	if err != nil {
		return nil, err
	}
	for i := range c.Parts {
		more, err := s.copyPart(ctx, c, i)
		if err != nil {
			return nil, err
		}
		notes = append(notes, more...)
	}
	if err := s.checkUnchanged(ctx, c, before); err != nil {
		return nil, err
	}
	return notes, s.sync(c)
}

func (s Store) copyPart(ctx context.Context, c *Checkpoint, i int) (notes []string, err error) {
	p := &c.Parts[i]
	if p.Name != "" {
		defer s.Host.Doing(fmt.Sprintf("copying %s to a checkpoint", port.DescribeData([]port.SizedData{{Name: p.Name, Bytes: p.Bytes}})))()
	}
	if p.Database != "" && p.Bytes == absent {
		return nil, fmt.Errorf("there is no %s on this host yet: declare it above the command", p.Database)
	}
	if p.Database != "" {
		return s.Databases.Dump(ctx, p.Database, s.real(copyOf(c, i)))
	}
	if err := s.copyTree(ctx, p.Path, copyOf(c, i), files.Copier{Skips: skipperOf(p.Except), OmitsIfEmpty: memberOf(p.Dirs)}); err != nil {
		return nil, err
	}
	selinux.Note(s.Host, selinux.SaveLabels(s.Host, copyOf(c, i)))
	p.Bytes, err = s.sizeOf(copyOf(c, i)) // the stop may have changed the data, or deleted SQLite's journal
	return nil, err
}

// copyTree copies a path, if it exists, to one of golem's directories. It stops before the disk is full.
func (s Store) copyTree(ctx context.Context, from, to string, copier files.Copier) error {
	if err := errors.Join(s.Host.MayChange("copy", to), files.RemoveAll(s.Host, to)); err != nil {
		return err
	}
	if exists, err := s.exists(from); err != nil || !exists {
		return err
	}
	dir := s.real(path.Dir(to))
	return s.withOwn(to, func(target files.Entry) error {
		return files.With(s.Host, from, func(source files.Entry) error {
			return room.MarginFor(dir).Watch(ctx, dir, func(ctx context.Context) error { return copier.Copy(ctx, source, target) })
		})
	})
}

// withOwn is files.With for a path in one of golem's directories. It fails if somebody has put another directory there.
func (s Store) withOwn(file string, use func(files.Entry) error) error {
	dir, err := files.PrivateDir(s.Host, path.Dir(file))
	if err != nil {
		return err
	}
	defer dir.Close()
	e, err := files.At(int(dir.Fd()), file)
	if err != nil {
		return err
	}
	return use(e)
}

func (s Store) exists(file string) (exists bool, err error) {
	err = files.Walker{Visit: func(files.Entry) error { return errFound }}.Walk(s.Host, file)
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

var errFound = errors.New("found")

// sizeOf returns the bytes of a copy, or absent.
func (s Store) sizeOf(top string) (size int64, err error) {
	size = absent
	err = files.Walker{Visit: func(e files.Entry) error {
		size = max(size, 0) + e.Allocated()
		return nil
	}}.Walk(s.Host, top)
	return size, err
}
