package sqlitecopy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path"
	"slices"

	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/system/room"
)

// SQLite repairs a database when it opens one: it rolls a journal back, and deletes or rewrites each file that has the name
// of a side file. A backup must change nothing. So if SQLite would do that, it only gets a private copy of the files.

// SideFiles lists the files beside a database that have one of files.JournalSuffixes, by those suffixes.
type SideFiles struct {
	Own     []string // SQLite's
	Foreign []string // an application's, like an upload
}

// SideFilesOf sorts a database's side files by their content.
func SideFilesOf(database files.Entry) (sides SideFiles) {
	for _, suffix := range files.JournalSuffixes {
		e, err := files.At(database.Dir, database.Path+suffix)
		switch {
		case err != nil || !e.Exists(): // the name may be too long
		case isSideFile(e, suffix):
			sides.Own = append(sides.Own, suffix)
		default:
			sides.Foreign = append(sides.Foreign, suffix)
		}
	}
	return sides
}

// isSideFile reports whether an entry begins as SQLite's file with that suffix does. A file that has just gone was SQLite's.
func isSideFile(e files.Entry, suffix string) bool {
	const (
		journalMagic = "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"
		logMagic     = "\x37\x7f\x06"
		indexVersion = 3007000
	)
	if !e.IsFile() {
		return false
	}
	start := make([]byte, len(journalMagic)) // SQLite leaves these bytes empty or zero at times
	f, err := e.Open()
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	defer f.Close()
	if _, err := f.Read(start); err != nil && !errors.Is(err, io.EOF) {
		return false
	}
	isBlank := bytes.Equal(start, make([]byte, len(start)))
	switch suffix {
	case "-journal":
		return isBlank || string(start) == journalMagic
	case "-wal":
		return isBlank || bytes.HasPrefix(start, []byte(logMagic))
	}
	return isBlank || binary.NativeEndian.Uint32(start) == indexVersion
}

// mayBeChanged reports whether a reader could change, create or delete one of the files.
func (s SideFiles) mayBeChanged() bool {
	return len(s.Foreign) > 0 || slices.Contains(s.Own, "-wal") != slices.Contains(s.Own, "-shm")
}

var errWritten = errors.New("a program writes to it, and its side files do not allow a copy meanwhile")

// copyDatabase writes a database's pages as of one moment to an empty file.
func (v *View) copyDatabase(ctx context.Context, inside *host.Host, database string, to *os.File) (err error) {
	const attempts = 5
	for range attempts {
		err = files.With(inside, database, func(e files.Entry) error {
			sides := SideFilesOf(e)
			if !sides.mayBeChanged() {
				if err := v.runChild(ctx, copyVerb, database, to); err == nil || err.Error() != errNeedsRecovery.Error() {
					return err
				}
			}
			return v.copyPrivately(ctx, e, sides, to)
		})
		if !errors.Is(err, errWritten) {
			break
		}
	}
	return err
}

// copyPrivately lets SQLite recover a copy of the files. Without SQLite's locks, that copy counts only if nobody has written meanwhile.
func (v *View) copyPrivately(ctx context.Context, database files.Entry, sides SideFiles, to *os.File) (err error) {
	if err := room.MarginFor(v.dir).Check(v.dir, 2*database.Size()); err != nil {
		return err
	}
	name := to.Name() + ".private"
	if err := os.Mkdir(name, 0o700); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(name)) }()
	originals := []files.Entry{database}
	for _, suffix := range sides.Own {
		e, err := files.At(database.Dir, database.Path+suffix)
		if err != nil {
			return err
		}
		if e.IsFile() && suffix != "-shm" { // SQLite builds that index anew
			originals = append(originals, e)
		}
	}
	for _, e := range originals {
		if err := copyPlain(ctx, e, path.Join(name, e.Name), database); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(originals, hasChanged) || !slices.Equal(SideFilesOf(database).Own, sides.Own) {
		return errWritten
	}
	if err := os.Chown(name, int(database.Stat.Uid), int(database.Stat.Gid)); err != nil {
		return err
	}
	return v.runChild(ctx, recoverVerb, path.Join(name, database.Name), to)
}

// copyPlain copies only a file's content, so that the database's owner can write to the copy whatever the original allows.
func copyPlain(ctx context.Context, from files.Entry, to string, database files.Entry) error {
	const chunk = 16 << 20
	source, err := from.Open()
	if errors.Is(err, os.ErrNotExist) {
		return errWritten
	}
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	for left := from.Size(); left > 0 && err == nil; left -= chunk {
		if _, err = io.CopyN(target, source, min(left, chunk)); errors.Is(err, io.EOF) {
			err = errWritten
		}
		err = cmp.Or(err, ctx.Err())
	}
	return errors.Join(err, target.Chown(int(database.Stat.Uid), int(database.Stat.Gid)), target.Close())
}

func hasChanged(e files.Entry) bool {
	now, err := files.At(e.Dir, e.Path)
	return err != nil || now.Stat.Ino != e.Stat.Ino || now.Stat.Size != e.Stat.Size || now.Stat.Ctim != e.Stat.Ctim
}
