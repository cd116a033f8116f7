// Package replace replaces paths safely: a crash leaves the old or the new state, and never half a file.
// (The kind "swap" is in kinds/mount.)
//
// A new object is created next to the path under a temporary name, with all its content and metadata. It is synced,
// renamed into place, and synced again with its directory. If the old object differs from the one that the plan saw, it
// is backed up before it is deleted. New directories, hard-linked files and bind-mounted files are written in place.
//
// All code must delete and overwrite files through this package, which first saves their content in the journal
// (door.go). reconcilers/door_test.go fails for code that bypasses it.
//
// A caller creates a Batch, and passes it Replacements (replacement.go). Batch.Run (batch.go) creates the new objects
// (make.go, metadata.go), validates them (validate.go), renames them into place (commit.go) and syncs (sync.go).
// Batch.Put (put.go) does that for one path that it observes itself. Undo and Batch.UndoAll (undo.go) restore paths,
// however far a step got. selinux.go preserves and sets SELinux labels.
//
// The package knows nothing of glyphs and steps. batch_test.go tests it with a crash at every
// change to the host (Host.MayChange).
package replace

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"os"

	"golem/reconcilers/host"
)

// ErrMoved is returned if the host has changed since the plan.
var ErrMoved error = movedError{}

type movedError struct{}

func (movedError) Error() string { return "the host moved, plan again" }

// Retryable returns false: only a new plan helps.
func (movedError) Retryable() bool { return false }

// A Replacement changes one path from its observed state to its desired state.
type Replacement struct {
	Path     string
	From, To host.Node
	Temp     string     // the temporary name in the same directory; see TempName
	Parents  []PathNode // directories to make first, outermost first
	Tests    []Test     // commands that must accept the new file before it is installed
	// AsideWas has the mode and owner of a directory that golem had moved out of the way, and that this replacement moves
	// back. An undo restores them. It is nil in all other cases.
	AsideWas *host.Node
	// MayStay leaves a non-empty directory in place, instead of failing its removal.
	MayStay bool
	// Edits is true if the new content is an edited copy of the old content. If somebody has written to the file since
	// golem read it, their version stays, and the replacement fails.
	Edits bool
	// Relabels applies To's SELinux label, as when replaying a program's changes. By default, a path keeps its label.
	Relabels bool
	// Known is the hash of content that may be destroyed without a backup: the journal has it in another form (like an
	// archive's entry), a package ships it, or the plan listed it under "Cannot be undone".
	Known string
	// StreamOrder is the file's position in the stream, such as an archive, that provides its content.
	StreamOrder int
	// Take is a scratch file with the new content. If possible, it is moved instead of copied.
	Take string
	// LinkTo makes Path a hard link to another path, which must come earlier in the batch or stay unchanged.
	LinkTo string
}

// A PathNode is a path with its observed or desired state.
type PathNode struct {
	Path string    `json:"path"`
	Node host.Node `json:"node"`
}

// A ParentRecord is a created parent directory, as stored in a step. Its path need not be valid UTF-8.
type ParentRecord struct {
	Path host.Bytes `json:"path"`
	Node host.Node  `json:"node"`
}

// A Way is the method by which a replacement is applied.
type Way int

const (
	WayNone   Way = iota // there is nothing to do
	WayMeta              // only the metadata changes
	wayMake              // the path is absent: the new object is renamed into place
	waySwap              // the new object is exchanged with the old one
	WayOver              // the file is overwritten in place, because it is hard-linked or bind-mounted
	wayRemove            // the path is removed
)

// Way selects the method for applying the replacement.
func (s *Replacement) Way() Way {
	inodeIsShared := s.From.Links > 1 || s.From.Mount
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
	case s.keepsContent():
		return WayMeta
	case s.From.Type == host.File && s.To.Type == host.File && inodeIsShared:
		return WayOver
	}
	return waySwap
}

// keepsContent reports whether From and To differ at most in their metadata.
func (s *Replacement) keepsContent() bool {
	switch {
	case s.From.Type != s.To.Type:
		return false
	case s.To.Type == host.File:
		return s.From.Hash == s.To.Hash
	case s.To.Type == host.Link:
		return s.From.Target == s.To.Target
	}
	return s.To.Type == host.Dir
}

// TempPrefix begins every temporary name. The step records the full name, so that recovery can find leftovers.
const TempPrefix = ".golem-"

// TempName returns a new name for Replacement.Temp.
func TempName() string {
	var b [6]byte
	_, _ = rand.Read(b[:]) // never fails (crypto/rand)
	return TempPrefix + hex.EncodeToString(b[:])
}

// TempNameOf returns a name for Replacement.Temp that depends only on path, so recovery can find it without the journal.
func TempNameOf(path string) string {
	sum := sha256.Sum256([]byte(path))
	return TempPrefix + hex.EncodeToString(sum[:6])
}

// TempNameAfter returns TempPrefix plus the path's base name. The recovery of some kinds depends on that form.
func TempNameAfter(path string) string {
	_, name := host.Split(path)
	return TempPrefix + name
}

// A Keeper durably backs up an object that golem is about to replace or remove.
// open returns its content. It is nil if there is none, or if the journal already has it.
type Keeper func(path string, n host.Node, reason string, open func() (*os.File, error)) error

// Keepable reports whether golem can back up, and therefore replace, an object of this type.
func Keepable(t host.Type) bool { return t == host.Absent || t == host.File || t == host.Link }
