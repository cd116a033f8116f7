package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A file's source may be a URL. An apply downloads the file before planning. "golem plan" only knows its checksum.

// unknownSize is the size of a file that nobody has downloaded yet.
const unknownSize = -1

// checkURL validates a file's source URL and its sha256 argument.
func checkURL(a scrolls.Attrs, args arguments) []scrolls.Problem {
	switch {
	case !args.hasSource && args.hasSHA256:
		return []scrolls.Problem{{Attr: "sha256", Summary: "Argument does not apply here", Detail: "It is the checksum of a source. Write the source, too."}}
	case !args.hasSHA256 && !args.sourceIsURL:
		return nil
	}
	return fetch.Check(a, args.sha256, args.hasSHA256, "File")
}

// remoteNode returns the node of a file whose source is a URL. The content comes from a download, the journal or the
// existing file.
func remoteNode(w *port.World, g *scrolls.Glyph, now host.Node) (host.Node, error) {
	n := wantedFile(g)
	file := fetch.Local(w, g)
	if file == "" && now.Hash != n.Hash && w.Applying {
		if kept, size, err := w.Blobs.OpenBlob(n.Hash); err == nil {
			n.Blob, n.Size = n.Hash, size
			return n, kept.Close()
		}
		if err := fetch.Download(context.Background(), w, g); err != nil {
			return n, err
		}
		file = fetch.Local(w, g)
	}
	if file != "" {
		st, err := os.Stat(file)
		if err != nil {
			return n, fmt.Errorf("read what was downloaded: %w", err)
		}
		n.Local, n.Size = file, st.Size()
		return n, nil
	}
	if now.Hash == n.Hash {
		n.Size, n.Data = now.Size, now.Data
		return n, nil
	}
	n.Size = unknownSize
	if kept, size, err := w.Blobs.OpenBlob(n.Hash); err == nil {
		n.Blob, n.Size = n.Hash, size
		return n, kept.Close()
	}
	return n, nil
}

// storeRemote saves a glyph's downloaded file in the journal.
func storeRemote(w *port.World, store port.Store, g *scrolls.Glyph) error {
	if g.Kind != "file" || !isRemote(g) {
		return nil
	}
	file := fetch.Local(w, g)
	if file == "" {
		return nil // not downloaded: the journal or the host already had the content
	}
	err := port.StoreLocal(store, file, strings.ToLower(argumentsOf(g.Attrs).sha256))
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("keep what was downloaded: %w", err)
	}
	return err
}
