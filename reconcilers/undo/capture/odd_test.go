package capture

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// TestChangesThatCouldNotBeUndoneAreRefused has what golem finds only when the command has ended.
func TestChangesThatCouldNotBeUndoneAreRefused(t *testing.T) {
	b := newBench(t)
	play(b.h.Root, `[{"Do":"write","A":"/data/lib","N":5}]`)
	must(t, os.Link(b.h.Root+"/data/lib", b.h.Root+"/../elsewhere")) // a name that the host does not have
	before := b.print(t)
	for why, script := range map[string][]op{
		"has 2 names (hard links), and golem found 1": {{"append", "/data/lib", "", 1}},
		"makes /data/new immutable":                   {{"write", "/data/new", "", 1}, {"immutable", "/data/new", "", 0}},
		"makes /data/d/new immutable":                 {{"mkdir", "/data/d", "", 0}, {"write", "/data/d/new", "", 1}, {"immutable", "/data/d/new", "", 0}},
	} {
		_, _, err := Run(context.Background(), b.h, b.command("/play", scriptWord, "/", string(host.Encode(script))), Options{})
		if err == nil || !strings.Contains(err.Error(), why) || host.Retryable(err) {
			t.Errorf("%v: it ended with %v", script, err)
		}
		if now := b.print(t); now != before {
			t.Errorf("%v: the host is\n%s\nand was\n%s", script, now, before)
		}
	}
}

func TestACommandCanLookUpTheNameOfItsTerminal(t *testing.T) {
	b := newBench(t)
	master, slave, err := makeTerminal()
	must(t, err)
	screen := os.NewFile(uintptr(master), "screen")
	defer screen.Close()
	defer slave.Close()
	b.h.Terminal = slave
	go func() { // a person
		shown := ""
		for buf := make([]byte, 100); !strings.Contains(shown, "sure?"); {
			n, err := screen.Read(buf)
			if err != nil {
				return
			}
			shown += string(buf[:n])
		}
		_, _ = screen.WriteString("yes\r")
	}()
	out := b.capture(t, []op{{"ask", "", "/data/said", 0}}, Options{})
	defer out.Close()
	if got, want := said(t, out), "ask: yes at /dev/pts/0 <nil> <nil>\n"; got != want {
		t.Errorf("it said %q, want %q", got, want)
	}
}

// TestCapturedChangesAreAppliedAndUndoneExactlyOnBtrfs has what differs there: subvolumes, and files without copies.
func TestCapturedChangesAreAppliedAndUndoneExactlyOnBtrfs(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can mount a file system")
	}
	dir := t.TempDir()
	at := dir + "/btrfs"
	make := exec.Command("sh", "-ec", `truncate -s 256M "$1.img"; mkfs.btrfs -q "$1.img"; mkdir "$1"; mount -o loop "$1.img" "$1"`, "sh", at)
	if said, err := make.CombinedOutput(); err != nil {
		t.Skipf("no btrfs can be made here: %v\n%s", err, said)
	}
	t.Cleanup(func() { _ = unix.Unmount(at, unix.MNT_DETACH) })
	b := newBenchIn(t, at)
	b.exact(t, t.Fatalf, []op{
		{"nocow", "/data/images", "/", 0},
		{"write", "/data/images/disk", "", 9},
		{"subvolume", "/data/sub", "/", 0},
		{"write", "/data/sub/found", "", 5},
	}, []op{
		{"append", "/data/images/disk", "", 1},
		{"write", "/data/images/new", "", 4},
		{"mkdir", "/data/images/dir", "", 0},
		{"write", "/data/images/dir/new", "", 4},
		{"append", "/data/sub/found", "", 2},
		{"mkdir", "/data/sub/dir", "", 0},
		{"write", "/data/sub/dir/new", "", 6},
		{"write", "/data/new", "", 6},
	})
}
