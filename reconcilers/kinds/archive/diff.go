package archive

import (
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// addDiffs adds the changed files and their diffs to the plan, for each archive glyph that copies a local directory.
// It skips a glyph that is applied for the first time, because the plan would print every file.
func (t *turn) addDiffs() error {
	for _, g := range t.Set {
		if t.NoDiff || !argumentsOf(g.Attrs).isDirectory || port.Secret(g) {
			continue
		}
		for i := range t.Changes {
			c := &t.Changes[i]
			if c.Key != g.Key || c.Before == nil {
				continue
			}
			text, err := t.listChanges(g)
			if err != nil {
				return asSourceError(g, err)
			}
			c.Diff, c.IsListing = text, text != ""
		}
	}
	return nil
}

// listChanges returns a line for each file or link of g that changes, followed by its diff.
func (t *turn) listChanges(g *scrolls.Glyph) (string, error) {
	src, err := openSource(t.ctx, t.w, g, openFor)
	if errors.Is(err, errNotDownloaded) { // the stored copy of the source is missing; plan without a diff instead of failing
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer src.close()
	var b strings.Builder
	for _, p := range t.order {
		name := host.Quoted(below(t.Resource, p.abs))
		switch {
		case !p.changes():
		case p.want == nil:
			if p.oldGlyph.Key == g.Key && p.old.Type != host.Dir {
				b.WriteString(listing.Line(name, p.now, p.to))
			}
		case p.glyph == g && p.want.Type != host.Dir:
			b.WriteString(listing.Line(name, p.now, p.to))
			diff, err := t.diffOf(p, src, b.Len())
			if err != nil {
				return "", err
			}
			b.WriteString(diff)
		}
	}
	return b.String(), nil
}

// diffOf returns the indented diff of a file, or a line that explains why there is none.
func (t *turn) diffOf(p *plannedPath, src *source, listedBytes int) (string, error) {
	tooLarge := listing.WhyTooLarge(p.now, p.to, listedBytes)
	switch {
	case p.to.Type != host.File || p.now.Hash == p.to.Hash:
		return "", nil
	case t.w.HasPathRecord(p.abs): // another glyph wrote this file, and its content may be sensitive
		return listing.NotShown("another glyph managed it"), nil
	case tooLarge != "":
		return listing.NotShown(tooLarge), nil
	}
	var before []byte
	if p.now.Type == host.File {
		onDisk, err := t.w.Host.Observe(t.w.Dirs, p.abs, listing.MaxFileSize)
		if err != nil {
			return "", err
		}
		if onDisk.Hash != p.now.Hash {
			return listing.NotShown("an earlier step changes it"), nil
		}
		before = onDisk.Data
	}
	after, err := src.readAll(p.want)
	if err != nil {
		return "", err
	}
	return listing.Diff(listing.IsProtected(t.w, p.abs, t.nodesDownTo(p)...), port.DiffContext, before, after), nil
}

// nodesDownTo returns a file and the archive's directories above it, each as it is now and as the archive has it.
func (t *turn) nodesDownTo(p *plannedPath) []host.Node {
	nodes := []host.Node{p.now, p.to}
	for dir := p.abs; dir != t.Resource; {
		dir = path.Dir(dir)
		parent := t.paths[below(t.Resource, dir)]
		nodes = append(nodes, parent.now, host.Node{Type: host.Dir, Mode: parent.want.Mode})
	}
	return nodes
}

// readAll returns the verified content of a small file in the archive.
func (s *source) readAll(e *port.ArchiveEntry) ([]byte, error) {
	r, err := s.open(s.at[e.Path])
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, e.Size))
	if err == nil && host.FileNode(data).Hash != e.Hash {
		err = replace.ErrMoved
	}
	if err != nil {
		return nil, fmt.Errorf("read %s in %s: %w", host.Quoted(string(e.Path)), s.o.From, err)
	}
	return data, nil
}
