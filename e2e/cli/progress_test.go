package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// A screen is what a terminal shows of what was written to it: whole lines, since nothing
// golem draws anew may be as wide as the terminal. A terminal that folds or cuts the
// lines above when it is made narrower shows the same ones.
type screen struct {
	lines []string
	at    int // the line of the cursor
	col   int // runes
}

// control is every sequence that golem may use: colours, and what moves no cursor out of
// what it drew itself.
var control = regexp.MustCompile("^\x1b\\[([0-9;]*)([mJKCA])")

// write takes up what a program wrote.
func (s *screen) write(t *testing.T, text string) {
	t.Helper()
	for text != "" {
		if m := control.FindStringSubmatch(text); m != nil {
			text = text[len(m[0]):]
			switch m[2] {
			case "J":
				line := []rune(s.line())
				s.lines = append(s.lines[:s.at], string(line[:min(s.col, len(line))]))
			case "K":
				line := []rune(s.line())
				s.lines[s.at] = string(line[:min(s.col, len(line))])
			case "C":
				s.col++
			case "A":
				n, err := strconv.Atoi(m[1])
				if err != nil || n > s.at {
					t.Fatalf("it moves up %q lines, from line %d", m[1], s.at)
				}
				s.at -= n
			}
			continue
		}
		r, size := utf8.DecodeRuneInString(text)
		text = text[size:]
		switch r {
		case '\r':
			s.col = 0
		case '\n':
			s.at, s.col = s.at+1, 0
		case 0x1b:
			t.Fatalf("a sequence that no terminal was promised: %.20q", "\x1b"+text)
		default:
			line := []rune(s.line())
			line = append(line, []rune(strings.Repeat(" ", max(0, s.col-len(line))))...)
			s.lines[s.at] = string(slices.Concat(line[:s.col], []rune{r}, line[min(s.col+1, len(line)):]))
			s.col++
		}
	}
}

// line is the cursor's.
func (s *screen) line() string {
	for len(s.lines) <= s.at {
		s.lines = append(s.lines, "")
	}
	return s.lines[s.at]
}

// screenOf returns what the terminal shows.
func screenOf(x *harness.Terminal) *screen {
	x.T.Helper()
	x.Mu.Lock()
	defer x.Mu.Unlock()
	s := &screen{}
	s.write(x.T, strings.ReplaceAll(x.Text.String(), "\r\r\n", "\r\n"))
	return s
}

func (s *screen) String() string { return strings.TrimRight(strings.Join(s.lines, "\n"), "\n") }

// awaitLine waits until a line of the screen matches.
func awaitLine(x *harness.Terminal, pattern string) {
	x.T.Helper()
	want := regexp.MustCompile("(?m)" + pattern)
	for deadline := time.Now().Add(harness.Patience); !want.MatchString(screenOf(x).String()); {
		if time.Now().After(deadline) {
			x.T.Fatalf("the terminal never shows a line like %q:\n%s", pattern, screenOf(x))
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// waiting is a scroll whose second leaf waits for a file that says go.
func waiting(flag string) string {
	return fmt.Sprintf(`
scroll "idle" {
  file "/etc/idle" { content = "idle\n" }
}
scroll "first" {
  file "/etc/a" { content = "a\n" }
  file "/etc/b" { content = "b\n" }
}
scroll "a-leaf-with-a-rather-long-name" {
  policy {
    retry {
      max_attempts = 2
      base_delay   = "10ms"
    }
  }
  file "/etc/c" { content = "c\n" }
  check "command" {
    run     = ["sh", "-c", "until [ -e %[1]s ]; do sleep 0.02; done; rm %[1]s; exit 1"]
    timeout = "30s"
  }
}
`, flag)
}

// live starts an apply at a terminal.
func live(b *harness.Box, columns uint16, env []string, args ...string) (ends func(code int) string, x *harness.Terminal, release func()) {
	b.T.Helper()
	b.Declare("scroll \"idle\" {\n  file \"/etc/idle\" { content = \"idle\\n\" }\n}\n")
	b.Apply()
	b.Declare(waiting(b.Dir + "/go"))
	b.Env = env
	x = harness.NewTerminal(b.T, columns)
	cmd := b.Command(append([]string{"apply", "--auto-approve"}, append(args, b.Scroll)...)...)
	cmd.Stdout, cmd.Stderr = x.Tty, x.Tty
	b.Must(cmd.Start())
	b.T.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	ends = func(code int) string {
		b.T.Helper()
		b.Ends(cmd, code, x.Shown)
		x.Ended()
		return screenOf(x).String()
	}
	return ends, x, func() { b.T.Helper(); b.Write("go", ""); gone(b, "go") }
}

// gone waits until a file is taken.
func gone(b *harness.Box, name string) {
	b.T.Helper()
	for deadline := time.Now().Add(harness.Patience); ; time.Sleep(5 * time.Millisecond) {
		if _, err := os.Lstat(b.Dir + "/" + name); err != nil {
			return
		}
		if time.Now().After(deadline) {
			b.T.Fatalf("nobody takes %s", name)
		}
	}
}

const liveReport = `Partly applied as revision 2 in TIME

done         first: 2 created
rolled back  a-leaf-with-a-rather-long-name: it failed; its changes were undone
             (2 attempts)
             check command: run sh: exit status 1
             rolled back  file:/etc/c
unchanged    1 glyph in 1 other leaf`

func TestALeafsLineIsDrawnInPlaceAndGoes(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	ends, x, release := live(b, 80, nil)
	awaitLine(x, `^✓ first +2 of 2$`)
	awaitLine(x, `^▸ a-leaf-with-a-rather-lo…  1 of 1  1s  sh -c "until \[ -e `)
	awaitLine(x, `  2s  sh -c "until`) // it counts
	if n := strings.Count(screenOf(x).String(), "a-leaf-with-a-rather-lo…"); n != 1 {
		t.Errorf("the leaf has %d lines:\n%s", n, screenOf(x))
	}
	// A narrower terminal gets narrower lines, and nothing is left of the wide ones.
	b.Must(unix.IoctlSetWinsize(int(x.Ctrl.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 30}))
	awaitLine(x, `^▸ a-leaf-wi…  1 of 1  \d+s`)
	b.Must(unix.IoctlSetWinsize(int(x.Ctrl.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	release()
	awaitLine(x, `1 of 1  .*attempt 2: sh -c "until`)
	release()
	shown := harness.TookTime.ReplaceAllString(ends(3), "${1}TIME")
	if !strings.HasSuffix(shown, "\n\n"+liveReport) || strings.ContainsAny(shown, "✓✗▸") {
		t.Errorf("at the end it shows\n%s\nand not only\n%s", shown, liveReport)
	}
	if !strings.ContainsRune(x.Shown(), '\x1b') {
		t.Error("it has no colours")
	}
}

func TestLiveLinesWithoutColours(t *testing.T) {
	t.Parallel()
	for _, how := range []struct{ env, args []string }{{env: []string{"NO_COLOR=1"}}, {args: []string{"--no-color"}}} {
		b := harness.NewBox(t)
		ends, x, release := live(b, 120, how.env, how.args...)
		awaitLine(x, `^▸ a-leaf-with-a-rather-lo…  1 of 1`)
		release()
		release()
		ends(3)
		if strings.Contains(escapes.FindString(x.Shown()), "m") {
			t.Errorf("%v has colours:\n%q", how, x.Shown())
		}
	}
}

// Where there is nothing to draw on, or nobody to see it, there are lines or nothing.
func TestADumbTerminalGetsLinesAndAQuietRunNone(t *testing.T) {
	t.Parallel()
	for _, how := range []struct {
		env, args []string
		lines     bool
	}{{env: []string{"TERM=dumb"}, lines: true}, {args: []string{"--quiet"}}} {
		b := harness.NewBox(t)
		ends, x, release := live(b, 80, how.env, how.args...)
		if how.lines {
			x.Await("a-leaf-with-a-rather-long-name: created file:/etc/c\n")
		}
		release()
		release()
		shown := harness.TookTime.ReplaceAllString(ends(3), "${1}TIME")
		if strings.Contains(shown, "first: created file:/etc/a") != how.lines || strings.Contains(escapes.ReplaceAllString(x.Shown(), ""), "\x1b") {
			t.Errorf("%v: it shows\n%q", how, x.Shown())
		}
		if !strings.HasSuffix(shown, liveReport) {
			t.Errorf("%v: at the end it shows\n%s", how, shown)
		}
	}
}

// An interrupt leaves a clean screen, too.
func TestAnInterruptLeavesNoLiveLine(t *testing.T) {
	t.Parallel()
	b := harness.NewBox(t)
	b.Declare(`
scroll "waits" {
  file "/etc/c" { content = "c\n" }
  check "unit" { unit = "none" }
  check "command" {
    run     = ["sleep", "30"]
    timeout = "30s"
  }
}
`)
	x := harness.NewTerminal(t, 80)
	cmd := b.Command("apply", "--auto-approve", b.Scroll)
	cmd.Stdout, cmd.Stderr = x.Tty, x.Tty
	b.Must(cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	awaitLine(x, `^▸ waits  1 of 1 .*sleep 30`)
	b.Must(cmd.Process.Signal(unix.SIGINT))
	b.Ends(cmd, 130, x.Shown)
	x.Ended()
	shown := screenOf(x).String()
	if strings.ContainsAny(shown, "✓✗▸") {
		t.Errorf("at the end it shows\n%s", shown)
	}
	harness.Says(t, shown, "rolled back waits: it was interrupted; its changes were undone")
	harness.Says(t, shown, "interrupted; finishing")
	harness.Says(t, shown, "Press Ctrl-C again to quit at once")
}
