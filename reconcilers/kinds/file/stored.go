package file

import (
	"bytes"
	"encoding/json"

	"golem/internal/quickjson"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
)

// This file has the JSON that the journal stores for a path. The common case, a single node, is encoded without
// reflection for speed.

// A baseInverse is the undo data of a declared file, directory or link: the state of the path that it replaced.
type baseInverse struct {
	Beneath host.Node `json:"beneath"`
	Made    bool      `json:"made,omitempty"` // the replaced file only existed because golem had created it for edits
}

// A recordAfter is the recorded state of a path after golem's last change.
type recordAfter struct {
	port.PathAfter
	Shipped *original.Note `json:"shipped,omitempty"` // the package that ships the path
}

// A removedFile is the undo data for deleting a file like app.conf.dpkg-dist, whose content golem moved into place.
type removedFile struct {
	Path host.Bytes `json:"path"`
	Node host.Node  `json:"node"`
	Temp string     `json:"temp"`
}

// An expectation is the intended result of a step: the new node, the name of its temporary file, and the parent
// directories that the step creates.
type expectation struct {
	Node    host.Node              `json:"node"`
	Temp    string                 `json:"temp"`
	Parents []replace.ParentRecord `json:"parents,omitempty"` // outermost first
	// AsideWas has the mode and owner of a directory that purge = true renamed out of the way, and that this change
	// renames back. A rollback restores them.
	AsideWas *host.Node `json:"aside_was,omitempty"`
	// Dist is a package's copy of the file, like app.conf.dpkg-dist. This change moves its content to the path, and
	// deletes the copy.
	Dist *removedFile `json:"dist,omitempty"`
}

// around returns the JSON of a node between a prefix and a suffix.
func around(before string, n *host.Node, behind string) json.RawMessage {
	return bytes.Clone(append(n.AppendJSON(append(make([]byte, 0, host.NodeRoom), before...)), behind...))
}

func encodeBase(inv baseInverse) json.RawMessage {
	if inv.Made {
		return host.Encode(inv)
	}
	return around(`{"beneath":`, &inv.Beneath, "}")
}

func decodeBase(text json.RawMessage) (baseInverse, error) {
	if n, ok := host.QuickNode(text, `{"beneath":`, "}"); ok {
		return baseInverse{Beneath: n}, nil
	}
	var inv baseInverse
	err := json.Unmarshal(text, &inv)
	return inv, err
}

func encodeAfter(after recordAfter) json.RawMessage {
	if after.Made || after.Shipped != nil {
		return host.Encode(after)
	}
	return around(`{"node":`, &after.Node, "}")
}

func decodeAfter(text json.RawMessage) (recordAfter, error) {
	if n, ok := host.QuickNode(text, `{"node":`, "}"); ok {
		return recordAfter{PathAfter: port.PathAfter{Node: n}}, nil
	}
	var after recordAfter
	err := json.Unmarshal(text, &after)
	return after, err
}

func encodeExpectation(exp expectation) json.RawMessage {
	if len(exp.Parents) > 0 || exp.AsideWas != nil || exp.Dist != nil {
		return host.Encode(exp)
	}
	return around(`{"node":`, &exp.Node, `,"temp":`+string(quickjson.AppendText(make([]byte, 0, 32), exp.Temp))+"}")
}
