package fake

import (
	"errors"
	"fmt"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"
)

// writeInvocationLinks mirrors /run/systemd/units: systemd links a unit there at each start, and deletes the link at each exit.
// A socket runs no program, and has no link.
func (s *Systemd) writeInvocationLinks(m *memory) error {
	if s.BootTime.IsZero() {
		return nil
	}
	dir := s.Root + "/run/systemd/units"
	err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755))
	for name, l := range m.Lives {
		if isUp := l.up() || l.Sub == "start"; isUp && path.Ext(name) != ".socket" {
			link := dir + "/invocation:" + name
			// Add the process id as microseconds, so that two starts at the same simulated time get different timestamps.
			started := unix.NsecToTimeval(s.BootTime.Add(time.Duration(l.Entered+int64(l.PID)) * time.Microsecond).UnixNano())
			err = errors.Join(err, os.Symlink(fmt.Sprintf("%032x", l.Entered), link), unix.Lutimes(link, []unix.Timeval{started, started}))
		}
	}
	return err
}

// logExit records the MESSAGE_ID that systemd logs when a unit's program has ended.
func (m *memory) logExit(name string, isClean bool) {
	id := "d9b373ed55a64feb8242e02dbe79a49c"
	if isClean {
		id = "7ad2d189f7e94e70a38c781354912448"
	}
	m.log(exitLogPrefix+name, id)
}

// exitLogPrefix begins the journalctl argument "UNIT=x.service", which selects systemd's own messages about a unit.
// memory.Logs stores those messages under that whole argument.
const exitLogPrefix = "UNIT="
