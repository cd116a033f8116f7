package recursive

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
)

// maxPath is the longest path that the kernel opens in one call, with some room.
const maxPath = 4000

// A visit is one path that the walk found, with its status.
type visit struct {
	path string
	status
	claims claims
	// parent identifies the directory that contains the path.
	parent inode
}

// walk computes the change to every path beneath root. If want sets nothing, the values from before golem are restored.
func (t *turn) walk(root string, want spec) error {
	top, err := openObject(t.w, root)
	if top == nil {
		return err
	}
	top.close()
	if top.typ != directory {
		return nil
	}
	if want != nothingSet() && !t.w.Host.KeepsModes(root) {
		t.tally.keepsNoModes = true
		return nil
	}
	t.want, t.linked = want, map[inode][]visit{}
	var above inherited
	if t.glyph != nil {
		above = t.checkoutAt(root)
	}
	if err := t.walkDir(root, top.dev, above); err != nil {
		return err
	}
	return t.decideLinked()
}

func (t *turn) walkDir(dir string, dev uint64, above inherited) error {
	type subdir struct {
		path  string
		above inherited
	}
	var subdirs []subdir
	err := t.eachName(dir, func(v visit) error {
		switch {
		case v.mount || (v.typ == directory && v.dev != dev):
			t.leave(v.path, &t.tally.mounts)
			return nil
		case v.typ == device:
			t.leave(v.path, &t.tally.devices)
			return nil
		case len(v.path) > maxPath:
			t.leave(v.path, &t.tally.tooDeep)
			return nil
		}
		var below inherited
		v.claims, below = t.claimsAt(v.path, v.typ, above)
		if v.typ == directory && v.path != t.root {
			subdirs = append(subdirs, subdir{v.path, below})
		}
		if v.links > 1 {
			t.linked[v.inode] = append(t.linked[v.inode], v)
			return nil
		}
		return t.decide(v)
	})
	for i := 0; err == nil && i < len(subdirs); i++ {
		err = t.walkDir(subdirs[i].path, dev, subdirs[i].above)
	}
	return err
}

// eachName calls do for each entry of a directory, sorted by name. It skips entries that are deleted meanwhile.
func (t *turn) eachName(dir string, do func(visit) error) error {
	fd, err := t.w.Host.OpenDir(dir)
	if host.NoDir(err) {
		return nil
	}
	if err != nil {
		return host.Wrap(err, "open", dir)
	}
	f := os.NewFile(uintptr(fd), dir)
	defer f.Close()
	parent, err := statusOf(fd, "")
	if err != nil {
		return host.Wrap(err, "look at", dir)
	}
	names, err := f.Readdirnames(-1)
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return host.Wrap(err, "list", dir)
	}
	slices.Sort(names)
	for _, name := range names {
		if err := t.ctx.Err(); err != nil {
			return err
		}
		v := visit{path: dir + "/" + name, parent: parent.inode}
		v.status, err = statusOf(fd, name)
		switch {
		case errors.Is(err, unix.ENOENT) || strings.HasPrefix(name, replace.TempPrefix):
		case err != nil:
			return host.Wrap(err, "look at", v.path)
		default:
			if err := do(v); err != nil {
				return err
			}
		}
	}
	return nil
}

// decideLinked handles the files with several hard links after the walk. It skips files that also have a link outside
// the directory.
func (t *turn) decideLinked() error {
	files := slices.SortedFunc(maps.Values(t.linked), func(a, b []visit) int { return strings.Compare(a[0].path, b[0].path) })
	for _, names := range files {
		var all claims
		for _, v := range names {
			all.add(v.claims)
		}
		isInside := hasAllNames(names)
		for _, v := range names {
			v.claims = all
			if !isInside {
				t.leave(v.path, &t.tally.elsewhere)
			} else if err := t.decide(v); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasAllNames reports whether the visits cover all hard links of a file. A rename during the walk can make one link
// appear twice. That shows as a changed ctime or, if its directory was renamed, as the same parent inode and name.
func hasAllNames(names []visit) bool {
	type name struct {
		parent inode
		base   string
	}
	distinct := map[name]bool{}
	for _, v := range names {
		if v.changed != names[0].changed || v.dev != names[0].dev {
			return false
		}
		_, base := host.Split(v.path)
		distinct[name{v.parent, base}] = true
	}
	return len(distinct) == int(names[0].links)
}

// leave counts a path as skipped. The journal keeps the saved owners and modes of the path and of everything beneath it.
func (t *turn) leave(path string, why *sample) {
	why.add(t.relative(path))
	if e := t.recorded.at(path); e != nil {
		t.keep(e)
	}
	for _, e := range t.recorded.beneath(path) {
		t.keep(&e)
	}
}
