package file

import (
	"bytes"
	"encoding/json"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/port"
)

// A revaluation is a YAML file's content after golem has overwritten changed values directly. That is a shortcut:
// normally, golem undoes its edits of the file and applies them again.
type revaluation struct {
	content  []byte
	inverses map[int]json.RawMessage // the undo data of the changed edits, by index
}

// revalue overwrites changed YAML values directly. The normal way undoes and reapplies all later edits of the file,
// and parses the file for each. revalue returns nil if the shortcut is not safe.
func (o *observer) revalue() *revaluation {
	was := o.recorded.edits
	sameEdits := len(o.Drop) == 0 && len(was) == len(o.edits)
	if !sameEdits || o.hasBase() || o.recorded.lastApplied.Hash != o.current.Hash {
		return nil
	}
	if planned := o.plannedRevaluation(); planned != nil {
		return planned
	}
	r := &revaluation{content: o.current.Data, inverses: map[int]json.RawMessage{}}
	for i := range was {
		if sameLayer(was[i], o.edits[i]) {
			continue
		}
		var ok bool
		if r.content, r.inverses[i], ok = edit.Revalue(&was[i], o.edits[i].Glyph, was[i+1:], r.content); !ok || was[i].Key != o.edits[i].Key {
			return nil
		}
	}
	if len(r.inverses) == 0 {
		return nil
	}
	return r
}

// plannedRevaluation lets an apply reuse the updated YAML content that the plan computed. It returns nil if the plan
// has none, or if the file or its edits have changed since.
func (o *observer) plannedRevaluation() *revaluation {
	p := o.Planned
	leavesRecord := p != nil && p.Step != nil && p.Step.After != nil
	if !leavesRecord || p.Record == nil || !o.isAsPlanned() {
		return nil
	}
	sameBefore := slices.EqualFunc(editsOf(p.Record.Layers), o.recorded.edits, sameInverse)
	if !sameBefore || !slices.EqualFunc(editsOf(p.Step.After.Layers), o.edits, sameLayer) {
		return nil
	}
	return workOf(p).revalued
}

// putRevalued makes b.want.revalued, the YAML content with directly updated values, the desired content. It returns false
// if b.want.revalued is nil, if the text outside golem's edits changes too, or if an edit cannot be undone cleanly.
func (b *builder) putRevalued(on []byte) bool {
	r := b.memo
	loses := func(off port.PeelResult) bool { return len(off.Lost) > 0 || off.Why != "" }
	if b.want.revalued == nil || !bytes.Equal(on, r.bare) || slices.ContainsFunc(b.seen.peels, loses) {
		b.want.revalued = nil
		return false
	}
	b.want.final = b.want.final.With(host.FileNode(b.want.revalued.content))
	b.want.final.Mtime = 0
	for i, inverse := range b.want.revalued.inverses {
		b.edits[i].Inverse = inverse
	}
	// Cache the new content for the file's next change. The edits were not applied one by one, so there are no
	// intermediate contents to cache.
	*r = memo{was: slices.Clone(b.edits), from: b.want.revalued.content, bare: r.bare, peels: r.peels}
	return true
}
