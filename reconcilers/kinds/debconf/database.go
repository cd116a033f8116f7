package debconf

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/flock"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/state"
)

// The files of debconf's database (debconf.conf(5)): answers, passwords, and the templates that define the questions.
const (
	answersFile   = "/var/cache/debconf/config.dat"
	secretsFile   = "/var/cache/debconf/passwords.dat"
	templatesFile = "/var/cache/debconf/templates.dat"
)

// A stanza is one question's paragraph in a database file: one field per line, starting with Name. "" means no entry.
type stanza string

// field returns the value of a field, and whether it is there.
func (s stanza) field(name string) (string, bool) {
	for line := range strings.Lines(string(s)) {
		if value, ok := strings.CutPrefix(line, name+": "); ok {
			return strings.TrimSuffix(value, "\n"), true
		}
	}
	return "", false
}

// with returns a copy of the stanza with one field set, or removed if the argument "there" is false.
// The argument "behind" names the field after which it is placed.
func (s stanza) with(name, value string, there bool, behind string) stanza {
	var b strings.Builder
	for line := range strings.Lines(string(s)) {
		if !strings.HasPrefix(line, name+": ") {
			b.WriteString(line)
		}
		if there && strings.HasPrefix(line, behind+": ") {
			b.WriteString(name + ": " + value + "\n")
		}
	}
	return stanza(b.String())
}

// withType returns a template's stanza with its Type field replaced. The type decides where debconf stores the answer:
// in passwords.dat or in config.dat.
func (s stanza) withType(typ string) stanza {
	was, _ := s.field("Type")
	return stanza(strings.Replace(string(s), "\nType: "+was+"\n", "\nType: "+typ+"\n", 1))
}

// find returns a question's stanza in text, and its byte range. For a missing question, the range is empty and at the
// position where debconf would sort it.
func find(text, name string) (found stanza, from, to int) {
	for at := 0; at < len(text); {
		end := len(text)
		if next := strings.Index(text[at:], "\n\n"); next >= 0 {
			end = at + next + 2
		}
		one := stanza(strings.TrimRight(text[at:end], "\n") + "\n")
		switch has, _ := one.field("Name"); {
		case has == name:
			return one, at, end
		case has > name:
			return "", at, at
		}
		at = end
	}
	return "", len(text), len(text)
}

// read returns a question's stanza in a database file, or "".
func read(w *port.World, file, name string) (stanza, error) {
	n, err := w.Host.Observe(w.Dirs, file, host.MaxEditSize)
	if err != nil {
		return "", err
	}
	found, _, _ := find(string(n.Data), name)
	return found, nil
}

// write replaces a question's stanza in a database file, under debconf's lock. An empty stanza removes the question.
func write(ctx context.Context, w *port.World, store port.Store, step *state.Step, file, name string, want stanza) error {
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, step), 1)
	defer b.Close()
	if err := b.ClearStale(file, replace.TempNameAfter(file)); err != nil {
		return err
	}
	if now, err := read(w, file, name); err != nil || now == want {
		return err
	}
	unlock, err := lock(ctx, w.Host, file)
	if err != nil {
		return err
	}
	defer unlock()
	return b.Put(ctx, file, replace.TempNameAfter(file), func(s *replace.Replacement) {
		text := string(s.From.Data)
		_, from, to := find(text, name)
		if want != "" {
			want += "\n"
		}
		s.Write([]byte(text[:from]+string(want)+text[to:]), w.Host.UID, w.Host.GID)
		s.Edits, s.Known = true, s.From.Hash // no backup is needed: the journal has the old stanza, and the others are unchanged
	})
}

// lockTime is how long golem waits for debconf's lock, which a package's scripts may hold.
const lockTime = time.Minute

// lock locks a database file with flock, as debconf does.
func lock(ctx context.Context, h *host.Host, file string) (unlock func(), err error) {
	dir, name := host.Split(file)
	for wait := lockTime; ; wait -= time.Second / 2 {
		at, err := h.OpenDir(dir)
		if err != nil {
			return nil, host.Wrap(err, "lock", file)
		}
		fd, err := unix.Openat(at, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		unix.Close(at)
		if errors.Is(err, os.ErrNotExist) {
			return func() {}, nil
		}
		if err == nil {
			f := os.NewFile(uintptr(fd), file)
			if err = flock.Try(f); err == nil {
				return func() { f.Close() }, nil
			}
			f.Close()
		}
		if !errors.Is(err, flock.ErrHeld) || wait <= 0 {
			return nil, fmt.Errorf("lock debconf's %s: %w", name, err)
		}
		if err := h.Wait(ctx, time.Second/2); err != nil {
			return nil, err
		}
	}
}
