package recursive

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A stored is the JSON by which the journal refers to a compressed list of paths with their owners and modes.
type stored struct {
	Root host.Bytes `json:"root"` // the real path of the directory
	// Blob is the hash under which the journal stores the list of paths. Paths is the length of that list.
	Blob  string `json:"blob,omitempty"`
	Paths int    `json:"paths,omitempty"`
	// Updates are incremental changes to the list of paths, oldest first.
	Updates []update `json:"updates,omitempty"`
	// AllExecutable is true if file_mode made every file executable, so that only the original modes show which files
	// are programs.
	AllExecutable bool `json:"all_executable,omitempty"`
}

// readStored decodes the journal's reference to a list of paths. Empty text means that no paths are recorded.
func readStored(text json.RawMessage, resource string) (s stored, err error) {
	if len(text) > 0 {
		err = json.Unmarshal(text, &s)
	}
	return s, host.Wrap(err, "read the record of the paths beneath", resource)
}

// A tree is a recursive directory that golem has applied.
type tree struct {
	stored
	glyph *scrolls.Glyph
}

// treesOf lists the recursive directories in the journal, except the named directory.
func treesOf(w *port.World, except string) (all []tree, err error) {
	for _, rec := range w.RecordsOf(Sort) {
		if rec.Resource == except {
			continue
		}
		t := tree{glyph: glyphOf(rec)}
		if t.stored, err = readStored(rec.After, rec.Resource); err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

func glyphOf(rec *state.Record) *scrolls.Glyph {
	if rec == nil || len(rec.Layers) == 0 {
		return nil
	}
	return rec.Layers[0].Glyph
}

// A lastIndex caches a directory's most recently decoded listing for the run, for lookups by other glyphs.
type lastIndex struct {
	sync.Mutex
	of      stored
	entries index
}

// entryAt returns the recorded entry with the given path and type, or nil.
func (t tree) entryAt(w *port.World, path string, typ fileType) (*entry, error) {
	if !host.Beneath(path, string(t.Root)) {
		return nil, nil
	}
	last := host.Remember(&w.Host.Cache, "paths beneath "+string(t.Root), func() *lastIndex { return &lastIndex{} })
	last.Lock()
	defer last.Unlock()
	if last.of.Blob != t.Blob || !slices.Equal(last.of.Updates, t.Updates) {
		entries, err := t.index(w)
		if err != nil {
			return nil, err
		}
		last.of, last.entries = t.stored, entries
	}
	if e := last.entries.at(path); e != nil && e.typ == typ {
		return e, nil
	}
	return nil, nil
}

// plannedListings returns the encoded lists of paths that the plan has computed, by hash. They are not in the journal
// yet.
func plannedListings(w *port.World) *sync.Map {
	return port.Remember(w, "planned listings", func() *sync.Map { return &sync.Map{} })
}

// plannedListing returns the listing that the plan computed with this hash, or nil if it must be read from the journal.
func plannedListing(w *port.World, hash string) []byte {
	known, _ := plannedListings(w).Load(hash)
	data, _ := known.([]byte)
	return data
}

// Original returns n without the changes that recursive directories above path made to it. A glyph that takes over the
// path saves this state for its undo, so that the glyph and the directory can be undone in either order.
func Original(w *port.World, path string, n host.Node) (host.Node, error) {
	var typ fileType
	now := meta{uid: n.UID, gid: n.GID, mode: n.Mode}
	switch n.Type {
	case host.File:
		typ, now[mode] = regular, n.Mode&^setID
	case host.Dir:
		typ = directory
	case host.Link:
		typ = symlink
	default:
		return n, nil
	}
	all, err := treesOf(w, "")
	original := entry{from: now}
	for i := 0; err == nil && i < len(all); i++ {
		var e *entry
		if e, err = all[i].entryAt(w, path, typ); e != nil {
			original.takeOriginal(e, now)
		}
	}
	if err != nil || (original.from == now && original.lost == nil) {
		return n, err
	}
	n.UID, n.GID, n.Mode = original.from[uid], original.from[gid], original.from[mode]|(n.Mode^now[mode])
	if !original.from.sameOwner(now) && typ == regular {
		n = withPrivileges(n, &privileges{}) // the current privileges are only valid for the current owner
	}
	if p := original.lost; p != nil && p.Hash == n.Hash && p.ownedAs(original.from) {
		n = withPrivileges(n, p)
	}
	n.Xattrs = host.WithMode(n.Xattrs, n.Mode)
	return n, nil
}

func withPrivileges(n host.Node, p *privileges) host.Node {
	n.Mode, n.Xattrs = n.Mode&^setID|p.Bits, maps.Clone(n.Whole().Xattrs)
	delete(n.Xattrs, capabilityAttr)
	if p.Capabilities != nil {
		n.Xattrs[capabilityAttr] = p.Capabilities
	}
	return n
}
