package compose

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/undo/changeset"
	"golem/scrolls"
)

// sourceNodes returns the files, links and directories of `source`, by their real paths on the host. The loader presents
// the directory as a tar, and package archives checks its entries.
func (t *turn) sourceNodes() (map[string]host.Node, error) {
	source, err := t.openSource()
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", fetch.Shown(t.glyph.Attrs), err)
	}
	packed := archive.Archive{ReaderAt: source, Size: source.Size(), From: fetch.Shown(t.glyph.Attrs)}
	list, err := packed.List(t.ctx, scrolls.Attrs{"path": t.args.dir}, archive.DefaultBounds)
	if err != nil {
		return nil, err
	}
	offsets, err := contentOffsets(source)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", packed.From, err)
	}
	nodes := map[string]host.Node{}
	for _, e := range list.Entries {
		if e.Path == "" {
			continue // the top directory is created like any other missing parent directory
		}
		n := newNode(e.Type, e.Mode)
		n.Size, n.Hash, n.Target = e.Size, e.Hash, e.Target
		if e.Type == host.File {
			n.Src = func() (io.ReadCloser, error) {
				return io.NopCloser(io.NewSectionReader(source, offsets[e.At], e.Size)), nil
			}
		}
		nodes[path.Join(t.dir, string(e.Path))] = n
	}
	return nodes, nil
}

// openSource opens the `source` directory as a tar archive. A rollback reads the copy in the journal. The archive stays
// open until the Host is closed.
func (t *turn) openSource() (*io.SectionReader, error) {
	if dir := fetch.Local(t.w, t.glyph); dir != "" {
		if source := realPath(t.w, dir); changeset.Within(t.dir, source) {
			return nil, fmt.Errorf("it contains the project's directory, %s; copy the project's files beside the scroll", host.Quoted(t.dir))
		}
		content, err := scrolls.OpenContent(dir)
		if err != nil {
			return nil, err
		}
		t.w.Host.AtClose = append(t.w.Host.AtClose, content.Close)
		return content.SectionReader, nil
	}
	blob, size, err := t.w.Blobs.OpenBlob(fetch.Checksum(t.glyph.Attrs))
	if err != nil {
		return nil, err
	}
	if file, ok := blob.(io.ReaderAt); ok {
		t.w.Host.AtClose = append(t.w.Host.AtClose, blob.Close)
		return io.NewSectionReader(file, 0, size), nil
	}
	data, err := io.ReadAll(blob) // the journal stores small content in its database, not in a file
	return io.NewSectionReader(bytes.NewReader(data), 0, size), errors.Join(err, blob.Close())
}

// contentOffsets returns the position of each entry's content in an uncompressed tar.
func contentOffsets(source *io.SectionReader) (offsets []int64, err error) {
	entries := tar.NewReader(source)
	for {
		if _, err := entries.Next(); errors.Is(err, io.EOF) {
			return offsets, nil
		} else if err != nil {
			return nil, err
		}
		at, err := source.Seek(0, io.SeekCurrent)
		if err != nil {
			return nil, err
		}
		offsets = append(offsets, at)
	}
}
