package file

import (
	"context"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A request has the inputs of one change to one path. Every part of a turn reads it.
type request struct {
	*port.Request
	ctx       context.Context // cancels slow work, like many edits of a large file
	w         *port.World
	movedFrom *state.Record // the record of the path that the file moved from; nil for none
	lastMemo  *memo         // the cache of the run's previous change to this path; nil for none
}

// inherits reports whether the path is a directory that golem created as a parent, and that no glyph has managed yet.
// If a glyph now declares it, undoing that glyph deletes it.
func (r *request) inherits() bool {
	body, ok := r.w.MadeDir(r.Resource)
	return r.Record == nil && ok && body.Made
}

// releasedFile handles a glyph that takes over a file or link which golem extracted from an archive. It returns that
// archive with its entry for the path, or nil in any other case.
func (r *request) releasedFile() *port.Holder {
	if r.Record != nil {
		return nil
	}
	for _, h := range r.w.HoldersOf(r.Resource) {
		left := h.Layer.Glyph.OnUndeclare == "leave" && r.w.InForce(h.Layer.Key) == nil
		if h.Entry.Type != host.Dir && !left {
			return new(h)
		}
	}
	return nil
}

// isMadeParent reports whether golem created the path as a parent directory.
func (r *request) isMadeParent() bool {
	body, ok := r.w.MadeDir(r.Resource)
	return ok && body.Made
}

// withLoadedContent returns the node with its content, if that is small and can be read.
func (r *request) withLoadedContent(n host.Node) host.Node {
	needsLoading := n.Type == host.File && n.Data == nil && n.Size <= host.InlineSize
	if needsLoading && (n.Local != "" || n.Blob != "") {
		if data, err := readContent(r.w, r.Resource, n); err == nil {
			n.Data = data
		}
	}
	return n
}
