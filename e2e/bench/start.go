package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// startTable compares the time until golem says its first byte to that of a Go program that does nothing else. A third
// program only imports what golem imports: golem cannot start sooner than that.
func startTable(golem string) (string, error) {
	dir, err := os.MkdirTemp("", "golem-bench-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	imports, err := goTool("list", "-deps", "-f", `{{if and .Module .Module.Main}}{{join .Imports "\n"}}{{end}}`, "golem")
	if err != nil {
		return "", err
	}
	libraries := slices.DeleteFunc(strings.Fields(imports), func(name string) bool { return strings.HasPrefix(name, "golem/") })
	empty, linked := filepath.Join(dir, "empty"), filepath.Join(dir, "libraries")
	if err := errors.Join(buildEmpty(empty, nil), buildEmpty(linked, libraries)); err != nil {
		return "", err
	}
	var took [3]runs
	for range 201 {
		for i, argv := range [][]string{{empty}, {golem, "version"}, {linked}} {
			first, err := firstByte(argv)
			if err != nil {
				return "", err
			}
			took[i] = append(took[i], run{cpu: first})
		}
	}
	return goalsText([]goal{
		{what: "`golem version`, to its first byte / an empty Go program", is: took[1].cpu() / took[0].cpu()},
		{what: "golem's libraries without golem / an empty Go program", is: took[2].cpu() / took[0].cpu()},
	}), nil
}

// buildEmpty builds a program that imports some packages, and prints an empty line.
func buildEmpty(program string, imports []string) error {
	source := []byte("package main\n")
	for _, name := range imports {
		source = fmt.Appendf(source, "import _ %q\n", name)
	}
	if err := os.WriteFile(program+".go", append(source, "func main() { println() }\n"...), 0o644); err != nil {
		return err
	}
	_, err := goTool("build", "-trimpath", "-ldflags=-s -w", "-o", program, program+".go")
	return err
}

// goTool returns what the go command says.
func goTool(args ...string) (string, error) {
	out, err := exec.Command("go", args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("run go %s: %w\n%s", args[0], err, out)
	}
	return string(out), nil
}

func firstByte(argv []string) (time.Duration, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer r.Close()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = w, w
	began := time.Now()
	err = cmd.Start()
	_ = w.Close()
	if err != nil {
		return 0, err
	}
	_, err = r.Read(make([]byte, 1))
	took := time.Since(began)
	_, _ = r.Read(make([]byte, 1<<10)) // the rest
	return took, errors.Join(err, cmd.Wait())
}
