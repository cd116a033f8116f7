package backup

import (
	"cmp"
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/internal/backup/sqlitecopy"
	"golem/reconcilers/internal/undo/changeset"
)

// A sqliteFile is a SQLite database among an item's files.
type sqliteFile struct {
	path    string
	in      string       // the item's path that has the file
	counted series.Count // the file and its journals, at the time of the scan
}

// scanItems finds the items' paths, counts their files, and records their accounts. All patterns must be known before the
// first count, because restic applies each to the whole snapshot.
func (b *backup) scanItems(ctx context.Context) {
	for _, c := range b.copies {
		b.findPaths(ctx, c)
	}
	b.exclude = b.allExclusions()
	excluded := restic.Parse(b.exclude)
	for _, c := range b.copies {
		if len(c.paths) > 0 {
			b.out.beginf("Counting the files of %s", c.name)
			b.scanItem(ctx, c, excluded)
		}
	}
}

// allExclusions returns the patterns for the whole snapshot. Inside a path, only the patterns of that path's own item count,
// and of several items with the same path only their common ones.
func (b *backup) allExclusions() (all []string) {
	byPath := map[string][]string{}
	for _, c := range b.copies {
		for _, saved := range c.paths {
			own := b.exclusionsFor(c.item, saved.Path, saved.Real)
			if others, isShared := byPath[saved.Real]; isShared {
				own = slices.DeleteFunc(own, func(pattern string) bool { return !slices.Contains(others, pattern) })
			}
			byPath[saved.Real] = own
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(byPath)) {
		if len(all) > 0 {
			all = append(all, "!"+restic.Literal(dir))
		}
		all = append(all, byPath[dir]...)
	}
	return append(all, b.ownPatterns()...)
}

// findPaths resolves an item's paths. A path that does not exist, or is excluded as a whole, counts as empty.
func (b *backup) findPaths(ctx context.Context, c *itemCopy) {
	paths, err := b.pathsOf(ctx, c.item)
	if err != nil {
		c.addFaultf("The paths of %s cannot be listed: %s.", c.name, causeOf(err))
	}
	for _, pattern := range slices.Concat(c.lines["exclude"], b.settings.exclude) {
		if !restic.IsValid(pattern) {
			c.addFaultf("%q in exclude is not a pattern.", pattern)
		}
	}
	for _, declared := range paths {
		resolved, links, err := b.mounts.Resolve(declared)
		switch {
		case err != nil:
			c.addFaultf("%s is not saved: %s.", declared, causeOf(err))
		case strings.ContainsFunc(declared+resolved, unicode.IsControl) || !utf8.ValidString(declared+resolved):
			c.addFaultf("%q leads to a name with a tab, a line break or invalid text: name the directory around it.", declared)
		case b.settings.directory != "" && changeset.Within(resolved, b.repositoryDir()):
			c.addFaultf("%s lies in the repository, which no backup includes: give the repository a directory of its own.", declared)
		case !exists(resolved), restic.Parse(slices.Concat(b.exclusionsFor(c.item, declared, resolved), b.ownPatterns())).Match(resolved):
			c.Counts[declared] = series.Count{}
		default:
			c.paths, c.links = append(c.paths, savedPath{Path: declared, Real: resolved}), append(c.links, links...)
		}
	}
}

func (b *backup) scanItem(ctx context.Context, c *itemCopy, excluded restic.Patterns) {
	ids := map[files.ID]bool{}
	for i, saved := range c.paths {
		s := scan{backup: b, copy: c, top: saved, excluded: excluded, ids: ids}
		err := files.Walker{Skips: s.skips, Unreadable: s.fail, Visit: func(e files.Entry) error {
			if e.Path == saved.Real {
				c.paths[i] = b.describePath(c, saved.Path, e)
			}
			s.visit(e)
			return ctx.Err()
		}}.Walk(b.host, saved.Real)
		if err := cmp.Or(err, s.firstErr, b.recordParents(c, saved.Real, ids)); err != nil {
			c.addFaultf("Files of %s are missing: %s.", c.name, causeOf(err))
		}
		c.Counts[saved.Path] = s.count
	}
	if c.hasNumericOwners() {
		return
	}
	if err := b.recordAccounts(ctx, &c.manifest, ids); err != nil {
		c.addFaultf("The owners of %s cannot be listed: %s.", c.name, causeOf(err))
	}
}

func (b *backup) describePath(c *itemCopy, declared string, e files.Entry) savedPath {
	return savedPath{declared, e.Path, b.ownerText(e, c.hasNumericOwners()), e.Mode(), e.Stat.Mtim.Sec, e.IsDir()}
}

// recordParents records the directories above a path, since one of them may be all that keeps the files private.
func (b *backup) recordParents(c *itemCopy, file string, ids map[files.ID]bool) error {
	for _, dir := range slices.Backward(host.Ancestors(file)) {
		if host.Protected[dir] || slices.ContainsFunc(c.Parents, func(known savedPath) bool { return known.Real == dir }) {
			continue
		}
		err := files.With(b.host, dir, func(e files.Entry) error {
			c.Parents = append(c.Parents, b.describePath(c, dir, e))
			_, err := e.AddIDs(ids)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// A scan visits one path of an item.
type scan struct {
	*backup
	copy     *itemCopy
	top      savedPath
	excluded restic.Patterns
	ids      map[files.ID]bool
	count    series.Count
	firstErr error
}

func (s *scan) fail(err error) { s.firstErr = cmp.Or(s.firstErr, err) }

func (s *scan) skips(file string) bool {
	if s.excluded.Match(file) {
		return true
	}
	err := s.mounts.Probe(file)
	if err != nil {
		s.fail(err)
		s.omitted = append(s.omitted, file)
	}
	return err != nil
}

func (s *scan) visit(e files.Entry) {
	hasACL, err := e.AddIDs(s.ids)
	s.fail(err)
	s.copy.HasACLs = s.copy.HasACLs || hasACL
	if !e.Counts() {
		return
	}
	s.count.Files, s.count.Bytes = s.count.Files+1, s.count.Bytes+e.Size()
	if mount := s.mounts.Of(e.Path); mount != "/" && !slices.Contains(s.count.Mounts, mount) && !s.mounts.IsTransient(mount) {
		s.count.Mounts = append(s.count.Mounts, mount)
	}
	if !sqlitecopy.IsDatabase(e) {
		return
	}
	counted := series.Count{Files: 1, Bytes: e.Size()}
	for _, suffix := range files.JournalSuffixes {
		if journal, err := os.Lstat(e.Path + suffix); err == nil && e.Path != s.top.Real && !s.excluded.Match(e.Path+suffix) {
			counted.Files, counted.Bytes = counted.Files+1, counted.Bytes+journal.Size()
		}
	}
	s.copy.sqliteFiles = append(s.copy.sqliteFiles, sqliteFile{e.Path, s.top.Path, counted})
}

// copySQLiteFiles replaces each SQLite file and its journals by a consistent copy, in restic's view and in the counts.
func (b *backup) copySQLiteFiles(ctx context.Context, view *sqlitecopy.View) {
	for _, c := range b.copies {
		if len(c.sqliteFiles) > 0 {
			b.out.beginf("Copying the SQLite files of %s", c.name)
		}
		for _, db := range c.sqliteFiles {
			size, err := view.Substitute(ctx, db.path)
			if err != nil {
				if exists(db.path) { // its program may have deleted the file since the scan
					c.uncopied[host.Quoted(db.path)] = causeOf(err)
				}
				continue
			}
			for _, suffix := range files.JournalSuffixes {
				b.omitted = append(b.omitted, db.path+suffix)
			}
			count := c.Counts[db.in]
			count.Files, count.Bytes = max(1, count.Files-db.counted.Files+1), count.Bytes-db.counted.Bytes+size
			c.Counts[db.in] = count
		}
	}
}
