package watch

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	"golem/state"
)

// scan returns a log's complete entries, and the offset at which they end. A crash may have left a partial entry after them.
func scan(f *os.File) (entries []entry, end int64, err error) {
	st, err := f.Stat()
	if err != nil {
		return nil, 0, err
	}
	lines := bufio.NewReader(io.NewSectionReader(f, 0, st.Size()))
	var unsealed []int64 // the offsets of the entries that are not known to have been synced
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, 0, err
		}
		e, torn := parseEntry(line)
		e.at = end + int64(len(line))
		lacksBytes := e.Bytes && (e.Node == nil || e.Node.Size < 0 || e.at+e.Node.Size > st.Size())
		if err != nil || torn != nil || lacksBytes {
			break
		}
		entries, unsealed = append(entries, e), append(unsealed, end)
		if e.End || e.Sealed {
			unsealed = nil
		}
		end = e.at
		if e.Bytes {
			end += e.Node.Size
			lines.Reset(io.NewSectionReader(f, end, st.Size()-end))
		}
	}
	sealed := len(entries) - len(unsealed)
	whole, err := countWhole(f, entries[sealed:])
	if whole < len(unsealed) {
		end = unsealed[whole]
	}
	return entries[:sealed+whole], end, err
}

// cutTornEnd removes a half-written entry from the end of a log. The second argument is the offset at which the
// complete entries end. If the rest had been synced, a crash cannot explain it, and the log is reported as damaged.
func cutTornEnd(f *os.File, whole, size int64) error {
	mark := (&entry{End: true}).line()
	last := make([]byte, min(int64(len(mark)), size-whole))
	_, err1 := f.ReadAt(last, size-int64(len(last)))
	synced, err2 := state.LogSynced(f)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if whole < synced || string(last) == string(mark) {
		return damagedAt(f, whole)
	}
	return f.Truncate(whole)
}

func damagedAt(f *os.File, offset int64) error {
	return &state.LogError{File: f.Name(), Why: fmt.Sprintf("is damaged or cut short after byte %d", offset)}
}

// countWhole returns the number of leading entries whose content matches its hash. After a power cut, a file can have
// its full length although some blocks were never written.
func countWhole(f *os.File, entries []entry) (int, error) {
	for i, e := range entries {
		if !e.Bytes {
			continue
		}
		hash, err := copyHashed(io.Discard, io.NewSectionReader(f, e.at, e.Node.Size))
		if err != nil || hash != e.Node.Hash {
			return i, err
		}
	}
	return len(entries), nil
}
