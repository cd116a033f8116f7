package host

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"

	"golem/internal/quickjson"
)

// Default modes of new files and directories.
const (
	DefaultFileMode = 0o644
	DefaultDirMode  = 0o755
)

// A Type is the type of a file system object.
type Type string

// The types of file system objects. Special is a device, a socket or a pipe.
const (
	Absent  Type = "absent"
	File    Type = "file"
	Dir     Type = "directory"
	Link    Type = "link"
	Special Type = "special"
)

// Noun returns the type with its article, for messages: "a file".
func (t Type) Noun() string {
	if t == Special {
		return "a device, a socket or a pipe"
	}
	return "a " + string(t)
}

// Any in a field of a desired Node means that golem does not set the attribute.
const Any = -1

// MaxEditSize is the largest file whose bytes are edited. An edit holds the file in memory a few
// times over, and a larger file is a database, not a configuration.
const MaxEditSize = 64 << 20

// InlineSize is the size up to which a file's content is kept in its Node. Larger files are streamed when needed.
const InlineSize = 64 << 10

// A Node is the state of one path: its type, its content's hash, and all metadata that golem restores.
// The journal stores nodes as JSON.
//
// Observe returns a node with every field set. In a desired node, Any and nil leave an attribute unchanged.
type Node struct {
	Type   Type              `json:"type"`
	Mode   int               `json:"mode,omitempty"` // permissions with setuid, setgid and sticky; not for links
	UID    int               `json:"uid"`
	GID    int               `json:"gid"`
	Size   int64             `json:"size,omitempty"` // of a file
	Hash   string            `json:"hash,omitempty"` // of a file: SHA-256, hex
	Blob   string            `json:"blob,omitempty"` // equals Hash once the content is saved in the journal; otherwise ""
	Target Bytes             `json:"target,omitempty"`
	Xattrs map[string][]byte `json:"xattrs,omitempty"` // ACLs and capabilities too; nil: any
	Flags  int               `json:"flags,omitempty"`  // the inode flags that can be set
	Mtime  int64             `json:"mtime,omitempty"`  // nanoseconds; 0: any
	Links  uint32            `json:"links,omitempty"`
	Mount  bool              `json:"mount,omitempty"` // the path is a mount point
	// Aside, if set, is another name in the same parent directory. golem removes the directory by renaming it to that name,
	// and restores it by renaming it back.
	Aside string `json:"aside,omitempty"`
	// Provenance is set if the file came with a package or user that golem itself added, like a default config file.
	Provenance *Provenance `json:"lent,omitempty"`

	// A file's content comes from the first of these fields that is set, else from Blob, else from the path itself.
	Src   func() (io.ReadCloser, error) `json:"-"` // opens a stream
	Data  []byte                        `json:"-"`
	Local string                        `json:"-"` // a file on the machine that golem runs on

	Dev, Ino uint64 `json:"-"`
	// Changed is an observed file's ctime, or 0 if that is too recent to rely on; see Host.Unchanged.
	Changed int64 `json:"-"`
}

// A Provenance records that a file came with a package or user that golem itself added.
// Once that package or user is removed, an undo restores Before instead of that file.
type Provenance struct {
	Package string `json:"package,omitempty"`
	// User is set for a file that was copied from /etc/skel into a home that golem created.
	User   string `json:"user,omitempty"`
	Before Node   `json:"before"`
}

// Bytes is a string that survives JSON encoding even if it is not valid UTF-8.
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

// Nothing returns the Node of a path that does not exist.
func Nothing() Node { return Node{Type: Absent} }

// FileNode returns a desired file with the given content and unspecified metadata.
func FileNode(data []byte) Node {
	return Node{
		Type: File, Mode: Any, UID: Any, GID: Any, Flags: Any,
		Size: int64(len(data)), Hash: hashText(sha256.Sum256(data)), Data: NonNil(data),
	}
}

// hashText encodes a hash in hex.
func hashText(sum [sha256.Size]byte) string {
	var text [2 * sha256.Size]byte
	hex.Encode(text[:], sum[:])
	return string(text[:])
}

// NonNil returns data, or an empty slice for nil. In Node.Data, nil would mean that the content is stored elsewhere.
func NonNil(data []byte) []byte {
	if data == nil {
		return []byte{}
	}
	return data
}

// WithContent returns a copy of n with new content and the same metadata.
func WithContent(n Node, content []byte) Node { return n.With(FileNode(content)) }

// With returns a copy of n with the content of f.
func (n Node) With(f Node) Node {
	n.Size, n.Hash, n.Data, n.Blob, n.Local = f.Size, f.Hash, f.Data, "", ""
	return n
}

// Whole restores the empty Xattrs map of an observed node that was decoded from the journal.
// JSON omits an empty map, and nil would mean "any attributes" instead of "none".
func (n Node) Whole() Node {
	if n.Xattrs == nil && (n.Type == File || n.Type == Dir) {
		n.Xattrs = map[string][]byte{}
	}
	return n
}

// Stored returns n with Blob set, which marks its content as saved in the journal.
func Stored(n Node) Node {
	if n.Type == File {
		n.Blob = n.Hash
	}
	return n
}

// Fingerprint returns a copy of n for comparisons only. The copy does not refer to the content saved in the journal, so
// it does not prevent the deletion of that content.
func Fingerprint(n Node) Node {
	n.Blob, n.Links, n.Mount = "", 0, false
	return n
}

// Differs returns the first property in which have differs from want, like "mode" or "bytes", or "" if they match.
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
	case want.Xattrs != nil && !xattrsMatch(have.Xattrs, want.Xattrs):
		return "xattrs"
	case want.Type != Link && want.Flags != Any && have.Flags != want.Flags:
		return "flags"
	case want.Type == File && want.Mtime != 0 && have.Mtime != want.Mtime:
		return "mtime"
	}
	return ""
}

// SameContent reports whether two nodes have the same type, and the same content or link target.
func (n Node) SameContent(other Node) bool {
	return n.Type == other.Type && n.Hash == other.Hash && n.Target == other.Target
}

// Untouched reports whether two observations are identical, including a file's modification time.
func Untouched(a, b Node) bool {
	if a.Type != b.Type {
		return false
	}
	return a.Type == Absent || Differs(a, b) == "" && Differs(b, a) == ""
}

// WorldReadable reports whether the node is a file whose mode lets every user read it.
func (n Node) WorldReadable() bool { return n.Type == File && n.Mode&0o004 != 0 }

// SameNode reports whether two nodes have the same content, mode, owner and extended attributes. It ignores times.
func SameNode(a, b Node) bool {
	sameModeAndOwner := a.Mode == b.Mode && a.UID == b.UID && a.GID == b.GID
	return a.SameContent(b) && sameModeAndOwner && bytes.Equal(Encode(a.Xattrs), Encode(b.Xattrs))
}

// Same implements port.Sight.
func (n Node) Same(other any) bool {
	was, ok := NodeIn(other)
	return !ok || SameNode(n, was)
}

// NodeIn returns the Node in a value that holds a Node or a *Node, like Turn.Seen. Pointers occur because a Node is
// large.
func NodeIn(sight any) (Node, bool) {
	if shared, ok := sight.(*Node); ok {
		return *shared, true
	}
	n, ok := sight.(Node)
	return n, ok
}

// PlaceTaken returns the message for a file that an undo cannot restore, because its path now holds an object of the
// given type, such as a directory.
func PlaceTaken(now Type) string {
	return fmt.Sprintf("the original could not be restored: a %s is in its place", now)
}

// CheckFlags returns an error if the node is immutable or append-only (chattr(1)).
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

// Print implements port.Fingerprinter. It returns Essence as JSON.
func (n Node) Print() string { return string(Encode(n.Essence())) }

// Essence returns n with only its type, content, owner, mode, extended attributes and flags.
func (n Node) Essence() Node {
	return Node{
		Type: n.Type, Mode: n.Mode, UID: n.UID, GID: n.GID, Size: n.Size, Hash: n.Hash, Target: n.Target, Xattrs: n.Xattrs,
		Flags: n.Flags,
	}
}
