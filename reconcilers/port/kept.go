package port

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/state"
)

// The journal backs up undeclared files that golem replaces or removes. This file lets `golem backups` show, compare
// and restore them. In identifiers, "kept" means a backup.

// A keptNode is a backup's metadata in the journal.
type keptNode struct {
	host.Node
	Secret bool `json:"secret,omitempty"` // the content may be sensitive
}

func readKept(k *state.Kept) (n keptNode, err error) {
	if err := json.Unmarshal(k.Node, &n); err != nil {
		return n, fmt.Errorf("read backup %d: %w", k.ID, err)
	}
	return n, nil
}

func markSecret(k *state.Kept) error {
	n, err := readKept(k)
	if err == nil {
		n.Secret = true
		k.Node = host.Encode(n)
	}
	return err
}

// MarkSecret marks a backup as sensitive if t changes a sensitive glyph. That hides the backup's size and hash.
func (t *Turn) MarkSecret(k *state.Kept) error {
	if hasSecret(t.Step) || slices.ContainsFunc(t.Changes, func(c Change) bool { return c.Secret }) {
		return markSecret(k)
	}
	return nil
}

// hasSecret reports whether any old or new glyph of a step is sensitive.
func hasSecret(s *state.Step) bool {
	return s != nil && slices.ContainsFunc(s.Glyphs, func(g state.StepGlyph) bool {
		return (g.Old != nil && Secret(g.Old)) || (g.New != nil && Secret(g.New))
	})
}

// KeptShown returns a backup's metadata for display. For a sensitive backup, it omits size, hash and link target.
func KeptShown(k *state.Kept) (node json.RawMessage, sensitive bool) {
	n, err := readKept(k)
	if err != nil || !n.Secret {
		return k.Node, false
	}
	n.Size, n.Hash, n.Blob, n.Target = 0, "", "", ""
	return host.Encode(n.Node), true
}

// A KeptChange describes how a path's current state differs from its backup.
type KeptChange struct {
	Says string // a short summary
	Diff string // set only if both are files
	// Secret is true if the backup, or a glyph that now manages its path, is sensitive. Diff is then empty.
	Secret bool
}

// KeptDiff compares a backup with the current state of its path.
func KeptDiff(h *host.Host, blobs host.Blobs, k *state.Kept, applied []state.Applied) (c KeptChange, err error) {
	was, err := readKept(k)
	if err != nil {
		return c, err
	}
	c.Secret = was.Secret || slices.ContainsFunc(applied, func(a state.Applied) bool {
		return a.Sort == PathSort && a.Resource == k.Path && Secret(a.Glyph)
	})
	dirs := h.NewDirs()
	defer dirs.Close()
	now, err := h.Observe(dirs, k.Path, maxDiff)
	if errors.Is(err, fs.ErrNotExist) {
		now, err = host.Nothing(), nil
	}
	if err != nil {
		return c, err
	}
	switch {
	case now.Type == host.Absent:
		c.Says = "nothing is there now"
	case now.Type != was.Type:
		c.Says = fmt.Sprintf("%s is there now, not %s", now.Type.Noun(), was.Type.Noun())
	case host.Differs(now, was.Node) != "":
		c.Says = "what is there now differs: " + host.Differs(now, was.Node)
	default:
		c.Says = "what is there now is the same"
	}
	bothAreFiles := was.Type == host.File && now.Type == host.File
	if c.Secret || !bothAreFiles || was.Hash == now.Hash {
		return c, nil
	}
	if was.Size > maxDiff || now.Size > maxDiff || now.Data == nil {
		c.Says += "; they are too large to be compared line by line"
		return c, nil
	}
	src, _, err := blobs.OpenBlob(k.Blob)
	if err != nil {
		return c, err
	}
	defer src.Close()
	data, err := io.ReadAll(src)
	if err != nil {
		return c, fmt.Errorf("read backup %d: %w", k.ID, err)
	}
	c.Diff = Unified(data, now.Data)
	return c, nil
}

// RestoreKept writes a backup to path, with its owner and mode. It never overwrites, because a restore is not
// journaled and could not be undone.
func RestoreKept(h *host.Host, blobs host.Blobs, k *state.Kept, path string) error {
	for _, problem := range host.CheckPath("path", path) {
		return fmt.Errorf("restore to %s: %s", host.Quoted(path), problem.Detail)
	}
	w := NewWorld(h, blobs)
	defer w.Close()
	at, err := w.Resolve(path, false)
	if err == nil {
		err = w.MayTouch(at)
	}
	if err != nil {
		return err
	}
	kept, err := readKept(k)
	if err != nil {
		return err
	}
	n := kept.Node
	n.Blob = k.Blob
	now, err := h.Observe(w.Dirs, at.Real, 0)
	if err != nil {
		return err
	}
	isArchivedTree := n.Type == host.Dir && n.Blob != ""
	if isArchivedTree && (now.Type == host.Absent || now.Type == host.Dir) {
		return RestoreTree(h, blobs, k, at.Real)
	}
	if now.Type != host.Absent {
		return &OccupiedError{Path: at.Real, ID: k.ID}
	}
	b := replace.NewBatch(h, blobs, func(string, host.Node, string, func() (*os.File, error)) error { return replace.ErrMoved }, 1)
	defer b.Close()
	_, err = b.Run(context.Background(), []*replace.Replacement{{Path: at.Real, From: now, To: n, Temp: replace.TempName()}})
	return err
}

// An OccupiedError reports that the destination of a restore already exists.
type OccupiedError struct {
	Path string
	ID   int64
}

func (e *OccupiedError) Error() string {
	return fmt.Sprintf("restore backup %d: %s is there already, and would be lost", e.ID, host.Quoted(e.Path))
}

// Hint suggests how to restore the backup anyway.
func (e *OccupiedError) Hint() string {
	return fmt.Sprintf("move it away, or write beside it: golem backups restore %d --to PATH", e.ID)
}
