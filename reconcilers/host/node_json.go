package host

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"

	"golem/internal/quickjson"
)

// The journal stores several nodes per change, nearly all of them simple. For speed, this file handles simple nodes without
// reflection. The result is identical to that of encoding/json.

// nothingText is the JSON of an absent path.
const nothingText = `{"type":"absent","uid":0,"gid":0}`

// nothingJSON is the JSON of an absent path. All callers share this slice, to save allocations.
var nothingJSON = slices.Clip(json.RawMessage(nothingText))

// JSON encodes the node for the journal.
func (n *Node) JSON() json.RawMessage {
	text := n.AppendJSON(make([]byte, 0, NodeRoom))
	if string(text) == nothingText {
		return nothingJSON
	}
	return bytes.Clone(text)
}

// NodeRoom is a buffer size that fits a simple node's JSON and a small wrapper.
const NodeRoom = 384

// AppendJSON appends the node's JSON to b.
func (n *Node) AppendJSON(b []byte) []byte {
	hasRareFields := n.Target != "" || len(n.Xattrs) > 0 || n.Mount || n.Aside != "" || n.Provenance != nil
	if hasRareFields {
		return append(b, Encode(*n)...)
	}
	b = quickjson.AppendText(append(b, `{"type":`...), string(n.Type))
	b = quickjson.AppendField(b, `,"mode":`, int64(n.Mode))
	b = strconv.AppendInt(append(b, `,"uid":`...), int64(n.UID), 10)
	b = strconv.AppendInt(append(b, `,"gid":`...), int64(n.GID), 10)
	b = quickjson.AppendField(b, `,"size":`, n.Size)
	if n.Hash != "" {
		b = quickjson.AppendText(append(b, `,"hash":`...), n.Hash)
	}
	if n.Blob != "" {
		b = quickjson.AppendText(append(b, `,"blob":`...), n.Blob)
	}
	b = quickjson.AppendField(b, `,"flags":`, int64(n.Flags))
	b = quickjson.AppendField(b, `,"mtime":`, n.Mtime)
	b = quickjson.AppendField(b, `,"links":`, int64(n.Links))
	return append(b, '}')
}

// QuickNode decodes a simple node between the given prefix and suffix. If it returns false, use encoding/json.
func QuickNode(text []byte, before, behind string) (n Node, ok bool) {
	r := quickjson.Read(text)
	r.Must(before)
	r.Must(`{"type":`)
	if r.Passes(`"absent"`) {
		n.Type = Absent
	} else {
		n.Type = Type(r.Text())
	}
	n.Mode = int(r.Field(`,"mode":`))
	n.UID = int(r.Field(`,"uid":`))
	n.GID = int(r.Field(`,"gid":`))
	n.Size = r.Field(`,"size":`)
	if r.Passes(`,"hash":`) {
		n.Hash = string(r.Text())
	}
	if r.Passes(`,"blob":`) {
		n.Blob = string(r.Text())
	}
	n.Flags = int(r.Field(`,"flags":`))
	n.Mtime = r.Field(`,"mtime":`)
	links := r.Field(`,"links":`)
	n.Links = uint32(links)
	r.Must("}")
	r.Must(behind)
	return n, r.Whole() && links == int64(n.Links)
}
