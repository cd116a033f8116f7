package cli

import (
	"os"
	"path/filepath"
	"testing"

	"golem/e2e/internal/harness"
)

func TestStatusOutReplacesAFileAndFollowsNoLinkOfAnotherUser(t *testing.T) {
	t.Parallel()
	harness.AsRoot(t, "it gives a directory to another user")
	b := harness.NewBox(t)
	in := func(name string) string { return filepath.Join(b.Dir, name) }
	b.Declare(`file "/etc/note" { content = "a" }`)
	b.Apply()
	b.Write("guard/golem.prom", "root's")
	b.Write("theirs/metrics/other.prom", "")
	b.Must(os.Chown(in("theirs"), 33, 33))
	b.Must(os.Symlink(in("guard/golem.prom"), in("theirs/metrics/golem.prom")))
	b.Must(os.Lchown(in("theirs/metrics/golem.prom"), 33, 33))
	b.Must(os.Symlink(in("guard"), in("theirs/moved")))
	b.Must(os.Symlink("theirs/metrics", in("roots")))

	if printed := b.Want(0, "status", "--prometheus", "--out", in("roots/golem.prom")).Stdout; printed != "" {
		t.Errorf("golem also prints %q", printed)
	}
	harness.Says(t, b.Read("theirs/metrics/golem.prom"), "golem_ok 1")
	harness.Says(t, b.Want(1, "status", "--prometheus", "--out", in("theirs/moved/golem.prom")).Stderr, "theirs/moved")
	harness.Says(t, b.Want(1, "status", "--out", in("guard")).Stderr, "it is a directory")
	b.Want(1, "status", "--name", "unknown", "--out", in("guard/golem.prom"))
	if text := b.Read("guard/golem.prom"); text != "root's" {
		t.Errorf("root's file has %q", text)
	}

	b.Write("tree/etc/note", "changed")
	b.Must(os.Chmod(in("guard/golem.prom"), 0o640))
	b.Want(3, "status", "--json", "--out", in("guard/golem.prom"))
	harness.Says(t, b.Read("guard/golem.prom"), `"ok": false`)
	left, err := os.ReadDir(in("guard"))
	b.Must(err)
	info, err := left[0].Info()
	if len(left) != 1 || err != nil || info.Mode() != 0o640 {
		t.Errorf("the directory has %v, with the mode %v (%v)", left, info.Mode(), err)
	}
}
