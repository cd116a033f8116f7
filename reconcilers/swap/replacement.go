// Package swap changes one path of the host from what was seen there to what is wanted there, so
// that a crash leaves one or the other and never half a file.
//
// A new object is made beside the path under a temporary name, with all its bytes and metadata. It
// is synced, moved in by a rename, and synced again with its directory. What was at the path is let go only
// if it is what the plan saw; anything else was made by someone else, and is kept in the journal
// first. New directories, hard-linked files and bind-mounted files are written in place.
//
// It is the one door for bytes that go (door.go): a file that is deleted or overwritten is in the journal first, whatever
// the caller did. reconcilers/door_test.go fails for code that goes round it.
//
// A caller makes a Batch, and gives it Replacements (replacement.go). Batch.Run (batch.go) makes the
// new objects (make.go, metadata.go), lets commands test them (validate.go), moves them in
// (commit.go) and syncs (sync.go). Batch.Put (put.go) does that for one path that it observes itself.
// Undo and Batch.UndoAll (undo.go) take paths back, from wherever a step ended.
//
// The package knows nothing of glyphs and steps. batch_test.go tests it with a crash at every
// change to the host (Host.MayChange).
package swap

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"os"

	"golem/reconcilers/host"
)

// ErrMoved says that the host is no longer as the plan saw it.
var ErrMoved error = movedError{}

type movedError struct{}

func (movedError) Error() string { return "the host moved, plan again" }

// Retryable says that another try would find the host moved, too.
func (movedError) Retryable() bool { return false }

// A Replacement brings one path from what was seen there to what is wanted there.
type Replacement struct {
	Path     string
	From, To host.Node
	Temp     string     // the name beside the path: see TempName
	Parents  []PathNode // directories to make first, outermost first
	Tests    []Test     // what must accept the new file before it takes its place
	// AsideWas is the directory that comes back from To.Aside, as it lies there; nil for none.
	AsideWas *host.Node
	// MayStay says that it is no error if a directory which is to go is not empty. It stays
	// then.
	MayStay bool
	// Edits says that To was made of the bytes of From. If others wrote to the path since, their bytes
	// stay there, and the replacement fails.
	Edits bool
	// Known is the hash of content that needs no blob of its own: the journal has it in another form, like a text of the
	// step or an entry of an archive; a package ships it; or the plan listed it under "Cannot be undone".
	Known string
	// StreamOrder is the place of a file whose bytes come from a stream, like an archive.
	StreamOrder int
	// Take is a file of golem's own with the new content. It is moved, not copied, where the file system can.
	Take string
	// LinkTo is the path whose file this one becomes another name of. That path stands before this one in the batch, or
	// stays as it is.
	LinkTo string
}

// A PathNode is one path, and what stands there or is to stand there.
type PathNode struct {
	Path string    `json:"path"`
	Node host.Node `json:"node"`
}

// A ParentRecord is a made directory as steps record it. Its path may be no UTF-8.
type ParentRecord struct {
	Path host.Bytes `json:"path"`
	Node host.Node  `json:"node"`
}

// A Way is how a replacement is done.
type Way int

const (
	WayNone   Way = iota // there is nothing to do
	WayMeta              // the content is the same: the object that is there gets other metadata
	wayMake              // nothing is there: the new object is renamed in
	waySwap              // the new object is exchanged with what is there
	WayOver              // the same inode is written over: another name or a mount holds it
	wayRemove            // what is there goes
)

// Way says how the replacement is done.
func (s *Replacement) Way() Way {
	switch {
	case s.LinkTo != "" && s.From.Type == host.Absent:
		return wayMake
	case s.LinkTo != "":
		return waySwap
	case host.Differs(s.From, s.To) == "":
		return WayNone
	case s.To.Type == host.Absent:
		return wayRemove
	case s.From.Type == host.Absent:
		return wayMake
	case s.From.Type == s.To.Type && (s.To.Type == host.Dir ||
		s.To.Type == host.File && s.From.Hash == s.To.Hash ||
		s.To.Type == host.Link && s.From.Target == s.To.Target):
		return WayMeta
	case s.From.Type == host.File && s.To.Type == host.File && (s.From.Links > 1 || s.From.Mount):
		return WayOver
	}
	return waySwap
}

// TempPrefix begins the name of every file that golem makes beside its target. The rest is in the
// step, so that recovery finds what a dead run left.
const TempPrefix = ".golem-"

// TempName returns a new name for Replacement.Temp.
func TempName() string {
	var b [6]byte
	_, _ = rand.Read(b[:]) // never fails (crypto/rand)
	return TempPrefix + hex.EncodeToString(b[:])
}

// TempNameOf returns a name for Replacement.Temp that no step has to record: it is always the same for a path.
func TempNameOf(path string) string {
	sum := sha256.Sum256([]byte(path))
	return TempPrefix + hex.EncodeToString(sum[:6])
}

// TempNameAfter is TempNameOf for the kinds whose recovery looks for the path's own name after TempPrefix.
func TempNameAfter(path string) string {
	_, name := host.Split(path)
	return TempPrefix + name
}

// A Keeper stores something that golem displaces in the journal, before it is gone. It is durable
// when Keeper returns. open gives its bytes; it is nil for what has none, and for what the journal
// has already.
type Keeper func(path string, n host.Node, reason string, open func() (*os.File, error)) error

// Keepable says whether the journal can keep what stands at a path, so that golem may displace it.
func Keepable(t host.Type) bool { return t == host.Absent || t == host.File || t == host.Link }
