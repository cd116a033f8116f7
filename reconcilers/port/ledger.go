package port

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync"

	"golem/reconcilers/host"
	"golem/state"
)

// The ledger is the journal's list of by-products. Every sort of resource has bodies of its own in
// it; those of paths are here, because many packages make directories on the way to something.

// A LedgerBody is what the ledger has of a directory: that golem made it on the way to something,
// or what golem found of one that was there.
type LedgerBody struct {
	Made bool      `json:"made"`
	Node host.Node `json:"node"`
	// BroughtBy is the package that made the directory, and that golem brought; "" for none.
	BroughtBy string `json:"lent,omitempty"`
}

// MadeDir returns what the ledger has of a directory. Every path in it asks, so each entry is decoded once.
func (w *World) MadeDir(dir string) (body LedgerBody, ok bool) {
	entry := w.Ledger[host.RecordKey(PathSort, dir)]
	if entry == nil {
		return LedgerBody{}, false
	}
	type decoded struct {
		from json.RawMessage
		body LedgerBody
	}
	known := Remember(w, "made directories", func() *sync.Map { return &sync.Map{} })
	if was, found := known.Load(entry); found && bytes.Equal(was.(decoded).from, entry.Body) {
		return was.(decoded).body, true
	}
	if body, ok = ReadLedger(entry); ok {
		known.Store(entry, decoded{entry.Body, body})
	}
	return body, ok
}

// ReadLedger reads what an entry of the ledger says of a directory; nothing, of nil.
func ReadLedger(entry *state.Entry) (body LedgerBody, ok bool) {
	if entry == nil || json.Unmarshal(entry.Body, &body) != nil {
		return LedgerBody{}, false
	}
	return body, true
}

// SetLedger writes what the ledger has of a directory. A nil body takes the directory out.
func (t *Turn) SetLedger(w *World, dir string, body *LedgerBody) {
	SetLedgerEntry(t, w, PathSort, dir, body)
}

// SetLedgerEntry writes an entry of the ledger. The change is in the step, and in the world for the
// turns after this one. A nil body takes the entry out.
func SetLedgerEntry[T any](t *Turn, w *World, sort, resource string, body *T) {
	key := host.RecordKey(sort, resource)
	change := state.LedgerChange{Sort: sort, Resource: resource, Before: w.Ledger[key]}
	if body != nil {
		change.After = &state.Entry{Sort: sort, Resource: resource, Body: host.Encode(body)}
		w.Ledger[key] = change.After
	} else {
		delete(w.Ledger, key)
	}
	if change.Before != nil || change.After != nil {
		t.Step.Ledger = append(t.Step.Ledger, change)
	}
}

// ParentNode is a directory that golem makes on the way: mode 0755, with the owner of the directory
// above it.
func ParentNode(h *host.Host, above host.Node) host.Node {
	n := host.Node{Type: host.Dir, Mode: host.DefaultDirMode, UID: above.UID, GID: above.GID, Flags: host.Any}
	if h.UID != 0 {
		n.UID, n.GID = host.Any, host.Any // nobody but root gives files away
	}
	return n
}

// Around returns a directory that is gone, as an undo makes it again for what was in it: as golem once found it,
// or as it makes parents.
func (w *World) Around(dir string, above host.Node) host.Node {
	if body, ok := w.MadeDir(dir); ok && body.Node.Type == host.Dir {
		return body.Node
	}
	return ParentNode(w.Host, above)
}

// OwnerAbove returns the owner of the nearest directory above dir that golem did not make on the
// way.
func (w *World) OwnerAbove(dir string) (uid, gid int, err error) {
	for up, _ := host.Split(dir); ; up, _ = host.Split(up) {
		if body, ok := w.MadeDir(up); ok && body.Made {
			continue
		}
		n, err := w.Look(up)
		return n.UID, n.GID, err
	}
}

// A PathAfter is what the record of a path says that golem left there.
type PathAfter struct {
	Node host.Node `json:"node"`
	Made bool      `json:"made,omitempty"`
}

// FoundAt returns what the record of a path says that golem found there.
func FoundAt(path string, rec *state.Record) (host.Node, error) {
	if found, ok := host.QuickNode(rec.Found, "", ""); ok {
		return found.Whole(), nil
	}
	found := host.Nothing()
	if err := json.Unmarshal(rec.Found, &found); err != nil {
		return found, fmt.Errorf("read what was found at %s: %w", host.Quoted(path), err)
	}
	return found.Whole(), nil
}
