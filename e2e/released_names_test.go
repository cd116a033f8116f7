package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestAProgramWithTheFirstReleasesNamesStillWorks builds testdata/embedder against today's sources, and runs it on a tree.
func TestAProgramWithTheFirstReleasesNamesStillWorks(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	program := filepath.Join(b.dir, "program")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "./testdata/embedder")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	b.must(quiet(build))
	b.must(os.MkdirAll(b.tree+"/etc", 0o755))
	b.write("tree/etc/hostname", "old\n")
	b.write("tree/etc/motd", "found")
	found := b.print()
	declare := func(path, text string) {
		b.write("web.hcl", "name = \"web\"\nfile \""+path+"\" { content = \""+text+"\" }\n")
	}
	run := func(verb string, code int, motd string) string {
		t.Helper()
		a := b.finish(exec.Command(program, b.tree, filepath.Join(b.dir, "web.hcl"), verb))
		if got := b.read("tree/etc/motd"); a.code != code || got != motd {
			t.Fatalf("%s: exit %d and motd %q, want %d and %q\n%s%s", verb, a.code, got, code, motd, a.stdout, a.stderr)
		}
		return a.stdout + a.stderr
	}
	declare("/etc/motd", "on ${host.hostname}")
	saysAll(t, run("apply", 0, "on old"), "host old, live false", "web has 1 changes", "file:/etc/motd", "revision 1")
	declare("/etc/motd", "second")
	run("apply", 0, "second")
	b.write("tree/etc/motd", "drifted")
	says(t, run("blind", 0, "drifted"), "web has 0 changes")
	run("rollback", 0, "on old")
	run("destroy", 0, "found")
	declare("/etc/own", "x")
	says(t, run("apply", 1, "found"), "journal")
	b.same("after destroy", found)
}

// TestTheScrollsForAReleaseHaveEveryKind keeps a kind from being released without a journal that later golems must undo.
func TestTheScrollsForAReleaseHaveEveryKind(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(releases + "/make/scrolls/*/main.hcl")
	if err != nil {
		t.Fatal(err)
	}
	var text string
	for _, file := range append(files, releases+"/make/host.hcl", releaseServers+"/host.hcl") {
		text += readPage(t, file)
	}
	for _, kind := range builtKinds(t) {
		if !regexp.MustCompile(`(?m)^ *` + kind + ` "`).MatchString(text) {
			t.Errorf("no scroll in %s/make has a %s: add one", releases, kind)
		}
	}
}
