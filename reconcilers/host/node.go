package host

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"

	"golem/scrolls/quickjson"
)

// Modes of what golem makes where the scroll does not say.
const (
	DefaultFileMode = 0o644
	DefaultDirMode  = 0o755
)

// A Type is what stands at a path.
type Type string

// What can stand at a path. Special is a device, a socket or a pipe.
const (
	Absent  Type = "absent"
	File    Type = "file"
	Dir     Type = "directory"
	Link    Type = "link"
	Special Type = "special"
)

// Noun is a type as a sentence has it.
func (t Type) Noun() string {
	if t == Special {
		return "a device, a socket or a pipe"
	}
	return "a " + string(t)
}

// Any stands in a wanted Node for an attribute that is left as the system makes it.
const Any = -1

// MaxEditSize is the largest file whose bytes are edited. An edit holds the file in memory a few
// times over, and a larger file is a database, not a configuration.
const MaxEditSize = 64 << 20

// InlineSize is the largest file whose bytes a look keeps in its Node. Those of a larger file are
// read as a stream when they are needed.
const InlineSize = 64 << 10

// A Node is everything about one path that golem gives back: what stands there, its bytes by hash,
// and all its metadata. The journal has nodes as JSON.
//
// Observe makes one of what is there, with every field set. In a node that is wanted, Any and nil
// leave an attribute alone.
type Node struct {
	Type   Type              `json:"type"`
	Mode   int               `json:"mode,omitempty"` // the twelve bits; of a file or directory
	UID    int               `json:"uid"`
	GID    int               `json:"gid"`
	Size   int64             `json:"size,omitempty"` // of a file
	Hash   string            `json:"hash,omitempty"` // of a file: SHA-256, hex
	Blob   string            `json:"blob,omitempty"` // the Hash, once the journal has the bytes
	Target Bytes             `json:"target,omitempty"`
	Xattrs map[string][]byte `json:"xattrs,omitempty"` // ACLs and capabilities too; nil: any
	Flags  int               `json:"flags,omitempty"`  // the inode flags that can be set
	Mtime  int64             `json:"mtime,omitempty"`  // nanoseconds; 0: any
	Links  uint32            `json:"links,omitempty"`
	Mount  bool              `json:"mount,omitempty"` // something is mounted on it
	// Aside is the name beside it that a directory is moved to with all that is in it, and back from; "" for one that is
	// removed or made.
	Aside string `json:"aside,omitempty"`
	// Provenance says who brought what was found; nil if golem did not bring them.
	Provenance *Provenance `json:"lent,omitempty"`

	// The bytes of a file are in the first of these that is set, or in Blob, or at the path.
	Src   func() (io.ReadCloser, error) `json:"-"` // opens a stream
	Data  []byte                        `json:"-"`
	Local string                        `json:"-"` // a file on the machine that golem runs on

	Dev, Ino uint64 `json:"-"`
	// Changed is when anything of an observed file changed last: see Host.Unchanged.
	Changed int64 `json:"-"`
}

// A Provenance says that what was found at a path belonged to a package or a user that golem itself
// had brought. It counts as found only while they are there. Without them, what was there before them
// counts.
type Provenance struct {
	Package string `json:"package,omitempty"`
	// User is the user whose home golem made, for a file that the skeleton put there.
	User   string `json:"user,omitempty"`
	Before Node   `json:"before"`
}

// Bytes is a string that may be anything, UTF-8 or not, and survives JSON.
type Bytes string

// MarshalJSON writes UTF-8 as a string and anything else as {"b64": …}.
func (b Bytes) MarshalJSON() ([]byte, error) {
	return json.Marshal(quickjson.WrapBytes(string(b)))
}

// UnmarshalJSON reads both forms.
func (b *Bytes) UnmarshalJSON(src []byte) error {
	s, err := quickjson.UnwrapBytes(src)
	if err != nil {
		return fmt.Errorf("decode bytes: %w", err)
	}
	*b = Bytes(s)
	return nil
}

// Nothing is the Node of a path where nothing stands.
func Nothing() Node { return Node{Type: Absent} }

// FileNode is a wanted file with these bytes. Everything else is left as the system makes it.
func FileNode(data []byte) Node {
	return Node{
		Type: File, Mode: Any, UID: Any, GID: Any, Flags: Any,
		Size: int64(len(data)), Hash: hashText(sha256.Sum256(data)), Data: NonNil(data),
	}
}

// hashText spells a hash as a Node has it.
func hashText(sum [sha256.Size]byte) string {
	var text [2 * sha256.Size]byte
	hex.Encode(text[:], sum[:])
	return string(text[:])
}

// NonNil returns data, and an empty slice for nil: a file without bytes is not one whose bytes are
// elsewhere.
func NonNil(data []byte) []byte {
	if data == nil {
		return []byte{}
	}
	return data
}

// WithContent returns a node with other bytes and the same metadata.
func WithContent(n Node, content []byte) Node { return n.With(FileNode(content)) }

// With returns a node with the bytes of f and its own metadata.
func (n Node) With(f Node) Node {
	n.Size, n.Hash, n.Data, n.Blob, n.Local = f.Size, f.Hash, f.Data, "", ""
	return n
}

// Whole returns an observation that the journal recorded as it was made. JSON drops an empty list of
// extended attributes, which is a fact: without it the attributes would be left open.
func (n Node) Whole() Node {
	if n.Xattrs == nil && (n.Type == File || n.Type == Dir) {
		n.Xattrs = map[string][]byte{}
	}
	return n
}

// Stored returns a node as the journal has it once it has the node's bytes.
func Stored(n Node) Node {
	if n.Type == File {
		n.Blob = n.Hash
	}
	return n
}

// Fingerprint returns a node to compare others with. It has no claim on bytes in the journal.
func Fingerprint(n Node) Node {
	n.Blob, n.Links, n.Mount = "", 0, false
	return n
}

// Differs says in a word what of want is not so; "" for nothing. The words are the plan's ("mode",
// "bytes").
func Differs(have, want Node) string {
	switch {
	case have.Type != want.Type:
		return "type"
	case want.Type == Absent:
		return ""
	case want.Type == File && have.Hash != want.Hash:
		return "bytes"
	case want.Type == Link && have.Target != want.Target:
		return "target"
	}
	return MetaDiffers(have, want)
}

// MetaDiffers is Differs for metadata alone.
func MetaDiffers(have, want Node) string {
	switch {
	case want.UID != Any && have.UID != want.UID:
		return "owner"
	case want.GID != Any && have.GID != want.GID:
		return "group"
	case want.Type != Link && want.Mode != Any && have.Mode != want.Mode:
		return "mode"
	case want.Xattrs != nil && !sameXattrs(have.Xattrs, want.Xattrs):
		return "xattrs"
	case want.Type != Link && want.Flags != Any && have.Flags != want.Flags:
		return "flags"
	case want.Type == File && want.Mtime != 0 && have.Mtime != want.Mtime:
		return "mtime"
	}
	return ""
}

func sameXattrs(a, b map[string][]byte) bool { return maps.EqualFunc(a, b, bytes.Equal) }

// SameContent says whether two nodes are of one type and have the same bytes or target.
func (n Node) SameContent(other Node) bool {
	return n.Type == other.Type && n.Hash == other.Hash && n.Target == other.Target
}

// Untouched says whether two looks saw the same thing, and nobody wrote to it between them: times
// count.
func Untouched(a, b Node) bool {
	if a.Type != b.Type {
		return false
	}
	return a.Type == Absent || Differs(a, b) == "" && Differs(b, a) == ""
}

// WorldReadable reports whether the node is a file whose mode lets every user read it.
func (n Node) WorldReadable() bool { return n.Type == File && n.Mode&0o004 != 0 }

// SameNode says whether two looks saw the same, whenever it was written.
func SameNode(a, b Node) bool {
	return a.SameContent(b) && a.Mode == b.Mode && a.UID == b.UID && a.GID == b.GID && bytes.Equal(Encode(a.Xattrs), Encode(b.Xattrs))
}

// Same implements port.Sight.
func (n Node) Same(other any) bool {
	was, ok := NodeIn(other)
	return !ok || SameNode(n, was)
}

// NodeIn returns the node that a turn saw or leaves, if that is one. Turns point to a node that they have anyway: it is large.
func NodeIn(sight any) (Node, bool) {
	if shared, ok := sight.(*Node); ok {
		return *shared, true
	}
	n, ok := sight.(Node)
	return n, ok
}

// PlaceTaken is why an original is kept that cannot go back.
func PlaceTaken(now Type) string {
	return fmt.Sprintf("the original could not be restored: a %s is in its place", now)
}

// CheckFlags refuses to change what chattr(1) protects.
func CheckFlags(p string, n Node) error {
	switch {
	case n.Flags == Any:
		return nil
	case n.Flags&flagImmutable != 0:
		return fmt.Errorf("%s is immutable; lift that with: chattr -i %s", Quoted(p), Quoted(p))
	case n.Flags&flagAppend != 0:
		return fmt.Errorf("%s is append-only; lift that with: chattr -a %s", Quoted(p), Quoted(p))
	}
	return nil
}

// Print spells what tells one look at a path from another.
func (n Node) Print() string { return string(Encode(n.Essence())) }

// Essence is a node without what does not tell one look at a path from another.
func (n Node) Essence() Node {
	return Node{
		Type: n.Type, Mode: n.Mode, UID: n.UID, GID: n.GID, Size: n.Size, Hash: n.Hash, Target: n.Target, Xattrs: n.Xattrs,
		Flags: n.Flags,
	}
}
