package swap

import (
	"context"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// Put changes one path from whatever is there now, also after an attempt that died. It clears the temporary name, observes
// the path, and calls decide, which sets s.To, and s.Known if golem can make the content of s.From again. s.To is s.From
// at first. Any other file that Put replaces goes to the backups.
func (b *Batch) Put(ctx context.Context, path, temp string, decide func(s *Replacement)) error {
	if err := b.ClearStale(path, temp); err != nil {
		return err
	}
	now, err := b.Host.Observe(b.Dirs, path, host.MaxEditSize)
	if err != nil {
		return err
	}
	s := &Replacement{Path: path, From: now, To: now, Temp: temp}
	decide(s)
	if s.Way() == WayNone {
		return nil
	}
	if s.losesUnknown() { // no step names these bytes, so a blob that the journal has by chance does not count
		if err := b.KeepAt(path, now); err != nil {
			return err
		}
		s.Known = now.Hash
	}
	_, err = b.Run(ctx, []*Replacement{s})
	return err
}

// Write sets To to a file with some content and the metadata of From. A new file gets the given owner, and only that
// one may read it.
func (s *Replacement) Write(content []byte, uid, gid int) {
	s.To = host.Node{Type: host.File, Mode: 0o600, UID: uid, GID: gid, Flags: host.Any}
	if s.From.Type == host.File {
		s.To = s.From
	}
	s.To = host.WithContent(s.To, content)
	s.To.Mtime = 0
}

// ClearStale removes what a killed run left beside a path under a temporary name that only this path has.
func (b *Batch) ClearStale(path, temp string) error {
	dir, _ := host.Split(path)
	fd, err := b.Dirs.Fd(dir)
	if err == nil {
		err = unix.Unlinkat(fd, temp, 0)
	}
	if host.NoDir(err) {
		return nil
	}
	return host.Wrap(err, "clear", dir+"/"+temp)
}
