// Package ownfile keeps a small file that a kind writes as a whole, beside what else it keeps: the one that a host's
// name or a kernel parameter is read from at boot.
//
// A kind has a File in its state. With makes the wanted one of what is there, Prepare makes sure that it can be written,
// and Change.Enact writes it, or undoes that. The bytes are in the journal with the kind's state.
package ownfile

import (
	"context"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/place"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/scrolls"
	"golem/state"
)

// A File is what a step finds at a path, or leaves there. The journal holds it.
type File struct {
	Node host.Node  `json:"file"`
	Text host.Bytes `json:"text"`
}

// Look observes the file as the run leaves it by now.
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

// There says whether there is a file.
func (f File) There() bool { return f.Node.Type == host.File }

// Same says whether two files have the same bytes, or neither is there.
func (f File) Same(other File) bool { return f.Node.Type == other.Node.Type && f.Text == other.Text }

// With returns the file with another text. A new file is golem's own, and everybody may read it.
func (f File) With(w *port.World, text string) File {
	to := File{host.FileNode([]byte(text)), host.Bytes(text)}
	to.Node.Mode, to.Node.UID, to.Node.GID = host.DefaultFileMode, w.Host.UID, w.Host.GID
	if f.There() {
		to.Node = host.WithContent(f.Node, []byte(text))
		to.Node.Mtime = 0
	}
	return to
}

// None is no file.
func None() File { return File{Node: host.Nothing()} }

// Refuse says why golem does not write the file. own is the glyph that it is written for.
func (f File) Refuse(w *port.World, path string, own scrolls.Key) error {
	for _, key := range w.Claims(path) {
		if key != own {
			return fmt.Errorf("%s declares %s, too: declare one of the two", key, host.Quoted(path))
		}
	}
	if f.Node.Type != host.Absent && (!f.There() || f.Node.Size > host.InlineSize) {
		return fmt.Errorf("%s is a %s of %s, not a small file. Move it away first", host.Quoted(path), f.Node.Type, port.BytesText(f.Node.Size))
	}
	return nil
}

// whole returns the node with its bytes, which the journal keeps beside it.
func (f File) whole() host.Node {
	n := f.Node
	if !f.There() {
		return n
	}
	if n.Flags != host.Any { // it was observed, not wanted
		n = n.Whole()
	}
	n.Data = host.NonNil([]byte(f.Text))
	return n
}

// Prepare makes sure that a turn can write the file. It notes the directories that golem will make for it, and tells the
// turns after this one what the file will be.
func Prepare(w *port.World, t *port.Turn, path string, from, to File) error {
	if from.Same(to) {
		return nil
	}
	t.Replacement = &swap.Replacement{Path: path, From: from.whole(), To: to.whole()}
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

// A Change is what one step does to the file.
type Change struct {
	Path     string
	From, To File
	Left     File // as an earlier step of golem's left it; its zero value for none
	Undo     bool // the step is undone
	Step     *state.Step
}

// Prepare is the function Prepare for a change. It also tells the plan of the backup that Enact will make.
func (c Change) Prepare(w *port.World, t *port.Turn) error {
	if !c.From.Same(c.To) && c.From.There() && !c.From.Same(c.known()) {
		t.BacksUp = append(t.BacksUp, port.KeptNote(c.Path, c.From.Node, "changed by hand since golem wrote it"))
	}
	return Prepare(w, t, c.Path, c.From, c.To)
}

// Enact brings the file to its new state, from wherever an earlier attempt left it. Bytes that the journal does not have
// are kept there first.
func (c Change) Enact(ctx context.Context, w *port.World, store port.Store) error {
	if c.From.Same(c.To) {
		return nil
	}
	b := swap.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, c.Step), 1)
	defer b.Close()
	b.Around = w.Around
	err := b.Put(ctx, c.Path, swap.TempNameAfter(c.Path), func(s *swap.Replacement) {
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

// known returns the version of the file that the journal has: the original, or golem's own.
func (c Change) known() File {
	if c.Undo || c.Left.Node.Type == "" {
		return c.From
	}
	return c.Left
}
