package fleet

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golem/plan"
)

func TestHostsWithTheSameAddressGetDistinctNames(t *testing.T) {
	hosts, err := SelectHosts([]string{"ssh://a:2201", "ssh://a:2202", "ssh://a:2201/", "ssh://b:22", "me@c,you@c", "::1"}, nil, false)
	var got []string
	for _, h := range hosts {
		got = append(got, h.Name+" is "+strings.Join(h.sshArgs(), " "))
	}
	const want = "a:2201 is -p 2201 -- a, a:2202 is -p 2202 -- a, b is -p 22 -- b, me@c is -l me -- c, you@c is -l you -- c, ::1 is -- ::1"
	if err != nil || strings.Join(got, ", ") != want {
		t.Errorf("got %q, %v\nwant %s", got, err, want)
	}
}

func TestAnInvalidAddressIsRefusedWithoutShowingItsPassword(t *testing.T) {
	for _, on := range []string{"", "-oProxyCommand=x", "ssh://-x", "http://a", "ssh://a/dir", "ssh://me:hunter2@a", "ssh://me:hunter2@a:x", "a b", "@web"} {
		if _, err := SelectHosts([]string{on}, nil, false); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("--on %q: %v", on, err)
		}
	}
}

func TestTheStartLineSurvivesEveryLoginShell(t *testing.T) {
	for _, sudo := range []bool{false, true} {
		if line := startCommand(sudo, "", ""); strings.ContainsAny(line, "\\!\n") {
			t.Errorf("fish or csh would change this line: %s", line)
		}
	}
}

func TestASilentConnectionTimesOut(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the host would need a Linux binary")
	}
	defer func(login, silence time.Duration) { loginTimeout, idleTimeout = login, silence }(loginTimeout, idleTimeout)
	idleTimeout = 50 * time.Millisecond
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for script, lost := range map[string]bool{
		"exec sleep 60": false,
		`echo "golem-far-end: system $(uname -s -m)"; echo golem-far-end: ready dev; exec sleep 60`: true,
	} {
		if loginTimeout = idleTimeout; lost {
			loginTimeout = time.Minute
		}
		if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
		f := &Fleet{Hosts: []*Host{{Name: "a", address: address{host: "a"}}}, Version: "dev", Command: Command{Quiet: true}}
		err := f.WithFirstHost(context.Background(), func(*Host, RemoteSource) error { return nil })
		if err == nil || !strings.Contains(err.Error(), "went silent") || errors.As(err, new(*connLostError)) != lost || errors.As(err, new(unreachableError)) == lost {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestManyHostsFitTheScreen(t *testing.T) {
	now, b := time.Now(), &progressView{}
	for i := range 200 {
		mark := map[int]string{0: markDone, 1: markFailed, 2: markRunning, 3: markRunning}[i]
		b.lines = append(b.lines, &progressLine{name: "web", mark: mark, text: "\x1b[2J" + strings.Repeat("x", 99), since: now.Add(-3 * time.Second)})
	}
	got := strings.Join(b.renderLines(plan.NewPrinter(nil, plan.Style{}), 48, 3, now), "\n")
	if want := "· 1 done, 1 failed, 2 at work, 196 waiting\n▸ web  3s  \\u001b[2J" + strings.Repeat("x", 26) + "…"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestOnlyTheNewestGolemBinariesStayOnAHost(t *testing.T) {
	dir := t.TempDir()
	for age, name := range []string{"golem-a", "golem-b", "golem-c", "golem-d", "outcome-old", "files-left", "other"} {
		path, at := filepath.Join(dir, name), time.Now().Add(-time.Duration(age)*time.Hour)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	working := openStore(dir)
	working.beginFile("hash")
	openStore(dir)
	if _, err := os.Stat(working.pathOf("hash")); err != nil || working.finishUploads() != nil {
		t.Errorf("the files of a far end that works are gone: %v", err)
	}
	working.close()
	left, _ := filepath.Glob(dir + "/*")
	if got := strings.ReplaceAll(strings.Join(left, " "), dir+"/", ""); got != "golem-a golem-b golem-c other" {
		t.Errorf("left: %s", got)
	}
}

func TestAnInputThatIsCutOffInterruptsItsCommand(t *testing.T) {
	for _, c := range []struct {
		chunks      []string
		interrupted bool
	}{{[]string{"rm -r /srv"}, true}, {[]string{"rm -r /srv", "/old", ""}, false}, {nil, false}} {
		interrupted := false
		s := &server{disconnected: make(chan struct{}), input: make(chan []byte, inputWindow), interrupt: func() { interrupted = true }}
		s.out = newOutbox(io.Discard, s.disconnected)
		for _, chunk := range c.chunks {
			s.input <- []byte(chunk)
		}
		close(s.disconnected)
		var got strings.Builder
		if s.copyInput(t.Context(), &got); interrupted != c.interrupted || got.String() != strings.Join(c.chunks, "") {
			t.Errorf("of %q the command reads %q; interrupted: %v", c.chunks, &got, interrupted)
		}
	}
}
