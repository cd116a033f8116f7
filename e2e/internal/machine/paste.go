package machine

import (
	"io"
	"strings"
)

// Paste runs lines unchanged in root's shell at a terminal, answers "yes" to golem's questions, and returns what the terminal
// showed. Every line must succeed.
func (m *Machine) Paste(lines string, env ...string) string {
	m.T.Helper()
	m.Write("/dev/shm/pasted", lines)
	cmd := m.Command("script", "--quiet", "--return", "--command", "stty cols 120 rows 50; cd; bash -e /dev/shm/pasted", "/dev/null")
	cmd.Env = append(append(cmd.Env, "TERM=dumb"), env...)
	keys, err := cmd.StdinPipe()
	m.Check(err)
	screen := &approver{keys: keys}
	cmd.Stdout, cmd.Stderr = screen, screen
	err = cmd.Run()
	shown := screen.shown.String()
	if err != nil {
		m.T.Fatalf("$ %s\n%s\n%v", lines, shown, err)
	}
	m.T.Logf("$ %s\n%s", lines, shown)
	return shown
}

// An approver reads a terminal, and types "yes" at each of golem's questions.
type approver struct {
	keys     io.Writer
	shown    strings.Builder
	answered int
}

func (a *approver) Write(p []byte) (int, error) {
	a.shown.Write(p)
	for ; a.answered < strings.Count(a.shown.String(), `Type "yes"`); a.answered++ {
		if _, err := io.WriteString(a.keys, "yes\n"); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}
