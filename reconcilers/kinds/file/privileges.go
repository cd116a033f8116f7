package file

import (
	"golem/reconcilers/host"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/undo/original"
	"golem/scrolls"
)

// undoPart gives o.withoutEdits the mode and owner that the file had before a glyph set only those. Setuid and setgid
// return only to the content that had them.
func (o *observer) undoPart() (err error) {
	was := o.recorded.beforeGolem
	if recorded := o.recorded.inPart.SetID; recorded != nil {
		was = *recorded
	}
	want := o.recorded.inPart.off(o.withoutEdits)
	o.withoutEdits, o.losesPrivileges, err = original.LimitPrivileges(o.w, o.Resource, want, was, o.current)
	return err
}

// limitPrivileges keeps b.want.final from inheriting a setuid or setgid bit that another user has set, or that belonged to
// other content. It does nothing if the glyph g, which may be nil, declares the mode. The node was is the state that g changes.
func (b *builder) limitPrivileges(g *scrolls.Glyph, was host.Node) (err error) {
	if g != nil {
		if _, declaresMode := place.ModeOf(g.Attrs); declaresMode {
			return nil
		}
	}
	b.want.final, _, err = original.LimitPrivileges(b.w, b.Resource, b.want.final, was, b.seen.current)
	return err
}

// limitInherited calls limitPrivileges for the file with its edits. Content from the scroll counts as the original's.
func (b *builder) limitInherited() error {
	was := b.seen.original
	if b.base != nil || b.want.writesInitial || b.want.withoutEdits.Hash == was.Hash {
		was.Hash = b.want.final.Hash
	}
	if b.base == nil {
		return b.limitPrivileges(nil, was)
	}
	return b.limitPrivileges(b.base.Glyph, was)
}
