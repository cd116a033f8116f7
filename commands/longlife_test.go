package commands

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golem/commands/command"
	"golem/e2e/steady"
)

// dayEnv has the test binary be golem, so many days from now. It writes to peakEnv how much memory it took at most.
const (
	dayEnv  = "GOLEM_TEST_DAY"
	peakEnv = "GOLEM_TEST_PEAK"
)

func TestMain(m *testing.M) {
	day, err := strconv.Atoi(os.Getenv(dayEnv))
	if err != nil {
		os.Exit(m.Run())
	}
	command.Now = func() time.Time { return time.Now().AddDate(0, 0, day) }
	code := Main("test", os.Args, os.Stdin, os.Stdout, os.Stderr)
	status, err := os.ReadFile("/proc/self/status")
	if err == nil {
		err = os.WriteFile(os.Getenv(peakEnv), status, 0o600)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

// A life is a tree that golem keeps for years, each day with a few other versions of its scroll.
type life struct {
	*testing.T
	dir    string
	perDay int
	edits  []string // what people wrote over golem's files
	chance *rand.Rand
	spent  []spent // of each apply that came to its end
}

// spent is what one apply took, and what the journal took after it.
type spent struct {
	cpu         time.Duration
	peak, bytes int64
}

func newLife(t *testing.T, settings string, perDay int) *life {
	l := &life{T: t, dir: t.TempDir(), perDay: perDay, chance: rand.New(rand.NewPCG(1, 1))}
	l.write("tmp/x", "")
	l.write("tree/etc/golem/golem.hcl", settings)
	l.write("tree/etc/hosts", "127.0.0.1 localhost\n10.1.1.1 web")
	l.write("tree/etc/motd", "found\n")
	return l
}

// golem runs golem on some day, and kills it after a number of read and write calls, if that is not 0.
func (l *life) golem(day, kill int, args ...string) (code int, out string, took spent) {
	l.Helper()
	cmd := exec.Command("/proc/self/exe", append(args, "--root", l.dir+"/tree", "--state", l.dir+"/state/planroom.db")...)
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", dayEnv, day), peakEnv+"="+l.dir+"/peak", "TMPDIR="+l.dir+"/tmp")
	var b strings.Builder
	cmd.Stdout, cmd.Stderr = &b, &b
	if err := cmd.Start(); err != nil {
		l.Fatal(err)
	}
	if kill > 0 {
		steady.AwaitCalls(l, cmd.Process, kill)
		_ = cmd.Process.Kill()
	}
	if err := cmd.Wait(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		l.Fatal(err)
	}
	took.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	status, _ := os.ReadFile(l.dir + "/peak")
	if m := regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status); m != nil {
		took.peak, _ = strconv.ParseInt(string(m[1]), 10, 64)
	}
	return cmd.ProcessState.ExitCode(), b.String(), took
}

func (l *life) must(day int, args ...string) string {
	l.Helper()
	code, out, _ := l.golem(day, 0, args...)
	if code != 0 {
		l.Fatalf("day %d, golem %v: exit %d\n%s", day, args, code, out)
	}
	return out
}

func (l *life) write(name, text string) {
	l.Helper()
	path := filepath.Join(l.dir, name)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err = errors.Join(err, os.WriteFile(path, []byte(text), 0o644)); err != nil {
		l.Fatal(err)
	}
}

// print is all that the tree holds.
func (l *life) print() string {
	l.Helper()
	var b strings.Builder
	err := filepath.WalkDir(l.dir+"/tree", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		st, err := d.Info()
		if err != nil {
			return err
		}
		fmt.Fprintln(&b, path, st.Mode())
		if d.IsDir() {
			return nil
		}
		data, err := os.ReadFile(path)
		fmt.Fprintf(&b, "  %s %x\n", st.ModTime(), sha256.Sum256(data))
		return err
	})
	if err != nil {
		l.Fatal(err)
	}
	return b.String()
}

// journalSize is how much the journal takes, with the bytes beside it.
func (l *life) journalSize() (size int64) {
	l.Helper()
	err := filepath.WalkDir(l.dir+"/state", func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		st, err := d.Info()
		size += st.Size()
		return err
	})
	if err != nil {
		l.Fatal(err)
	}
	return size
}

// apply applies version n of the scroll. Some versions are refused by a file's own check, some runs are killed, and
// sometimes somebody has written over a file of golem's.
func (l *life) apply(n int) {
	l.Helper()
	refused, killed, edited := n%7 == 6, n%9 == 8, n%5 == 4
	path := "%s"
	if refused {
		path = "%s.not-there"
	}
	l.write("scroll.hcl", fmt.Sprintf(`name = "web"
policy {
  retry {
    max_attempts = 1
  }
}
scroll "steady" {
  file "/etc/motd" {
    content = "version %[1]d\n"
  }
  line "l" {
    path  = "/etc/hosts"
    line  = "10.0.0.%[2]d web"
    match = " web$"
  }
}
scroll "checked" {
  file "/srv/app/%[3]d" {
    content  = "version %[1]d\n"
    validate = ["test", "-e", "%[4]s"]
  }
  file "/srv/large" {
    source = "large"
  }
}
`, n, n%250, n%3, path))
	l.write("large", strings.Repeat(fmt.Sprintf("%05d\n", n/10), 20_000)) // too much for the database itself
	if edited {
		l.edits = append(l.edits, fmt.Sprintf("somebody's edit %d\n", n))
		l.write("tree/etc/motd", l.edits[len(l.edits)-1])
	}
	kill := 0
	if killed {
		kill = 1 + l.chance.IntN(300)
	}
	code, out, took := l.golem(n/l.perDay, kill, "apply", "--auto-approve", l.dir+"/scroll.hcl")
	if want := map[bool]int{true: int(command.ExitPartial)}[refused]; !killed && code != want {
		l.Fatalf("apply %d: exit %d, want %d\n%s", n, code, want, out)
	}
	if !killed && !refused {
		took.bytes = l.journalSize()
		l.spent = append(l.spent, took)
	}
}

// middle is the median of what some applies took.
func middle(all []spent, of func(spent) int64) int64 {
	var values []int64
	for _, s := range all {
		values = append(values, of(s))
	}
	slices.Sort(values)
	return values[len(values)/2]
}

// TestApplyCostAndJournalSizeStayBoundedOverManyRuns: one journal sees many versions of a scroll, with runs that fail or are killed and edits by hand. What an apply takes
// does not grow with the history, nor does the journal where retention is on. The undo is exact all the same, and every
// edit that golem replaced is still there.
func TestApplyCostAndJournalSizeStayBoundedOverManyRuns(t *testing.T) {
	t.Parallel()
	for _, way := range []struct {
		name, settings string
		applies, large int // 0: none
	}{
		{"retention", "retention {\n  keep      = \"7d\"\n  revisions = 5\n}\n", 10, 2000},
		{"whole history", "", 0, 2000},
	} {
		applies, perDay := way.applies, 1
		if steady.Large.Runs() {
			applies, perDay = way.large, 10
		}
		if applies == 0 {
			continue
		}
		t.Run(way.name, func(t *testing.T) {
			l, young := newLife(t, way.settings, perDay), newLife(t, way.settings, perDay)
			found := l.print()
			for n := range applies {
				l.apply(n)
				if since := n - applies*4/5; steady.Large.Runs() && since >= 0 { // under the same load of the machine
					young.apply(since)
				}
			}
			day := applies/perDay + 1
			l.must(day, "apply", "--auto-approve", l.dir+"/scroll.hcl")
			l.check(day, found, way.settings != "")
			if steady.Large.Runs() {
				l.grew(young, way.settings != "")
			}
		})
	}
}

// check looks at what the journal must still have at the end, and undoes all of it.
func (l *life) check(day int, found string, retained bool) {
	l.Helper()
	l.must(day, "state", "check")
	var told struct {
		Revisions []struct{ Revision int }
		Kept      []struct{ ID int }
	}
	for _, args := range [][]string{{"history", "--json"}, {"backups", "list", "--json"}} {
		if err := json.Unmarshal([]byte(l.must(day, args...)), &told); err != nil {
			l.Fatal(err)
		}
	}
	history := told.Revisions
	if first := history[0].Revision; retained != (first > 1) || len(history) < 5 {
		l.Errorf("the history has %d revisions, the first is %d", len(history), first)
	}
	l.must(day, "rollback", "--auto-approve", "--to", fmt.Sprint(history[0].Revision))
	l.must(day, "apply", "--auto-approve", l.dir+"/scroll.hcl")
	held := map[string]bool{}
	for _, b := range told.Kept {
		held[l.must(day, "backups", "show", fmt.Sprint(b.ID))] = true
	}
	for _, edit := range l.edits {
		if !held[edit] {
			l.Errorf("golem replaced %q, and has no backup of it", edit)
		}
	}
	l.must(day, "destroy", "--auto-approve", "--name", "web")
	if is := l.print(); is != found {
		l.Errorf("after destroy, the tree is\n%s\nand was\n%s", is, found)
	}
}

// grew compares what applies took early and at the end. The early times are those of a young life that ran beside that end.
func (l *life) grew(young *life, retained bool) {
	l.Helper()
	fifth := len(l.spent) / 5
	early, late := l.spent[fifth:2*fifth], l.spent[4*fifth:]
	for _, what := range []struct {
		name  string
		early []spent
		of    func(spent) int64
		most  int64 // percent
	}{
		{"processor time", young.spent, func(s spent) int64 { return int64(s.cpu) }, 130},
		{"memory", early, func(s spent) int64 { return s.peak }, 120},
		{"size of the journal", early, func(s spent) int64 { return s.bytes }, 120},
	} {
		was, is := middle(what.early, what.of), middle(late, what.of)
		l.Logf("%s of an apply: %d early, %d late", what.name, was, is)
		if what.name == "size of the journal" && !retained {
			continue // the whole history is there
		}
		if is*100 > was*what.most {
			l.Errorf("%s of an apply grew from %d to %d", what.name, was, is)
		}
	}
}
