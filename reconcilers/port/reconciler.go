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

// A Reconciler keeps all resources of one sort. The package comment has the order of its calls.
type Reconciler interface {
	// Sort returns the sort of resource, as the journal names it.
	Sort() string
	// Kinds returns the kinds of glyph that declare such resources; none for a sort of by-products.
	Kinds() []*Kind
	// Locate finds the resource that each glyph acts on, as this run leaves the host. It is
	// called once a run, with all glyphs: what can be asked of the host in one query is asked
	// here. It returns every mistake, not only the first.
	Locate(ctx context.Context, w *World, glyphs []*scrolls.Glyph, gone []Gone) (map[*scrolls.Glyph]Spot, []Mistake, error)
	// Turn works out what one leaf does to one resource. It only reads. If the request says
	// what the resource will be by then (Foreseen), Turn takes that for the host and does not
	// look.
	Turn(ctx context.Context, w *World, r Request) (*Turn, error)
	// Prepare checks a turn against what stands around its resource, and completes it: what has
	// to be made first, what is in the way. Turns are prepared in the order in which they will
	// run, and each takes the ones before it for done.
	Prepare(w *World, t *Turn) error
	// Sweep works out the turns that take away by-products which nothing needs.
	Sweep(ctx context.Context, w *World) ([]*Turn, error)
	// Batch says how many of the leading turns can share a batch: one commit of their intents,
	// and one set of syncs or one transaction. It is at least one.
	Batch(turns []*Turn) int
	// PlanBatch completes the prepared turns of one batch with what they do together, like the
	// packages that one transaction brings beside them. It only reads.
	PlanBatch(ctx context.Context, w *World, turns []*Turn) error
	// Capture stores every byte that an undo of the turns would need. The bytes are durable
	// when Capture returns, or with the transaction of the intent.
	Capture(ctx context.Context, w *World, store Store, turns []*Turn) error
	// Enact makes the turns true of the host, in order. With an error it returns which turn
	// failed; Undo is then called for every turn of the batch.
	Enact(ctx context.Context, w *World, store Store, turns []*Turn) (failed int, err error)
	// Undo gives back what a resource was just before a step. It succeeds if Enact never ran,
	// ran half way, or was undone before.
	Undo(ctx context.Context, w *World, store Store, s *state.Step) error
	// Foresee puts into the world what Undo of a step would leave.
	Foresee(w *World, s *state.Step) error
}

// A Gone is a glyph in force that the scroll no longer declares, with its record.
type Gone struct {
	*state.Applied
	Record *state.Record
}

// A Spot is where a glyph acts.
type Spot struct {
	Resource string
	// Via lists the links that led there, if any.
	Via []string
}

// A Mistake is a glyph that cannot be planned on this host.
type Mistake struct {
	Glyph *scrolls.Glyph
	// Other, where set, is the glyph that it clashes with.
	Other *scrolls.Glyph
	scrolls.Problem
	// ForNow says that it may be no mistake, but that something is not to be had now: see UnavailableError.
	ForNow bool
}

// A Store takes bytes that must outlive a change to the host. The journal is one.
//
// Prune deletes the bytes that no remaining step, record or ledger entry names. It finds their hashes in JSON fields called
// "blob", at any depth, and in the file references of glyphs. So a kind must keep each hash that its undo opens in such a field,
// as host.Node does. Package suite checks that.
type Store interface {
	host.Blobs
	// Put stores bytes. They are durable with the next commit of an intent.
	Put(data []byte) (hash string, err error)
	// PutFile stores a file's bytes as a stream. want is the hash that they must have, or "".
	PutFile(f *os.File, want string) (hash string, err error)
	// PutStream stores all that a reader has.
	PutStream(src io.Reader) (hash string, err error)
	// Keep stores what golem displaces. It is durable on return.
	Keep(k state.Kept, open func() (*os.File, error)) error
	// NoteUndo stores how far the undo of a step came, with all bytes that were put before. It is
	// durable on return. UndoNote returns it until the undo is journaled, and "" for nothing.
	NoteUndo(step int64, note string) error
	UndoNote(step int64) (string, error)
}

// IsUnknown says that a record does not know what was there before golem.
func IsUnknown(found json.RawMessage) bool { return len(found) == 0 || string(found) == "null" }
