package command

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// realCommand is a world in which real commands run, and the root of its tree.
func realCommand(t *testing.T) (*port.World, string) {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	h.Running = filepath.Join(t.TempDir(), "planroom.db.running")
	h.Booted = true
	w := port.NewWorld(h, nil)
	t.Cleanup(w.Close)
	return w, h.Root
}

func commandGlyph(attrs scrolls.Attrs) *scrolls.Glyph {
	attrs["name"] = "it"
	return &scrolls.Glyph{Kind: "command", Version: 1, Attrs: attrs, Key: Kind.KeyOf(attrs)}
}

func argv(list ...string) []any {
	all := make([]any, len(list))
	for i, word := range list {
		all[i] = word
	}
	return all
}

func TestArgumentsEnvironmentAndDirectoryArePassedLiterally(t *testing.T) {
	w, root := realCommand(t)
	out := filepath.Join(root, "out")
	g := commandGlyph(scrolls.Attrs{
		"run": argv("sh", "-c", `printf '%s|' "$0" "$@" "$A" "$PWD" "$HOME" >`+out+`; cat >>`+out, "a b", "$HOME", "%d"),
		"env": map[string]any{"A": "$PATH", "HOME": "/nowhere"}, "dir": "/usr",
	})
	if err := run(context.Background(), w, g, "run"); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(out)
	if want := "a b|$HOME|%d|$PATH|/usr|/nowhere|"; err != nil || string(got) != want {
		t.Errorf("it got %q, want %q (%v)", got, want, err)
	}
}

// A variable of the scroll may be a secret: no program that golem starts gets it unasked.
func TestACommandDoesNotInheritScrollVariables(t *testing.T) {
	t.Setenv("GOLEM_VAR_password", "hunter2")
	t.Setenv("GOLEM_OTHER", "kept")
	w, root := realCommand(t)
	out := filepath.Join(root, "out")
	g := commandGlyph(scrolls.Attrs{"run": argv("sh", "-c", `env >`+out)})
	if err := run(context.Background(), w, g, "run"); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(out)
	if err != nil || strings.Contains(string(got), "hunter2") || !strings.Contains(string(got), "GOLEM_OTHER=kept") {
		t.Errorf("its environment is %s (%v)", got, err)
	}
}

func TestACommandRunsAsItsUserWithItsGroups(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root runs commands as another user")
	}
	w, root := realCommand(t)
	for _, dir := range []string{filepath.Dir(root), root} {
		if err := os.Chmod(dir, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(root, "out")
	g := commandGlyph(scrolls.Attrs{"run": argv("sh", "-c", `echo $(id -u) $(id -G) $USER $HOME $(grep -c . /proc/self/status >/dev/null; ls /proc/self/fd | wc -l) >`+out), "user": "nobody"})
	if err := run(context.Background(), w, g, "run"); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(out)
	if err != nil || !strings.HasPrefix(string(got), "65534 65534 nobody /nonexistent") {
		t.Errorf("it ran as %q (%v)", got, err)
	}
	g.Attrs["user"] = "no-such-user"
	if err := missing(context.Background(), w, g, "run"); err == nil || err.Error() != `no user is called "no-such-user" here` {
		t.Errorf("an unknown user: %v", err)
	}
}

func TestAnErrorQuotesTheEndOfTheOutputUnlessItIsSecret(t *testing.T) {
	w, _ := realCommand(t)
	fails := commandGlyph(scrolls.Attrs{"run": argv("sh", "-c", "seq 200000; echo the last word; exit 7")})
	err := run(context.Background(), w, fails, "run")
	var failed *host.CommandError
	if !errors.As(err, &failed) || failed.Code != 7 || len(failed.Message) > 3*host.MaxClipped {
		t.Fatalf("it failed with %.200v", err)
	}
	if text := err.Error(); !strings.HasSuffix(text, "the last word") || strings.Contains(text, "\n199979\n") {
		t.Errorf("it does not say its last lines: %s", text)
	}
	fails.Attrs["sensitive"] = true
	if err := run(context.Background(), w, fails, "run"); err == nil || err.Error() != "run sh: exit status 7; its output is hidden, since the command has a secret" {
		t.Errorf("a sensitive one says %v", err)
	}
	fails.Attrs["sensitive"], fails.Secret = false, []string{"run"}
	if err := run(context.Background(), w, fails, "run"); err == nil || strings.Contains(err.Error(), "word") {
		t.Errorf("one with a secret word says %v", err)
	}
}

func TestACommandUsesThePolicyTimeoutUnlessItSetsItsOwn(t *testing.T) {
	w, _ := realCommand(t)
	w.Timeout = 50 * time.Millisecond
	g := commandGlyph(scrolls.Attrs{"run": argv("sleep", "60"), "unless": argv("sleep", "60")})
	if err := run(context.Background(), w, g, "run"); err == nil || !strings.HasSuffix(err.Error(), "still running after 50ms") {
		t.Errorf("under the policy's: %v", err)
	}
	g.Attrs["timeout"] = "20ms"
	if err := run(context.Background(), w, g, "run"); err == nil || !strings.HasSuffix(err.Error(), "still running after 20ms") {
		t.Errorf("under its own: %v", err)
	}
	if _, err := askGuards(context.Background(), w, g); err == nil || !strings.HasSuffix(err.Error(), "still running after 20ms") {
		t.Errorf("a guard that does not end: %v", err)
	}
}

func TestInvalidArgumentsAreReported(t *testing.T) {
	for _, c := range []struct {
		attr  string
		value any
		want  string
	}{
		{"run", argv(), "Command is empty"},
		{"run", argv("make all"), "Not a program"},
		{"run", argv("./make"), "Not a program"},
		{"run", argv("/usr/../make"), "Path is not clean"},
		{"undo", argv(""), "Command is empty"},
		{"unless", argv("test", "a\x00b"), "Command holds a NUL byte"},
		{"creates", "made", "Not an absolute path"},
		{"dir", "/srv/", "Not an absolute path"},
		{"env", map[string]any{"A B": "x"}, "Not a variable's name"},
		{"user", "", "User is empty"},
		{"timeout", "soon", "Not a length of time"},
		{"triggered_by", argv("motd"), "Not a key or a path"},
		{"name", "", "Not a command's name"},
	} {
		a := scrolls.Attrs{"name": "it", "run": argv("true")}
		a[c.attr] = c.value
		problems := Kind.Check(a)
		if len(problems) != 1 || problems[0].Summary != c.want || problems[0].Attr != c.attr {
			t.Errorf("%s = %v: %+v, want %q", c.attr, c.value, problems, c.want)
		}
	}
}

func TestTheRunIDOfACommandCoversOnlyArgumentsThatAffectItsRun(t *testing.T) {
	base := scrolls.Attrs{"run": argv("true"), "undo": argv("false")}
	was, cid := runID(commandGlyph(base)), Kind.CID(commandGlyph(base))
	for attr, value := range map[string]any{
		"undo": argv("true"), "creates": "/x", "unless": argv("true"), "onlyif": argv("true"),
		"timeout": "1m", "sensitive": true, "triggered_by": argv("file:/x"),
	} {
		a := scrolls.Attrs{"run": argv("true"), "undo": argv("false"), attr: value}
		g := commandGlyph(a)
		if runID(g) != was {
			t.Errorf("%s makes another deed", attr)
		}
		if outside := attr == "timeout" || attr == "sensitive" || attr == "triggered_by"; (Kind.CID(g) == cid) != outside {
			t.Errorf("%s is part of the content id: %v", attr, !outside)
		}
	}
	for attr, value := range map[string]any{"run": argv("true", "x"), "env": map[string]any{"A": "b"}, "user": "u", "dir": "/x"} {
		a := scrolls.Attrs{"run": argv("true"), "undo": argv("false")}
		a[attr] = value
		if runID(commandGlyph(a)) == was {
			t.Errorf("%s makes no other deed", attr)
		}
	}
}

func TestAnUndoReportsItsMissingDirectory(t *testing.T) {
	w, _ := realCommand(t)
	g := commandGlyph(scrolls.Attrs{"run": argv("true"), "undo": argv("true"), "dir": "/srv/gone"})
	if err := run(context.Background(), w, g, "undo"); err == nil || err.Error() != "undo: the directory /srv/gone, in which it runs, is not there" {
		t.Errorf("it says %v", err)
	}
}

func TestTheFoundArgumentIsRejectedIfTheUndoProgramDoesNotUseItsOutput(t *testing.T) {
	problems := check(scrolls.Attrs{"name": "x", "run": argv("a"), "undo": argv("b"), "found": argv("c")})
	if len(problems) != 1 || problems[0].Attr != "found" || !strings.Contains(problems[0].Detail, "Write %s in `undo`") {
		t.Errorf("it says %+v", problems)
	}
}

func TestCaptureNeedsRoot(t *testing.T) {
	if err := canCapture(&host.Host{UID: 1000}); err == nil || !strings.Contains(err.Error(), "sudo") {
		t.Errorf("an ordinary user is told %v", err)
	}
}
