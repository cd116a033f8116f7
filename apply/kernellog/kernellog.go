// Package kernellog follows the kernel's log during a run, for the processes that the kernel killed for memory and
// for the denials of AppArmor and SELinux (docs/design/kernel.md). It reads /dev/kmsg itself, because journald may
// be the slowest process of a host without memory.
package kernellog

import (
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// sources are the kernel's ring buffer, and the file that gets the denials instead if auditd runs.
var sources = []string{"/dev/kmsg", "/var/log/audit/audit.log"}

// maxBytes bounds the reading of each source.
const maxBytes = 4 << 20

// A Tail is the kernel's log from one moment on.
type Tail struct {
	root        string
	counter     string // the file that counts the kills
	killsBefore int
	fds         []int
}

// Follow returns a Tail that begins now. It returns nil on a host that is not booted, whose kernel is another system's.
func Follow(h *host.Host) *Tail {
	if !h.IsUp() {
		return nil
	}
	t := &Tail{root: h.Root, counter: "/proc/vmstat"}
	if t.exists("/run/systemd/container") || t.exists("/.dockerenv") || t.exists("/run/.containerenv") {
		t.counter = "/sys/fs/cgroup/memory.events" // vmstat would count the kills in other containers, too
	}
	t.killsBefore = t.countKills()
	for _, source := range sources {
		fd, err := unix.Open(path.Join(t.root, source), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			continue // Events.Kills says so if the log would have had a kill
		}
		if _, err := unix.Seek(fd, 0, io.SeekEnd); err != nil {
			unix.Close(fd)
			continue
		}
		t.fds = append(t.fds, fd)
	}
	return t
}

func (t *Tail) exists(file string) bool {
	_, err := os.Lstat(path.Join(t.root, file))
	return err == nil
}

func (t *Tail) countKills() int {
	text, _ := os.ReadFile(path.Join(t.root, t.counter)) // without the file, no kill is known
	return host.OOMKillsIn(text)
}

// Events are the kernel's messages during a run.
type Events struct {
	lines []string
	kills int
}

// End closes the Tail, and returns the messages since its beginning. t may be nil.
func (t *Tail) End() (e Events) {
	if t == nil {
		return e
	}
	e.kills = t.countKills() - t.killsBefore
	for _, fd := range t.fds {
		e.lines = append(e.lines, strings.Split(readRest(fd), "\n")...)
		unix.Close(fd)
	}
	t.fds = nil
	return e
}

// readRest reads until no more is there. Each read of /dev/kmsg returns one record, and needs room for all of it.
func readRest(fd int) string {
	var text strings.Builder
	record := make([]byte, 16<<10)
	for text.Len() < maxBytes {
		n, err := unix.Read(fd, record)
		if errors.Is(err, unix.EPIPE) || errors.Is(err, unix.EINTR) { // after EPIPE, the oldest records have been overwritten
			continue
		}
		if n <= 0 {
			break
		}
		text.Write(record[:n])
	}
	return text.String()
}
