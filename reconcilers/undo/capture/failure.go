package capture

import (
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A FailedError reports that a command failed on its copy of the host. The real host is unchanged.
type FailedError struct {
	Err error
	// Full names the place that stores the sandbox's changed files, if that place ran out of space. Otherwise it is "".
	Full string

	said    string // the end of the command's output, if that was streamed to the user
	started bool   // the command asked systemd to start a unit
}

func (e *FailedError) Error() string { return e.Err.Error() + "; nothing was changed" }

func (e *FailedError) Unwrap() error { return e.Err }

// Hint guesses from the command's output which limitation of the sandbox caused the failure.
func (e *FailedError) Hint() string {
	text := strings.ToLower(e.Err.Error() + e.said)
	says := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
	}
	switch {
	case e.Full != "":
		return "the copy of the host that it ran on is full; make room in " + e.Full
	case says("exec format error"):
		return "if it is a script without a #! line, put sh before it"
	case says("/dev/tty", "not a tty", "not a terminal"):
		return "it asks somebody: find its option for no questions, or run it once with golem try, at a terminal"
	case says("mount: ", "superuser", "modprobe: ", "sysctl: ", "cannot set date", "netlink", "iptables"):
		return "a captured command cannot mount or unmount, load modules, or change the kernel, the packet filter or the clock; " + liveHint
	case says("setenforce", "setsebool", "load_policy", "could not change active booleans"):
		return "a captured command cannot change SELinux's mode, booleans or policy; run it without `capture`, and give it an `undo`"
	case says("no such process"):
		return "the copy cannot signal the host's processes; use systemctl reload, or " + liveHint
	case says("chattr"):
		return "the copy of the host cannot set all attributes of a file (chattr); " + liveHint
	case e.started || says("is the server running", "can't connect to local", "docker daemon", "failed to connect to bus", ".sock"):
		return "no service runs in the copy of the host. If the command needs one, " + liveHint
	}
	return ""
}

// full names the place that stores the sandbox's changed files, if that place has run out of space. Otherwise it returns "".
func (c *cage) full() string {
	for _, upper := range c.uppers {
		var st unix.Statfs_t
		if unix.Fstatfs(upper.Rootfd, &st) != nil || st.Bavail*uint64(st.Bsize) > 1<<20 {
			continue
		}
		if c.last.InMemory {
			return "memory"
		}
		return host.Quoted(filepath.Dir(c.scratch))
	}
	return ""
}

// withExitStatus fills in an empty error message with the exit status and the last line of output. The message is empty
// when a session has streamed the output to the user.
func withExitStatus(failed *host.CommandError, said string) {
	if failed.Code <= 0 || failed.Message != "" {
		return
	}
	failed.Message = failed.Err.Error()
	if line := causeIn(said); line != "" {
		failed.Message += ": " + host.Quoted(line)
	}
}

// causeIn returns the line of a command's output that explains its failure: the last line, or Ansible's last failed task.
func causeIn(said string) string {
	if tasks, _, isPlaybook := strings.Cut(said, "\nPLAY RECAP "); isPlaybook {
		if at := max(strings.LastIndex(tasks, "fatal: ["), strings.LastIndex(tasks, "failed: [")); at >= 0 {
			said, _, _ = strings.Cut(tasks[at:], "\n")
		}
	}
	lines := host.LastLines(said)
	if len(lines) == 0 {
		return ""
	}
	return lines[len(lines)-1]
}
