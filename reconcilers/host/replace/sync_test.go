package replace

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// TestARemovedDirectoryIsSyncedOnItsOwnFileSystem: the root may be on another disk.
func TestARemovedDirectoryIsSyncedOnItsOwnFileSystem(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(root+"/data", 0o755); err != nil {
		t.Fatal(err)
	}
	h, err := host.OpenHost(root)
	if err != nil {
		t.Fatal(err)
	}
	b := NewBatch(h, nil, nil, 3)
	defer b.Close()
	fd, err := b.nearest("/data/went/too")
	var got, want unix.Stat_t
	if err := errors.Join(err, unix.Fstat(fd, &got), unix.Stat(root+"/data", &want)); err != nil || got.Ino != want.Ino {
		t.Errorf("inode %d is synced, and /data is %d: %v", got.Ino, want.Ino, err)
	}
}

func TestADirectoryWithOneFileCanBecomeALink(t *testing.T) {
	root := t.TempDir()
	h, err := host.OpenHost(root)
	if err := errors.Join(err, os.Mkdir(root+"/x", 0o755), os.WriteFile(root+"/x/f", nil, 0o644), os.Symlink(".", root+"/model")); err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	b := NewBatch(h, nil, nil, 2)
	defer b.Close()
	for _, change := range [][2]string{{"/x/f", "/none"}, {"/x", "/none"}, {"/x", "/model"}} {
		from, err1 := h.Observe(b.Dirs, change[0], 0)
		to, err2 := h.Observe(b.Dirs, change[1], 0)
		_, err := b.Run(t.Context(), []*Replacement{{Path: change[0], From: from, To: to, Temp: TempName()}})
		if err := errors.Join(err1, err2, err); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.RemoveMade([]string{"/x/made"}); err != nil {
		t.Errorf("remove a directory that went with its parent: %v", err)
	}
}
