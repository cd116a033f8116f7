package machine

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// CopyIn copies a file of this machine into the test's.
func (m *Machine) CopyIn(from, to string) {
	m.T.Helper()
	data, err := os.ReadFile(from)
	m.Check(err)
	m.Write(to, string(data))
}

// NeedReleased skips a test that runs a released golem, except in the part of the release test that builds those.
func NeedReleased(t testing.TB) {
	t.Helper()
	steady.Upgrades.Only(t, "it needs a released golem, built from git's history")
}

// NeedCommit skips a test where git's history lacks a commit, and fails where that counts.
func NeedCommit(t testing.TB, commit string) {
	t.Helper()
	if err := harness.Quiet(OfHistory("cat-file", "-e", commit+"^{commit}")); err != nil {
		steady.Missing(t, "the released commit %s is not in this clone's history: git fetch --unshallow gets it (%v)", commit, err)
	}
}

// ReleasedGolem is the golem of a released commit: built once, from the repository's history,
// and kept in the tests' cache.
func ReleasedGolem(t testing.TB, commit string) string {
	t.Helper()
	NeedCommit(t, commit)
	cache, err := harness.CacheDir()
	if err != nil {
		t.Fatal(err)
	}
	golem, err := CachedTree(cache, "golem-"+commit, func(golem string) error { return buildReleased(commit, golem) })
	if err != nil {
		t.Fatal(err)
	}
	return golem
}

// ModulesOf names the folder of the modules in a commit, for git. Releases up to 1.6.0 have it in another place.
func ModulesOf(commit string) string {
	if today := commit + ":commands/modules"; OfHistory("cat-file", "-e", today).Run() == nil {
		return today
	}
	return commit + ":commands/internal/modules"
}

// OfHistory is git on this repository, whoever it belongs to.
func OfHistory(args ...string) *exec.Cmd {
	cmd := exec.Command("git", append([]string{"-c", "safe.directory=*"}, args...)...)
	cmd.Dir = "../.."
	return cmd
}

func buildReleased(commit, golem string) error {
	sources, err := os.MkdirTemp(harness.Tools, "released-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(sources)
	all := filepath.Join(sources, "all.tar")
	if err := harness.Quiet(OfHistory("archive", "--output="+all, commit)); err != nil {
		return err
	}
	if err := harness.Quiet(exec.Command("tar", "-C", sources, "-xf", all)); err != nil {
		return err
	}
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", golem+".building", ".")
	build.Dir, build.Env = sources, slices.Concat(os.Environ(), []string{"CGO_ENABLED=0"})
	if err := harness.Quiet(build); err != nil {
		return err
	}
	return os.Rename(golem+".building", golem)
}

// ApplyAsRelease applies the scroll with the golem of a released commit.
func (m *Machine) ApplyAsRelease(commit string) {
	m.T.Helper()
	m.CopyIn(ReleasedGolem(m.T, commit), "/root/released")
	m.Sh("chmod +x /root/released; /root/released apply --auto-approve " + Site)
}
