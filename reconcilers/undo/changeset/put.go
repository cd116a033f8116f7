package changeset

import (
	"context"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// Put changes each path from its Before to its After state. It writes all new files to temporary names before it
// renames the first one into place. The caller must have stored the originals with Keep.
func Put(ctx context.Context, h *host.Host, blobs host.Blobs, keep replace.Keeper, paths []Path) error {
	if len(paths) == 0 {
		return nil
	}
	b := replace.NewBatch(h, blobs, keep, len(paths))
	defer b.Close()
	return run(ctx, b, paths, nil)
}

// run applies the changes of paths in a safe order. known has the content hash of each file that needs no backup.
func run(ctx context.Context, b *replace.Batch, paths []Path, known map[host.Bytes]string) error {
	for _, part := range arrange(b.Host, paths, known) {
		if len(part) == 0 {
			continue
		}
		if _, err := b.Run(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// arrange sorts changes into groups that are applied one after another. Within a group, the order is directories,
// files, hard links, deletions. If a directory replaces a file or the reverse, all deletions form a first group. A
// file that is overwritten in place comes after its hard links, which would otherwise change with it.
func arrange(h *host.Host, paths []Path, known map[host.Bytes]string) [][]*replace.Replacement {
	var clear, dirs, files, names, gone, over, last []*replace.Replacement
	replaced := map[host.Bytes]bool{} // paths that get a new inode, so their hard links must be recreated
	for _, p := range paths {
		if !p.InPlace && p.Before.Links > 1 && !p.Before.SameContent(p.After) {
			replaced[p.Path] = true
		}
	}
	for i := range paths {
		p := &paths[i]
		s := &replace.Replacement{
			Path: string(p.Path), From: p.Before, To: p.After, Temp: p.Temp, Edits: p.Before.Type == host.File, Take: p.Take,
			Known: known[p.Path], Relabels: true,
		}
		if !p.InPlace {
			s.From.Links = 1
		}
		isHardLink := p.LinkAfter != "" && (s.To.Type == host.File || s.To.Type == host.Link)
		if isHardLink && (replaced[p.LinkAfter] || !isSameFile(h, string(p.Path), string(p.LinkAfter))) {
			s.LinkTo = string(p.LinkAfter)
		}
		switch {
		case s.To.Type == host.Absent && s.From.Type == host.Dir:
			s.MayStay = true
			last = append(last, s)
			continue
		case s.To.Type == host.Absent:
			gone = append(gone, s)
			continue
		case s.From.Type != host.Absent && (s.From.Type == host.Dir) != (s.To.Type == host.Dir):
			clear = append(clear, &replace.Replacement{Path: s.Path, From: s.From, To: host.Nothing(), Temp: s.Temp, Known: s.Known})
			s.From = host.Nothing()
		}
		switch {
		case s.To.Type == host.Dir:
			dirs = append(dirs, s)
		case s.LinkTo != "":
			names = append(names, s)
		case s.Way() == replace.WayOver:
			over = append(over, s)
		default:
			files = append(files, s)
		}
	}
	slices.Reverse(last) // remove a directory's contents before the directory
	slices.Reverse(clear)
	if len(clear) > 0 {
		return [][]*replace.Replacement{slices.Concat(gone, deepestFirst(last, clear)), slices.Concat(dirs, files, names, over)}
	}
	return [][]*replace.Replacement{slices.Concat(dirs, files, names, gone, over, last)}
}

// deepestFirst merges two lists of removals, so that a directory's contents are removed before the directory.
func deepestFirst(last, clear []*replace.Replacement) []*replace.Replacement {
	all := slices.Concat(last, clear)
	slices.SortStableFunc(all, func(a, b *replace.Replacement) int { return Compare(b.Path, a.Path) })
	return all
}

// isSameFile reports whether two paths are currently hard links to the same file.
func isSameFile(h *host.Host, a, b string) bool {
	var one, other unix.Stat_t
	bothExist := unix.Lstat(path.Join(h.Root, a), &one) == nil && unix.Lstat(path.Join(h.Root, b), &other) == nil
	return bothExist && one.Dev == other.Dev && one.Ino == other.Ino
}

// Keep stores in the journal the content that an undo will need: each file's version before the change. For text files
// that others may edit later, it also stores the version after the change, for a three-way merge.
func Keep(w *port.World, store port.Store, paths []Path) error {
	inOwnDir := " " // the outermost new directory outside /etc and /usr; edited files in it are user data, and not merged
	for i := range paths {
		p, at := &paths[i], string(paths[i].Path)
		if p.madeDir() && !host.Beneath(at, inOwnDir) && !IsSystem(at) {
			inOwnDir = at
		}
		isUnsaved := p.Before.Type == host.File && p.Before.Blob == "" && !p.Packed
		if isUnsaved && (!p.Before.SameContent(p.After) || p.LinkAfter != "") {
			if err := keepOriginal(w, store, p); err != nil {
				return err
			}
		}
		shared := p.Made() && mayBeShared(p)
		if shared && host.Beneath(at, inOwnDir) {
			shared = isSharedAnywhere(at)
		}
		if (!p.IsText() && !shared) || p.After.Blob != "" {
			continue
		}
		text, ok := readSmall(w.Host, w.Blobs, at, p.After)
		if !ok || (p.Made() && isBinary(text)) {
			continue // the undo cannot merge this file, and makes a backup instead
		}
		hash, err := store.Put(text)
		if err != nil {
			return host.Wrap(err, "keep", at)
		}
		p.After.Blob = hash
	}
	return nil
}

func keepOriginal(w *port.World, store port.Store, p *Path) error {
	if err := w.StoreNode(store, string(p.Path), p.Before); err != nil {
		return err
	}
	p.Before = host.Stored(p.Before)
	return RecordOrigin(w, p)
}
