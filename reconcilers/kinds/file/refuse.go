package file

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/state"
)

// mustLeaveAlone reports whether golem must not touch a path that it stops managing, and only drop it from the
// journal. For example, somebody has replaced golem's file with a directory.
func (o *observed) mustLeaveAlone() bool {
	if o.recorded.record == nil || !o.leavesNoLayers() {
		return false
	}
	ours := host.File
	if o.recorded.base != nil {
		kind := kindOf(o.recorded.base.Glyph)
		ours = kind.Base.Type
		if kind == &absentDirectory {
			return o.current.Type != host.Absent || place.MovedOff(o.w, o.Resource) != ""
		}
	}
	switch o.current.Type {
	case host.Special:
		return true
	case host.Absent:
		return place.MovedOff(o.w, o.Resource) != ""
	case host.Dir:
		return ours != host.Dir
	case host.File, host.Link:
		return ours == host.Dir
	}
	return false
}

// refuse returns an error for changes that golem never makes, like replacing a device or an existing directory.
func (o *observed) refuse() error {
	p := host.Quoted(o.Resource)
	if o.leavesNoLayers() {
		return nil
	}
	if err := o.refuseInRemoved(p); err != nil {
		return err
	}
	for _, h := range o.w.HoldersOf(o.Resource) {
		if h.Entry.Type != host.Dir && archive.InForce(o.w, h.Layer) {
			return fmt.Errorf("%s belongs to %s of the scroll %q; leave it out there with exclude", p, h.Layer.Key, h.Layer.Lineage)
		}
	}
	for _, key := range o.w.Claims(o.Resource) {
		if kind, _, _ := strings.Cut(string(key), ":"); !slices.ContainsFunc(kinds, func(k *port.Kind) bool { return k.Name == kind }) {
			return fmt.Errorf("%s is written by %s: declare one of the two", p, key)
		}
	}
	if o.current.Type == host.Special {
		return fmt.Errorf("%s is a device, a socket or a pipe; golem neither replaces nor edits one", p)
	}
	if o.base == nil {
		if len(o.edits) == 0 {
			return nil
		}
		return o.refuseEdits(p)
	}
	if err := o.refuseForeign(p); err != nil {
		return err
	}
	if host.Protected[o.Resource] && o.current.Type != host.Dir {
		return fmt.Errorf("%s is no directory here, and golem does not create directories that the system needs", p)
	}
	kind := kindOf(o.base.Glyph)
	if isNothing(o.base.Glyph) {
		return o.refuseNothing(p, kind)
	}
	old := o.recorded.base
	createdByGlyph := old != nil && o.recorded.beforeBase.Type == host.Absent && old.Glyph.Kind == DirectoryKind.Name
	ownDir := o.inherits() || createdByGlyph
	losesDir := o.original.Type == host.Dir || (o.current.Type == host.Dir && !ownDir)
	switch want := kind.Base.Type; {
	case o.original.Type == host.Special:
		return fmt.Errorf("%s was a device, a socket or a pipe; golem replaces none", p)
	case want != host.Dir && losesDir:
		return fmt.Errorf("%s is a directory; a %s is declared there. Golem replaces no directory that was there, "+
			"or that holds something; declare another path, or move it away", p, kind.Name)
	case want == host.Dir && (o.original.Type == host.File || o.original.Type == host.Link):
		return fmt.Errorf("%s is a %s; a directory is declared there. Move it away, or declare another path", p, o.original.Type)
	case want == host.Link && o.original.Type == host.File && o.original.Links > 1:
		return fmt.Errorf("%s has %d names (hard links); a link in its place would part it from the others for good", p, o.original.Links)
	case want == host.Link && o.original.Type != host.Absent && o.linksToItself():
		return fmt.Errorf("%s is its own target, so the link would replace it and lead nowhere; correct the target, or remove the glyph", p)
	}
	return nil
}

// linksToItself reports whether the declared link's target is the link's own path, as /usr/bin/tool is that of /bin/tool.
func (o *observed) linksToItself() bool {
	target := argumentsOf(o.base.Glyph.Attrs).target
	if path.Base(target) != path.Base(o.Resource) {
		return false
	}
	if !path.IsAbs(target) {
		target = path.Join(path.Dir(o.Resource), target)
	}
	at, err := o.w.Resolve(target, false)
	return err == nil && at.Real == o.Resource // a target that cannot be resolved is another path
}

// refuseForeign refuses to declare a whole file, directory or link at a path where another scroll has applied a glyph.
func (o *observed) refuseForeign(p string) error {
	isRecorded := o.recorded.base != nil && o.recorded.base.Key == o.base.Key
	if o.recorded.record == nil || o.base.Lineage != o.Lineage || isRecorded {
		return nil
	}
	for _, layer := range o.recorded.record.Layers {
		if layer.Lineage != o.Lineage {
			return fmt.Errorf("%s contains %s of the scroll %q, so only that scroll can declare what is inside it", p, layer.Key, layer.Lineage)
		}
	}
	return nil
}

func (o *observed) refuseEdits(p string) error {
	on := o.current
	if o.recorded.base != nil {
		on = o.original // the declared file is being undone, so the edits apply to the restored file
	}
	other := slices.IndexFunc(o.edits, func(l state.Layer) bool { return l.Lineage != o.Lineage })
	switch {
	case on.Type == host.Link && o.recorded.base != nil && other >= 0:
		edit := o.edits[other]
		return fmt.Errorf("%s was a link before %s, and %s of the scroll %q edits the file that is there now; take that edit back first "+
			"(golem destroy --name %[4]s --target '%[3]s'), or leave the file (--exclude '%[2]s')", p, o.recorded.base.Key, edit.Key, edit.Lineage)
	case on.Type == host.Dir:
		return fmt.Errorf("%s is a directory, and cannot be edited as a file", p)
	case on.Type == host.Link:
		for _, key := range o.w.Claims(o.Resource) {
			if kind, _, _ := strings.Cut(string(key), ":"); kind == FileKind.Name {
				return fmt.Errorf("%s is a link until a later leaf puts %s there; declare what edits the file in that leaf, or behind it", p, key)
			}
		}
		return fmt.Errorf("%s became a link while golem looked", p)
	case on.Type == host.File && on.Size > host.MaxEditSize:
		return errTooLarge(o.Resource, on.Size)
	}
	return nil
}

// refuseLargeFile returns an error if the file is too large to edit. It checks only the size, because hashing such a
// file could take minutes.
func (o *observer) refuseLargeFile() error {
	if len(o.edits) == 0 || o.base != nil || o.recorded.base != nil {
		return nil
	}
	n, err := o.w.Lstat(o.Resource)
	if err == nil && n.Type == host.File && n.Size > host.MaxEditSize {
		return errTooLarge(o.Resource, n.Size)
	}
	return err
}

func errTooLarge(file string, size int64) error {
	return fmt.Errorf("%s is too large to be edited (%d bytes; the limit is %d MiB)", host.Quoted(file), size, host.MaxEditSize>>20)
}

// refuseNothing returns an error if golem must not remove a path that is declared absent.
func (o *observed) refuseNothing(p string, kind *port.Kind) error {
	isDir := kind.Name == DirectoryKind.Name
	there := o.current.Type
	switch {
	case len(o.edits) > 0:
		return fmt.Errorf("%s is declared absent, and %s changes it: remove one of the two", p, o.edits[0].Key)
	case there == host.Absent:
		return nil
	case there == host.Dir && !isDir:
		return fmt.Errorf("%s is a directory; to remove it, declare a directory with ensure = \"absent\"", p)
	case there != host.Dir && isDir:
		return fmt.Errorf("%s is a %s; to remove it, declare a %[2]s with ensure = \"absent\"", p, there)
	case there == host.File && o.current.Links > 1:
		return fmt.Errorf("%s has %d names (hard links); golem could not restore it as one of them", p, o.current.Links)
	case o.current.Mount:
		return fmt.Errorf("%s cannot be removed: something is mounted on it", p)
	}
	return nil
}
