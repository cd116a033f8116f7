package replace

import (
	"slices"

	"golem/reconcilers/host"
)

// MakeAround recreates the missing parent directories of a path, with metadata from b.Around.
// If a non-directory is in the way, it returns that object's type.
func (b *Batch) MakeAround(path string) (blocked host.Type, err error) {
	if _, _, err := b.dirOf(path); !host.NoDir(err) {
		return "", err
	}
	above := host.Node{UID: b.Host.UID, GID: b.Host.GID}
	for _, dir := range slices.Backward(host.Ancestors(path)) {
		now, err := b.Host.Observe(b.Dirs, dir, 0)
		if err != nil {
			return "", err
		}
		switch now.Type {
		case host.Dir:
		case host.Absent:
			now = b.Around(dir, above)
			if err := b.MakeParent(PathNode{Path: dir, Node: now}); err != nil {
				return "", err
			}
		default:
			return now.Type, nil
		}
		above = now
	}
	return "", nil
}

// makePlace recreates the missing parent directories for an undo. If a non-directory is in the way, the file to
// restore is saved as a backup instead, and s becomes a no-op.
func (b *Batch) makePlace(s *Replacement) error {
	blocked, err := b.MakeAround(s.Path)
	if err != nil || blocked == "" {
		return err
	}
	if s.To.Type == host.Link || (s.To.Type == host.File && s.To.Blob != "") {
		err = b.keep(s.Path, s.To, host.PlaceTaken(blocked), nil)
	}
	s.From, s.To = host.Nothing(), host.Nothing()
	return err
}
