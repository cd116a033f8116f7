package capture

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/undo/changeset"
)

// names records which changed paths are hard links to the same file, before and after the command.
//
// A file with hard links must be replaced under all its names. If some cannot be found, this is an error, because they
// would keep the old content.
func (c *comparison) names() error {
	if err := c.findOthers(); err != nil {
		return err
	}
	slices.SortFunc(c.order, changeset.Compare)
	after, before := maps.Clone(c.kept), map[inode]string{}
	for _, at := range c.order {
		p := c.found[at]
		if hasHardLinks(p.After) {
			id := inodeOf(p.After)
			if first, ok := after[id]; ok && !c.isSame(first, p) {
				p.LinkAfter = host.Bytes(first)
				c.keepTogether(p, c.found[first])
			} else if !ok {
				after[id] = at
			}
		}
		if hasHardLinks(p.Before) && p.LinkBefore == "" {
			id := inodeOf(p.Before)
			if first, ok := before[id]; ok {
				p.LinkBefore = host.Bytes(first)
			} else {
				before[id] = at
			}
		}
	}
	return nil
}

// hasHardLinks reports whether a file or symbolic link has more than one hard link.
func hasHardLinks(n host.Node) bool {
	return (n.Type == host.File || n.Type == host.Link) && n.Links > 1
}

// identify gives all hard links of a file the same inode number. Without its "index" feature, overlayfs shows a different
// number for a new link to an existing file. That feature is unavailable on top of another overlay, as in a container.
func (c *comparison) identify(i int, rel string, n *host.Node) {
	var st unix.Stat_t
	if unix.Lstat(path.Join(c.out.cage.uppers[i].Root, rel), &st) != nil {
		return // the command did not touch the file, so it is only in the overlay's lower directory
	}
	upper := inode{uint64(st.Dev), st.Ino}
	if _, seen := c.shown[upper]; !seen {
		c.shown[upper] = inodeOf(*n)
	}
	n.Dev, n.Ino = c.shown[upper].dev, c.shown[upper].ino
}

// keepTogether preserves the hard link between two changed paths. A new directory is normally moved to the host with one
// rename. If it holds only one of the two paths, it is marked to be applied file by file instead.
func (c *comparison) keepTogether(p, first *changeset.Path) {
	if first != nil && stagedAt(first).in == stagedAt(p).in {
		return
	}
	stagedAt(p).in.breakUp()
	if first != nil {
		stagedAt(first).in.breakUp()
	}
}

// isSame reports whether the two paths were already hard links to one file before the command, and p's content is unchanged.
// No new link is needed then.
func (c *comparison) isSame(first string, p *changeset.Path) bool {
	leader := c.found[first]
	wasLinked := leader != nil && hasHardLinks(p.Before) && inodeOf(leader.Before) == inodeOf(p.Before)
	return wasLinked && p.Before.Type == p.After.Type && p.Before.Hash == p.After.Hash
}

// findOthers searches the host for the remaining hard links of the changed files.
func (c *comparison) findOthers() error {
	members := map[inode][]string{}
	lacks := map[uint64]bool{}
	for _, at := range c.order {
		if p := c.found[at]; hasHardLinks(p.Before) {
			members[inodeOf(p.Before)] = append(members[inodeOf(p.Before)], at)
		}
	}
	for id, names := range members {
		if uint32(len(names)) < c.found[names[0]].Before.Links {
			lacks[id.dev] = true
		} else {
			delete(members, id)
		}
	}
	for i, at := range c.out.cage.last.Layers {
		var st unix.Stat_t
		if unix.Lstat(path.Join(c.h.Root, at), &st) != nil || !lacks[uint64(st.Dev)] {
			continue
		}
		if err := c.search(i, "/", uint64(st.Dev), members); err != nil {
			return err
		}
	}
	for _, names := range members {
		if p := c.found[names[0]]; uint32(len(names)) < p.Before.Links {
			return &RefusedError{fmt.Sprintf("%s has %d names (hard links), and golem found %d of them", host.Quoted(names[0]), p.Before.Links, len(names))}
		}
	}
	return nil
}

// search walks a directory of the host to find more hard links to the inodes in the given map, and adds their paths to it.
func (c *comparison) search(i int, rel string, dev uint64, members map[inode][]string) error {
	at := path.Join(c.out.cage.last.Layers[i], rel)
	names, err := c.h.ReadDir(at)
	if err != nil {
		return err
	}
	fd, err := c.h.OpenDir(at)
	if err != nil {
		return host.Wrap(err, "open", at)
	}
	defer unix.Close(fd)
	for _, name := range names {
		var st unix.Stat_t
		if unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW) != nil || uint64(st.Dev) != dev {
			continue
		}
		own := path.Join(at, name)
		id := inode{dev, st.Ino}
		switch {
		case path.Join(c.h.Root, own) == c.out.scratch:
		case st.Mode&unix.S_IFMT == unix.S_IFDIR:
			if err := c.search(i, path.Join(rel, name), dev, members); err != nil {
				return err
			}
		case members[id] != nil && !slices.Contains(members[id], own):
			if err := c.addName(i, path.Join(rel, name), own, members[id][0]); err != nil {
				return err
			}
			members[id] = append(members[id], own)
		}
	}
	return nil
}

// addName handles a newly found hard link (at) to a changed file (first). If the command wrote to the shared inode, the link
// is recorded as changed too. Otherwise the link keeps the old content, and is remembered so that an undo can link to it.
func (c *comparison) addName(i int, rel, at, first string) error {
	after, err := c.out.cage.views[i].Observe(c.view[i], rel, 0)
	if err != nil {
		return err
	}
	before, err := c.h.Observe(c.dirs, at, 0)
	if err != nil {
		return err
	}
	leader := c.found[first]
	if leader.After.Type == host.File && inodeOf(leader.After) == inodeOf(after) && leader.Before.Hash != leader.After.Hash {
		return c.add(i, rel, at, before, after, nil)
	}
	leader.LinkBefore = host.Bytes(at)
	return nil
}
