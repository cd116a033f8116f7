// Package ownfile manages a small file that a kind writes as a whole, like /etc/hostname or a file in /etc/sysctl.d.
//
// The kind includes a File in its state, so the journal stores the content. Look reads the file, File.With computes the
// desired one, Change.Prepare checks that it can be written, and Change.Enact writes or restores it.
package ownfile

import (
	"context"
	"fmt"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A File is a small file's metadata and content, as stored in the journal.
type File struct {
	Node host.Node  `json:"file"`
	Text host.Bytes `json:"text"`
}

// Look returns the file's state after the changes planned so far.
func Look(w *port.World, path string) (File, error) {
	n, planned := w.Planned(path)
	if !planned {
		var err error
		if n, err = w.Host.Observe(w.Dirs, path, host.InlineSize); err != nil {
			return File{}, err
		}
	}
	return File{n, host.Bytes(n.Data)}, nil
}

// There reports whether f is an existing regular file.
func (f File) There() bool { return f.Node.Type == host.File }

// Same reports whether two files have the same content, or are both absent.
func (f File) Same(other File) bool { return f.Node.Type == other.Node.Type && f.Text == other.Text }

// With returns a copy of f with new content. A new file belongs to golem's user, and has mode 0644.
func (f File) With(w *port.World, text string) File {
	to := File{host.FileNode([]byte(text)), host.Bytes(text)}
	to.Node.Mode, to.Node.UID, to.Node.GID = host.DefaultFileMode, w.Host.UID, w.Host.GID
	if f.There() {
		to.Node = host.WithContent(f.Node, []byte(text))
		to.Node.Mtime = 0
	}
	return to
}

// None returns an absent file.
func None() File { return File{Node: host.Nothing()} }

// Refuse returns an error if any glyph but the given one declares the path, or if the path exists and is not a small
// file.
func (f File) Refuse(w *port.World, path string, own scrolls.Key) error {
	for _, key := range w.Claims(path) {
		if key != own {
			return fmt.Errorf("%s declares %s, too: declare one of the two", key, host.Quoted(path))
		}
	}
	if f.Node.Type != host.Absent && (!f.There() || f.Node.Size > host.InlineSize) {
		return fmt.Errorf("%s is a %s of %s, not a small file. Move it away first", host.Quoted(path), f.Node.Type, phrases.BytesText(f.Node.Size))
	}
	return nil
}

// whole returns f.Node with its Data filled in from f.Text.
func (f File) whole() host.Node {
	n := f.Node
	if !f.There() {
		return n
	}
	if n.Flags != host.Any { // the metadata was read from the host; a planned file has unspecified flags
		n = n.Whole()
	}
	n.Data = host.NonNil([]byte(f.Text))
	return n
}

// Prepare checks that the file can be written, and records the parent directories to create.
// While planning, it also makes the new content visible to the rest of the plan.
func Prepare(w *port.World, t *port.Turn, path string, from, to File) error {
	if from.Same(to) {
		return nil
	}
	t.Replacement = &replace.Replacement{Path: path, From: from.whole(), To: to.whole()}
	defer func() { t.Replacement = nil }()
	if err := host.CheckFlags(path, from.Node); err != nil {
		return err
	}
	if err := place.FindParents(w, t); err != nil {
		return err
	}
	if err := place.CheckWritable(w, t); err != nil {
		return err
	}
	if !w.Applying {
		w.SetPlanned(path, to.whole())
	}
	return nil
}

// A Change describes one write or removal of the file.
type Change struct {
	Path     string
	From, To File
	Left     File // the file as golem last wrote it, or the zero value
	Undo     bool // the change is being rolled back
	Step     *state.Step
}

// Prepare checks that the file can be written, and records the parent directories to create. If the file was edited by
// hand, it also lists the coming backup in the plan.
func (c Change) Prepare(w *port.World, t *port.Turn) error {
	if !c.From.Same(c.To) && c.From.There() && !c.From.Same(c.known()) {
		t.BacksUp = append(t.BacksUp, port.KeptNote(c.Path, c.From.Node, "changed by hand since golem wrote it"))
	}
	return Prepare(w, t, c.Path, c.From, c.To)
}

// Enact writes or removes the file, and is safe to repeat after a crash. It first backs up content that the journal lacks.
func (c Change) Enact(ctx context.Context, w *port.World, store port.Store) error {
	if c.From.Same(c.To) {
		return nil
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, c.Step), 1)
	defer b.Close()
	b.Around = w.Around
	err := b.Put(ctx, c.Path, replace.TempNameAfter(c.Path), func(s *replace.Replacement) {
		s.Known = c.known().Node.Hash
		if !c.To.Same(File{s.From, host.Bytes(s.From.Data)}) {
			s.To = c.To.whole()
		}
	})
	if err != nil || !c.Undo {
		return err
	}
	return b.RemoveMade(place.MadeBy(c.Step))
}

// known returns the version of the file that needs no backup, because the journal has it. That is the version golem
// last wrote, or c.From during an undo or a first write.
func (c Change) known() File {
	if c.Undo || c.Left.Node.Type == "" {
		return c.From
	}
	return c.Left
}
