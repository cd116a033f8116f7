package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	switchName = "mutantIsOn"
	// The switches use files, because the tests start golem with a bare environment, and as other users.
	activeFile  = "active"  // has the number of the mutant that is on, or 0
	reachedFile = "reached" // each process appends the numbers of the mutants that it reaches
)

// switchSource is added to each mutated package. It takes the package's name, switchName, and the paths of the two files.
const switchSource = `package %s

import (
	mutantFmt "fmt"
	mutantOS "os"
	mutantSync "sync"
)

var mutantsReached mutantSync.Map

var mutantActive = func() (number int) {
	text, _ := mutantOS.ReadFile(%[3]q)
	mutantFmt.Sscan(string(text), &number)
	return number
}()

func %[2]s(number int) bool {
	if _, isKnown := mutantsReached.Load(number); !isKnown {
		mutantsReached.Store(number, true)
		if f, err := mutantOS.OpenFile(%[4]q, mutantOS.O_WRONLY|mutantOS.O_APPEND, 0); err == nil {
			mutantFmt.Fprintln(f, number)
			f.Close()
		}
	}
	return number == mutantActive
}
`

// A build is a temporary directory with the mutated sources, and with golem and the tests as they are built from those. The
// checkout itself is never changed.
type build struct {
	job
	tmp string
}

// A suite is the compiled tests of one package.
type suite struct{ path, dir, binary string }

func newBuild(j job, mutants []mutant) (*build, error) {
	tmp, err := os.MkdirTemp("", "golem-mutants-")
	if err != nil {
		return nil, err
	}
	b := &build{j, tmp}
	err = errors.Join(os.Chmod(tmp, 0o755), b.writeOverlay(mutants), b.switchOn(0), os.Chmod(b.path(reachedFile), 0o666))
	if err != nil {
		return nil, errors.Join(err, b.remove())
	}
	return b, nil
}

func (b *build) path(name string) string { return filepath.Join(b.tmp, name) }

func (b *build) remove() error { return os.RemoveAll(b.tmp) }

// switchOn selects the mutant for the processes that start from now on, and forgets which mutants were reached.
func (b *build) switchOn(number int) error {
	return errors.Join(os.WriteFile(b.path(activeFile), fmt.Append(nil, number), 0o644), os.WriteFile(b.path(reachedFile), nil, 0o644))
}

// writeOverlay writes the changed sources, and the file that tells the go command of them.
func (b *build) writeOverlay(mutants []mutant) error {
	sources := map[string]string{}
	lastFirst := func(x, y mutant) int { return y.start - x.start } // so that the other offsets stay valid
	for _, m := range slices.SortedFunc(slices.Values(mutants), lastFirst) {
		if sources[m.file] == "" {
			text, err := os.ReadFile(m.file)
			if err != nil {
				return err
			}
			sources[m.file] = string(text)
		}
		sources[m.file] = sources[m.file][:m.start] + m.switched() + sources[m.file][m.end:]
		sources[filepath.Join(filepath.Dir(m.file), "mutant_switch.go")] = fmt.Sprintf(switchSource, m.pkg, switchName, b.path(activeFile), b.path(reachedFile))
	}
	replace := map[string]string{}
	for file, text := range sources {
		replace[file] = b.path(fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[file], []byte(text), 0o644); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	return errors.Join(err, os.WriteFile(b.path("overlay.json"), overlay, 0o644))
}

// compile builds golem and the tests.
func (b *build) compile(ctx context.Context) (suites []suite, _ error) {
	flags := append([]string{"-overlay=" + b.path("overlay.json")}, b.flags...)
	if _, err := b.goCommand(ctx, slices.Concat([]string{"build", "-o", b.path("golem")}, flags, []string{"."})...); err != nil {
		return nil, err
	}
	packages, err := b.goList(ctx, "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Dir}}{{end}}", b.tested)
	if err != nil {
		return nil, err
	}
	for i, line := range packages {
		s := suite{binary: b.path(fmt.Sprint(i, ".test"))}
		s.path, s.dir, _ = strings.Cut(line, " ")
		if _, err := b.goCommand(ctx, slices.Concat([]string{"test", "-c", "-vet=off", "-o", s.binary}, flags, []string{s.path})...); err != nil {
			return nil, err
		}
		suites = append(suites, s)
	}
	return suites, nil
}

// goList returns the lines that a template of go list gives for some packages.
func (j job) goList(ctx context.Context, template string, patterns []string) ([]string, error) {
	out, err := j.goCommand(ctx, append([]string{"list", "-f", template}, patterns...)...)
	return strings.FieldsFunc(out, func(r rune) bool { return r == '\n' }), err
}

func (j job) goCommand(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = j.dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("run go %s: %w\n%s", args[0], err, &stderr)
	}
	return string(out), nil
}
