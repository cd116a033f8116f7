package backup

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/port/claims"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/privatekey"
	"golem/reconcilers/undo/changeset"
)

// A finding is data that no item has.
type finding struct {
	name    string // a path, or "database:NAME"
	example string // one file below that path, or ""
}

func namesOf(all []finding) (names []string) {
	for _, f := range all {
		names = append(names, host.Quoted(f.name))
	}
	return names
}

func examplesOf(all []finding) (paths []string) {
	for _, f := range all {
		paths = append(paths, cmp.Or(f.example, host.Quoted(f.name)))
	}
	return paths
}

// unquoted reverses host.Quoted for each line.
func unquoted(lines []string) (plain []string) {
	for _, line := range lines {
		if text, err := strconv.Unquote(line); err == nil {
			line = text
		}
		plain = append(plain, line)
	}
	return plain
}

// A searcher finds the data that no item covers.
type searcher struct {
	host        *host.Host
	rooted      *host.Host // has the packages
	state       *hostState
	scope       *scope
	findServers serverFinder
	journal     string
	ignore      []string // the module's input
}

// A search looks for data on all local file systems. search_rules.go lists the files that are no data.
type search struct {
	*searcher
	items    items
	declared *declared
	servers  []server
	only     []string // if set, the search looks at no other files

	skipped restic.Patterns
	known   map[inode]bool    // the paths that are saved or ignored; a bind mount may show them in a second place
	code    map[string]uint32 // the directories in which one user's files are no data
	seed    maphash.Seed
	shipped map[uint64]bool // hashes of the paths of packages and scrolls, which need a tenth of the memory
	found   []finding
}

type inode struct{ device, number uint64 }

func inodeOf(st *unix.Stat_t) inode { return inode{uint64(st.Dev), st.Ino} }

func (r *searcher) findUncovered(ctx context.Context, all items, d *declared, servers []server) ([]finding, error) {
	s, err := r.newSearch(ctx, all, d, servers, nil)
	if err != nil {
		return nil, err
	}
	for _, dir := range append(all.values("search"), r.scope.dirs.root) {
		if err := s.walk(ctx, dir); err != nil {
			return nil, err
		}
	}
	for _, it := range all.sorted() {
		names, err := it.ask(ctx, r.host, "list-databases")
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			s.addDatabase(name)
		}
	}
	slices.SortFunc(s.found, func(a, b finding) int { return strings.Compare(a.name, b.name) })
	return s.found, nil
}

// findAgain returns those findings of the last search that still hold. While each place still has the file that the search
// found there, it asks neither the database servers nor dpkg.
func (r *searcher) findAgain(ctx context.Context, all items, d *declared, names []string) ([]finding, error) {
	repeat := func(servers []server, only []string) ([]finding, error) {
		s, err := r.newSearch(ctx, all, d, servers, only)
		if err != nil {
			return nil, err
		}
		err = s.repeat(ctx, names)
		return s.found, err
	}
	examples := unquoted(r.state.lines(examplesFile))
	hasDatabase := slices.ContainsFunc(names, func(name string) bool { return !path.IsAbs(name) })
	if len(examples) == len(names) && !hasDatabase {
		if found, err := repeat(nil, examples); err != nil || len(found) == len(names) {
			return found, err
		}
	}
	return repeat(r.findServers(ctx), nil)
}

// repeat searches only the places of some earlier findings.
func (s *search) repeat(ctx context.Context, names []string) error {
	for _, name := range names {
		if database, isDatabase := strings.CutPrefix(name, "database:"); isDatabase {
			s.addDatabase(database)
		} else if err := s.walk(ctx, name); err != nil {
			return err
		}
	}
	s.found = slices.DeleteFunc(s.found, func(f finding) bool { return !slices.Contains(names, f.name) })
	return nil
}

func (r *searcher) newSearch(ctx context.Context, all items, d *declared, servers []server, only []string) (*search, error) {
	s := &search{
		searcher: r, items: all, declared: d, servers: servers, only: only, code: map[string]uint32{},
		known: map[inode]bool{}, seed: maphash.MakeSeed(), shipped: map[uint64]bool{},
	}
	journal := restic.Literal(r.journal) + "*"
	excluded := slices.DeleteFunc(slices.Clone(r.scope.exclude), func(pattern string) bool { return !restic.IsValid(pattern) })
	s.skipped = restic.Parse(slices.Concat(excluded, r.scope.ownPatterns(), []string{journal}))
	known := slices.Concat(r.ignore, all.values("ignore"), strings.Fields(port.ReadOrEmpty(r.host, "/proc/swaps")))
	for _, it := range all.sorted() {
		paths, _, err := it.allPaths(ctx, r.host)
		if err != nil {
			return nil, err
		}
		known = append(known, paths...)
	}
	for _, server := range servers {
		if server.Err == nil {
			known = append(known, server.DataDir, server.DataDir+"/pg_wal")
		}
	}
	for _, file := range known {
		if id, ok := s.inodeAt(file); ok {
			s.known[id] = true
		}
	}
	for _, dir := range all.values("code") {
		s.code[dir] = 0
	}
	for _, source := range d.sources {
		s.addScroll(ctx, source)
	}
	if only != nil {
		return s, nil // an earlier search found that no package has these files
	}
	return s, s.readPackages()
}

func (s *search) inodeAt(file string) (inode, bool) {
	var st unix.Stat_t
	resolved, err := s.scope.resolver.locate(file)
	isThere := err == nil && path.IsAbs(file) && unix.Lstat(resolved, &st) == nil
	return inodeOf(&st), isThere
}

// addScroll leaves a scroll out of the search: the files of its git checkout, and those in its directory that the directory's
// owner has. An application's uploads beside the scroll are still found.
func (s *search) addScroll(ctx context.Context, dir string) {
	if path.Ext(dir) == ".hcl" {
		dir = path.Dir(dir)
	}
	var st unix.Stat_t
	if scrolls, err := filepath.Glob(restic.Literal(dir) + "/*.hcl"); err != nil || len(scrolls) == 0 || unix.Stat(dir, &st) != nil {
		return // the path is one on the machine of --on
	}
	for _, checkout := range append(host.Ancestors(dir), dir) {
		for file := range claims.OfCheckout(ctx, s.host, checkout) {
			s.shipped[maphash.String(s.seed, file)], s.code[checkout+"/.git"] = true, st.Uid
		}
	}
	if isShared(dir) || homeOf(dir) == dir {
		dir += "/modules"
	}
	s.code[dir] = st.Uid
}

func (s *search) readPackages() error {
	infos, err := dpkg.InfoFiles(s.rooted)
	for _, info := range infos {
		if info.Kind != "list" {
			continue
		}
		paths, listErr := dpkg.Info{info.Owner}.Paths(s.rooted)
		err = errors.Join(err, listErr)
		for _, file := range paths {
			s.shipped[maphash.String(s.seed, file)] = true
		}
	}
	return err
}

// addDatabase adds a finding for a database, unless golem dumps that database, an item covers it, or the user ignores it.
func (s *search) addDatabase(name string) {
	isDumped := slices.ContainsFunc(s.servers, func(one server) bool { return slices.Contains(one.Databases, name) })
	key := "database:" + name
	if !isDumped && !s.hasFound(key) && !slices.Contains(slices.Concat(s.ignore, s.items.values("covers"), s.items.values("ignore")), key) {
		s.found = append(s.found, finding{name: key})
	}
}

func (s *search) hasFound(name string) bool {
	return slices.ContainsFunc(s.found, func(f finding) bool { return f.name == name })
}

// walk searches a tree. A directory that a line "search" names is searched even if it lies among the system's files, or on
// a network mount.
func (s *search) walk(ctx context.Context, top string) error {
	isKnown := func(dir string) bool {
		id, isThere := s.inodeAt(dir)
		return !isThere || s.known[id]
	}
	if slices.ContainsFunc(append(host.Ancestors(top), top), isKnown) {
		return nil
	}
	isNamed := slices.Contains(s.items.values("search"), top)
	if isNamed && deviceOf(top) == 0 {
		return nil // a single file, like /etc/timezone
	}
	return files.Walker{
		Skips: func(file string) bool {
			isDone := slices.ContainsFunc(s.found, func(f finding) bool { return changeset.Within(file, f.name) && !isShared(f.name) })
			isSystems := file != top && (s.scope.mounts.IsForeign(file) || isSystemPath(file))
			isOffTheWay := s.only != nil && !slices.ContainsFunc(s.only, func(wanted string) bool { return changeset.Within(wanted, file) })
			isNoCandidate := isDone || isSystems || isOffTheWay
			return isNoCandidate || s.isAccountedFor(file)
		},
		Visit: func(e files.Entry) error {
			if s.known[inodeOf(&e.Stat)] || (e.IsDir() && isCacheOrRepository(e)) {
				return fs.SkipDir
			}
			if e.IsDir() && hasScroll(e) {
				s.addScroll(ctx, e.Path)
			}
			if s.isData(e) {
				s.add(e.Path, top, isNamed)
			}
			return ctx.Err()
		},
		Unreadable: func(error) {}, // a directory that root cannot read could not be saved either
	}.Walk(s.host, top)
}

func (s *search) isAccountedFor(file string) bool {
	return s.declared.claims[file].Content || s.skipped.Match(file)
}

func (s *search) isData(e files.Entry) bool {
	if e.Size() == 0 || s.shipped[maphash.String(s.seed, e.Path)] || isNoData(e) {
		return false
	}
	for dir, uid := range s.code {
		if e.Stat.Uid == uid && host.Beneath(e.Path, dir) {
			return false
		}
	}
	if host.Beneath(e.Path, "/var/cache") {
		return s.isPrivateKey(e)
	}
	return !pathclass.IsPassing(e.Path)
}

func (s *search) isPrivateKey(e files.Entry) bool {
	file := host.Node{Type: host.File, Mode: int(e.Stat.Mode &^ unix.S_IFMT), Size: e.Size()}
	return privatekey.Is(e.Path, privatekey.OnHost(s.host, e.Path, file))
}

func (s *search) add(file, top string, isNamed bool) {
	f := finding{placeOf(file), host.Quoted(file)}
	if isNamed {
		f.name = top
	}
	if f.name == file {
		f.example = ""
	}
	if !s.hasFound(f.name) {
		s.found = append(s.found, f)
	}
}
