package paths

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"golem/reconcilers/fetch"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A file may come from a URL. An apply downloads it before it plans. A plan alone knows its checksum, and no more.

// unknownSize is the size of a file that nobody has downloaded yet.
const unknownSize = -1

// isRemote says whether the bytes of a file come from a URL.
func isRemote(g *scrolls.Glyph) bool {
	_, remote := g.Attrs["source"].(string)
	return remote
}

// checkURL says what is wrong with a source that is a URL, or with a checksum.
func checkURL(a scrolls.Attrs) []scrolls.Problem {
	sum, given := a["sha256"].(string)
	_, remote := a["source"].(string)
	switch {
	case a["source"] == nil && given:
		return []scrolls.Problem{{Attr: "sha256", Summary: "Argument means nothing here", Detail: "It is the checksum of a source. Write the source, too."}}
	case !given && !remote:
		return nil
	}
	return fetch.Check(a, sum, given, "File")
}

// remoteNode is the file behind a glyph's URL: downloaded in this run, in the journal, or already at the path.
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

// storeRemote gives the journal a file that was downloaded for a glyph.
func storeRemote(w *port.World, store port.Store, g *scrolls.Glyph) error {
	if g.Kind != "file" || !isRemote(g) {
		return nil
	}
	file := fetch.Local(w, g)
	if file == "" {
		return nil // the journal has it, or it was there already
	}
	err := port.StoreLocal(store, file, strings.ToLower(port.Str(g.Attrs, "sha256")))
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("keep what was downloaded: %w", err)
	}
	return err
}
