package systemd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/sockets"
)

// A takenPortError adds to a unit's failure the program that has the unit's port.
type takenPortError struct {
	error
	holder   sockets.Listener
	isOutage bool // the unit ran before golem's action, is down now, and the holder is none of its processes
}

func (e *takenPortError) Error() string {
	p := sockets.Port{Number: e.holder.Number, Protocol: e.holder.Protocol}
	return fmt.Sprintf("%s: port %s is in use by %s", e.error, p, host.Quoted(e.holder.Program))
}

func (e *takenPortError) Unwrap() error { return e.error }

// LostItsPort reports whether a server that was serving is down, and a foreign process has its port. Each retry would
// prolong the outage.
func (e *Error) LostItsPort() bool {
	taken, isTaken := errors.AsType[*takenPortError](e.Err)
	return isTaken && taken.isOutage
}

// findTakenPort returns the holder of the port which a unit's log complains of, or nil.
func findTakenPort(h *host.Host, log []string) *sockets.Listener {
	for _, line := range log {
		numbers, _ := sockets.InUse(line)
		for _, number := range numbers {
			for _, holder := range sockets.Listeners(h, func(l sockets.Listener) bool { return l.Number == number }) {
				if holder.Program != "" {
					return &holder
				}
			}
		}
	}
	return nil
}

// SetLogSizes records the sizes of a unit's log files, just before golem starts or reloads it. Apache, for example, names
// a taken port only there.
func SetLogSizes(h *host.Host, unit string, sizes map[string]int64) {
	actionLogOf(h).logSizes.Store(unit, sizes)
}

// newFileLines returns the first lines that a unit has added to its log files since SetLogSizes. It skips unreadable files.
func newFileLines(h *host.Host, unit string) (lines []string) {
	const maxBytes = 64 << 10
	stored, _ := actionLogOf(h).logSizes.Load(unit)
	sizes, _ := stored.(map[string]int64)
	for _, file := range slices.Sorted(maps.Keys(sizes)) {
		f, err := h.OpenAt(file)
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(io.NewSectionReader(f, sizes[file], maxBytes)) // the lines before an error still count
		f.Close()
		lines = append(lines, strings.Split(string(text), "\n")...)
	}
	return lines
}
