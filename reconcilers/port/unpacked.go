package port

import (
	"encoding/json"
	"fmt"
	"path"

	"golem/reconcilers/host"
	"golem/state"
)

// What archives have put on the host is recorded by the package archives. It is read here, because
// packages below that one ask whether a path is an archive's.

// An ArchiveEntry is one thing that an archive puts into its directory.
type ArchiveEntry struct {
	Path   host.Bytes `json:"path"` // below the directory; "" for the directory itself
	Type   host.Type  `json:"type"`
	Mode   int        `json:"mode,omitempty"` // of a file or directory
	Size   int64      `json:"size,omitempty"`
	Hash   string     `json:"hash,omitempty"` // of a file: SHA-256, hex
	Target host.Bytes `json:"target,omitempty"`
	Mtime  int64      `json:"mtime,omitempty"` // 0: any
	At     int        `json:"-"`               // which entry of the archive has its bytes
}

// Left says whether a path is as golem left it, metadata aside.
func (e ArchiveEntry) Left(now host.Node) bool {
	return now.Type == e.Type && now.Hash == e.Hash && now.Target == e.Target
}

// A HeldArchive is all that one archive in force has in its directory. It is the Inverse of the
// archive's layer.
type HeldArchive struct {
	Entries []HeldEntry `json:"entries"`
	Blob    string      `json:"blob"` // the archive's own bytes
}

// A HeldEntry is one entry of an archive in force, with what was there before it.
type HeldEntry struct {
	ArchiveEntry
	Found *host.Node `json:"found,omitempty"` // of a file or link; nil: nothing
	Wrote bool       `json:"wrote,omitempty"` // golem changed it, or what was found there
}

// Beneath returns what was there before the archive.
func (h HeldEntry) Beneath() host.Node {
	if h.Found == nil {
		return host.Nothing()
	}
	return *h.Found
}

// ReadHeld reads what an archive has from its layer.
func ReadHeld(l state.Layer) (*HeldArchive, error) {
	var h HeldArchive
	if err := json.Unmarshal(l.Inverse, &h); err != nil {
		return nil, fmt.Errorf("read the record of %s: %w", l.Key, err)
	}
	return &h, nil
}

// A Holder is an archive in force that has a path.
type Holder struct {
	Resource string // the directory that the archive is unpacked into
	Layer    *state.Layer
	Entry    *HeldEntry // the path
}

// HoldersOf lists the archives that have a path, as the journal knows them.
func (w *World) HoldersOf(p string) []Holder {
	holders := Remember(w, "archives", func() map[string][]Holder {
		all := map[string][]Holder{}
		for _, r := range w.RecordsOf(ArchiveSort) {
			for i := range r.Layers {
				held, err := ReadHeld(r.Layers[i])
				if err != nil {
					continue // Turn reads it too, and says what is wrong
				}
				for j := range held.Entries {
					at := path.Join(r.Resource, string(held.Entries[j].Path))
					all[at] = append(all[at], Holder{r.Resource, &r.Layers[i], &held.Entries[j]})
				}
			}
		}
		return all
	})
	return holders[p]
}

// UnpackedAt says whether an archive in force has a file or a link at a path.
func (w *World) UnpackedAt(p string) bool { return w.Owners(p).Any(ByArchiveFile) }
