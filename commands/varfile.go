package commands

import (
	"fmt"
	"io"
	"os"
	"strings"

	"golem/reconcilers/port"
)

// maxPiped bounds the variables that one pipe may bring.
const maxPiped = 16 << 20

// isPipe reports whether a --var-file can be read only once, or only by this process: "-", <(…) or a named pipe.
func isPipe(name string) bool {
	if name == "-" || name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/") || strings.HasPrefix(name, "/proc/self/fd/") {
		return true
	}
	st, err := os.Stat(name)
	return err == nil && st.Mode()&os.ModeNamedPipe != 0
}

// readPiped returns the variables that a pipe brings, and nil for an ordinary file. It reads each pipe once.
func (s *session) readPiped(name string) ([]byte, error) {
	if text, ok := s.piped[name]; ok || !isPipe(name) {
		return text, nil
	}
	in := s.stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return nil, fmt.Errorf("read variables: %w", err)
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, maxPiped+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read variables %s: %w", name, err)
	case len(text) > maxPiped:
		return nil, fmt.Errorf("read variables %s: it is larger than %d MiB", name, maxPiped>>20)
	case len(text) == 0: // a decryption that failed must not apply the defaults
		return nil, port.WithHint(fmt.Sprintf("read variables %s: the pipe is empty", name), "check that the program that writes into it succeeds")
	}
	if s.piped == nil {
		s.piped = map[string][]byte{}
	}
	s.piped[name] = text
	return text, nil
}
