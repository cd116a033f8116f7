// Package sqlitecopy gives restic a consistent copy of each SQLite database, at the database's own path.
//
// A child process (child.go) reads the pages in one transaction, as the file's owner. The copy is then mounted over the
// original, in a mount namespace that only restic sees. So any restic restores the copy, and the application notices nothing.
// side_files.go keeps SQLite from changing the files beside a database.
package sqlitecopy

import (
	"context"
	"errors"
	"io"
	"os"
	"path"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/port/claims"
	"golem/reconcilers/system/room"
)

const timeout = 6 * time.Hour

// A View is a mount namespace, in which copies stand in for databases.
type View struct {
	host    *host.Host
	dir     string           // has the copies
	sizes   map[string]int64 // of the copies, by database
	entered bool
}

// Run calls work on a thread of its own. The programs that work starts see the view.
// The copies go to dir, which all users must be able to enter, inside a directory that only root can.
func Run(h *host.Host, dir string, work func(*View) error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets the namespace
		done <- work(&View{host: h, dir: dir, sizes: map[string]int64{}})
	}()
	return <-done
}

// Substitute copies a database, checks the copy, and shows it in place of the original. It returns the copy's size.
func (v *View) Substitute(ctx context.Context, database string) (size int64, err error) {
	if size, isDone := v.sizes[database]; isDone {
		return size, nil
	}
	if err := v.enter(); err != nil {
		return 0, err
	}
	copied, err := os.OpenFile(path.Join(v.dir, strconv.Itoa(len(v.sizes))), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, err
	}
	defer copied.Close()
	if err := v.copyAndMount(ctx, database, copied); err != nil {
		return 0, errors.Join(err, os.Remove(copied.Name()))
	}
	v.sizes[database], err = copied.Seek(0, io.SeekEnd)
	return v.sizes[database], err
}

func (v *View) copyAndMount(ctx context.Context, database string, copied *os.File) (err error) {
	inside, err := host.OpenHost("") // v.host has the root of the host's own namespace
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, inside.Close()) }()
	if err := v.copyWhileRoomLasts(ctx, inside, database, copied); err != nil {
		return err
	}
	return v.checkAndMount(ctx, inside, copied, database)
}

func (v *View) copyWhileRoomLasts(ctx context.Context, inside *host.Host, database string, to *os.File) error {
	original, err := os.Lstat(database)
	if err != nil {
		return err
	}
	margin := room.MarginFor(v.dir)
	if err := margin.Check(v.dir, original.Size()); err != nil {
		return err
	}
	return margin.Watch(ctx, v.dir, func(ctx context.Context) error { return v.copyDatabase(ctx, inside, database, to) })
}

var malformed = pattern.Of(`malformed|not a database|unsupported file format|^it is damaged`)

// IsMalformed reports whether Substitute has failed for the file's content, and not for a lock, a permission or a full disk.
func IsMalformed(err error) bool { return malformed().MatchString(err.Error()) }

func (v *View) enter() error {
	if v.entered {
		return nil
	}
	err := linux.Unshare(linux.CLONE_NEWNS)
	if err == nil {
		err = linux.Mount("", "/", "", linux.MS_REC|linux.MS_PRIVATE, "")
	}
	v.entered = err == nil
	return host.Wrap(err, "create", "a mount namespace")
}

func (v *View) checkAndMount(ctx context.Context, inside *host.Host, copied *os.File, database string) error {
	return files.With(inside, database, func(e files.Entry) error {
		original, err := e.Open()
		if err != nil {
			return err
		}
		defer original.Close()
		if err := files.CopyMetadata(original, copied, claims.Claim{}); err != nil {
			return err
		}
		if err := v.runChild(ctx, checkVerb, copied.Name(), io.Discard); err != nil {
			return err
		}
		if err := os.Chtimes(copied.Name(), time.Time{}, time.Unix(e.Stat.Mtim.Unix())); err != nil {
			return err
		}
		return host.Wrap(linux.Mount(copied.Name(), "/proc/self/fd/"+strconv.Itoa(int(original.Fd())), "", linux.MS_BIND, ""), "mount", "the copy")
	})
}

func (v *View) runChild(ctx context.Context, verb, database string, out io.Writer) error {
	_, err := v.host.Do(ctx, host.Command{Argv: []string{"/proc/self/exe", verb, database}, Sink: out, Timeout: timeout})
	if failed, ok := errors.AsType[*host.CommandError](err); ok && failed.Message != "" {
		return errors.New(host.ShortenLine(strings.TrimSpace(failed.Message)))
	}
	return err
}
