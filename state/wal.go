package state

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// SQLite replays a write-ahead log (WAL) onto any database with the matching name, so a leftover WAL would corrupt a
// restored backup. The change counter on page 1 shows whether WAL and database belong together: a connection that
// writes the page increments it, and each of golem's transactions writes the page. The formats are in
// https://sqlite.org/fileformat2.html.
const (
	counterOffset   = 24
	walHeaderSize   = 32
	frameHeaderSize = 24
	walMagic        = 0x377f0682 // plus 1 if checksums are big-endian
)

// touchFirstPage rewrites page 1 unchanged, so that the WAL contains the change counter.
func (tx *Tx) touchFirstPage() error {
	return tx.c.execScript(fmt.Sprintf("PRAGMA application_id = %d", applicationID))
}

// checkWALMatches refuses a WAL that was not written for the database with this header.
func checkWALMatches(path string, header []byte) error {
	f, err := os.OpenFile(path+"-wal", os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open journal: %w", err)
	}
	defer f.Close()
	counters, err := walChangeCounters(bufio.NewReaderSize(f, 1<<16))
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("read journal: %w", err)
	}
	// Either the WAL continues the database, or a checkpoint has already copied page 1 from the WAL.
	have := binary.BigEndian.Uint32(header[counterOffset:])
	if len(counters) == 0 || counters[0] == have+1 || slices.Contains(counters, have) {
		return nil
	}
	return &staleWALError{path}
}

// walChangeCounters returns the change counters in a WAL's committed frames. Like SQLite, it stops at the first
// invalid frame.
func walChangeCounters(log io.Reader) (committed []uint32, err error) {
	number := binary.BigEndian.Uint32
	header := make([]byte, walHeaderSize)
	if _, err := io.ReadFull(log, header); err != nil {
		return nil, err
	}
	pageSize := number(header[8:])
	if number(header)&^1 != walMagic || pageSize < 512 || pageSize > 1<<16 {
		return nil, nil
	}
	word := binary.LittleEndian.Uint32
	if number(header)&1 == 1 {
		word = number
	}
	var sum [2]uint32
	add := func(data []byte) {
		for ; len(data) >= 8; data = data[8:] {
			sum[0] += word(data) + sum[1]
			sum[1] += word(data[4:]) + sum[0]
		}
	}
	add(header[:24])
	var seen []uint32
	frame := make([]byte, frameHeaderSize+pageSize)
	for {
		if _, err := io.ReadFull(log, frame); err != nil {
			return committed, err
		}
		page, commits, salt := number(frame), number(frame[4:]) != 0, frame[8:16]
		add(frame[:8])
		add(frame[frameHeaderSize:])
		if !bytes.Equal(salt, header[16:24]) || sum != [2]uint32{number(frame[16:]), number(frame[20:])} {
			return committed, nil
		}
		if page == 1 {
			seen = append(seen, number(frame[frameHeaderSize+counterOffset:]))
		}
		if commits {
			committed = seen
		}
	}
}

// A staleWALError reports that the database was replaced while the old WAL remained.
type staleWALError struct{ path string }

func (e *staleWALError) Error() string {
	return fmt.Sprintf("open journal %[1]s: its log %[1]s-wal belongs to another version of the journal, and would damage this one", e.path)
}

// Hint returns the next step for the user.
func (e *staleWALError) Hint() string {
	return fmt.Sprintf("if you restored the journal from a backup, move %s-wal away and run golem plan; otherwise restore the journal that was there", e.path)
}

// OldLog returns the name to which Restore will move a leftover WAL of the journal at path; "" if there is none.
func OldLog(path string) string {
	if _, err := os.Lstat(path + "-wal"); err != nil {
		return ""
	}
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s.old-%d-wal", path, n)
		if _, err := os.Lstat(name); err != nil {
			return name
		}
	}
}

// moveWALAside durably renames an earlier journal's WAL and its index. They are not deleted, because the WAL may
// hold that journal's last run.
func moveWALAside(path string) error {
	aside := OldLog(path)
	if aside == "" {
		return nil
	}
	if err := os.Rename(path+"-shm", aside[:len(aside)-len("wal")]+"shm"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(path+"-wal", aside); err != nil {
		return err
	}
	return syncPath(filepath.Dir(path))
}
