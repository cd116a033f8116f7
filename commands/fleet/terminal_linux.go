package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// A terminal is the remote pseudo-terminal that mirrors the user's terminal.
type terminal struct {
	master, slave *os.File
	fd            int // master's descriptor; calling File.Fd would switch it to blocking mode
}

func openTerminal(size TerminalSize) (*terminal, error) {
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	t := &terminal{master: os.NewFile(uintptr(fd), "ptmx"), fd: fd}
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		err = t.resize(size)
	}
	if err == nil {
		t.slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.master.Close()
		return nil, err
	}
	return t, nil
}

func (t *terminal) resize(size TerminalSize) error {
	return unix.IoctlSetWinsize(t.fd, unix.TIOCSWINSZ, &unix.Winsize{Col: uint16(size.Columns), Row: uint16(size.Rows)})
}

// handleFrame passes keystrokes or a new size to the pty, and reports whether Ctrl-C should interrupt the job. The pty
// is not a controlling terminal, so the kernel sends neither SIGINT nor SIGWINCH.
func (t *terminal) handleFrame(f frame) (interrupts bool) {
	if f.kind == frameResize {
		var size TerminalSize
		if json.Unmarshal(f.body, &size) == nil && t.resize(size) == nil {
			_ = unix.Kill(os.Getpid(), unix.SIGWINCH)
		}
		return false
	}
	modes, err := unix.IoctlGetTermios(t.fd, unix.TCGETS)
	_, _ = t.master.Write(f.body) // the command may have ended
	return err == nil && modes.Lflag&unix.ISIG != 0 && bytes.IndexByte(f.body, modes.Cc[unix.VINTR]) >= 0
}
