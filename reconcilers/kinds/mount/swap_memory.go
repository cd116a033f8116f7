package mount

import (
	"fmt"
	"strconv"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/port"
)

// memoryMargin is the memory, in bytes, that stays available after a swapoff.
const memoryMargin = 32 << 20

// A swapArea is a line of /proc/swaps. Its sizes are in bytes.
type swapArea struct {
	size, used int64
	priority   string // "" if the kernel chose it
}

// readSwapAreas returns the active swap space by its real path.
func readSwapAreas(h *host.Host) map[string]swapArea {
	areas := map[string]swapArea{}
	for line := range strings.Lines(port.ReadOrEmpty(h, "/proc/swaps")) {
		f := strings.Fields(line)
		if len(f) < 5 || f[0] == "Filename" {
			continue
		}
		area := swapArea{size: parseKibibytes(f[2]), used: parseKibibytes(f[3])}
		if f[4][0] != '-' {
			area.priority = f[4]
		}
		areas[mountinfo.Unescape(f[0])] = area
	}
	return areas
}

func parseKibibytes(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // the kernel writes numbers
	return n << 10
}

// availableMemory returns MemAvailable in bytes, or 0 if the kernel does not tell.
func availableMemory(h *host.Host) int64 {
	for line := range strings.Lines(port.ReadOrEmpty(h, "/proc/meminfo")) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "MemAvailable:" {
			return parseKibibytes(f[1])
		}
	}
	return 0
}

// checkSwapoff returns a *swapoffError unless the memory and the other swap space can hold the pages of the area at a real
// path. added is the size of the swap space that will be put to use before the swapoff.
func checkSwapoff(h *host.Host, real string, added int64) error {
	areas := readSwapAreas(h)
	used := areas[real].used
	if used == 0 {
		return nil
	}
	free := availableMemory(h) + added
	for path, other := range areas {
		switch {
		case path == real:
		case strings.HasPrefix(path, "/dev/zram"): // its pages stay in memory, compressed to about a half
			free += (other.size - other.used) / 2
		default:
			free += other.size - other.used
		}
	}
	if needed := used + min(used, memoryMargin); free < needed {
		return &swapoffError{path: real, used: used, needed: needed, free: max(free, 0)}
	}
	return nil
}

// A swapoffError reports that golem refuses a swapoff, after which the kernel would kill processes.
type swapoffError struct {
	path               string
	used, needed, free int64
	// lacksDisk is set if a temporary swap file would have helped, and the disk has no room for it.
	lacksDisk bool
}

func (e *swapoffError) Error() string {
	text := fmt.Sprintf("%s holds %s of swapped memory. Taking it out of use needs %s of free memory or other swap space, and the host has %s",
		host.Quoted(e.path), phrases.BytesText(e.used), phrases.BytesText(e.needed), phrases.BytesText(e.free))
	if e.lacksDisk {
		return text + ". Its disk has no room for a second swap file. Free some disk space, or stop a service that holds memory"
	}
	return text + ". Stop a service that holds memory, or declare other swap space first"
}

// Retryable returns false: the services will not give up their memory within seconds.
func (*swapoffError) Retryable() bool { return false }
