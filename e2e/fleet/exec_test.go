package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// An execHost is one of the hosts of exec --json.
type execHost struct {
	Host, Outcome, Stdout, Stderr string
	ExitCode                      int `json:"exit_code"`
	Truncated                     bool
}

func execHosts(t *testing.T, a harness.Answer) []execHost {
	t.Helper()
	var doc struct{ Hosts []execHost }
	harness.NoError(t, json.Unmarshal([]byte(a.Stdout), &doc))
	return doc.Hosts
}

func TestExecShowsEqualResultsTogetherAndLeavesNothingOnAHost(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "db1", "web2", "db2")
	o.Write("hosts/web1/ssh", `echo Welcome; echo a banner >&2; exec sh -c "$1"`)
	o.Write("hosts/db1/broken", "")
	o.Write("hosts/db2/loud", "")
	a := o.want(3, "web1,db1,web2,db2,gone", "exec", "--", "echo up; test -e loud && echo careful >&2; test ! -e broken")
	const want = "== web1, web2\nup\n\n== db1 · exit 1\nup\n\n== db2\nup\n-- stderr\ncareful\n\n== gone · not reached\n\nNot done: 2 of 5 hosts.\n"
	if a.Stdout != want {
		t.Errorf("it prints:\n%s", a.Stdout)
	}
	harness.Says(t, a.Stderr, "gone: ssh: Could not resolve hostname")
	harness.Says(t, o.want(0, "web1,web2", "exec", "--", "true").Stdout, "== web1, web2 (no output) All done: 2 hosts.")
	if entries, err := os.ReadDir(o.Dir + "/hosts/web2"); err != nil || len(entries) != 1 {
		t.Errorf("web2 has %v: %v", entries, err)
	}
}

func TestExecTellsTheCommandsExitCodeFromALostConnection(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "own", "lost")
	o.Write("hosts/lost/ssh", `sh -c "$1" 2>/dev/null; exit 255`)
	got := execHosts(t, o.want(3, "own,lost", "exec", "--json", "--", "printf oops >&2; exit 255"))
	if got[0] != (execHost{Host: "own", Outcome: "failed", Stderr: "oops", ExitCode: 255}) || got[1].Outcome != "cut_short" {
		t.Errorf("%+v", got)
	}
}

// oddWords are hard to pass through a shell.
var oddWords = []string{"it's", `"$HOME"`, "two\nlines\n", `back\slash\\`, "", " ", "a!b", "*", "--json", "%s", "ä\xff"}

func TestExecPassesLiteralWordsThroughAnyLoginShell(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"sh", "bash", "zsh", "fish"} {
		t.Run(shell, func(t *testing.T) {
			steady.NeedPrograms(t, shell)
			o := newOffice(t, "web1")
			o.Write("hosts/web1/ssh", "exec "+shell+` -c "$1"`)
			a := o.want(0, "web1", append([]string{"exec", "--raw", "--", "printf", "<%s>"}, oddWords...)...)
			if want := "<" + strings.Join(oddWords, "><") + ">"; a.Stdout != want {
				t.Errorf("got %q, want %q", a.Stdout, want)
			}
		})
	}
}

func TestAHostsOutputCannotControlTheTerminal(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	cmd := o.on("web1,web2", "exec", "--", `printf '\033]0;title\007\033[8m\233hidden\n'; until test -e ../../go; do sleep 0.05; done`)
	term := o.atTerminal(cmd)
	term.Await(`running | \u001b]0;title`) // the progress, while the hosts still run
	o.Write("go", "")
	o.Ends(cmd, 0, term.Shown)
	harness.Says(t, term.Ended(), `\u001b]0;title\u0007\u001b[8m\x9bhidden`)
	for _, control := range []string{"\x1b]", "\a", "\x1b[8m", "\x9bhidden"} {
		saysNot(t, term.Ended(), control)
	}
}

func TestExecRefusesBadInputBeforeAnyLogin(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	harness.Says(t, harness.Call{}.Must(t, 1, "exec", "--", "true").Stderr, "it needs --on")
	for args, says := range map[string]string{
		"exec":                           "it needs a command",
		"exec -- ":                       "it needs a command",
		"exec --raw -- true":             "--raw works on one host, and --on names 2",
		"exec --raw --json -- true":      "--raw does not go with --json",
		"exec --timeout 0s -- true":      "--timeout must be more than 0",
		"exec --timeout 5 -- true":       "write a duration",
		"exec --parallel 0 -- true":      "1 or more",
		"exec --batch 0 -- true":         "--batch is how many hosts",
		"exec --max-failures -1 -- true": "0 or more",
		"exec --raw --batch 1 -- true":   "it does not go with --batch",
		"exec ls -l":                     "hint: write -- before the command",
		"try -- uptime":                  "hint: to run a command on all of them: golem --on web1,web2",
		"console":                        "exec -- COMMAND",
		"run uptime":                     "exec -- COMMAND",
	} {
		harness.Says(t, o.want(1, "web1,web2", strings.Split(args, " ")...).Stderr, says)
	}
	if logins := o.logins(); logins != "" {
		t.Errorf("golem logged in to %s", logins)
	}
}

func TestExecSaysIfItCouldNotStopACommand(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1")
	o.Write("hosts/web1/ssh", `test -e once && exit 255; touch once; exec sh -c "$1"`)
	harness.Says(t, o.want(3, "web1", "exec", "--timeout", "10ms", "--", "sleep", "600").Stderr, "golem could not stop the command, so it may still run")
}

func TestLongOutputsThatDifferOnlyInTheMiddleAreNotShownTogether(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "web1", "web2")
	a := o.want(0, "web1,web2", "exec", "--", "seq 100000; cat tree/etc/hostname; seq 100000")
	harness.SaysAll(t, a.Stdout, "== web1 1 2 ", "== web2 1 2 ", "[golem left out 129219 bytes]", "99999 100000 All done")
	harness.Says(t, a.Stderr, "exec --raw")
}

func TestExecOnTwoHundredHostsThatPrintMuchStaysUnder64MiB(t *testing.T) {
	steady.Slow(t, "it starts 200 shells at once")
	t.Parallel()
	var hosts []string
	for i := range 200 {
		hosts = append(hosts, fmt.Sprint("web", i))
	}
	o := newOffice(t, hosts...)
	var output bytes.Buffer
	cmd := o.on(strings.Join(hosts, ","), "--parallel", "200", "exec", "--json", "--", "head -c 1M /dev/zero; head -c 1M /dev/zero >&2")
	cmd.Stdout, cmd.Stderr = &output, os.Stderr
	o.Must(cmd.Start())
	held := peakMiB(cmd.Process.Pid)
	o.Must(cmd.Wait())
	if n := strings.Count(output.String(), `"truncated": true`); n != 200 || held == 0 || held >= 64 {
		t.Errorf("%d outputs are truncated, and golem held %d MiB", n, held)
	}
	t.Logf("golem held %d MiB", held)
}
