package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// A Stage is a host tree with a journal and a scroll on it.
type Stage struct {
	Root, Scroll string
	Args         []string
}

func NewStage(t *testing.T) *Stage {
	dir := t.TempDir()
	s := &Stage{Root: filepath.Join(dir, "root"), Scroll: filepath.Join(dir, "s.hcl")}
	s.Args = []string{"--root", s.Root, "--state", filepath.Join(dir, "planroom.db"), s.Scroll}
	s.Write(t, "etc/passwd", fmt.Sprintf("root:x:%d:%d::/root:/bin/sh\n", os.Getuid(), os.Getgid()))
	s.Write(t, "etc/group", fmt.Sprintf("root:x:%d:\n", os.Getgid()))
	s.Write(t, "etc/hostname", "web1\n")
	return s
}

// Write writes a file of the tree.
func (s *Stage) Write(t *testing.T, name, text string) {
	t.Helper()
	path := filepath.Join(s.Root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
}

// Declare writes the scroll.
func (s *Stage) Declare(t *testing.T, text string) {
	t.Helper()
	if err := os.WriteFile(s.Scroll, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Run runs golem on the stage and wants an exit code.
func (s *Stage) Run(t *testing.T, code int, command ...string) Answer {
	t.Helper()
	return Call{}.Must(t, code, append(command, s.Args...)...)
}
