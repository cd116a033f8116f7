package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	switchName = "mutantIsOn"
	// The switches use files, because the tests start golem with a bare environment, and as other users.
	activeFile  = "active"  // has the numbers of the mutants that are on, each between spaces
	reachedFile = "reached" // each process appends the numbers of the mutants that it reaches
	testsTmp    = "t"       // the tests' TMPDIR; short, because the path of a socket is limited
)

// switchSource is added to each mutated package. It takes the package's name, switchName, the paths of the two files, and the
// number of mutants.
const switchSource = `package %s

import (
	mutantFmt "fmt"
	mutantOS "os"
	mutantStrings "strings"
	mutantAtomic "sync/atomic"
)

var mutantsReached [%[5]d + 1]mutantAtomic.Bool

var mutantsActive = func() (active [%[5]d + 1]bool) {
	text, _ := mutantOS.ReadFile(%[3]q)
	for number := range active {
		active[number] = mutantStrings.Contains(string(text), mutantFmt.Sprintf(" %%d ", number))
	}
	return active
}()

func %[2]s(number int) bool {
	if !mutantsReached[number].Swap(true) {
		if f, err := mutantOS.OpenFile(%[4]q, mutantOS.O_WRONLY|mutantOS.O_APPEND, 0); err == nil {
			mutantFmt.Fprintln(f, number)
			f.Close()
		}
	}
	return mutantsActive[number]
}
`

// A build is a temporary directory with the mutated sources, and with golem and the tests as they are built from those. The
// checkout itself is never changed.
type build struct {
	job
	tmp string
}

// newBuild uses the same directory for each run in a checkout. Its path is compiled in, so another path would miss the build cache.
func newBuild(j job, mutants []mutant) (*build, error) {
	b := &build{j, filepath.Join(os.TempDir(), fmt.Sprintf("mutants-%x", crc32.ChecksumIEEE([]byte(j.dir))))}
	if err := os.Mkdir(b.tmp, 0o755); err != nil {
		return nil, fmt.Errorf("%w\nhint: if no other run uses this checkout, remove that directory", err)
	}
	err := errors.Join(
		os.Chmod(b.tmp, 0o755), b.writeOverlay(mutants), b.switchOn(nil), os.Chmod(b.path(reachedFile), 0o666),
		os.Mkdir(b.path(testsTmp), 0o755), os.Chmod(b.path(testsTmp), 0o777|os.ModeSticky),
	)
	if err != nil {
		return nil, errors.Join(err, b.remove())
	}
	return b, nil
}

func (b *build) path(name string) string { return filepath.Join(b.tmp, name) }

func (b *build) remove() error { return os.RemoveAll(b.tmp) }

// switchOn selects the mutants for the processes that start from now on, and forgets which mutants were reached.
func (b *build) switchOn(mutants []mutant) error {
	var numbers []byte
	for _, m := range mutants {
		numbers = fmt.Appendf(numbers, " %d ", m.number)
	}
	return errors.Join(os.WriteFile(b.path(activeFile), numbers, 0o644), os.WriteFile(b.path(reachedFile), nil, 0o644))
}

// reachedOf returns those of the mutants that a process has reached since switchOn.
func (b *build) reachedOf(mutants []mutant) ([]mutant, error) {
	text, err := os.ReadFile(b.path(reachedFile))
	numbers := strings.Fields(string(text))
	return slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool { return !m.isAmong(numbers) }), err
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
		switches := fmt.Sprintf(switchSource, m.pkg, switchName, b.path(activeFile), b.path(reachedFile), len(mutants))
		sources[filepath.Join(filepath.Dir(m.file), "mutant_switch.go")] = switches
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

// compile builds a package with the mutants, by a go command like "build", as the file name.
func (b *build) compile(ctx context.Context, name, pkg string, command ...string) error {
	_, err := b.goCommand(ctx, slices.Concat(command, []string{"-o", b.path(name), "-overlay=" + b.path("overlay.json")}, b.flags, []string{pkg})...)
	return err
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
