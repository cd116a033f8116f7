package scripts

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A removal saves each file twice on the journal's disk: in the log of apt's writes, and then in the journal. It always leaves
// enough free space for its own undo (docs/design/packages.md).

// undoRoom is the disk space reserved for an undo's log and the journal's tables.
const undoRoom = 512 << 10

// reserveForUndo reserves disk space for undoing the transaction, including the .deb files that an undo extracts from
// the journal.
func (t *transaction) reserveForUndo() error {
	t.options.Reserve = undoRoom
	for _, e := range t.tx.Effects {
		if e.Back == nil {
			continue
		}
		deb, size, err := t.w.Blobs.OpenBlob(e.Back.Blob)
		if err != nil {
			return fmt.Errorf("open the package file of %s: %w", e.Resource, err)
		}
		t.options.Reserve += size
		if err := deb.Close(); err != nil {
			return err
		}
	}
	return t.needRoom(0)
}

// needRoomForGenerated returns an error if the disk lacks space to save the generated files that the transaction will delete.
func (t *transaction) needRoomForGenerated() error {
	if t.reversal == nil {
		return nil
	}
	data := slices.Concat(dataPaths(t.verdict.stays), dataPaths(t.verdict.evicts))
	var size int64
	for _, p := range t.reversal.set {
		at := string(p.Path)
		isGenerated := p.Made() && p.Package == "" && !pathclass.IsCache(at)
		if !isGenerated || changeset.Within(at, data...) {
			continue
		}
		if n, err := t.w.Lstat(at); err == nil && n.Type == host.File {
			size += n.Size
		}
	}
	return t.needRoom(2 * size)
}

// needRoom returns an error if writing size bytes to the journal's disk would use up reserved space.
func (t *watcher) needRoom(size int64) error {
	if t.options.Reserve == 0 {
		return nil
	}
	const copies = 2 // in the database, and in its write-ahead log
	if lack := size + copies*t.queued + t.options.Reserve - watch.Room(t.w.Host); lack > 0 {
		return t.fullError("free at least " + phrases.BytesText(lack))
	}
	return nil
}

func (t *watcher) fullError(advice string) error {
	return phrases.WithHint("back up the files that the removal deletes: no space left on the journal's disk",
		advice+" in "+host.Quoted(filepath.Dir(t.w.Logs().File(t.log)))+", and run golem again")
}

// blameFullDisk replaces a command's error if the watcher refused a deletion because the journal's disk is full. The
// script's own message would blame the wrong disk.
func (t *watcher) blameFullDisk(failure error) error {
	if failure == nil || t.options.Reserve == 0 {
		return failure
	}
	log, err := t.read()
	if err == nil && slices.ContainsFunc(log.Gaps, func(gap string) bool { return strings.HasSuffix(gap, unix.ENOSPC.Error()) }) {
		return t.fullError("free some space")
	}
	return failure
}

// sizeOf returns the disk space needed to log paths and their original contents.
func sizeOf(paths []changeset.Path) (size int64) {
	for _, p := range paths {
		size += 2 * watch.EntrySize
		if p.Before.Type == host.File {
			size += p.Before.Size
		}
	}
	return size
}

// hasRoomFor reports whether the journal's disk can hold the original contents of changes, and still has space for an undo.
func (t *watcher) hasRoomFor(changes []watch.Change) bool {
	var size int64
	for _, c := range changes {
		if c.Before.Src != nil {
			size += c.Before.Size + watch.EntrySize
		}
	}
	return size < backupRoom(t.w.Host)
}

// backupRoom returns the disk space available for optional backups.
func backupRoom(h *host.Host) int64 {
	const reserve = 16 << 20 // for the journal itself
	return watch.Room(h) - reserve
}
