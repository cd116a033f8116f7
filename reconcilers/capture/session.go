package capture

import (
	"io"
	"os"
	"os/exec"
	"sync"

	"golem/reconcilers/host"
)

// A Session connects a tried command to the person or program that started golem. Host.Terminal is its terminal.
type Session struct {
	// Input is the command's standard input; nil for the terminal, or for none.
	Input *os.File
	// Output shows what the command prints, if there is no terminal.
	Output io.Writer
	// Asks says that a person approves the changes. Then golem also shows those of a command that failed.
	Asks bool
	// Keep is called when a live command has ended, with a summary and a listing of its changes. An error undoes them.
	Keep func(summary, listing string) error
	// Idle reports that the last tried command changed nothing.
	Idle bool
}

const sessionName = "tried command's session"

// Attend sets the session of the commands that run on a host from now on.
func Attend(h *host.Host, s Session) { *SessionOf(h) = s }

// SessionOf returns the session of a host. It is empty unless Attend was called.
func SessionOf(h *host.Host) *Session {
	return host.Remember(&h.Cache, sessionName, func() *Session { return &Session{} })
}

// A tail keeps the end of a command's output.
type tail struct {
	mu   sync.Mutex
	text []byte
}

func (t *tail) Write(p []byte) (int, error) {
	const most = 8 << 10
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	if len(t.text) > 2*most {
		t.text = append([]byte{}, t.text[len(t.text)-most:]...)
	}
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}

// connect gives a command the streams of a session. said gets its output, too.
func (s *Session) connect(cmd *exec.Cmd, said *tail) {
	if s.Input != nil {
		cmd.Stdin = s.Input
	}
	if s.Output != nil {
		cmd.Stdout = io.MultiWriter(said, s.Output)
		cmd.Stderr = cmd.Stdout // one pipe keeps the order
	}
}
