// Package bounded reads input up to a limit, so that a wrong path or an endless pipe cannot use all memory.
package bounded

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// A TooLargeError refuses an input. Its value is the limit in bytes, which is a whole number of MiB.
type TooLargeError int

func (limit TooLargeError) Error() string { return fmt.Sprintf("it is larger than %d MiB", limit>>20) }

// ReadAll is io.ReadAll for at most limit bytes.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if len(data) > limit {
		return nil, TooLargeError(limit)
	}
	return data, err
}

// ReadFile is os.ReadFile for at most limit bytes. The file may be a pipe or a device. Each error is a *fs.PathError.
func ReadFile(name string, limit int) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := ReadAll(f, limit)
	if errors.Is(err, TooLargeError(limit)) {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return data, err
}

// ReadLine is r.ReadString('\n') for a line of at most limit bytes.
func ReadLine(r *bufio.Reader, limit int) (string, error) {
	var line []byte
	for {
		part, err := r.ReadSlice('\n')
		if line = append(line, part...); len(line) > limit {
			return "", TooLargeError(limit)
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return string(line), err
		}
	}
}
