package git

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/steady"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// noBackups is a store that refuses backups: a checkout that only golem touched needs none.
type noBackups struct{ port.Store }

func (noBackups) Keep(k state.Kept, _ func() (*os.File, error)) error {
	return errors.New("unexpected backup of " + k.Path)
}

// A gitTree is a file tree in which the real git runs.
type gitTree struct {
	t *testing.T
	w *port.World
}

func (g gitTree) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func newGitTree(t *testing.T) gitTree {
	steady.NeedPrograms(t, "git")
	g := gitTree{t: t}
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "GIT_TEMPLATE_DIR"} {
		t.Setenv(name, t.TempDir())
	}
	root, err := os.MkdirTemp("/dev/shm", "golem-git-") // each step syncs the whole file system
	g.must(err)
	h, err := host.OpenHost(root)
	g.must(err)
	h.Booted = true
	h.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
		c.Dir, c.Changes = root+c.Dir, false
		return new(host.Host).Do(ctx, c)
	}
	g.w = port.NewWorld(h, nil)
	t.Cleanup(func() {
		g.w.Close()
		g.must(errors.Join(h.Close(), os.RemoveAll(root)))
	})
	return g
}

func (g gitTree) sh(script string) string {
	g.t.Helper()
	cmd := exec.Command("sh", "-ec", "unset $(git rev-parse --local-env-vars); "+script)
	cmd.Dir = g.w.Host.Root
	out, err := cmd.CombinedOutput()
	if err != nil {
		g.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// crashEverywhere stops a change before each stride-th of its writes, and undoes it. At last it lets the change end.
func (g gitTree) crashEverywhere(from, to Checkout, stride int) {
	const fingerprint = `find srv -name .git -prune -o -printf '%p %y %m %l\n' -type f -exec cat {} \; | sort
find srv -name '*golem-*' -o -name '*.lock'; test ! -e srv/app/.git || git -C srv/app status --porcelain=2 --branch`
	died := errors.New("died")
	enact := func(from, to Checkout, undo bool) error {
		c := single.Change[Checkout]{Resource: "/srv/app", From: from, To: to, Undo: undo, Glyph: &scrolls.Glyph{}, Step: &state.Step{}}
		return checkouts{}.Enact(g.t.Context(), g.w, noBackups{}, c)
	}
	before := g.sh(fingerprint)
	for at := range steady.Steps(g.t, 1, stride) {
		writes := 0
		g.w.Host.Fault = func(string, string) error {
			if writes++; writes >= at {
				return died
			}
			return nil
		}
		err := enact(from, to, false)
		g.w.Host.Fault = nil
		if !errors.Is(err, died) {
			g.must(err)
			return
		}
		g.must(enact(to, from, true))
		if now := g.sh(fingerprint); now != before {
			g.t.Fatalf("after a crash at write %d the tree is\n%s\nwant\n%s", at, now, before)
		}
	}
}

func TestACloneCommitSwitchOrRemovalIsUndoneAfterACrashAtAnyPoint(t *testing.T) {
	g := newGitTree(t)
	commits := strings.Fields(g.sh(`mkdir srv; git init -q up; cd up
commit() { git add -A; git -c user.name=a -c user.email=a@b commit -qm x; git rev-parse HEAD; }
mkdir dir; echo 1 | tee f dir/a file gone >same; ln -s f link; commit
rm -r dir file gone link; mkdir file; echo 2 | tee f dir file/b >link; chmod +x same; commit`))
	one := Checkout{Commit: commits[0], Source: g.w.Host.Root + "/up"}
	two := Checkout{Commit: commits[1], Source: "file://" + one.Source}
	const stride = 3
	g.crashEverywhere(Checkout{}, one, stride)
	g.crashEverywhere(one, two, stride)
	g.crashEverywhere(two, Checkout{}, 1)

	g.sh("mkdir -m 750 srv/app")
	g.w.Forget()
	empty, err := checkouts{}.Look(t.Context(), g.w, "/srv/app")
	g.must(err)
	g.crashEverywhere(empty, one, stride)
	g.crashEverywhere(one, empty, stride)
	g.sh("rmdir srv/app srv")
}
