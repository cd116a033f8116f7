package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/file/recursive"
	"golem/reconcilers/port"
)

// An observer reads a path, and works out its original. It has three steps, because most turns end before the last one: read,
// findOriginal and followPackage.
type observer struct {
	observed
	surface surface // the target of observed.recorded, which only the observer updates
}

func newObserver(r request, s surface) *observer {
	o := &observer{surface: s}
	o.request, o.stack = r, o.surface.stack(r.Request)
	return o
}

// read finds the current state of the path. With glance, it does not keep a file's content.
func (o *observer) read(glance bool) (err error) {
	if glance {
		err = o.glance()
	} else {
		err = o.observe()
	}
	if err != nil {
		return err
	}
	if err := o.stripGrants(); err != nil {
		return fmt.Errorf("read the grants on %s: %w", host.Quoted(o.Resource), err)
	}
	if err := o.withoutBringer(); err != nil {
		return err
	}
	o.hideParent()
	return nil
}

// findOriginal undoes the recorded layers in memory.
func (o *observer) findOriginal() (err error) {
	o.peeler = peeler{request: o.request, recorded: o.recorded, current: &o.current}
	if err := o.undoLayers(); err != nil {
		return err
	}
	if o.peeler.originalErr != nil {
		return o.peeler.originalErr
	}
	if o.base != nil && o.recorded.base == nil {
		if o.original, err = recursive.Original(o.w, o.Resource, o.original); err != nil {
			return err
		}
	}
	return o.ctx.Err()
}

// observe reads the current state of the path into o.current. It loads a large file's content only if edits need it.
func (o *observer) observe() error {
	if n, ok := host.NodeIn(o.Foreseen); ok {
		o.current = n
		return errors.Join(o.moveAside(), o.recall())
	}
	if err := o.refuseLargeFile(); err != nil {
		return err
	}
	keep := int64(host.InlineSize)
	if o.hasEdits() {
		keep = host.MaxEditSize
	}
	n, err := o.lookAgain(keep)
	o.current = n
	if err == nil {
		err = o.moveAside()
	}
	return err
}

// recall loads the content that the file will have after the run's earlier changes, if edits need it.
func (o *observer) recall() error {
	canLoad := o.current.Type == host.File && o.current.Data == nil && o.current.Size <= host.MaxEditSize
	if !o.hasEdits() || !canLoad {
		return nil
	}
	data, err := readContent(o.w, o.Resource, o.current)
	o.current.Data = data
	return err
}

// isLoadedFile reports whether n is a file whose content is in memory.
func isLoadedFile(n *host.Node) bool { return n.Type == host.File && n.Data != nil }

func isFileOrAbsent(typ host.Type) bool { return typ == host.File || typ == host.Absent }

// readContent returns the content of a file that is small enough to be edited.
func readContent(w *port.World, path string, n host.Node) ([]byte, error) {
	if n.Data != nil {
		return n.Data, nil
	}
	src, err := replace.Open(n, w.Blobs)
	if err != nil {
		return nil, host.Wrap(err, "read", path)
	}
	defer src.Close()
	data, err := io.ReadAll(src)
	return host.NonNil(data), host.Wrap(err, "read", path)
}

// undoLayers computes o.withoutEdits and o.original.
func (o *observer) undoLayers() error {
	o.withoutEdits = o.current
	if len(o.recorded.edits) > 0 && o.current.Type != host.File {
		_, o.peels = o.peeler.peelAll(nil, o.recorded.peelOne) // collect the lines that the edits had replaced, for a backup
	}
	if len(o.recorded.edits) > 0 && o.current.Type == host.File && o.current.Data != nil {
		var content []byte
		content, o.peels = o.peeled()
		if !bytes.Equal(content, o.current.Data) {
			o.withoutEdits = host.WithContent(o.current, content)
			o.withoutEdits.Mtime = 0 // the modification time of this content is unknown,
			if o.withoutEdits.Hash == o.recorded.beforeGolem.Hash {
				o.withoutEdits.Mtime = o.recorded.beforeGolem.Mtime // unless it is the original
			}
		}
	}
	o.initialAsBase()
	partComesOff := o.recorded.part != nil && (o.recorded.part.Changed || o.part != nil)
	if partComesOff && !o.losesInitial() && o.withoutEdits.Type == host.File {
		if err := o.undoPart(); err != nil {
			return err
		}
	}
	o.made = o.recorded.made
	o.wentEarlier = o.wentEarlierInRun()
	switch {
	case o.wentEarlier:
		o.original = host.Nothing()
	case o.recorded.base != nil && (o.recorded.base.Changed || o.base != nil):
		o.original = o.recorded.beforeBase
	case o.recorded.base != nil:
		o.original, o.made = o.withoutEdits, false // the glyph that is being undone never changed the path
	case o.inherits():
		o.original = host.Nothing()
	case o.orphanedOriginal.Type == host.File && o.withoutEdits.Type == host.File && o.withoutEdits.Hash == o.orphanedOriginal.Hash:
		o.original = o.recorded.beforeGolem // the file's package was removed; only the edits kept the file
	default:
		o.original = o.withProvenance(o.withoutEdits)
		if o.recorded.made && o.withoutEdits.Type == host.File && o.withoutEdits.Size == 0 {
			o.original = host.Nothing()
		}
	}
	o.recordAside()
	wasDeleted := o.recorded.record != nil && o.recorded.beforeGolem.Type == host.File && o.current.Type == host.Absent
	if o.original.Type == host.Absent && wasDeleted {
		o.made = true // somebody deleted the file, and the edits recreate it
	}
	return nil
}

// glance reads the current state of the path into o.current, without keeping a file's content.
func (o *observer) glance() (err error) {
	if n := o.w.Glanced[o.Resource]; n != nil && n.Hash != "" {
		o.glanced, o.current = n, *n
		return nil
	}
	if o.current, err = o.w.Host.Glance(o.w.Dirs, o.Resource); err != nil {
		return err
	}
	return o.moveAside()
}

// lookAgain returns the current state of the path. If the file is unchanged since the plan, it reuses the content that
// the plan holds in memory.
func (o *observer) lookAgain(keep int64) (host.Node, error) {
	planned := o.Planned
	if planned == nil {
		if n := o.w.Glanced[o.Resource]; n != nil && n.Type == host.Absent {
			return *n, nil
		}
		return o.w.Host.Observe(o.w.Dirs, o.Resource, keep)
	}
	if r := planned.Replacement; r != nil && planned.Foreseen == nil && o.w.Host.Unchanged(o.w.Dirs, o.Resource, &r.From) {
		return r.From, nil
	}
	was, ok := host.NodeIn(planned.Seen)
	isWorthReusing := isLoadedFile(&was) && was.Size > host.InlineSize && was.Size <= keep
	if !ok || !isWorthReusing {
		return o.w.Host.Observe(o.w.Dirs, o.Resource, keep)
	}
	now, err := o.w.Host.Observe(o.w.Dirs, o.Resource, 0)
	if err != nil || now.Type != host.File || now.Size > keep {
		return now, err
	}
	if now.Hash != was.Hash {
		return o.w.Host.Observe(o.w.Dirs, o.Resource, keep)
	}
	now.Data = was.Data
	return now, nil
}

// initialAsBase makes the undo of a file with overwrite = false cover the content too, not just the mode and owner. It
// does nothing if somebody has edited the content.
func (o *observer) initialAsBase() {
	s := o.recorded
	if !o.losesInitial() || (o.withoutEdits.Type != host.Absent && o.withoutEdits.Hash != s.inPart.Initial.Hash) {
		return
	}
	s.base, s.part, s.inPart = s.part, nil, partInverse{}
}
