package file

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/original"
	"golem/state"
)

// A surface is the decoded journal record of a path: its state before golem, and the glyphs that are applied to it.
type surface struct {
	record      *state.Record // nil if golem does not manage the path
	beforeGolem host.Node     // the path's state before golem first managed it
	base        *state.Layer  // the whole file, directory or link; nil for none
	part        *state.Layer  // the glyph that manages only the mode and owner; nil for none
	inPart      partInverse   // the undo data of the glyph that manages only the mode and owner
	edits       []state.Layer // the oldest first
	made        bool          // the file was missing, and golem created it to add a line or another edit
	beforeBase  host.Node     // the state that golem replaced when it wrote the path as a whole
	lastApplied host.Node     // the state after golem's last change; set by readLeft
	// shipped identifies the package that ships the path, if any. It is set by readLeft.
	shipped *original.Note
}

// baseChanged reports whether a file, directory or link is applied here, and golem had to change the path for it.
func (s *surface) baseChanged() bool { return s.base != nil && s.base.Changed }

// surfaceOf decodes a path's journal record and caches the result, because a run reads most records several times. A
// record with just one file, directory or link glyph is cheap to decode, and is not cached. Pass last = true on the
// final read, to free the cache entry.
func surfaceOf(w *port.World, path string, rec *state.Record, last bool) (surface, error) {
	if rec == nil || (len(rec.Layers) == 1 && isBaseLayer(rec.Layers[0])) {
		return readLayers(path, rec)
	}
	known := host.Remember(&w.Host.Cache, "surfaces", func() *sync.Map { return &sync.Map{} })
	if s, ok := known.Load(rec); ok {
		if last {
			known.Delete(rec)
		}
		return s.(surface), nil
	}
	s, err := readSurface(path, rec)
	if err == nil && !last {
		known.Store(rec, s)
	}
	return s, err
}

// readSurface decodes the record of a path. rec is nil for a path that golem does not manage.
func readSurface(path string, rec *state.Record) (surface, error) {
	s, err := readLayers(path, rec)
	if err == nil {
		err = s.readLeft(path)
	}
	return s, err
}

// readLeft decodes the state after golem's last change. It is separate from readLayers because unchanged files do not
// need it.
func (s *surface) readLeft(path string) error {
	if s.record == nil || len(s.record.After) == 0 || s.lastApplied.Type != host.Absent {
		return nil
	}
	after, err := decodeAfter(s.record.After)
	if err != nil {
		return fmt.Errorf("read what was left at %s: %w", host.Quoted(path), err)
	}
	s.lastApplied, s.shipped = after.Node, after.Shipped
	if s.base == nil {
		s.made = after.Made
	}
	return nil
}

// readLayers decodes the path's state before golem, and its applied glyphs, from a journal record.
func readLayers(path string, rec *state.Record) (surface, error) {
	s := surface{record: rec, beforeGolem: host.Nothing(), lastApplied: host.Nothing()}
	if rec == nil {
		return s, nil
	}
	var err error
	if s.beforeGolem, err = port.FoundAt(path, rec); err != nil {
		return s, err
	}
	for i := range rec.Layers {
		kind := kindOf(rec.Layers[i].Glyph)
		if kind == &laterKind && bytes.Contains(rec.Layers[i].Inverse, []byte(`"beneath"`)) {
			return s, fmt.Errorf("read the journal's record of %s: this golem does not know the kind %q", host.Quoted(path), rec.Layers[i].Glyph.Kind)
		}
		layer := rec.Layers[i]
		if kind == &partOfFile {
			s.part = &layer
			if s.inPart, err = readPart(path, &layer); err != nil {
				return s, err
			}
			if s.inPart.Initial != nil {
				s.beforeBase = s.inPart.Initial.Beneath.Whole()
			}
		}
		if !kind.IsBase() {
			continue
		}
		s.base = &layer
		inv, err := decodeBase(layer.Inverse)
		if err != nil {
			return s, fmt.Errorf("read what lies beneath %s: %w", host.Quoted(path), err)
		}
		s.beforeBase = inv.Beneath.Whole()
		s.made = inv.Made
	}
	s.edits = editsOf(rec.Layers)
	return s, nil
}

// leftAt returns the recorded state of a path after golem's last change.
func leftAt(rec *state.Record) host.Node {
	var last port.PathAfter
	if rec == nil || json.Unmarshal(rec.After, &last) != nil {
		return host.Nothing()
	}
	return last.Node
}
