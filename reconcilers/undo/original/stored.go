package original

import (
	"encoding/json"
	"fmt"
	"io"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// StoredSort is the type of the journal entries that hold a package's version of a file, by path. The rollback of an
// upgrade stores the old version there if a glyph manages the path. An entry is only valid while its checksum matches
// the installed package.
const StoredSort = "shipped file"

// Stored returns the journal's copy of a file as the installed package ships it, or an absent node if there is none.
func Stored(w *port.World, path string) (host.Node, error) {
	entry := w.Ledger[host.RecordKey(StoredSort, path)]
	if entry == nil {
		return host.Nothing(), nil
	}
	var n host.Node
	if err := json.Unmarshal(entry.Body, &n); err != nil {
		return n, fmt.Errorf("read the original of %s: %w", host.Quoted(path), err)
	}
	note, err := Find(w, path, n)
	if err != nil || note == nil {
		return host.Nothing(), err
	}
	if isInstalled, err := HasSum(w, path, n, note.Sum); err != nil || !isInstalled {
		return host.Nothing(), err
	}
	if n.Size > host.MaxEditSize {
		return n.Whole(), nil
	}
	src, err := replace.Open(n, w.Blobs)
	if err == nil {
		defer src.Close()
		n.Data, err = io.ReadAll(src)
	}
	return n.Whole(), host.Wrap(err, "read the original of", path)
}
