package capture

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"golem/reconcilers/host/linux"
)

// A terminal connects the command's pseudo-terminal in the sandbox to the user's real terminal, in both directions.
type terminal struct {
	real   *os.File
	master *os.File
	stop   [2]int // a pipe; closing it stops the forwarding of input
	typing sync.WaitGroup
	shown  chan struct{}
	sizes  chan os.Signal
	was    *term.State
}

// makeTerminal opens a pseudo-terminal inside the sandbox, so that ttyname(3) works there. The master is sent to golem.
func makeTerminal() (master int, slave *os.File, err error) {
	master, err = unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, nil, fmt.Errorf("make a terminal: %w", err)
	}
	number, err := unix.IoctlGetInt(master, linux.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(master, linux.TIOCSPTLCK, 0)
	}
	if err == nil {
		slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		return -1, nil, fmt.Errorf("make a terminal: %w", errors.Join(err, unix.Close(master)))
	}
	return master, slave, nil
}

// attach connects the command's pseudo-terminal to the user's terminal, and also copies the output to the given writer.
func attach(real *os.File, master int, said io.Writer) (*terminal, error) {
	own, err := unix.FcntlInt(uintptr(master), unix.F_DUPFD_CLOEXEC, 0) // duplicate it, because the caller closes its descriptor soon
	if err != nil {
		return nil, fmt.Errorf("join the terminals: %w", err)
	}
	t := &terminal{real: real, master: os.NewFile(uintptr(own), "ptmx"), shown: make(chan struct{}), sizes: make(chan os.Signal, 1)}
	if err := linux.Pipe2(t.stop[:], unix.O_CLOEXEC); err != nil {
		return nil, fmt.Errorf("join the terminals: %w", errors.Join(err, t.master.Close()))
	}
	t.resize()
	signal.Notify(t.sizes, unix.SIGWINCH)
	t.typing.Go(func() {
		for range t.sizes {
			t.resize()
		}
	})
	t.was, _ = term.MakeRaw(int(real.Fd())) // if this fails, input arrives line by line
	t.typing.Go(t.keys)
	go func() {
		defer close(t.shown)
		_, _ = io.Copy(io.MultiWriter(t.real, said), t.master) // ends with an error once the slave side is closed
	}()
	return t, nil
}

// resize copies the real terminal's size to the command's terminal, if the size is known.
func (t *terminal) resize() {
	if size, err := unix.IoctlGetWinsize(int(t.real.Fd()), unix.TIOCGWINSZ); err == nil {
		_ = unix.IoctlSetWinsize(int(t.master.Fd()), unix.TIOCSWINSZ, size)
	}
}

// keys forwards the user's input until the command has exited. Later input is left for golem.
func (t *terminal) keys() {
	buf := make([]byte, 1024)
	for {
		ready := []unix.PollFd{{Fd: int32(t.real.Fd()), Events: unix.POLLIN}, {Fd: int32(t.stop[0]), Events: unix.POLLIN}}
		_, err := unix.Poll(ready, -1)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || ready[1].Revents != 0 || ready[0].Revents&unix.POLLIN == 0 {
			return
		}
		n, err := unix.Read(int(t.real.Fd()), buf)
		if err != nil || n == 0 {
			return
		}
		if _, err := t.master.Write(buf[:n]); err != nil {
			return
		}
	}
}

// close waits until the command's remaining output is shown, and restores the real terminal's mode.
func (t *terminal) close() {
	signal.Stop(t.sizes)
	close(t.sizes)
	unix.Close(t.stop[1])
	t.typing.Wait()
	unix.Close(t.stop[0])
	<-t.shown
	_ = t.master.Close()
	if t.was != nil {
		_ = term.Restore(int(t.real.Fd()), t.was)
	}
}
