package readback

import (
	"fmt"
	"path"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// unchangedPath returns how a path still has the state from instead of to, or "". It usually costs one lstat(2).
func unchangedPath(w *port.World, at string, from, to host.Node) (string, error) {
	if from.Type == host.Special || to.Type == host.Special { // a socket belongs to its program
		return "", nil
	}
	if from.Type == to.Type && from.Type == host.Absent {
		return "", nil
	}
	now, err := w.Dirs.Look(at)
	switch {
	case err != nil || now.Type != from.Type:
		return "", err
	case from.SameContent(to):
		return unchangedMetadata(w.Host, at, now, from, to), nil
	case from.Type == host.Absent:
		return unlessBlocked(w, at)
	case from.Type == host.Dir:
		return unlessInUse(w, at, from)
	}
	isUnchanged, err := hasContent(w.Host, w.Dirs, at, now, from)
	switch {
	case err != nil || !isUnchanged:
		return "", err
	case from.Type != to.Type:
		return StillThere, nil
	case from.Type == host.Link:
		return "still points to " + host.Quoted(string(from.Target)), nil
	}
	return "still has the content that should be undone", nil
}

// hasContent reports whether a path, of which now is the lstat(2), has the content or the link target of want.
func hasContent(h *host.Host, dirs *host.Dirs, at string, now, want host.Node) (bool, error) {
	if now.Type != host.File || want.Type != host.File {
		return now.SameContent(want), nil
	}
	if now.Size != want.Size {
		return false, nil
	}
	now, err := h.Observe(dirs, at, 0)
	return now.SameContent(want), err
}

// unchangedMetadata names the owner, group or mode that a path still has, or returns "".
func unchangedMetadata(h *host.Host, at string, now, from, to host.Node) string {
	isLeft := func(is, was, want int) bool { return want != host.Any && was != want && is == was }
	how := ""
	switch {
	case isLeft(now.UID, from.UID, to.UID):
		how = "still has the owner " + h.UserName(now.UID)
	case isLeft(now.GID, from.GID, to.GID):
		how = "still has the group " + h.GroupName(now.GID)
	case now.Type != host.Link && isLeft(now.Mode, from.Mode, to.Mode):
		how = fmt.Sprintf("still has the mode %04o", now.Mode)
	}
	if how == "" || !h.KeepsModes(at) {
		return ""
	}
	return how
}

// unlessBlocked returns StillMissing, unless somebody has put a file or link in place of a directory above the path. The
// undo then lists the original among the backups.
func unlessBlocked(w *port.World, at string) (string, error) {
	for dir := path.Dir(at); dir != "/"; dir = path.Dir(dir) {
		above, err := w.Dirs.Look(dir)
		if err != nil || (above.Type != host.Absent && above.Type != host.Dir) {
			return "", err
		}
	}
	return StillMissing, nil
}

// unlessInUse returns StillThere, unless the directory stays for its files or as a mount point.
func unlessInUse(w *port.World, dir string, from host.Node) (string, error) {
	now, err := w.Host.Observe(w.Dirs, dir, 0)
	if err != nil || now.Mount {
		return "", err
	}
	if from.Aside != "" { // the directory should have been renamed, with its files
		return StillThere, nil
	}
	names, err := w.Host.ReadDir(dir)
	if err != nil || len(names) > 0 {
		return "", err
	}
	return StillThere, nil
}
