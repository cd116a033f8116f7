package state

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
)

// A log starts with a fixed-length header that holds its synced length and checksum. The process that writes the log
// may outlive golem and cannot write to the database, so it updates this header after each sync. Logs of earlier
// releases have no header.
const (
	headerFormat = `{"synced":"%016x %08x"}` + "\n"
	headerSize   = int64(len(`{"synced":"0123456789abcdef 01234567"}` + "\n"))
)

// A logSum is the length of a log's prefix, and the CRC-32C of that prefix without the header. Unlike SHA-256, a
// CRC can be resumed from its value, and is fast enough for gigabytes.
type logSum struct {
	Size int64  `json:"size"`
	CRC  uint32 `json:"crc32c"`
}

func (s logSum) header() []byte { return fmt.Appendf(nil, headerFormat, s.Size, s.CRC) }

// readHeader returns the sum in a log's header; a zero one if the log has no header.
func readHeader(f *os.File) (logSum, error) {
	line := make([]byte, headerSize)
	if _, err := f.ReadAt(line, 0); err != nil && !errors.Is(err, io.EOF) {
		return logSum{}, err
	}
	var s logSum
	_, malformed := fmt.Sscanf(string(line), headerFormat, &s.Size, &s.CRC)
	if malformed != nil || s.Size < headerSize || string(s.header()) != string(line) {
		return logSum{}, nil
	}
	return s, nil
}

// extend continues the checksum up to size, or to the end of the file if that comes first.
func (s logSum) extend(f *os.File, size int64) (logSum, error) {
	const chunk = 256 << 10
	table, buf := crc32.MakeTable(crc32.Castagnoli), make([]byte, min(chunk, max(size-s.Size, 0)))
	for s.Size < size {
		n, err := f.ReadAt(buf[:min(chunk, size-s.Size)], s.Size)
		s = logSum{s.Size + int64(n), crc32.Update(s.CRC, table, buf[:n])}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return s, err
		}
	}
	return s, nil
}

// LogSynced returns how many bytes of an open log are known to be synced.
func LogSynced(f *os.File) (int64, error) {
	s, err := readHeader(f)
	return s.Size, err
}

// MarkLogSynced records in a log's header that its first size bytes are synced. Call it after the sync.
func MarkLogSynced(f *os.File, size int64) error {
	s, err := readHeader(f)
	if err != nil || s.Size == 0 || s.Size >= size {
		return err
	}
	if s, err = s.extend(f, size); err != nil {
		return err
	}
	_, err = f.WriteAt(s.header(), 0)
	return err
}

// verifyLog checks a log against the sum in its header, which it returns, and against stored. A mismatch is a LogError.
func verifyLog(f *os.File, stored logSum) (logSum, error) {
	header, err := readHeader(f)
	if err != nil {
		return header, err
	}
	wanted := []logSum{stored, header}
	if header.Size < stored.Size { // a power cut has lost the last update of the header
		wanted = []logSum{header, stored}
	}
	have := logSum{Size: min(header.Size, headerSize)}
	for _, want := range wanted {
		have, err = have.extend(f, want.Size)
		switch {
		case err != nil:
			return header, err
		case have.Size < want.Size:
			return header, &LogError{File: f.Name(), Why: fmt.Sprintf("is cut short: it has %d of %d bytes", have.Size, wanted[1].Size)}
		case want.Size > 0 && have != want:
			return header, &LogError{File: f.Name(), Why: "is damaged: its checksum is wrong"}
		}
	}
	return header, nil
}
