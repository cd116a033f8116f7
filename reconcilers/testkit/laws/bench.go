package laws

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"reflect"
	"time"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Bench is a random test host with one random glyph. Its methods fail the test on any error.
type Bench struct {
	*rapid.T
	Kind  *port.Kind
	Root  string // the directory that holds the host's files
	World *port.World
	Store Store
	Glyph *scrolls.Glyph

	subject Subject
	print   func() string
}

// New draws a random host and a glyph of the given kind. The caller must close the Bench.
func New(t *rapid.T, s Subject, kind *port.Kind) *Bench {
	for _, t := range append([]*port.ResourceType{s.Type}, s.Sweepers...) {
		if port.TypeOf(t.Name).Reconciler == nil {
			port.Register(func() *port.ResourceType { return t })
		}
	}
	base := ""
	if st, err := os.Stat("/dev/shm"); err == nil && st.IsDir() && s.InMemory {
		base = "/dev/shm"
	}
	root, err := os.MkdirTemp(base, "golem-suite-")
	b := &Bench{T: t, Kind: kind, Root: root, Store: Store{}, subject: s}
	b.Must(err)
	h, err := host.OpenHost(root)
	b.Must(err)
	b.newWorld(h)
	h.Exec = refuseProgram
	b.print = s.Host(b)
	b.Declare(s.Samples[kind.Name](t))
	return b
}

// newWorld replaces b.World with a fresh one, as in a run with an empty journal.
func (b *Bench) newWorld(h *host.Host) {
	b.World = port.NewWorld(h, b.Store)
	b.World.Applying = b.subject.Applying
}

// Close deletes the test host.
func (b *Bench) Close() {
	b.World.Close()
	_ = b.World.Host.Close()
	_ = os.RemoveAll(b.Root)
}

// Must fails the test if err is not nil.
func (b *Bench) Must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// Declare replaces the random glyph with one that has the given arguments, which must be valid.
func (b *Bench) Declare(attrs scrolls.Attrs) {
	if b.Kind.Check != nil { // Check is optional
		if problems := b.Kind.Check(attrs); len(problems) > 0 {
			b.Fatalf("%v: %v", attrs, problems)
		}
	}
	b.Glyph = &scrolls.Glyph{Kind: b.Kind.Name, Version: b.Kind.Version, Attrs: attrs, Key: b.Kind.KeyOf(attrs)}
}

// mayDeclareBelowLink may write the glyph's path with a link to the host's root in front, so that the real path stays the same.
func (b *Bench) mayDeclareBelowLink() {
	const link = "/linked"
	attrs := maps.Clone(b.Glyph.Attrs)
	for _, name := range []string{"path", "dir", "home", b.Kind.LabelAttr} {
		if written := port.Str(b.Glyph.Attrs, name); path.IsAbs(written) {
			attrs[name] = path.Join(link, written)
		}
	}
	if !reflect.DeepEqual(attrs, b.Glyph.Attrs) && rapid.Bool().Draw(b.T, "below a link") {
		b.Must(os.Symlink(".", b.Root+link))
		b.Declare(attrs)
		b.Logf("the suite has put %s, a link to the root, before each absolute path, dir, home and label: %v", link, attrs)
	}
}

// Turn plans the glyph's change. record is the journal's record from an earlier step, or nil.
// If drop is set, Turn plans the glyph's removal from the scroll.
func (b *Bench) Turn(record *state.Record, drop bool) *port.Turn {
	t, err := b.turn(record, drop)
	b.Must(err)
	return t
}

func (b *Bench) turn(record *state.Record, drop bool) (*port.Turn, error) {
	b.World.Forget()
	rec := b.subject.Type
	spots, mistakes, err := rec.Locate(context.Background(), b.World, []*scrolls.Glyph{b.Glyph}, nil)
	if err != nil || len(mistakes) > 0 {
		return nil, errors.Join(fmt.Errorf("locate: %v", mistakes), err)
	}
	r := port.Request{Lineage: "suite", Leaf: "leaf", Sort: rec.Name, Resource: spots[b.Glyph].Resource, Record: record, Set: []*scrolls.Glyph{b.Glyph}}
	if drop {
		r.Set, r.Drop, r.LastWave = nil, map[scrolls.Key]*scrolls.Glyph{b.Glyph.Key: b.Glyph}, true
		r.Resource = record.Resource
	}
	t, err := rec.Turn(context.Background(), b.World, r)
	if err != nil {
		return nil, err
	}
	return t, b.prepare(rec, t)
}

// prepare calls the reconciler's Prepare and PlanBatch for a single planned change.
func (b *Bench) prepare(rec *port.ResourceType, t *port.Turn) error {
	if err := rec.Prepare(context.Background(), b.World, t); err != nil || t.Step == nil {
		return err
	}
	return rec.PlanBatch(context.Background(), b.World, []*port.Turn{t})
}

// Capture stores the file contents needed to undo a planned change.
func (b *Bench) Capture(t *port.Turn) {
	b.Must(b.subject.Type.Capture(context.Background(), b.World, b.Store, []*port.Turn{t}))
}

// Enact saves the undo data of a planned change, and applies the change.
func (b *Bench) Enact(t *port.Turn) { b.enact(b.subject.Type, t) }

func (b *Bench) enact(rec *port.ResourceType, t *port.Turn) {
	b.Must(rec.Capture(context.Background(), b.World, b.Store, []*port.Turn{t}))
	_, err := rec.Enact(context.Background(), b.World, b.Store, []*port.Turn{t})
	b.Must(err)
}

// enactUntil applies t, but fails its n-th write to the host and all later ones. It reports whether t got that far.
func (b *Bench) enactUntil(t *port.Turn, n int) (died bool) {
	b.World.Host.Fault = func(string, string) error {
		if n--; n <= 0 {
			return errors.New("the host died here")
		}
		return nil
	}
	_, _ = b.subject.Type.Enact(context.Background(), b.World, b.Store, []*port.Turn{t}) // the failure is intended
	b.World.Host.Fault = nil
	return n <= 0
}

// Undo undoes a step. A resource that no longer exists is not an error.
func (b *Bench) Undo(s *state.Step) {
	if err := b.subject.Type.Undo(context.Background(), b.World, b.Store, s); !port.IsGone(err) {
		b.Must(err)
	}
}

// lose deletes the glyph's resource, as an administrator might.
func (b *Bench) lose() {
	for _, name := range b.subject.Lost {
		b.Must(os.RemoveAll(b.Root + name))
	}
	if len(b.subject.Lose) > 0 {
		_, _ = b.World.Host.Query(context.Background(), time.Minute, b.subject.Lose...) // it may be gone already
	}
	b.World.Forget()
	b.World.Host.ForgetNames()
}

// sweep runs the cleanup at the end of a run, which removes unneeded parent directories, dependencies and the like.
func (b *Bench) sweep() {
	for _, rec := range append([]*port.ResourceType{b.subject.Type}, b.subject.Sweepers...) {
		if rec.ByProducts.Sweep == nil {
			continue
		}
		swept, err := rec.ByProducts.Sweep(context.Background(), b.World)
		b.Must(err)
		for _, t := range swept {
			b.Must(b.prepare(rec, t))
			b.enact(rec, t)
		}
	}
}

// Print returns the host's fingerprint.
func (b *Bench) Print() string { return b.print() }

// Same fails the test with the given message if the host's state differs from an earlier result of b.Print.
func (b *Bench) Same(what, was string) {
	if is := b.print(); is != was {
		b.Fatalf("%s:\nwas %s\nis  %s", what, was, is)
	}
}
