package capture

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
)

// exact runs a script directly and through a capture, undoes it, does it again, and undoes that.
func (b *bench) exact(t *testing.T, fatalf func(format string, args ...any), first, script []op) {
	found := string(host.Encode(first))
	b.clear(t)
	play(b.h.Root, found)
	play(b.h.Root, string(host.Encode(script)))
	want := b.print(t)

	b.clear(t)
	play(b.h.Root, found)
	before := b.print(t)
	out := b.capture(t, script, Options{})
	if now := b.print(t); now != before {
		fatalf("the command changed the host itself:\n%s\nwas\n%s", now, before)
	}
	must(t, Keep(b.w, b.store, out.Paths))
	paths := b.journaled(t, out.Paths)
	err := Put(context.Background(), b.h, b.store, b.keeper(), out.Paths)
	must(t, errors.Join(err, out.Close()))
	if got := b.print(t); got != want {
		fatalf("captured, it came to\n%s\nand run directly to\n%s", got, want)
	}

	w := port.NewWorld(b.h, b.store)
	defer w.Close()
	back, err := changeset.Plan(w, paths, changeset.Rules{})
	must(t, err)
	list, err := changeset.KeepBack(b.w, b.store, back)
	must(t, errors.Join(err, back.Put(context.Background(), b.h, b.store, b.keeper(), b.w.Around)))
	if now := b.print(t); now != before {
		fatalf("given back, it is\n%s\nand was\n%s", now, before)
	}
	must(t, b.undo(b.reopened(t, list)))
	if now := b.print(t); now != want {
		fatalf("with that undone, it is\n%s\nand was\n%s", now, want)
	}
	for range 2 {
		must(t, b.undo(paths))
		if now := b.print(t); now != before {
			fatalf("undone, it is\n%s\nand was\n%s", now, before)
		}
	}
}

func (b *bench) undo(paths []changeset.Path) error {
	w := port.NewWorld(b.h, b.store)
	defer w.Close()
	return changeset.Undo(context.Background(), w, b.keeper(), paths, changeset.Rules{Around: b.w.Around})
}

// journaled returns paths as a later run reads them from the journal.
func (b *bench) journaled(t *testing.T, paths []changeset.Path) []changeset.Path {
	t.Helper()
	list, err := changeset.Record(b.store, paths)
	must(t, err)
	return b.reopened(t, list)
}

func (b *bench) reopened(t *testing.T, list changeset.List) []changeset.Path {
	t.Helper()
	var read changeset.List
	must(t, errors.Join(json.Unmarshal(host.Encode(list), &read), read.Open(b.store)))
	return read.Paths
}

// TestANewDirectoryIsAppliedWithOneRename counts what golem does to the host for them, and ends it at each of these changes.
func TestANewDirectoryIsAppliedWithOneRename(t *testing.T) {
	b := newBench(t)
	found, script := []op{{"write", "/data/found", "", 7}}, []op{{"many", "/data/new", "", 120}, {"link", "/data/new/0/1", "/data/new/1/twin", 5}, {"append", "/data/found", "", 1}}
	b.exact(t, t.Fatalf, found, script)
	before := b.print(t)
	all := 0
	step := steady.Every(4)
	for end := 1; end <= all+step; end += step {
		out := b.capture(t, script, Options{})
		must(t, Keep(b.w, b.store, out.Paths))
		journal, calls := b.journaled(t, out.Paths), 0
		b.h.Fault = func(string, string) error {
			if calls++; calls == end && all > 0 {
				return errKilled
			}
			return nil
		}
		err := Put(context.Background(), b.h, b.store, b.keeper(), out.Paths)
		b.h.Fault = nil
		if all == 0 {
			all, end = calls, 1-step
		} else if end <= all && !errors.Is(err, errKilled) {
			t.Fatalf("ended at change %d of %d: %v", end, all, err)
		}
		must(t, errors.Join(out.Close(), b.undo(journal)))
		if now := b.print(t); now != before {
			t.Fatalf("ended at change %d of %d and undone, it is\n%s\nand was\n%s", end, all, now, before)
		}
	}
	if all > 25 {
		t.Errorf("120 new files took %d changes to the host", all)
	}
}

func TestAWrittenFileKeepsItsHardLinks(t *testing.T) {
	b := newBench(t)
	found := []op{{"write", "/data/a", "", 7}, {"link", "/data/a", "/data/b", 1}}
	for _, name := range []string{"/data/a", "/data/b"} {
		b.exact(t, t.Fatalf, found, []op{{"append", name, "", 2}})
	}
}

func TestUndoRestoresTheHardLinksOfAReplacedLink(t *testing.T) {
	b := newBench(t)
	found := []op{{"symlink", "/data/b", "/data/b", 1}, {"link", "/data/b", "/data/a", 1}}
	for _, do := range []string{"remake", "remove"} {
		b.exact(t, t.Fatalf, found, []op{{do, "/data/b", "/data/c", 22}})
	}
}
