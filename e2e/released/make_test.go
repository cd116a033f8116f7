package released

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// madeIn is where released trees were made, whichever machine made them: their journals know
// it. What is there is covered in the tests' own mount namespace alone.
const madeIn = "/srv"

// mountAtMadeIn shows a box's directory at madeIn, until the returned function is called.
func mountAtMadeIn(b *harness.Box) (unmount func()) {
	b.T.Helper()
	if !harness.Mountable() {
		b.T.Fatal("making a release takes a mount namespace")
	}
	b.Must(unix.Mount(b.Dir, madeIn, "", unix.MS_BIND, ""))
	return func() { b.Must(unix.Unmount(madeIn, unix.MNT_DETACH)) }
}

// makeRelease makes the folder of a release. In testdata/released/make, found.sh makes a tree
// as it is before golem; the script beside each list works on one with the released golem, and
// the list has the commands whose answers are kept. What a host is to have, the folder has as
// it is there.
func makeRelease(t *testing.T, commit string) {
	t.Helper()
	golem := machine.ReleasedGolem(t, commit)
	folder := filepath.Join(releases, commit)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"host.sh", "host.hcl"} { // TestReleasedHostsStay's
		data, err := os.ReadFile(filepath.Join(releases, "make", name))
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name), append(data, harness.ReadPage(t, filepath.Join(machine.ReleaseServers, name))...), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	lists, err := filepath.Glob(releases + "/make/*.txt")
	if err != nil || len(lists) == 0 {
		t.Fatalf("nothing says what a release is to do: %v", err)
	}
	for _, list := range lists {
		dir := t.TempDir()
		b := &harness.Box{T: t, Dir: dir, Tree: filepath.Join(dir, "tree")}
		makeTree(b, golem, strings.TrimSuffix(list, ".txt")+".sh")

		// What it says is asked of a copy, as it will be of later golems.
		archive := filepath.Join(folder, strings.TrimSuffix(filepath.Base(list), ".txt")+".tar.gz")
		b.Must(pack(b.Dir, archive))
		asked := harness.NewBox(t)
		b.Must(os.RemoveAll(asked.Tree))
		b.Must(unpack(archive, asked.Dir))
		answers, err := json.Marshal(answersTo(asked, golem, list))
		b.Must(err)
		b.Write("answers", string(answers))
		b.Must(pack(b.Dir, archive))
		asked.Same("after all was undone by the release itself", strings.Split(strings.TrimSpace(b.Read("found")), "\n"))
	}
}

// makeTree makes a box's tree, journal and scrolls with a released golem.
func makeTree(b *harness.Box, golem, script string) {
	b.T.Helper()
	recipe, err := filepath.Abs(releases + "/make")
	b.Must(err)
	defer mountAtMadeIn(b)()
	sh := func(script string) {
		b.T.Helper()
		cmd := exec.Command("sh", "-eu", script)
		cmd.Dir, cmd.Env = madeIn, []string{"GOLEM=" + golem, "PATH=" + os.Getenv("PATH") + ":/usr/sbin:/sbin", "LC_ALL=C.UTF-8"}
		b.Must(harness.Quiet(cmd))
	}
	sh(filepath.Join(recipe, "found.sh"))
	b.Write("found", strings.Join(b.Print(), "\n")+"\n")
	b.Must(os.CopyFS(filepath.Join(b.Dir, "scrolls"), os.DirFS(filepath.Join(recipe, "scrolls"))))
	sh(filepath.Join(recipe, filepath.Base(script)))
}

// answersTo are golem's answers to a list of commands, each a line with the exit code that it
// has to end with.
func answersTo(b *harness.Box, golem, list string) []releasedAnswer {
	b.T.Helper()
	text, err := os.ReadFile(list)
	b.Must(err)
	var answers []releasedAnswer
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) < 2 || strings.HasPrefix(line, "#") {
			continue
		}
		exit, err := strconv.Atoi(words[0])
		b.Must(err)
		r := releasedAnswer{Args: words[1:], Exit: exit}
		r.Output = r.ask(b, golem)
		answers = append(answers, r)
	}
	return answers
}
