package port

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// ErrNotRegular means that ReadFile has found a directory, a device or the like.
var ErrNotRegular = errors.New("it is not a regular file")

// ReadFile returns the whole text of a file on the host, through links. A missing file is empty, and so is a link to /dev/null.
// A file that golem cannot read whole, like one larger than host.MaxEditSize, is an error.
func ReadFile(h *host.Host, path string) (string, error) {
	w := NewWorld(h, nil)
	defer w.Close()
	at, err := w.Resolve(path, true)
	var f *os.File
	if err == nil {
		f, err = h.OpenAt(at.Real)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	if at.Real == os.DevNull {
		return "", nil
	}
	text, err := readWhole(f)
	return text, host.Wrap(err, "read", path)
}

func readWhole(f *os.File) (string, error) {
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", ErrNotRegular
	}
	if info.Size() <= host.MaxEditSize {
		data, err := io.ReadAll(io.LimitReader(f, host.MaxEditSize+1)) // a file in /proc has the size 0
		if err != nil {
			return "", err
		}
		if len(data) <= host.MaxEditSize {
			return string(data), nil
		}
	}
	return "", fmt.Errorf("it is larger than %d MiB", host.MaxEditSize>>20)
}

// ReadOrEmpty is ReadFile, but treats an unreadable file as empty. It is for facts, hints and warnings. A guard, which keeps golem
// from removing, overwriting or repeating something, calls ReadFile.
func ReadOrEmpty(h *host.Host, path string) string {
	text, _ := ReadFile(h, path) // the text is empty after an error
	return text
}
