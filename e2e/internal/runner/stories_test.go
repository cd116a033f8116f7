package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golem/e2e/steady"
)

// plantedStories has a story for each way to end.
const plantedStories = `package m

import ("fmt"; "os"; "os/exec"; "testing"; "time")

func TestGood(t *testing.T)   { fmt.Println("made the tree podman: 1m30s") }
func TestBroken(t *testing.T) { t.Fatal("the server is down") }
func TestExits(t *testing.T)  { fmt.Println("last words"); os.Exit(3) }
func TestSkips(t *testing.T)  { t.Skip("it needs qemu") }
func TestRules(t *testing.T)  { t.Run("good", func(*testing.T) {}); t.Run("bad", func(t *testing.T) { t.Fail() }) }
func TestFlaky(t *testing.T) {
	if os.Mkdir("tried", 0o755) == nil { t.Fatal("bad luck") }
}
func TestGivesUp(t *testing.T) {
	t.Run("rule", func(t *testing.T) {
		if os.Mkdir("gave up", 0o755) == nil { t.Fatal("the disk is full") }
		t.Skip("no host")
	})
}
func TestFailsEarly(t *testing.T) {
	t.Run("rule", func(t *testing.T) { t.Fatal("the undo lost a file") })
	TestHangs(t)
}
func TestWaitsForAChild(t *testing.T) { exec.Command("sh", "-c", "exec 3>pipe; mkdir hangs; sleep 20; echo alive >&3").Run() }
func TestWaitsForGolem(t *testing.T) {
	self, _ := os.Executable()
	os.Symlink(self, "golem")
	out, _ := exec.Command("./golem", "-test.run=^TestHangs$").CombinedOutput()
	t.Fatalf("%s", out)
}
func TestPanics(t *testing.T) { go panic("no such unit"); time.Sleep(time.Hour) }
func TestHangs(t *testing.T) { os.Mkdir("hangs", 0o755); time.Sleep(time.Hour) }
`

// A storyModule is a directory with plantedStories.
type storyModule string

func newStoryModule(t *testing.T) storyModule {
	t.Helper()
	m := storyModule(t.TempDir())
	m.write(t, "go.mod", "module m\n")
	m.write(t, "m_test.go", plantedStories)
	return m
}

func (m storyModule) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(string(m), name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

var quickBuild = []string{"-vet=off", "-ldflags=-s -w"}

// run runs the stories that match a pattern, and returns the report.
func (m storyModule) run(t *testing.T, fails bool, pattern string, flags ...string) string {
	t.Helper()
	var out strings.Builder
	args := append(append(flags, "-stories=times", "-run="+pattern, ".", "--"), quickBuild...)
	if err := run(string(m), args, &out); (err != nil) != fails {
		t.Errorf("the runner ends with %v\n%s", err, out.String())
	}
	return out.String()
}

func TestAStoryThatFailsTwiceFailsTheJob(t *testing.T) {
	t.Parallel()
	wantText(t, newStoryModule(t).run(t, true, "Good|Broken|Exits"), []string{
		"the server is down", "last words", "once more, alone: m TestBroken", "Failed:\n", "\n  m TestBroken\n", "\n  m TestExits\n", "1 passed",
	}, []string{"Flaky"})
}

func TestAStoryThatPassesAloneIsCalledFlaky(t *testing.T) {
	t.Parallel()
	wantText(t, newStoryModule(t).run(t, false, "Flaky|Skips"),
		[]string{"bad luck", "Mend the cause:\n  m TestFlaky\n", "it needs qemu (1)\n    m TestSkips\n", "0 failed"}, []string{"Failed:"})
}

func TestAPatternSelectsOneRuleOfAStory(t *testing.T) {
	t.Parallel()
	wantText(t, newStoryModule(t).run(t, false, "TestRules/good"), []string{"2 passed, 0 failed"}, nil)
}

func TestTheStoriesForWhichCIHasNoTimeArePrinted(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "git")
	m := newStoryModule(t)
	began := "-began=" + strconv.FormatInt(time.Now().Add(-61*time.Minute).Unix(), 10)
	commit := exec.Command("sh", "-ec", "git init -q; git -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m first")
	commit.Dir = string(m)
	if out, err := commit.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// The job fails because no test ran at all.
	wantText(t, m.run(t, true, "Good|Broken", began), []string{"the time was over:\n", "\n  m TestGood\n", "\n  m TestBroken\n"}, []string{"Failed:"})
}

func TestTheTimesOfStoriesThatPassAndOfTreesAreWritten(t *testing.T) {
	t.Parallel()
	m := newStoryModule(t)
	m.write(t, "times", "\ufeff# by hand\r\n 7 m TestRenamed\r\n\r\n8.5 m TestHangs\r\n")
	m.run(t, true, "Good|Broken|Skips", "-write-times")
	text, err := os.ReadFile(filepath.Join(string(m), "times"))
	if want := timesHeader + "    0.1 m TestGood\n    8.5 m TestHangs\n   90.0 tree podman\n"; err != nil || string(text) != want {
		t.Errorf("the file has\n%s%v\nwant\n%s", text, err, want)
	}
	m.write(t, "times", "soon m TestGood\n")
	if _, err := readTimes(filepath.Join(string(m), "times")); err == nil || !strings.Contains(err.Error(), `"soon m TestGood"`) {
		t.Errorf("a wrong line gives %v", err)
	}
}

// interrupt runs a story until it hangs, ends the job for a cause, and returns the report.
func (m storyModule) interrupt(t *testing.T, test string, cause error) string {
	t.Helper()
	j := job{dir: string(m), patterns: []string{"."}, run: regexp.MustCompile(test), flags: quickBuild, stories: "times"}
	selected, err := j.selectTests(nil)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	run, err := j.newStoryRun(newReport(&out, false), selected, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	context.AfterFunc(steady.UntilExists(t, filepath.Join(j.dir, "hangs")), func() { cancel(cause) })
	stories := run.times.storiesOf(selected)
	run.sumUp(stories, schedule{workers: 1, attempt: run.attempt}.run(ctx, stories))
	if run.report.finish() == nil {
		t.Error("the story has passed")
	}
	return out.String()
}

func TestAStoryThatHangsIsNamedWithItsGoroutines(t *testing.T) {
	t.Parallel()
	wantText(t, newStoryModule(t).interrupt(t, "TestHangs", errHangs), []string{"--- HANGS: m TestHangs was ended", "m.TestHangs("}, nil)
}

func TestAStoryThatHangsShowsItsProcessesAndTheGoroutinesOfItsGolem(t *testing.T) {
	t.Parallel()
	wantText(t, newStoryModule(t).interrupt(t, "TestWaitsForGolem", errHangs),
		[]string{"The story's processes", "  ./golem -test.run=^TestHangs$\n", "m.TestHangs(", "--- HANGS: m TestWaitsForGolem"}, nil)
}

func TestAStoryThatIsCutOffFailsOnlyIfOneOfItsRulesHasFailed(t *testing.T) {
	t.Parallel()
	wantText(t, newStoryModule(t).interrupt(t, "TestFailsEarly", context.DeadlineExceeded),
		[]string{"the undo lost a file", "Failed:\n  m TestFailsEarly\n"}, []string{"Not run"})
	wantText(t, newStoryModule(t).interrupt(t, "TestHangs", context.DeadlineExceeded), []string{"Not run"}, []string{"Failed:"})
}

func TestASkipAtTheSecondAttemptExcusesNoFailure(t *testing.T) {
	t.Parallel()
	wantText(t, newStoryModule(t).run(t, true, "Good|GivesUp"), []string{"Failed:\n  m TestGivesUp\n"}, []string{"Flaky"})
}

func TestAProcessThatEndsWithoutAResultHasNotPassed(t *testing.T) {
	t.Parallel()
	m := newStoryModule(t)
	m.write(t, "main_test.go", `package m; import "testing"; func TestMain(*testing.M) {}`)
	wantText(t, m.run(t, true, "Good"), []string{"ended without a result", "Failed:\n  m TestGood\n"}, nil)
}

func TestTheChildrenOfAStoryThatHangsEndWithIt(t *testing.T) {
	t.Parallel()
	m := newStoryModule(t)
	path := filepath.Join(string(m), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	m.interrupt(t, "TestWaitsForAChild", errHangs)
	if said, err := io.ReadAll(pipe); err != nil || len(said) > 0 {
		t.Errorf("after the story's end, its child says %q, %v", said, err)
	}
}

func TestATypoInTheNameOfARuleFailsTheJob(t *testing.T) {
	t.Parallel()
	newStoryModule(t).run(t, true, "TestRules/godo")
}

func TestTheStoriesRotateInAShallowClone(t *testing.T) {
	t.Parallel()
	steady.NeedPrograms(t, "git")
	dir, groups := t.TempDir(), map[int]bool{}
	for n := range rotation {
		clone := exec.Command("sh", "-ec", `git init -q
			GIT_COMMITTER_DATE="170000000$0 +0000" git -c user.name=a -c user.email=a@example.org commit -q --allow-empty -m next
			git clone -q --depth=1 "file://$PWD" "$0"`, strconv.Itoa(n))
		clone.Dir = dir
		if out, err := clone.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		number, err := job{dir: filepath.Join(dir, strconv.Itoa(n)), began: time.Now()}.commitNumber()
		if err != nil {
			t.Fatal(err)
		}
		groups[number%rotation] = true
	}
	if len(groups) != rotation {
		t.Errorf("the commits begin only with the groups %v", groups)
	}
}
