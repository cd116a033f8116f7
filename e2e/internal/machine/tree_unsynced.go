package machine

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Unsynced has a tree made beside its place, and moves it there when it is whole. Nothing
// waits for the disk meanwhile: dpkg syncs every file and every step that it notes, which
// would take longer than all else.
func Unsynced(tree string, make func(root string) error) error {
	building := tree + ".building"
	_ = unix.Unmount(filepath.Join(building, "root"), unix.MNT_DETACH) // of a run that was killed
	if err := os.RemoveAll(building); err != nil {
		return err
	}
	lower, upper, work, root := filepath.Join(building, "lower"), filepath.Join(building, "upper"), filepath.Join(building, "work"), filepath.Join(building, "root")
	for _, dir := range []string{building, lower, upper, work, root} {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		if err := os.Chmod(dir, 0o755); err != nil { // whatever the umask: upper's mode is that of /
			return err
		}
	}
	err := unix.Mount("overlay", root, "overlay", 0, "lowerdir="+lower+",upperdir="+upper+",workdir="+work+",volatile")
	if err != nil { // an older kernel, or a cache that is an overlay itself: it takes longer
		err = make(upper)
	} else {
		err = make(root)
		if err2 := unix.Unmount(root, unix.MNT_DETACH); err == nil {
			err = err2
		}
	}
	if err == nil {
		err = os.Rename(upper, tree)
	}
	if err2 := os.RemoveAll(building); err == nil {
		err = err2
	}
	return err
}
