package replace

import (
	"context"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// Put changes one path, whatever its current state, and is safe to repeat after a crash. The callback gets the current
// state in s.From, and sets the desired state in s.To. A replaced file is backed up, unless the callback sets s.Known
// to its hash.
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
	if s.losesUnknown() { // back it up even if the journal has this content: without a reference, pruning could delete it
		if err := b.KeepAt(path, now); err != nil {
			return err
		}
		s.Known = now.Hash
	}
	_, err = b.Run(ctx, []*Replacement{s})
	return err
}

// Write makes the desired state a file with the given content. An existing file keeps its metadata. A new file gets
// the given owner and mode 0600.
func (s *Replacement) Write(content []byte, uid, gid int) {
	s.To = host.Node{Type: host.File, Mode: 0o600, UID: uid, GID: gid, Flags: host.Any}
	if s.From.Type == host.File {
		s.To = s.From
	}
	s.To = host.WithContent(s.To, content)
	s.To.Mtime = 0
}

// ClearStale removes the named temporary file, which a killed run may have left next to the given path. No other path
// in that directory may use the same temporary name.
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
