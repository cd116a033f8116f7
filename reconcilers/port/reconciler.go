package port

import (
	"context"
	"encoding/json"
	"io"
	"os"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// A Reconciler is the required part of a ResourceType. The package comment gives the order of the calls.
type Reconciler interface {
	// Locate finds each glyph's resource, taking this run's changes into account. It is called once with all glyphs, so
	// it can query the host once for all of them. It reports every invalid glyph, not only the first.
	Locate(ctx context.Context, w *World, glyphs []*scrolls.Glyph, gone []Gone) (map[*scrolls.Glyph]Spot, []Mistake, error)
	// Turn plans the change to one resource, and must not change the host.
	// If r.Foreseen is set, Turn uses it as the resource's current state instead of observing the host.
	Turn(ctx context.Context, w *World, r Request) (*Turn, error)
	// Prepare adds prerequisites, like parent directories, to a planned change, and checks for obstacles.
	// Changes are prepared in execution order, and each may assume that the earlier ones have run.
	Prepare(ctx context.Context, w *World, t *Turn) error
	// Capture saves the file contents needed to undo the planned changes. They are durable with the next journal commit.
	Capture(ctx context.Context, w *World, store Store, turns []*Turn) error
	// Enact applies the planned changes in order. On an error, it returns the index of the failed change, and the engine
	// calls Undo for all of them.
	Enact(ctx context.Context, w *World, store Store, turns []*Turn) (failed int, err error)
	// Undo restores a resource to its state before a step. It must also succeed if Enact never ran, ran partly, or has
	// already been undone.
	Undo(ctx context.Context, w *World, store Store, s *state.Step) error
	// ReadBack is called after Undo, and after the Enact of a removal or a rollback. It adds to r each thing that the undo
	// has left unchanged. An error means that a thing could not be read, unless it is a MismatchError.
	ReadBack(ctx context.Context, w *World, r *Reading) error
	// Foresee records in w the state that Undo would produce, without changing the host.
	Foresee(ctx context.Context, w *World, s *state.Step) error
}

// A Gone is an applied glyph that has been removed from the scroll, with its record.
type Gone struct {
	*state.Applied
	Record *state.Record
}

// A Spot is the resource that Locate found for a glyph.
type Spot struct {
	Resource string
	// Via lists the symbolic links that were followed to reach the resource.
	Via []string
}

// A Mistake is the reason why a glyph cannot be planned on this host.
type Mistake struct {
	Glyph *scrolls.Glyph
	// Other, if set, is a conflicting glyph.
	Other *scrolls.Glyph
	scrolls.Problem
	// ForNow marks a temporary problem, like a missing network; see UnavailableError.
	ForNow bool
}

// A Store saves the bytes that undos and backups need. The journal implements it.
//
// Pruning deletes all content whose hash no longer appears in the journal, either in a JSON field called "blob" (at any
// depth) or in a glyph's file reference. So a kind must store each hash that its undo needs in such a field, as
// host.Node does. Package laws checks that.
type Store interface {
	host.Blobs
	// Put stores data. It becomes durable when the next step is committed.
	Put(data []byte) (hash string, err error)
	// PutFile stores a file's bytes as a stream. want is the hash that they must have, or "".
	PutFile(f *os.File, want string) (hash string, err error)
	// PutStream stores everything that it can read from src.
	PutStream(src io.Reader) (hash string, err error)
	// Keep stores a backup, which is durable on return.
	Keep(k state.Kept, open func() (*os.File, error)) error
	// NoteUndo durably records the progress of a step's undo, together with all blobs stored so far.
	// UndoNote returns that progress, or "", until the undo is journaled as finished.
	NoteUndo(step int64, note string) error
	UndoNote(step int64) (string, error)
}

// IsUnknown reports whether a record's Found field lacks the resource's original state.
func IsUnknown(found json.RawMessage) bool { return len(found) == 0 || string(found) == "null" }
