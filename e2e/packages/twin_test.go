package packages

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// TestAnUndoEndsAtTheTwin is the twin law. Two hosts get the same life, and golem runs on one of them. After each run, that host
// works as well as its twin, and no key or line of a person is lost. After destroy, the hosts are equal, except for what the
// plan named.
func TestAnUndoEndsAtTheTwin(t *testing.T) {
	t.Parallel()
	few := steady.Tries(1, 4)
	for _, i := range steady.First(t, 48, few) {
		l := drawLife(steady.Rand(t, uint64(i)), 8)
		t.Run(fmt.Sprint("life ", i+1), func(t *testing.T) { holdsFor(t, l) })
	}
}

// TestSavedLivesEndAtTheTwin replays the lives for which the twin law failed once. GOLEM_LIVES is a pattern of other files.
func TestSavedLivesEndAtTheTwin(t *testing.T) {
	t.Parallel()
	pattern := os.Getenv("GOLEM_LIVES")
	if pattern == "" {
		pattern = "../testdata/lives/*.txt"
	}
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no lives: %v", pattern, err)
	}
	for _, file := range files {
		l := life(strings.Split(strings.TrimSpace(harness.ReadPage(t, file)), "\n"))
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) { holdsFor(t, l) })
	}
}

// holdsFor wants the twin law to hold for a life. With GOLEM_SHRINK=1 it shrinks one that fails, which takes minutes.
func holdsFor(t *testing.T, l life) {
	t.Parallel()
	t.Logf("the life:\n%s", l)
	faults := live(t, l)
	if len(faults) == 0 {
		return
	}
	if os.Getenv("GOLEM_SHRINK") != "" {
		l = shrink(l, func(shorter life) (fails bool) {
			t.Run("shrinking", func(t *testing.T) { // its hosts end with it
				if found := live(t, shorter); len(found) > 0 {
					faults, fails = found, true
				}
			})
			return fails
		})
		t.Logf("the shrunk life, for e2e/testdata/lives:\n%s", l)
	}
	t.Error(strings.Join(faults, "\n"))
}

// twins are two hosts with one life.
type twins struct {
	t           *testing.T
	host, twin  *machine.Machine // golem runs on the first
	families    map[string]*family
	baseRelease int
	scroll      string
	applied     bool
	marks       int      // counts the users, diversions and lines that people made
	oneSided    []string // files and accounts that a person changed on one host, since the other had none, or another
	faults      []string
}

// baseUsers are the names for which the package base has a program and a conffile.
var baseUsers = append([]string{"managed", "absent"}, toyNames...)

func (w *twins) fault(format string, args ...any) {
	w.faults = append(w.faults, fmt.Sprintf(format, args...))
}

// live takes two new hosts through a life, and returns golem's faults. It stops after the first step that shows any.
func live(t *testing.T, l life) (faults []string) {
	w := &twins{t: t, host: bootForToys(t, baseUsers...), twin: bootForToys(t, baseUsers...), baseRelease: 1}
	for _, step := range w.makeToys(l) {
		verb, object, _ := strings.Cut(step, " ")
		switch verb {
		case "declare":
			name, purge := strings.CutSuffix(object, " purge")
			w.scroll += aptBlock(name, purge)
			w.families[name].declared = true
		case "manage":
			what, name, _ := strings.Cut(object, " ")
			w.scroll += strings.ReplaceAll(managed[what], "NAME", name) + "\n"
		case "apply":
			w.apply()
		default:
			w.byHand(verb, object)
		}
		if len(w.faults) > 0 {
			return w.faults
		}
	}
	if !w.applied {
		return nil
	}
	said := w.golem(machine.DestroySite)
	if len(w.faults) == 0 {
		w.compare(said)
	}
	return w.faults
}

// makeToys publishes the toys that a life describes, and returns its other steps.
func (w *twins) makeToys(l life) (rest life) {
	w.families = map[string]*family{}
	for _, name := range toyNames {
		w.families[name] = &family{toy: toy{name: name}, release: 1, names: []string{name}}
	}
	for _, step := range l {
		words := append(strings.SplitN(step, " ", 3), "")
		switch f := w.families[words[1]]; words[0] {
		case "trait":
			f.traits = append(f.traits, words[2])
		case "sloppy":
			f.sloppy = true
		case "split":
			f.split, f.names = true, []string{f.name + "1"}
		case "depends":
			f.depends = words[2]
		default:
			rest = append(rest, step)
		}
	}
	for _, f := range w.families {
		w.publish(f.packages()...)
	}
	return rest
}

func (w *twins) apply() {
	if w.scroll == "" {
		return
	}
	w.host.Declare(machine.OneAttempt + w.scroll)
	w.golem(machine.ApplySite)
	w.applied = true
}

// golem runs golem, checks all that must hold after each run, and returns its output.
func (w *twins) golem(args []string) string {
	before, textsBefore := states(w.host), irreplaceable(w.host)
	a := w.host.Run(append([]string{"golem"}, args...)...)
	after, textsAfter := states(w.host), irreplaceable(w.host)
	if a.Code != 0 {
		w.fault("exit %d", a.Code)
	} else {
		w.faults = append(w.faults, machine.Disagreements(a.Stdout)...)
	}
	for name, f := range w.families {
		f.brought = f.brought || len(installedOf(after, name)) > len(installedOf(before, name))
	}

	if failed := ailments(w.host); len(failed) > 0 {
		for probe := range ailments(w.twin) {
			delete(failed, probe)
		}
		for _, probe := range slices.Sorted(maps.Keys(failed)) {
			w.fault("%s fails, and not on the twin: %s", probe, failed[probe])
		}
	}

	for _, line := range harness.Without(textsBefore, textsAfter) {
		file, text, _ := strings.Cut(line, ":")
		name := toyIn(file)
		inUse := len(installedOf(before, name)) > 0 && len(installedOf(after, name)) > 0
		if inUse || file == "/etc/hosts" {
			w.fault("%s is in use, and lost %q", file, text)
		} else if !slices.ContainsFunc(w.host.Backups(), func(b machine.BackupText) bool { return strings.Contains(b.Text, text) }) {
			w.fault("%s lost %q, and no backup has it", file, text)
		}
	}

	if len(w.faults) > 0 {
		w.fault("\ngolem %s said:\n%s%s", args[0], a.Stdout, a.Stderr)
	}
	return a.Stdout
}

// irreplaceable returns the generated keys and the lines that people wrote, each as "file:text".
func irreplaceable(m *machine.Machine) []string {
	m.T.Helper()
	script := "grep -H 'by hand' /etc/hosts\n"
	for _, name := range toyNames {
		script += strings.ReplaceAll("grep -Hs . /etc/NAME/key; grep -Hs 'by hand' /etc/NAME/NAME.conf /etc/NAME.ini /var/lib/NAME/rows\n", "NAME", name)
	}
	return strings.FieldsFunc(m.Run("sh", "-c", script).Stdout, func(r rune) bool { return r == '\n' })
}
