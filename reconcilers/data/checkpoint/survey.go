package checkpoint

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/room"
	"golem/reconcilers/undo/changeset"
)

// Survey finds and measures a glyph's data, and changes nothing. The result is a checkpoint that Take can fill.
// The error is a *port.UnavailableError if a database server does not answer.
func (s Store) Survey(ctx context.Context, set port.DataSet) (*Checkpoint, error) {
	if s.catalog() == "" {
		return nil, fmt.Errorf("the journal lies outside %s, so there is no place for a checkpoint", s.Host.Root)
	}
	l, err := s.newLocator(set.Mounts)
	if err != nil {
		return nil, err
	}
	c := &Checkpoint{Key: set.Key, Services: set.Services, Mounts: set.Mounts}
	except := slices.Clone(set.Declared)
	for _, item := range set.Except {
		// The excluded path may itself be a link, which then stays.
		dir, err := l.resolve(path.Dir(item.Path))
		if err != nil {
			return nil, err
		}
		except, c.Stays = append(except, path.Join(dir, path.Base(item.Path))), append(c.Stays, item.Name)
	}
	for _, item := range set.Items {
		if err := l.addItem(ctx, c, item, except); err != nil {
			return nil, err
		}
	}
	dropNestedParts(c)
	c.Stays = slices.DeleteFunc(append(c.Stays, set.Outside...), func(name string) bool {
		return slices.ContainsFunc(c.Parts, func(p Part) bool { return p.Path == name })
	})
	return c, nil
}

// HasData reports whether the paths of a set, which has no databases, hold any bytes of an application. It is true if the survey
// fails, so that the checkpoint reports the cause.
func HasData(ctx context.Context, w *port.World, set port.DataSet) bool {
	c, err := NewStore(w, nil, nil).Survey(ctx, set)
	return err != nil || slices.ContainsFunc(c.Parts, func(p Part) bool { return p.Bytes > 0 })
}

func (l locator) addItem(ctx context.Context, c *Checkpoint, item port.DataItem, except []string) (err error) {
	p := Part{DataItem: item}
	if item.Database != "" {
		l.place(&p)
		if p.Bytes, err = l.Databases.Size(ctx, item.Database); err != nil {
			return &port.UnavailableError{Err: err}
		}
		c.Parts = append(c.Parts, p)
		return nil
	}
	if p.Path, err = l.resolve(item.Path); err != nil {
		return err
	}
	isDir := l.stat(p.Path).IsDir()
	if l.isTop(p.Path) && !isDir {
		return fmt.Errorf("%s is a mount point, which golem cannot replace: name the mounted file instead", p.Path)
	}
	p.Except = slices.DeleteFunc(slices.Clone(except), func(file string) bool { return !host.Beneath(file, p.Path) })
	if l.isTop(p.Path) {
		p.Except = append(p.Except, path.Join(p.Path, PlaceName), path.Join(p.Path, "lost+found"))
	}
	claimed, err := l.claimsBeneath(ctx, &p)
	if err != nil {
		return err
	}
	l.leaveOut(&p, claimed, func(string) bool { return false })
	parts := []Part{p}
	for _, suffix := range files.JournalSuffixes {
		if !isDir {
			parts = append(parts, Part{DataItem: port.DataItem{Path: p.Path + suffix}})
		}
	}
	for _, p := range parts {
		l.place(&p)
		mounted, err := l.measure(ctx, &p)
		if err != nil {
			return err
		}
		c.Parts, c.Stays = append(c.Parts, p), append(c.Stays, mounted...)
	}
	return nil
}

// measure sets the size of a part's present files. It leaves out the file systems that are mounted inside, and returns them.
func (l locator) measure(ctx context.Context, p *Part) (mounted []string, err error) {
	p.Bytes = absent
	var device uint64
	isExcepted, root := skipperOf(p.Except), strings.TrimSuffix(l.real("/"), "/")
	skips := func(file string) bool {
		if isExcepted(file) {
			return true
		}
		isMount := file != p.Path && l.mounts.Has(root+file)
		if isMount {
			mounted = append(mounted, file)
		}
		return isMount
	}
	err = files.Walker{Skips: skips, Visit: func(e files.Entry) error {
		if e.Path == p.Path {
			p.Bytes, device = 0, uint64(e.Stat.Dev)
		}
		if e.IsDir() && uint64(e.Stat.Dev) != device { // a subvolume
			mounted = append(mounted, e.Path)
			return fs.SkipDir
		}
		p.Bytes += e.Allocated()
		return ctx.Err()
	}}.Walk(l.Host, p.Path)
	p.Except = slices.Concat(p.Except, mounted)
	return mounted, err
}

// dropNestedParts removes each part whose data another part has, too.
func dropNestedParts(c *Checkpoint) {
	var kept []Part
	for i, p := range c.Parts {
		isRepeated := slices.ContainsFunc(c.Parts[:i], func(other Part) bool { return other.Path == p.Path && other.Database == p.Database })
		isNested := slices.ContainsFunc(c.Parts, func(other Part) bool {
			return other.Path != "" && host.Beneath(p.Path, other.Path) && !changeset.Within(p.Path, other.Except...)
		})
		if !isRepeated && !isNested {
			kept = append(kept, p)
		}
	}
	c.Parts = kept
}

// A demand has the bytes that some work writes, by directory.
type demand map[string]int64

// add counts a copy of a part. A dump is compressed and has no indexes; the dumper watches the disk for the rest.
func (d demand) add(dir string, p Part) {
	if p.Database != "" {
		p.Bytes /= 4
	}
	d[dir] += max(0, p.Bytes)
}

// CheckRoomFor fails if the disks lack room for the copies of some surveyed checkpoints.
func (s Store) CheckRoomFor(all ...*Checkpoint) error { return s.checkRoom(demandOf(all...)) }

func demandOf(all ...*Checkpoint) demand {
	needed := demand{}
	for _, c := range all {
		for _, p := range c.Parts {
			needed.add(p.Home, p)
		}
	}
	return needed
}

func (s Store) checkRoom(d demand) error {
	for _, dir := range slices.Sorted(maps.Keys(d)) {
		if err := room.MarginFor(s.real(dir)).Check(s.real(dir), d[dir]); err != nil {
			return err
		}
	}
	return nil
}

// RunningOf returns those of some names of services that run.
func (s Store) RunningOf(ctx context.Context, names []string) ([]string, error) {
	all := []string{}
	for _, name := range names {
		running, err := s.Services.Running(ctx, []string{name})
		if err != nil {
			return nil, err
		}
		if strings.HasPrefix(name, ProjectPrefix) && len(running) > 0 {
			running = []string{name}
		}
		all = lists.AppendMissing(all, running)
	}
	return all, nil
}
