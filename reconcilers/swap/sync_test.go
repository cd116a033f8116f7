package swap

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// TestWhatWentIsSyncedWhereItWas: the root may be on another disk.
func TestWhatWentIsSyncedWhereItWas(t *testing.T) {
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
