package machine

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// systemd, journald and the kernel finish some work after the command that caused it has returned. Tests wait for that
// here, by its result and never by a time.

// unsettled names something that systemd has yet to do or to notice; "" for nothing.
func (m *Machine) unsettled(units []listed) string {
	m.T.Helper()
	var known []string
	for _, u := range units {
		switch {
		case u.Job != 0:
			return "it has still to " + u.JobType + " " + u.Name
		case u.Active == "deactivating" || u.Active == "reloading":
			return u.Name + " is " + u.Active
		case u.Active == "active" && comparedMount(u.Name):
			known = append(known, u.Name)
		}
	}
	// systemd reads the kernel's mounts later, and pauses for a second after a few changes.
	mounted := m.mountUnits()
	if slices.Sort(known); !slices.Equal(known, mounted) {
		return fmt.Sprintf("it knows the mounts %q, and the kernel has %q", known, mounted)
	}
	return ""
}

// comparedMount reports whether a unit is a mount that systemd must know. It ignores many mounts in the kernel's directories,
// and those in /run, except the runtime directories of users.
func comparedMount(unit string) bool {
	name, isMount := strings.CutSuffix(unit, ".mount")
	top, _, _ := strings.Cut(name, "-")
	isIgnored := slices.Contains([]string{"", "proc", "sys", "dev", "run"}, top) && !strings.HasPrefix(name, "run-user-")
	return isMount && !fleeting(unit) && !isIgnored
}

// mountUnits returns the sorted unit names of the kernel's mounts.
func (m *Machine) mountUnits() []string {
	m.T.Helper()
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/mountinfo", m.Leader))
	m.Check(err)
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	var units []string
	for line := range strings.Lines(string(table)) {
		unit := mountUnit(unescape.Replace(strings.Split(line, " ")[4]))
		if comparedMount(unit) && !strings.Contains(line, " - autofs ") {
			units = append(units, unit)
		}
	}
	slices.Sort(units)
	return slices.Compact(units)
}

// mountUnit escapes a directory as systemd-escape --path does.
func mountUnit(dir string) string {
	var name []byte
	for i, c := range []byte(dir[1:]) {
		switch {
		case c == '/':
			name = append(name, '-')
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == ':', c == '.' && i > 0:
			name = append(name, c)
		default:
			name = fmt.Appendf(name, `\x%02x`, c)
		}
	}
	return string(name) + ".mount"
}

// AwaitLog waits until a unit's log has a text some number of times, and returns the log.
func (m *Machine) AwaitLog(unit, text string, times int) (log string) {
	m.T.Helper()
	m.Until(unit+" logs "+strconv.Quote(text), func() bool {
		log = m.Must("journalctl", "--unit="+unit, "--output=cat", "--no-pager")
		return strings.Count(log, text) >= times
	})
	return log
}

// awaitDeath waits until a killed process has ended, and so has released its locks.
func (m *Machine) awaitDeath(pid int) {
	m.T.Helper()
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) { // reaped, or being reaped
		return
	}
	m.Check(err)
	defer unix.Close(fd)
	ready, err := 0, error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		ready, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(harness.Patience.Milliseconds()))
	}
	if ready != 1 {
		m.T.Errorf("the killed process %d does not end: %v", pid, err)
	}
}

// Until waits for something that comes by itself.
func (m *Machine) Until(what string, holds func() bool) {
	m.T.Helper()
	for deadline := time.Now().Add(3 * time.Minute); !holds(); time.Sleep(300 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.T.Fatalf("it did not come about: %s\n%s", what, m.Run("journalctl", "-b", "--no-pager", "-n", "40").Stdout)
		}
	}
}
