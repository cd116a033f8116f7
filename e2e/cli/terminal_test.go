package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// atPrompt starts golem at a terminal and waits until it asks.
func atPrompt(b *harness.Box, args ...string) (*exec.Cmd, *harness.Terminal) {
	b.T.Helper()
	term := harness.NewTerminal(b.T, 80)
	cmd := b.Command(args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	b.Must(cmd.Start())
	b.T.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	term.Await(harness.Prompt)
	return cmd, term
}

const oneFile = "file \"/etc/a.conf\" {\n  content = \"a\\n\"\n}\n"

func TestOnlyYesIsAYesAtATerminal(t *testing.T) {
	t.Parallel()
	for _, answer := range []string{"y\n", "\n", "YES\n", "Yes\n", "yes please\n", "no\n", "yesyes\n", "\x04"} {
		b := harness.NewBox(t)
		b.Declare(oneFile)
		before := b.Print()
		cmd, term := atPrompt(b, "apply", b.Scroll)
		term.TypeIn(answer)
		b.Ends(cmd, 1, term.Shown)
		b.Same(fmt.Sprintf("after %q", answer), before)
		harness.Says(t, term.Ended(), "not approved; nothing was changed")
	}
	b := harness.NewBox(t)
	b.Declare(oneFile)
	cmd, term := atPrompt(b, "apply", b.Scroll)
	term.TypeIn("yes\n")
	b.Ends(cmd, 0, term.Shown)
	if b.Read("tree/etc/a.conf") != "a\n" {
		t.Error("yes was no yes")
	}
	harness.Says(t, term.Ended(), "Applied")
}

// TestWhatWasTypedBeforeTheQuestionIsNoAnswer: a "yes" for something else applies nothing.
func TestWhatWasTypedBeforeTheQuestionIsNoAnswer(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(oneFile)
	term := harness.NewTerminal(t, 80)
	term.TypeIn("yes\nyes\n")
	cmd := b.Command("apply", b.Scroll)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	b.Must(cmd.Start())
	term.Await(harness.Prompt)
	term.TypeIn("no\n")
	b.Ends(cmd, 1, term.Shown)
	harness.Says(t, term.Ended(), "not approved; nothing was changed")
}

// TestAProgramAnswersAtATerminalThatItPlays: script(1) with a pipe writes its answer at once, and then ends the input.
func TestAProgramAnswersAtATerminalThatItPlays(t *testing.T) {
	t.Parallel()
	for answer, code := range map[string]int{"yes\n\x04": 0, "no\n\x04": 1, "yes\nno\n\x04": 1} {
		b := harness.NewBox(t)
		b.Declare(oneFile)
		term := harness.NewTerminal(t, 80)
		term.TypeIn(answer)
		cmd := b.Command("apply", b.Scroll)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
		b.Must(cmd.Start())
		b.Ends(cmd, code, term.Shown)
	}
}

// TestTheConsolesLinesCanBeEdited: the arrow keys move, and bring back earlier lines. Ctrl-C ends it as a signal does.
func TestTheConsolesLinesCanBeEdited(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	for end, code := range map[string]int{"\x04": 0, "exit\r": 0, "\x03": 130} {
		term := harness.NewTerminal(t, 80)
		cmd := b.Command("console")
		cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
		b.Must(cmd.Start())
		term.Await("> ")
		term.TypeIn("40+3\x1b[D1\r") // left, so it is 40+13
		term.Await("\n53\n> ")       // before the prompt, the kernel would take control keys for itself
		term.TypeIn("\x1b[A+1\r")
		term.Await("\n54\n> ")
		term.TypeIn(end)
		b.Ends(cmd, code, term.Shown)
	}
}

func TestInterruptAtThePromptTouchesNothing(t *testing.T) {
	t.Parallel()
	for _, sig := range []unix.Signal{unix.SIGINT, unix.SIGTERM, unix.SIGHUP} {
		b := harness.NewBox(t)
		b.Declare(oneFile)
		before := b.Print()
		cmd, term := atPrompt(b, "apply", b.Scroll)
		b.Must(cmd.Process.Signal(sig))
		done := make(chan struct{})
		go func() { _ = cmd.Wait(); close(done) }()
		select {
		case <-done:
		case <-time.After(time.Minute):
			t.Fatalf("%v at the prompt did not end golem:\n%s", sig, term.Shown())
		}
		if code := cmd.ProcessState.ExitCode(); code != 130 {
			t.Errorf("%v at the prompt: exit %d, want 130\n%s", sig, code, term.Shown())
		}
		b.Same("after "+sig.String(), before)
		b.Want(2, "plan", "--detailed-exitcode", b.Scroll)
	}
}

// slowScroll takes the processor for longer than loading may.
const slowScroll = `locals {
  n = range(1000)
  all = length([for x in local.n : length([for y in local.n : length([for z in local.n : x + y + z])])])
}
file "/etc/a.conf" { content = local.all }
`

// TestInterruptEndsWhatNeedsNoEnd: a scroll that takes long to load, and a console that waits
// for words, end at the first signal.
func TestInterruptEndsWhatNeedsNoEnd(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(slowScroll)
	cmd := b.Command("plan", b.Scroll)
	b.Must(cmd.Start())
	loads := func() bool { // it has worked for longer than starting takes
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", cmd.Process.Pid))
		b.Must(err)
		fields := strings.Fields(string(stat))
		ticks, err := strconv.Atoi(fields[13])
		b.Must(err)
		if fields[2] == "Z" {
			b.T.Fatal("golem ended by itself")
		}
		return ticks >= 30
	}
	for deadline := time.Now().Add(time.Minute); !loads(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			b.T.Fatal("golem does not load")
		}
	}
	b.Must(cmd.Process.Signal(unix.SIGINT))
	b.Ends(cmd, 130, func() string { return "while it loads" })

	b.Declare(oneFile)
	term := harness.NewTerminal(t, 80)
	cmd = b.Command("console")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	b.Must(cmd.Start())
	term.Await("> ")
	b.Must(cmd.Process.Signal(unix.SIGINT))
	b.Ends(cmd, 130, term.Shown)
}

// TestDataThatMovedSinceTheYesStopsTheApply: a person may think for long, and a "yes" is for the plan that was shown.
func TestDataThatMovedSinceTheYesStopsTheApply(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Write("tree/etc/version", "1\n")
	b.Declare("data \"file\" \"version\" { path = \"/etc/version\" }\nfile \"/etc/a.conf\" { content = data.file.version.content }\n")
	cmd, term := atPrompt(b, "apply", b.Scroll)
	b.Write("tree/etc/version", "2\n")
	before := b.Print()
	term.TypeIn("yes\n")
	b.Ends(cmd, 5, term.Shown)
	b.Same("after the yes", before)
	harness.Says(t, term.Ended(), "data.file.version is no longer what the plan was made of")
}

func TestTheHostMovedSinceThePlanWasApproved(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Write("tree/etc/a.conf", "found\n")
	b.Declare(oneFile)
	cmd, term := atPrompt(b, "apply", b.Scroll)
	b.Write("tree/etc/a.conf", "edited while golem asked\n")
	moved := b.Print()
	term.TypeIn("yes\n")
	b.Ends(cmd, 1, term.Shown)
	harness.Says(t, term.Ended(), "plan again")
	b.Same("after the refusal", moved)
	b.Apply()
	b.Destroy()
	b.Same("after destroy", moved)
}

func TestAnotherGolemHoldsTheLock(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(oneFile)
	first, term := atPrompt(b, "apply", b.Scroll)
	before := b.Print()
	for _, args := range [][]string{{"apply", "--auto-approve", b.Scroll}, {"apply", "--auto-approve", "--lock-timeout", "100ms", b.Scroll}} {
		a := b.Want(4, args...)
		harness.Says(t, a.Stderr, fmt.Sprintf("held by process %d since ", first.Process.Pid))
		harness.Says(t, a.Stderr, "hint: wait for it to end, or give --lock-timeout")
		if a.Stdout != "" {
			t.Errorf("it says:\n%s", a.Stdout)
		}
	}
	b.Same("after exit 4", before)
	b.Want(2, "plan", "--detailed-exitcode", b.Scroll) // plan takes no lock

	second := b.Command("apply", "--auto-approve", "--lock-timeout", "10m", b.Scroll)
	var said bytes.Buffer
	second.Stdout, second.Stderr = &said, &said
	b.Must(second.Start())
	waitsForLock(b, second)
	b.Same("while the second one waits", before)
	term.TypeIn("yes\n")
	b.Ends(first, 0, term.Shown)
	b.Ends(second, 0, said.String)
	harness.Says(t, said.String(), "No changes.")
}

// waitsForLock returns once a golem has opened the lock that another one holds.
func waitsForLock(b *harness.Box, golem *exec.Cmd) {
	b.T.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", golem.Process.Pid))
		for _, file := range files {
			if name, err := os.Readlink(file); err == nil && name == b.Journal+".lock" {
				return
			}
		}
	}
	b.T.Fatal("golem does not wait for the lock")
}

func TestInterruptWhileWaitingForTheLock(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(oneFile)
	b.Apply()
	applied := b.Print()
	_, release := harness.LockHolder(t, b.Journal)
	defer release()
	for _, args := range [][]string{{"destroy", "--auto-approve"}, {"apply", "--auto-approve"}} {
		cmd := b.Command(append(args, "--lock-timeout", "1h", b.Scroll)...)
		b.Must(cmd.Start())
		waitsForLock(b, cmd)
		b.Must(cmd.Process.Signal(unix.SIGINT))
		b.Ends(cmd, 130, func() string { return "" })
	}
	b.Same("after waiting", applied)
}

func TestALockThatAnotherProgramHolds(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(oneFile)
	b.Apply()
	pid, release := harness.LockHolder(t, b.Journal)
	harness.Says(t, b.Want(4, "destroy", "--auto-approve", b.Scroll).Stderr, fmt.Sprintf("held by process %d", pid))
	release()
	b.Destroy()
}

// escapes is every control sequence that golem may use: it sets colours, nothing else.
// redraws are those with which a run draws its live lines.
var (
	escapes = regexp.MustCompile("\x1b\\[[0-9;]*m")
	redraws = regexp.MustCompile("\x1b\\[[0-9]*[JAKC]")
)

func TestOnATerminalItIsColouredAndNoLineIsTooWide(t *testing.T) {
	t.Parallel()
	for _, columns := range []uint16{80, 120} {
		b := wideBox(t)
		for _, args := range [][]string{
			{"plan", b.Scroll},
			{"apply", "--auto-approve", b.Scroll},
			{"plan", "--destroy", b.Scroll},
			{"history"},
			{"show"},
			{"state", "list"},
			{"kept", "list"},
			{"state", "show", "file:/etc/a.conf"},
			{"plan", "broken.hcl"},
			{"apply", "--auto-approve", "protected.hcl"},
			{"destroy", "--auto-approve", "protected.hcl"},
		} {
			term := harness.NewTerminal(t, columns)
			cmd := b.Command(args...)
			cmd.Stdout, cmd.Stderr = term.Tty, term.Tty
			_ = cmd.Run()
			text := term.Ended()
			clean := escapes.ReplaceAllString(text, "")
			if clean == text && args[0] == "plan" {
				t.Errorf("golem %v has no colours at a terminal:\n%s", args, text)
			}
			if args[0] == "apply" { // which draws lines anew while it runs
				clean = redraws.ReplaceAllString(clean, "")
			}
			if strings.ContainsRune(clean, '\x1b') {
				t.Errorf("golem %v writes an escape that is no colour:\n%q", args, clean)
			}
			for _, line := range strings.FieldsFunc(clean, func(r rune) bool { return r == '\n' || r == '\r' }) {
				if n := len([]rune(line)); n > int(columns) {
					t.Errorf("golem %v at %d columns has a line of %d:\n%s", args, columns, n, line)
				}
			}
		}
	}
}

// wideBox has long names, long reasons and long lines.
func wideBox(t *testing.T) *harness.Box {
	b := harness.NewBox(t)
	b.Write("tree/etc/a.conf", strings.Repeat("a long line of the original ", 12)+"\n")
	b.Write("tree/etc/real/target.conf", "x\n")
	b.Must(os.Symlink("real/target.conf", b.Tree+"/etc/link.conf"))
	b.Write("protected.hcl", "name = \"other\"\nfile \"/etc/protected.conf\" {\n  content = \"x\"\n  protect = true\n}\n")
	b.Write("broken.hcl", "name = \"web\"\nfile \"/etc/a.conf\" {\n  contents = \"x\"\n}\n")
	b.Declare(`
scroll "base" {
  file "/etc/a.conf" {
    content = "` + strings.Repeat("a long line of the new one ", 12) + `\n"
    mode    = "0600"
  }
  file "/opt/a/rather/long/path/to/a/file/that/is/not/short/at/all/and/goes/on/and/on.conf" {
    content = "x\n"
  }
  line "x" {
    path = "/etc/link.conf"
    line = "` + strings.Repeat("a long line ", 10) + `"
  }
}
`)
	return b
}

func TestATerminalWithoutColours(t *testing.T) {
	t.Parallel()
	for _, env := range []string{"NO_COLOR=1", "TERM=dumb"} {
		b := wideBox(t)
		b.Env = []string{env}
		term := harness.NewTerminal(t, 80)
		cmd := b.Command("plan", b.Scroll)
		cmd.Stdout, cmd.Stderr = term.Tty, term.Tty
		b.Must(cmd.Run())
		if text := term.Ended(); strings.ContainsRune(text, '\x1b') {
			t.Errorf("%s: %q", env, text)
		}
	}
}

// Each stream is asked for itself: stderr may be a terminal while stdout is a pipe.
func TestStderrATerminalAndStdoutNot(t *testing.T) {
	t.Parallel()
	b := wideBox(t)
	term := harness.NewTerminal(t, 80)
	cmd := b.Command("plan", b.Scroll)
	cmd.Stderr = term.Tty
	out, err := cmd.Output()
	b.Must(err)
	if strings.ContainsRune(string(out), '\x1b') {
		t.Errorf("stdout is a pipe and has colours:\n%q", out)
	}
	cmd = b.Command("plan", "broken.hcl")
	cmd.Stderr = term.Tty
	if out, err = cmd.Output(); err == nil || len(out) > 0 {
		t.Errorf("a broken scroll: %v\n%s", err, out)
	}
	if text := term.Ended(); !strings.ContainsRune(text, '\x1b') {
		t.Errorf("stderr is a terminal and has no colours:\n%q", text)
	}
}
