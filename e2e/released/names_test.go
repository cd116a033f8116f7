package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// TestAProgramWithTheFirstReleasesNamesStillWorks builds testdata/embedder against today's sources, and runs it on a tree.
func TestAProgramWithTheFirstReleasesNamesStillWorks(t *testing.T) {
	steady.Slow(t, "it takes long")
	t.Parallel()
	b := harness.NewBox(t)
	program := filepath.Join(b.Dir, "program")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "../testdata/embedder")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	b.Must(harness.Quiet(build))
	b.Must(os.MkdirAll(b.Tree+"/etc", 0o755))
	b.Write("tree/etc/hostname", "old\n")
	b.Write("tree/etc/motd", "found")
	found := b.Print()
	declare := func(path, text string) {
		b.Write("web.hcl", "name = \"web\"\nfile \""+path+"\" { content = \""+text+"\" }\n")
	}
	run := func(verb string, code int, motd string) string {
		t.Helper()
		a := b.Finish(exec.Command(program, b.Tree, filepath.Join(b.Dir, "web.hcl"), verb))
		if got := b.Read("tree/etc/motd"); a.Code != code || got != motd {
			t.Fatalf("%s: exit %d and motd %q, want %d and %q\n%s%s", verb, a.Code, got, code, motd, a.Stdout, a.Stderr)
		}
		return a.Stdout + a.Stderr
	}
	declare("/etc/motd", "on ${host.hostname}")
	harness.SaysAll(t, run("apply", 0, "on old"), "host old, live false", "web has 1 changes", "file:/etc/motd", "revision 1")
	declare("/etc/motd", "second")
	run("apply", 0, "second")
	b.Write("tree/etc/motd", "drifted")
	harness.Says(t, run("blind", 0, "drifted"), "web has 0 changes")
	run("rollback", 0, "on old")
	run("destroy", 0, "found")
	declare("/etc/own", "x")
	harness.Says(t, run("apply", 1, "found"), "journal")
	b.Same("after destroy", found)
}

// TestTheScrollsForAReleaseHaveEveryKind keeps a kind from being released without a journal that later golems must undo.
func TestTheScrollsForAReleaseHaveEveryKind(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(releases + "/make/scrolls/*/main.hcl")
	if err != nil {
		t.Fatal(err)
	}
	var text string
	for _, file := range append(files, releases+"/make/host.hcl", machine.ReleaseServers+"/host.hcl") {
		text += harness.ReadPage(t, file)
	}
	for _, kind := range samples.DebianKinds(t) {
		if !regexp.MustCompile(`(?m)^ *` + kind + ` "`).MatchString(text) {
			t.Errorf("no scroll in %s/make has a %s: add one", releases, kind)
		}
	}
}
