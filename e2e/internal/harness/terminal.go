package harness

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A Terminal is a pseudo-terminal with what was written to it.
type Terminal struct {
	T          *testing.T
	Ctrl, Tty  *os.File
	Mu         sync.Mutex
	Text       strings.Builder
	readerDone chan struct{}
}

// NewTerminal opens a terminal of so many columns.
func NewTerminal(t *testing.T, columns uint16) *Terminal {
	t.Helper()
	ctrl, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(ctrl.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(ctrl.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		err = unix.IoctlSetWinsize(int(ctrl.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: columns})
	}
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	term := &Terminal{T: t, Ctrl: ctrl, Tty: tty, readerDone: make(chan struct{})}
	go term.collect()
	t.Cleanup(term.close)
	return term
}

func (x *Terminal) collect() {
	defer close(x.readerDone)
	buf := make([]byte, 4096)
	for {
		n, err := x.Ctrl.Read(buf)
		x.Mu.Lock()
		x.Text.Write(buf[:n])
		x.Mu.Unlock()
		if err != nil {
			return
		}
	}
}

func (x *Terminal) close() {
	x.Tty.Close()
	<-x.readerDone
	x.Ctrl.Close()
}

// Shown is what was written so far, with line ends as programs write them.
func (x *Terminal) Shown() string {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	return strings.ReplaceAll(x.Text.String(), "\r\n", "\n")
}

// Ended is what was written when the last program that used the terminal has ended.
func (x *Terminal) Ended() string {
	x.Tty.Close()
	<-x.readerDone
	return x.Shown()
}

// Await waits until the terminal shows a text.
func (x *Terminal) Await(text string) {
	x.T.Helper()
	x.AwaitAfter(0, text)
}

// AwaitAfter is await for what it shows behind so many bytes.
func (x *Terminal) AwaitAfter(from int, text string) {
	x.T.Helper()
	for deadline := time.Now().Add(Patience); !strings.Contains(x.Shown()[from:], text); {
		if time.Now().After(deadline) {
			x.T.Fatalf("the terminal never showed %q:\n%s", text, x.Shown()[from:])
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (x *Terminal) TypeIn(text string) {
	x.T.Helper()
	if _, err := x.Ctrl.WriteString(text); err != nil {
		x.T.Fatal(err)
	}
}

// Prompt is what golem asks.
const Prompt = `Type "yes" to continue`

// Ends waits for golem's end and wants an exit code.
func (b *Box) Ends(cmd *exec.Cmd, code int, shown func() string) {
	b.T.Helper()
	hung := time.AfterFunc(Patience, func() { _ = cmd.Process.Kill() })
	_ = cmd.Wait()
	if !hung.Stop() {
		b.T.Fatalf("golem does not end:\n%s", shown())
	}
	if got := cmd.ProcessState.ExitCode(); got != code {
		b.T.Fatalf("exit %d, want %d\n%s", got, code, shown())
	}
}
