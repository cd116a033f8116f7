package capture

import (
	"io"
	"os"
	"os/exec"
	"sync"

	"golem/reconcilers/host"
)

// A Session connects the command of `golem try` to the user or program that started golem. Its terminal is Host.Terminal.
type Session struct {
	// Input is the command's standard input. If it is nil, the command reads the terminal, if there is one.
	Input *os.File
	// Output receives the command's output if there is no terminal.
	Output io.Writer
	// Asks is true if the user is asked to approve the changes. golem then also offers the changes of a failed command.
	Asks bool
	// Keep is called after a command has run without a sandbox, to approve its changes. It receives a summary and a full list.
	// If it returns an error, golem undoes the changes.
	Keep func(summary, listing string) error
	// Idle is true if the last command that `golem try` ran changed nothing.
	Idle bool
}

const sessionName = "tried command's session"

// Attend connects all later captured commands on h to the user's input and output, as given in s.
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

// connect attaches a command to the session's input and output. It also keeps the end of the output in the given buffer.
func (s *Session) connect(cmd *exec.Cmd, said *tail) {
	if s.Input != nil {
		cmd.Stdin = s.Input
	}
	if s.Output != nil {
		cmd.Stdout = io.MultiWriter(said, s.Output)
		cmd.Stderr = cmd.Stdout // one pipe keeps the order
	}
}
