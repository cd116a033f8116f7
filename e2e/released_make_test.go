package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// madeIn is where released trees were made, whichever machine made them: their journals know
// it. What is there is covered in the tests' own mount namespace alone.
const madeIn = "/srv"

// makeRelease makes the folder of a release. In testdata/released/make, found.sh makes a tree
// as it is before golem; the script beside each list works on one with the released golem, and
// the list has the commands whose answers are kept. What a host is to have, the folder has as
// it is there.
func makeRelease(t *testing.T, commit string) {
	t.Helper()
	if !mountable() {
		t.Fatal("making a release takes a mount namespace")
	}
	golem := releasedGolem(t, commit)
	folder := filepath.Join(releases, commit)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"host.sh", "host.hcl"} { // TestReleasedHostsStay's
		data, err := os.ReadFile(filepath.Join(releases, "make", name))
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name), append(data, readPage(t, filepath.Join(releaseServers, name))...), 0o644)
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
		b := &box{t: t, dir: dir, tree: filepath.Join(dir, "tree")}
		b.makeTree(golem, strings.TrimSuffix(list, ".txt")+".sh")

		// What it says is asked of a copy, as it will be of later golems.
		archive := filepath.Join(folder, strings.TrimSuffix(filepath.Base(list), ".txt")+".tar.gz")
		b.must(pack(b.dir, archive))
		asked := newBox(t)
		b.must(os.RemoveAll(asked.tree))
		b.must(unpack(archive, asked.dir))
		answers, err := json.Marshal(asked.answersTo(golem, list))
		b.must(err)
		b.write("answers", string(answers))
		b.must(pack(b.dir, archive))
		asked.same("after all was undone by the release itself", strings.Split(strings.TrimSpace(b.read("found")), "\n"))
	}
}

// makeTree makes a box's tree, journal and scrolls with a released golem.
func (b *box) makeTree(golem, script string) {
	b.t.Helper()
	recipe, err := filepath.Abs(releases + "/make")
	b.must(err)
	b.must(unix.Mount(b.dir, madeIn, "", unix.MS_BIND, ""))
	defer func() { b.must(unix.Unmount(madeIn, unix.MNT_DETACH)) }()
	sh := func(script string) {
		b.t.Helper()
		cmd := exec.Command("sh", "-eu", script)
		cmd.Dir, cmd.Env = madeIn, []string{"GOLEM=" + golem, "PATH=" + os.Getenv("PATH") + ":/usr/sbin:/sbin", "LC_ALL=C.UTF-8"}
		b.must(quiet(cmd))
	}
	sh(filepath.Join(recipe, "found.sh"))
	b.write("found", strings.Join(b.print(), "\n")+"\n")
	b.must(os.CopyFS(filepath.Join(b.dir, "scrolls"), os.DirFS(filepath.Join(recipe, "scrolls"))))
	sh(filepath.Join(recipe, filepath.Base(script)))
}

// answersTo are golem's answers to a list of commands, each a line with the exit code that it
// has to end with.
func (b *box) answersTo(golem, list string) []releasedAnswer {
	b.t.Helper()
	text, err := os.ReadFile(list)
	b.must(err)
	var answers []releasedAnswer
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) < 2 || strings.HasPrefix(line, "#") {
			continue
		}
		exit, err := strconv.Atoi(words[0])
		b.must(err)
		r := releasedAnswer{Args: words[1:], Exit: exit}
		r.Output = r.ask(b, golem)
		answers = append(answers, r)
	}
	return answers
}

// releasedGolem is the golem of a released commit: built once, from the repository's history,
// and kept in the tests' cache.
func releasedGolem(t testing.TB, commit string) string {
	t.Helper()
	if err := quiet(ofHistory("cat-file", "-e", commit+"^{commit}")); err != nil {
		why := fmt.Sprintf("the released commit %s is not in this clone's history: git fetch --unshallow gets it (%v)", commit, err)
		if os.Getenv("CI") == "true" {
			t.Fatal(why)
		}
		t.Skip(why)
	}
	cache, err := treeCache()
	if err != nil {
		t.Fatal(err)
	}
	golem, err := cachedTree(cache, "golem-"+commit, func(golem string) error { return buildReleased(commit, golem) })
	if err != nil {
		t.Fatal(err)
	}
	return golem
}

// ofHistory is git on this repository, whoever it belongs to.
func ofHistory(args ...string) *exec.Cmd {
	cmd := exec.Command("git", append([]string{"-c", "safe.directory=*"}, args...)...)
	cmd.Dir = ".."
	return cmd
}

func buildReleased(commit, golem string) error {
	sources, err := os.MkdirTemp(tools, "released-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(sources)
	all := filepath.Join(sources, "all.tar")
	if err := quiet(ofHistory("archive", "--output="+all, commit)); err != nil {
		return err
	}
	if err := quiet(exec.Command("tar", "-C", sources, "-xf", all)); err != nil {
		return err
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-o", golem+".building", ".")
	build.Dir, build.Env = sources, slices.Concat(os.Environ(), []string{"CGO_ENABLED=0"})
	if err := quiet(build); err != nil {
		return err
	}
	return os.Rename(golem+".building", golem)
}
