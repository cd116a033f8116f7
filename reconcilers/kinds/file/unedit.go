package file

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
	"golem/state"
)

// An unedit undoes a step that only edited a file, and preserves later changes by others. Starting from the current
// content, it removes the edits that the step applied, and reapplies the edits that the step removed.
type unedit struct {
	w             *port.World
	step          *state.Step
	before, after host.Node // the state before the step, and the step's intended result
	// losesPrivileges is set by want, if a setuid or setgid bit or a capability does not return.
	losesPrivileges bool
}

// An undoProgress records the progress of an undo in the journal. A repeated undo resumes from it, because undoing an edit
// twice could remove an identical line that somebody else wrote.
type undoProgress struct {
	From string    `json:"from"` // the file's hash before the undo
	To   host.Node `json:"to"`   // the result of the undo; the journal has its content
	Done bool      `json:"done,omitempty"`
}

// editsOnly reports whether a step changed a file that golem does not manage as a whole.
func editsOnly(s *state.Step, before, after host.Node) bool {
	hasRecord := s.Before != nil || s.After != nil
	isUnchanged := before.SameContent(after) && (before.Type != host.File || host.MetaDiffers(before, after) == "")
	if !hasRecord || isUnchanged {
		return false
	}
	staysEditable := isFileOrAbsent(before.Type) && isFileOrAbsent(after.Type)
	return staysEditable && editsIn(s.Before) && editsIn(s.After)
}

// editsIn reports whether no glyph in r declares the whole file, directory or link. r may be nil.
func editsIn(r *state.Record) bool {
	for i := 0; r != nil && i < len(r.Layers); i++ {
		if isBaseLayer(r.Layers[i]) {
			return false
		}
	}
	return true
}

// writesOverEdited reports whether t writes edits into the file in place, instead of by a rename. The journal then
// stores the new content too, to distinguish a half-written file from a file that others changed.
func writesOverEdited(t *port.Turn) bool {
	s := t.Replacement
	return s.Way() == replace.WayOver && s.To.Data != nil && editsOnly(t.Step, s.From, s.To)
}

// raceTries limits the attempts of an undo that collides with concurrent writes to the file.
const raceTries = 10

// undo undoes the step. It returns false if the caller must restore the whole file instead.
func (e *unedit) undo(ctx context.Context, store port.Store, u replace.Reversal) (done bool, err error) {
	for range raceTries {
		if done, err = e.try(ctx, store, u); !errors.Is(err, replace.ErrMoved) {
			break
		}
	}
	return done, err
}

func (e *unedit) try(ctx context.Context, store port.Store, u replace.Reversal) (done bool, err error) {
	keep := port.KeeperFor(store, e.step)
	b := replace.NewBatch(e.w.Host, e.w.Blobs, keep, 1)
	defer b.Close()
	b.Around = u.Around
	if err := b.ClearTemp(u); err != nil {
		return false, err
	}
	most := int64(host.MaxEditSize)
	if e.onlyMeta() {
		most = 0
	}
	now, err := e.w.Host.Observe(b.Dirs, u.Path, most)
	if err != nil {
		return false, err
	}
	progress, err := e.readProgress(store)
	if err != nil {
		return false, err
	}
	want, lost := now, []byte(nil)
	if again := progress != nil && (e.inPlace() || now.Hash == progress.From || now.SameContent(progress.To)); again && !progress.Done {
		want = progress.To
	} else if progress == nil || !progress.Done {
		var ok bool
		if want, lost, ok, err = e.want(now); err != nil || !ok {
			return false, err
		}
	}
	if len(lost) > 0 {
		if _, err := store.Put(lost); err != nil {
			return false, host.Wrap(err, "keep", u.Path)
		}
		if err := keep(u.Path, lostLines(e.w.Host, lost), noPlace, nil); err != nil {
			return false, err
		}
	}
	s := &replace.Replacement{Path: u.Path, From: now, To: want, Temp: u.Temp, Edits: true, Known: now.Hash} // no backup: the journal has the removed edits
	if s.Way() != replace.WayNone || len(lost) > 0 {
		if err := e.run(ctx, store, b, s); err != nil {
			return false, err
		}
	}
	e.markEdited(want)
	if e.losesPrivileges {
		e.step.Stays = original.PrivilegesWithheld
	}
	return true, b.RemoveMade(u.Made)
}

// run writes the result of the undo. If others have changed the content, it journals its progress before and after
// the write, so that a retry after a crash does not undo an edit twice.
func (e *unedit) run(ctx context.Context, store port.Store, b *replace.Batch, s *replace.Replacement) error {
	known := s.From.SameContent(s.To) || (s.From.SameContent(e.after) && s.To.SameContent(e.before))
	progress := undoProgress{From: s.From.Hash, To: host.Stored(s.To)}
	if !known {
		if s.To.Data != nil {
			if _, err := store.Put(s.To.Data); err != nil {
				return host.Wrap(err, "keep", s.Path)
			}
		}
		if err := store.NoteUndo(e.step.ID, string(host.Encode(progress))); err != nil {
			return err
		}
	}
	if _, err := b.Run(ctx, []*replace.Replacement{s}); err != nil || known {
		return err
	}
	progress.Done = true
	return store.NoteUndo(e.step.ID, string(host.Encode(progress)))
}

// tryAgain is called before each attempt to change a path. On a retry, it returns an error if somebody else has
// changed the edited file since the plan. Undoing the last attempt preserved their change, and the planned content
// would overwrite it.
func tryAgain(w *port.World, store port.Store, t *port.Turn) error {
	if !t.Tried || t.Replacement.From.SameContent(t.Replacement.To) || !editsOnly(t.Step, t.Replacement.From, t.Replacement.To) {
		t.Tried = true
		return nil
	}
	now, err := w.Host.Observe(w.Dirs, t.Resource, 0)
	if err != nil {
		return err
	}
	if !host.SameNode(now, t.Replacement.From) {
		return fmt.Errorf("edit %s: %w", host.Quoted(t.Resource), replace.ErrMoved)
	}
	if progress, err := store.UndoNote(t.Step.ID); err != nil || progress == "" {
		return err
	}
	return store.NoteUndo(t.Step.ID, "")
}

func (e *unedit) readProgress(store port.Store) (*undoProgress, error) {
	text, err := store.UndoNote(e.step.ID)
	if err != nil || text == "" {
		return nil, err
	}
	progress := &undoProgress{}
	if err := json.Unmarshal([]byte(text), progress); err != nil {
		return nil, fmt.Errorf("read how far the undo of %s came: %w", host.Quoted(e.step.Resource), err)
	}
	progress.To = progress.To.Whole()
	return progress, nil
}

// foresee returns the state that the path will have after the undo.
func (e *unedit) foresee() (host.Node, error) {
	now, ok := e.w.Planned(e.step.Resource)
	if !ok {
		var err error
		if now, err = e.w.Host.Observe(e.w.Dirs, e.step.Resource, host.MaxEditSize); err != nil {
			return now, err
		}
	}
	want, _, ok, err := e.want(now)
	if err != nil || ok {
		return want, err
	}
	return e.before, nil
}

// inPlace reports whether the step overwrote the file in place, because it has hard links or is a mount point.
func (e *unedit) inPlace() bool { return e.before.Links > 1 || e.before.Mount }

// want returns the state of the path after the undo, and the lines that cannot be restored. ok is false if the whole
// file must be restored instead.
func (e *unedit) want(now host.Node) (want host.Node, lost []byte, ok bool, err error) {
	if want, lost, ok, err = e.revert(now); err != nil || !ok {
		return want, lost, ok, err
	}
	want, e.losesPrivileges, err = original.LimitPrivileges(e.w, e.step.Resource, want, e.before, now)
	return want, lost, true, err
}

// revert is want without the limit on setuid, setgid and capabilities.
func (e *unedit) revert(now host.Node) (want host.Node, lost []byte, ok bool, err error) {
	switch {
	case e.onlyMeta():
		return e.revertMetadata(now), nil, true, nil
	case e.inPlace() && (now.SameContent(e.before) || now.SameContent(e.after)):
		return now, nil, false, nil // its mode and owner may not be set yet
	case now.SameContent(e.before):
		return e.revertMetadata(now), nil, true, nil
	case now.SameContent(e.after):
		return e.withLaterMetadata(now), nil, true, nil
	case now.Type != host.File && e.after.Type == host.File:
		_, lost, err = e.rewind(nil) // somebody removed or replaced the file
		return now, lost, true, err
	case now.Type != host.File || now.Size > host.MaxEditSize:
		return now, nil, false, nil
	}
	if now.Data, err = e.read(now); err != nil {
		return now, nil, false, err
	}
	if torn, err := e.torn(now.Data); torn || err != nil {
		return now, nil, false, err
	}
	content, lost, err := e.rewind(now.Data)
	if err != nil {
		return now, nil, false, err
	}
	if e.before.Type == host.Absent && len(content) == 0 {
		return host.Nothing(), lost, true, nil
	}
	if bytes.Equal(content, now.Data) {
		return e.revertMetadata(now), lost, true, nil
	}
	want = host.WithContent(e.revertMetadata(now), content)
	want.Mtime = 0
	if want.SameContent(e.before) {
		want.Mtime = e.before.Mtime
	}
	return want, lost, true, nil
}

// withLaterMetadata returns the node from before the step, with any mode, owner and attributes that others have set since.
func (e *unedit) withLaterMetadata(now host.Node) host.Node {
	left := e.after
	left.Mtime = 0
	if e.before.Type != host.File || now.Type != host.File || host.MetaDiffers(now, left) == "" {
		return e.before
	}
	want := e.revertMetadata(now).With(e.before)
	want.Blob, want.Mtime = e.before.Blob, e.before.Mtime
	return want
}

// onlyMeta reports whether the step changed only the mode or owner of a file.
func (e *unedit) onlyMeta() bool { return e.before.SameContent(e.after) }

// revertMetadata reverts the step's changes to the mode and owner of n, except for values that others have changed since.
// For an interrupted step, which may have left any values, it restores all metadata.
func (e *unedit) revertMetadata(n host.Node) host.Node {
	left := e.after
	left.Mtime = 0
	if n.Type != host.File || e.before.Type != host.File || host.MetaDiffers(e.before, left) == "" {
		return n
	}
	n.Mtime = 0
	if e.step.Status != state.Done {
		n.Mode, n.UID, n.GID, n.Xattrs, n.Flags = e.before.Mode, e.before.UID, e.before.GID, e.before.Xattrs, e.before.Flags
		return n
	}
	if e.before.Mode != left.Mode && n.Mode == left.Mode {
		n = withMode(n, e.before.Mode)
	}
	if e.before.UID != left.UID && n.UID == left.UID {
		n.UID = e.before.UID
	}
	if e.before.GID != left.GID && n.GID == left.GID {
		n.GID = e.before.GID
	}
	return n
}

func (e *unedit) read(n host.Node) ([]byte, error) {
	if n.Type != host.File {
		return n.Data, nil
	}
	return readContent(e.w, e.step.Resource, n)
}

// torn reports whether the file may be half written, which is only possible after an interrupted write in place.
func (e *unedit) torn(now []byte) (bool, error) {
	if !e.inPlace() || e.step.Status == state.Done {
		return false, nil
	}
	if e.after.Blob == "" {
		return true, nil // an older golem did not store the new content, so assume the worst
	}
	old, err := e.read(e.before)
	if err != nil {
		return false, err
	}
	next, err := e.read(e.after)
	if err != nil || len(now) < min(len(old), len(next)) || len(now) > max(len(old), len(next)) {
		return false, err
	}
	for i, b := range now {
		isOld := i < len(old) && b == old[i]
		isNew := i < len(next) && b == next[i]
		if b != 0 && !isOld && !isNew {
			return false, nil
		}
	}
	return true, nil
}

// rewind removes the step's edits from content, and reapplies the edits from before the step. Edits that precede the
// first changed edit are left in place.
func (e *unedit) rewind(content []byte) (out, lost []byte, err error) {
	is, err := readSurface(e.step.Resource, e.step.After)
	if err != nil {
		return nil, nil, err
	}
	was, old, err := e.found()
	if err != nil {
		return nil, nil, err
	}
	stay := commonPrefix(was.edits, is.edits)
	for i := len(is.edits) - 1; i >= stay; i-- {
		off := is.peelOne(i, content)
		content, lost = off.Content, append(lost, off.Lost...)
	}
	if len(was.edits) == stay {
		return content, lost, nil
	}
	// Reapply each edit at its old position, if that still exists.
	at := &anchors{}
	for i := len(was.edits) - 1; i >= stay; i-- {
		off := was.peelOne(i, old)
		at.take(was.edits[i].Key, old, off.Content, off.Tail)
		old = off.Content
	}
	at.move("", old, content)
	for _, layer := range was.edits[stay:] {
		put, err := kindOf(layer.Glyph).Edit.Put(edit.AsPut(&layer), content, at.tail(layer.Key, content))
		if err != nil {
			continue // somebody's change conflicts with the edit; the next plan reports that
		}
		at.move(layer.Key, content, put.Content)
		content = put.Content
	}
	return content, lost, nil
}

// found returns the file's applied glyphs and its content from before the step. It omits edits that somebody had
// already removed by hand.
func (e *unedit) found() (*surface, []byte, error) {
	was, err := readSurface(e.step.Resource, e.step.Before)
	if err != nil || len(was.edits) == 0 {
		return &was, nil, err
	}
	content, err := e.read(e.before)
	if err != nil {
		return nil, nil, err
	}
	if leftAt(e.step.Before).SameContent(e.before) {
		return &was, content, nil
	}
	there := make([]state.Layer, 0, len(was.edits))
	below := content
	for i := len(was.edits) - 1; i >= 0; i-- {
		if layer := was.edits[i]; kindOf(layer.Glyph).Edit.Holds(edit.AsPut(&layer), below) {
			there = append(there, layer)
			below = was.peelOne(i, below).Content
		}
	}
	slices.Reverse(there)
	was.edits = there
	return &was, content, nil
}
