//go:build amd64 || arm64

package watch

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// writers tracks the processes that are changing pre-existing files. Other programs may also write to such a file, so
// its final state is logged as soon as the command's processes are done with it, and not only when the command exits.
type writers struct {
	recorder *recorder
	files    map[string][]process
	checked  time.Time
}

const (
	checkEvery = 10 * time.Millisecond
	// maxFiles limits the number of tracked files. Any others are only logged when the command exits.
	maxFiles = 32
)

// add tracks p as a writer of the path at. seen is true if the command has changed the path before.
func (w *writers) add(at string, p process, seen bool) {
	wasPassedOver := seen && w.files[at] == nil
	hasNoRoom := !seen && len(w.files) >= maxFiles
	if wasPassedOver || hasNoRoom || slices.Contains(w.files[at], p) {
		return
	}
	if st, err := os.Lstat(w.recorder.outside(at)); seen || (err == nil && st.Mode().IsRegular()) {
		w.files[at] = append(w.files[at], p)
	}
}

// check logs the final state of each tracked file that no process is writing any more.
func (w *writers) check() {
	if len(w.files) == 0 || time.Since(w.checked) < checkEvery {
		return
	}
	for at, processes := range w.files {
		if slices.ContainsFunc(processes, func(p process) bool { return p.mayWrite(w.recorder.outside(at)) }) {
			continue
		}
		delete(w.files, at)
		var st unix.Stat_t
		if unix.Lstat(w.recorder.outside(at), &st) == nil && st.Nlink > 1 {
			continue // the command may still write through another hard link, so log the final state when it exits
		}
		if w.recorder.syncResult(at) == nil && w.recorder.write(entry{Path: host.Bytes(at), Result: true}) == nil { // on failure, recorder.end tries again
			delete(w.recorder.authors, at)
		}
	}
	w.checked = time.Now()
}

// mayWrite reports whether the process has a file open or mapped, or may not have finished its watched call.
func (p process) mayWrite(file string) bool {
	state, err := os.ReadFile(p.file("syscall"))
	if err != nil {
		return !os.IsNotExist(err)
	}
	word, _, _ := strings.Cut(string(state), " ")
	number, err := strconv.Atoi(word) // "running" is no number
	if _, watched := calls()[uint32(number)]; err != nil || watched {
		return true
	}
	fds, _ := os.ReadDir(p.file("fd")) // a process that has exited has none
	open := slices.ContainsFunc(fds, func(fd os.DirEntry) bool {
		to, _ := p.link("fd/" + fd.Name())
		return to == file
	})
	return open || p.sharesMapping(file) // in this order, since a process maps a file before it closes it
}

// sharesMapping reports whether the process has a shared mapping of a file. A read-only one counts: it can become writable.
func (p process) sharesMapping(file string) bool {
	maps, err := os.ReadFile(p.file("maps"))
	if err != nil {
		return !os.IsNotExist(err)
	}
	ending := " " + strings.ReplaceAll(file, "\n", `\012`) + "\n" // as the kernel escapes it
	for line := range strings.Lines(string(maps)) {
		if strings.HasSuffix(line, ending) && strings.HasSuffix(strings.Fields(line)[1], "s") { // as in "rw-s"
			return true
		}
	}
	return false
}
