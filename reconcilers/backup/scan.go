package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golem/internal/lists"
	"golem/reconcilers/backup/sqlitecopy"
	"golem/reconcilers/data/files"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/undo/changeset"
)

// A sqliteFile is a SQLite database among an item's files.
type sqliteFile struct {
	path    string
	in      string       // the item's path that has the file
	counted series.Count // the file and its journals, at the time of the scan
	foreign []string     // the suffixes of journals whose names belong to other files
}

// A scanner finds and counts the files of items, and works out which ones restic must leave out.
type scanner struct {
	host     *host.Host
	out      *output
	scope    *scope
	accounts *accounts
	restic   resticClient
	linkRule func(context.Context) links.Rule

	inUse   map[fileID]bool // the files of the running servers
	exclude []string        // patterns for restic
	omitted []string        // paths that restic must not read: dead mounts, and the journals of SQLite files
	unsaved restic.Patterns // exclude without its negated patterns, if restic ignores them; otherwise nil
}

// scanItems finds the items' paths, counts their files, and records their accounts.
func (s *scanner) scanItems(ctx context.Context, copies []*itemCopy) {
	s.findAllPaths(ctx, copies)
	s.countFiles(ctx, copies)
}

// findAllPaths begins a scan. All patterns must be known before the first count, because restic applies each to the whole snapshot.
func (s *scanner) findAllPaths(ctx context.Context, copies []*itemCopy) {
	for _, c := range copies {
		s.findPaths(ctx, c)
	}
	s.exclude, s.omitted = s.allExclusions(copies), nil
	if err := s.findUnsaved(ctx); err != nil {
		for _, c := range copies {
			c.addFaultf("golem cannot tell which files of %s restic leaves out: %s.", c.name, causeOf(err))
		}
	}
}

// findUnsaved sets s.unsaved if the installed restic ignores negated patterns. The scan then fails at a file that only
// a negated pattern would have kept in the snapshot.
func (s *scanner) findUnsaved(ctx context.Context) error {
	s.unsaved = nil
	plain := restic.Parse(s.exclude).WithoutNegated()
	if len(plain) == len(s.exclude) {
		return nil
	}
	isOld, err := s.restic.IgnoresNegation(ctx)
	if err == nil && isOld {
		s.unsaved = plain
	}
	return err
}

// countFiles counts the files of some of the items that findAllPaths got, and records their accounts.
func (s *scanner) countFiles(ctx context.Context, copies []*itemCopy) {
	excluded := restic.Parse(s.exclude)
	for _, c := range copies {
		if len(c.paths) > 0 {
			s.out.beginf("Counting the files of %s", c.name)
			s.scanItem(ctx, c, excluded)
			s.warnOfOddLink(ctx, c)
		}
	}
}

// warnOfOddLink names a link whose target this restic would change. Anybody may make such a link, so it is no fault.
func (s *scanner) warnOfOddLink(ctx context.Context, c *itemCopy) {
	if c.oddLink == "" {
		return
	}
	if changes, err := s.restic.ChangesLinkTargets(ctx); changes || err != nil {
		s.out.warnf("The target of the link %s is not UTF-8, and restic before 0.17 saves another one. Rename that target.", host.Quoted(c.oddLink))
	}
}

// allExclusions returns the patterns for the whole snapshot. Inside a path, only the patterns of that path's own item count,
// and of several items with the same path only their common ones.
func (s *scanner) allExclusions(copies []*itemCopy) []string {
	byPath := map[string][]string{}
	for _, c := range copies {
		for _, saved := range c.paths {
			own := s.scope.exclusionsFor(c.item, saved.Path, saved.Real)
			if others, isShared := byPath[saved.Real]; isShared {
				own = slices.DeleteFunc(own, func(pattern string) bool { return !slices.Contains(others, pattern) })
			}
			byPath[saved.Real] = own
		}
	}
	return append(joinPatterns(byPath), s.scope.ownPatterns()...)
}

// findPaths resolves an item's paths. A path that does not exist, or is excluded as a whole, counts as empty.
func (s *scanner) findPaths(ctx context.Context, c *itemCopy) {
	paths, volumes, err := c.allPaths(ctx, s.host)
	c.Volumes = volumes
	if err != nil {
		c.addFaultf("The paths of %s cannot be listed: %s.", c.name, causeOf(err))
	}
	for _, pattern := range slices.Concat(c.lines["exclude"], s.scope.exclude) {
		if !restic.IsValid(pattern) {
			c.addFaultf("%q in exclude is not a pattern.", pattern)
		}
	}
	for _, declared := range paths {
		way, err := s.linkRule(ctx).Resolve(declared, true)
		resolved := way.Real
		switch {
		case err != nil:
			c.addFaultf("%s is not saved: %s.", declared, causeOf(err))
		case strings.ContainsFunc(declared+resolved, unicode.IsControl) || !utf8.ValidString(declared+resolved):
			c.addFaultf("%q leads to a name with a tab, a line break or invalid text: name the directory around it.", declared)
		case s.scope.directory != "" && changeset.Within(resolved, s.scope.repositoryDir()):
			c.addFaultf("%s lies in the repository, which no backup includes: give the repository a directory of its own.", declared)
		case !exists(resolved), restic.Parse(slices.Concat(s.scope.exclusionsFor(c.item, declared, resolved), s.scope.ownPatterns())).Match(resolved):
			c.Counts[declared] = series.Count{}
		default:
			c.paths, c.links = append(c.paths, savedPath{Path: declared, Real: resolved}), append(c.links, way.Links...)
		}
	}
	c.ContainerMounts = s.scope.resolver.mountsAbove(&c.manifest)
}

func (s *scanner) scanItem(ctx context.Context, c *itemCopy, excluded restic.Patterns) {
	ids := map[files.ID]bool{}
	for i, saved := range c.paths {
		one := scan{mounts: s.scope.mounts, copy: c, top: saved, excluded: excluded, unsaved: s.unsaved, ids: ids, inUse: s.inUse}
		err := files.Walker{Skips: one.skips, Unreadable: one.fail, Visit: func(e files.Entry) error {
			if e.Path == saved.Real {
				c.paths[i] = s.describePath(c, saved.Path, e)
			}
			one.visit(e)
			return ctx.Err()
		}}.Walk(s.host, saved.Real)
		if err := cmp.Or(err, one.firstErr, s.recordParents(c, saved.Real, ids)); err != nil {
			c.addFaultf("Files of %s are missing: %s.", c.name, causeOf(err))
		}
		c.Counts[saved.Path], s.omitted = one.count, append(s.omitted, one.omitted...)
		c.recordAllocated(saved.Path, one.allocated)
	}
	if c.hasNumericOwners() {
		return
	}
	if err := s.accounts.record(ctx, &c.manifest, ids); err != nil {
		c.addFaultf("The owners of %s cannot be listed: %s.", c.name, causeOf(err))
	}
}

func (s *scanner) describePath(c *itemCopy, declared string, e files.Entry) savedPath {
	return savedPath{declared, e.Path, s.accounts.ownerText(e, c.hasNumericOwners()), e.Mode(), e.Stat.Mtim.Sec, e.IsDir()}
}

// recordParents records the directories above a path, since one of them may be all that keeps the files private.
func (s *scanner) recordParents(c *itemCopy, file string, ids map[files.ID]bool) error {
	for _, dir := range slices.Backward(host.Ancestors(file)) {
		if host.Protected[dir] || slices.ContainsFunc(c.Parents, func(known savedPath) bool { return known.Real == dir }) {
			continue
		}
		err := files.With(s.host, dir, func(e files.Entry) error {
			c.Parents = append(c.Parents, s.describePath(c, dir, e))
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
	mounts    files.Mounts
	copy      *itemCopy
	top       savedPath
	excluded  restic.Patterns
	unsaved   restic.Patterns
	ids       map[files.ID]bool
	inUse     map[fileID]bool
	count     series.Count
	allocated int64 // the bytes that the files take on the disk
	firstErr  error
	omitted   []string // dead mounts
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
	if s.unsaved != nil && s.unsaved.Match(e.Path) {
		s.fail(fmt.Errorf("an exclude covers %s, and restic makes no exceptions before 0.13. Narrow that exclude", host.Quoted(e.Path)))
	}
	hasACL, err := e.AddIDs(s.ids)
	s.fail(err)
	s.copy.HasACLs = s.copy.HasACLs || hasACL
	s.copy.noteServerFile(e, s.inUse)
	if e.IsLink() && s.copy.oddLink == "" {
		if target, _ := os.Readlink(host.ProcPath(e.Dir, e.Name)); !utf8.ValidString(target) { // restic reports a link that it cannot read
			s.copy.oddLink = e.Path
		}
	}
	if !e.Counts() {
		return
	}
	s.allocated += e.Allocated()
	s.count.Files, s.count.Bytes = s.count.Files+1, s.count.Bytes+e.Size()
	if mount := s.mounts.Of(e.Path); mount != "/" && !slices.Contains(s.count.Mounts, mount) && !s.mounts.IsTransient(mount) {
		s.count.Mounts = append(s.count.Mounts, mount)
	}
	if !e.IsSQLite() {
		return
	}
	s.copy.HasDatabaseFiles = true
	counted, sides := series.Count{Files: 1, Bytes: e.Size()}, sqlitecopy.SideFilesOf(e)
	for _, suffix := range sides.Own {
		if journal, err := os.Lstat(e.Path + suffix); err == nil && e.Path != s.top.Real && !s.excluded.Match(e.Path+suffix) {
			counted.Files, counted.Bytes = counted.Files+1, counted.Bytes+journal.Size()
		}
	}
	s.copy.sqliteFiles = append(s.copy.sqliteFiles, sqliteFile{e.Path, s.top.Path, counted, sides.Foreign})
}

// copySQLiteFiles replaces each SQLite file and its journals by a consistent copy, in restic's view and in the counts.
func (s *scanner) copySQLiteFiles(ctx context.Context, view *sqlitecopy.View, copies []*itemCopy) {
	for _, c := range copies {
		if len(c.sqliteFiles) > 0 {
			s.out.beginf("Copying the SQLite files of %s", c.name)
		}
		for _, db := range c.sqliteFiles {
			size, err := view.Substitute(ctx, db.path)
			if err != nil {
				if exists(db.path) { // its program may have deleted the file since the scan
					c.uncopied[host.Quoted(db.path)] = causeOf(err)
				}
				if sqlitecopy.IsMalformed(err) && db.counted.Files == 1 { // a journal shows that a program uses the file
					c.malformed = append(c.malformed, host.Quoted(db.path))
				}
				continue
			}
			for _, suffix := range lists.Without(files.JournalSuffixes, db.foreign) {
				s.omitted = append(s.omitted, db.path+suffix)
			}
			count := c.Counts[db.in]
			count.Files, count.Bytes = max(1, count.Files-db.counted.Files+1), count.Bytes-db.counted.Bytes+size
			c.Counts[db.in] = count
		}
	}
}
