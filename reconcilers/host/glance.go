package host

import (
	"golang.org/x/sys/unix"
)

// Known returns what an earlier run saw at a real path; false if it saw nothing there that counts for ever. What it saw of a file
// still holds if the file has the same times: any change gives it another one (see package golem/plan/unchanged).
type Known func(p string) (Look, bool)

// Glance is Observe for who does not need a file's bytes. It does not read a file that is known.
func (h *Host) Glance(d *Dirs, p string) (Node, error) {
	n, err := h.observe(d, p, InlineSize, true)
	n.Data = nil
	return n, err
}

// Recognize returns what Glance would of a file that stat(2) told of, if it is known.
func (h *Host) Recognize(p string, st *unix.Stat_t) (n Node, ok bool) {
	if h.Known == nil || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return n, false
	}
	was, ok := h.Known(p)
	if !ok || was.Read&ReadContent == 0 || was.Stat != StatOf(st) {
		return n, false
	}
	n = StatNode(st)
	n.Type, n.Size, n.Hash, n.Xattrs, n.Changed = File, st.Size, hashText(was.Content), map[string][]byte{}, st.Ctim.Nano()
	h.Trace.observed(p, n)
	return n, true
}

// plain says whether a node is a file without anything that only a closer look tells.
func (n *Node) plain() bool {
	return n.Type == File && n.Hash != "" && len(n.Xattrs) == 0 && n.Flags == 0 && !n.Mount
}
