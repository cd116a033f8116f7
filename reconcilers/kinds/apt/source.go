package apt

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// A glyph's source argument names a local or remote .deb file. golem reads the version from the file, and lets apt
// install it with its dependencies. The journal stores the file at the first installation.

// A source is the package file that a glyph names.
type source struct {
	txn.Deb
	file    string // on the machine that golem runs on
	name    string // the package name, with ":arch" for a foreign architecture
	version string
	shown   string // the path or URL, for messages
	depends [][]dpkg.Relation
}

// sources has the package files of a run, by checksum.
type sources struct {
	mu  sync.Mutex
	all map[string]*source
}

func sourcesOf(h *host.Host) *sources {
	return host.Remember(&h.Cache, "package files", func() *sources { return &sources{all: map[string]*source{}} })
}

func hasSource(g *scrolls.Glyph) bool { return argumentsOf(g.Attrs).hasSource }

// source returns the glyph's .deb file. It fails if the file contains a different package.
func (v view) source(g *scrolls.Glyph) (*source, error) {
	s, err := v.readSource(g)
	if own := namedBy(v.db, g); err == nil && s.name != own {
		return nil, &port.AttrError{Attr: "source", Summary: "File contains a different package", Err: fmt.Errorf(
			"%s has the package %s, not %s", host.Quoted(fetch.Shown(g.Attrs)), s.name, own)}
	}
	return s, err
}

// readSource fetches and parses a glyph's .deb file, and caches the result for the run.
func (v view) readSource(g *scrolls.Glyph) (*source, error) {
	known, sum := sourcesOf(v.w.Host), fetch.Checksum(g.Attrs)
	known.mu.Lock()
	defer known.mu.Unlock()
	if s := known.all[sum]; s != nil {
		return s, nil
	}
	file, err := fetch.File(v.ctx, v.w, g)
	if err != nil {
		return nil, err
	}
	c, err := dpkg.ReadDeb(file)
	if err != nil || c.Name == "" || c.Version == "" {
		return nil, &port.AttrError{Attr: "source", Summary: "Not a package file", Err: errors.Join(
			fmt.Errorf("%s is no Debian package", fetch.Shown(g.Attrs)), err)}
	}
	s := &source{txn.Deb{Blob: sum, Arch: c.Arch}, file, v.db.Resource(c.Name, c.Arch), c.Version, fetch.Shown(g.Attrs), c.Depends}
	known.all[sum] = s
	return s, nil
}

// checkSource validates a glyph's .deb file, which must contain the named package.
func (l *locator) checkSource(g *scrolls.Glyph, own string) error {
	_, err := l.source(g)
	wrong, down := (*port.AttrError)(nil), (*fetch.DownloadError)(nil)
	switch {
	case errors.As(err, &wrong):
		l.addProblem(g, wrong.Attr, wrong.Summary, port.Sentence(wrong.Err))
	case errors.As(err, &down) && down.Final:
		l.addProblem(g, "source", notDownloaded, port.Sentence(err))
	case err != nil && down == nil:
		return err
	default: // Prepare handles temporary download errors
		l.spots[g] = port.Spot{Resource: own}
	}
	return nil
}

const notDownloaded = "Package cannot be downloaded"

// takeSource loads a glyph's .deb file into t.from. While planning, a temporary download error is stored in t, not returned.
func (t *turn) takeSource(g *scrolls.Glyph) (err error) {
	t.from, err = t.source(g)
	if down, ok := errors.AsType[*fetch.DownloadError](err); ok && !down.Final && !t.w.Applying {
		t.undownloaded, t.lacks = down, unavailable(&port.AttrError{Glyph: g, Attr: "source", Summary: notDownloaded, Err: down}, t.Set)
		return nil
	}
	return err
}

// afterDownload marks a change that is resolved during the apply, because the plan could not download its .deb file.
const afterDownload = "package file"

// updateForFiles updates the lists if they lack the dependencies of package files that the plan could not read.
func (v view) updateForFiles(glyphs []*scrolls.Glyph) error {
	stale, err := v.staleFor(glyphs)
	if err == nil && len(stale) > 0 {
		aptget.ListsOf(v.w.Host).Failed = v.apt().Update() // the other sources may have the dependencies
	}
	return err
}

// sourceVersion chooses the version that the glyph's package file has.
func (t *turn) sourceVersion() (string, error) {
	version := t.from.version
	was, known := t.record.Debs[t.now.Version]
	own := known && t.record.Left.Version == t.now.Version // golem also installed the current version from a file
	if !t.now.Installed() || t.now.Version != version {
		t.allowDowngrade = t.allowDowngrade || own
		return version, t.checkChange(version)
	}
	if own && was.Blob != t.from.Blob {
		return "", &port.AttrError{Attr: "source", Summary: "Version is already installed from another file", Err: fmt.Errorf(
			"%s %s is installed, from another file. apt tells packages apart by their version: give the new one another", t.Resource, version)}
	}
	return version, nil
}

// keepSources stores in the journal the .deb files that a transaction installs from source arguments.
func keepSources(store port.Store, w *port.World, tx *txn.Transaction) error {
	known := sourcesOf(w.Host)
	known.mu.Lock()
	defer known.mu.Unlock()
	for _, e := range tx.Effects {
		if e.Deb == nil || known.all[e.Deb.Blob] == nil {
			continue
		}
		if err := port.StoreLocal(store, known.all[e.Deb.Blob].file, e.Deb.Blob); err != nil {
			return err
		}
	}
	return nil
}

// fileOf returns the local path of a .deb file that this run has read, or "". It is needed until the journal has the file.
func (s *sources) fileOf(d txn.Deb) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.all[d.Blob]; known != nil {
		return known.file
	}
	return ""
}

// checkSourceArgs validates source and its related arguments, without reading the file.
func checkSourceArgs(a scrolls.Attrs) []scrolls.Problem {
	args := argumentsOf(a)
	if !args.hasSource {
		if args.hasSHA256 {
			return []scrolls.Problem{{Attr: "sha256", Summary: "Argument does not apply here", Detail: "It is the checksum of a source. Write the source, too."}}
		}
		return nil
	}
	problems := fetch.Check(a, args.sha256, args.hasSHA256, "Package")
	if _, written := a["version"]; written {
		problems = append(problems, scrolls.Problem{
			Attr: "version", Summary: "Argument does not apply here", Detail: "The file has a version of its own. Remove one of the two.",
		})
	}
	return problems
}

// withoutSource replaces the source argument with the file's checksum, so that moving the file is not a change.
func withoutSource(a scrolls.Attrs) scrolls.Attrs {
	if !argumentsOf(a).hasSource {
		return a
	}
	c := port.Without(a, "source")
	c["sha256"] = strings.ToLower(fetch.Checksum(a))
	return c
}
