package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// Most memory that golem may hold, however large a file is.
const mostMemory = 64 << 20

func TestAHugeFileStreams(t *testing.T) {
	steady.Slow(t, "it takes long")
	t.Parallel()
	size := steady.Pick(steady.Large, int64(72<<20), 3<<30)
	b := harness.NewBox(t)
	var free unix.Statfs_t
	b.Must(unix.Statfs(b.Dir, &free))
	if int64(free.Bavail)*free.Bsize < 6*size {
		t.Skipf("%s has no room for five copies of %d bytes", b.Dir, size)
	}
	b.Must(os.MkdirAll(b.Tree+"/srv", 0o755))
	found, source := b.Tree+"/srv/image", filepath.Join(b.Dir, "source.img")
	harness.Sparse(t, found, size)
	harness.Sparse(t, source, size+4096)
	before := b.Print()

	// It is the found target and the source at once.
	b.Declare("file \"/srv/image\" {\n  source = \"source.img\"\n}\n")
	for _, args := range [][]string{
		{"apply", "--auto-approve", b.Scroll},
		{"plan", "--detailed-exitcode", b.Scroll},
		{"destroy", "--auto-approve", b.Scroll},
		{"plan", "--out", filepath.Join(b.Dir, "huge.plan"), b.Scroll},
		{"apply", filepath.Join(b.Dir, "huge.plan")},
		{"destroy", "--auto-approve", b.Scroll},
	} {
		cmd := b.Command(args...)
		a := b.Finish(cmd)
		if a.Code != 0 {
			t.Fatalf("golem %v: exit %d\n%s%s", args, a.Code, a.Stdout, a.Stderr)
		}
		if rss := harness.MaxRSS(cmd); rss > max(mostMemory, harness.OwnPeak()) {
			t.Errorf("golem %v held %d MiB", args, rss>>20)
		}
		if strings.Contains(a.Stdout, "\n      -") || strings.Contains(a.Stdout, "\n      +") {
			t.Errorf("golem %v shows a diff:\n%.500s", args, a.Stdout)
		}
	}
	b.Same("after destroy", before)

	// An edit of it is refused.
	b.Declare("line \"x\" {\n  path = \"/srv/image\"\n  line = \"x\"\n}\n")
	harness.Says(t, b.Want(1, "plan", b.Scroll).Stderr, "the limit is 64 MiB")
	b.Same("after the refusal", before)
}
