package capture

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/port"
)

func TestAllFileSystemsOfTheSandboxStayReadableAfterTheCommandExits(t *testing.T) {
	b := newBench(t)
	for _, kind := range []string{"tmpfs", "ramfs"} { // ramfs gets no overlay
		at := b.h.Root + "/mnt/" + kind
		must(t, os.MkdirAll(at, 0o755))
		must(t, unix.Mount(kind, at, kind, 0, ""))
		t.Cleanup(func() { _ = unix.Unmount(at, unix.MNT_DETACH) })
		must(t, os.WriteFile(at+"/found", []byte("found"), 0o644))
	}
	out := b.capture(t, []op{{"write", "/mnt/tmpfs/new", "", 1}}, Options{})
	for at, want := range map[string]string{"/mnt/tmpfs/new": "line 1\n", "/mnt/tmpfs/found": "found", "/mnt/ramfs/found": "found"} {
		if got := port.ReadOrEmpty(out.View(), at); got != want {
			t.Errorf("the view has %q in %s, want %q", got, at, want)
		}
	}
}
