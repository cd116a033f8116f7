package host

import (
	"os"
	"strconv"

	"golem/reconcilers/host/linux"
)

// inChroot reports whether golem's root directory is not that of the running system.
func inChroot(rootfd int) bool {
	isTold, _ := strconv.ParseBool(os.Getenv("SYSTEMD_IN_CHROOT")) // arch-chroot sets this, since it hides process 1
	if isTold {
		return true
	}
	if _, err := os.Stat("/proc/self"); err != nil { // every booted system and container has /proc
		return true
	}
	own, ownErr := os.Stat("/")
	inits, initErr := os.Stat("/proc/1/root") // only root may look
	if ownErr == nil && initErr == nil && !os.SameFile(own, inits) {
		return true
	}
	// A chroot may have a process 1 of its own. Unless that is systemd, a root that is no mount gives the chroot away.
	if _, err := os.Stat("/run/systemd/system"); err == nil {
		return false
	}
	var st linux.Statx_t
	if linux.Statx(rootfd, "", linux.AT_EMPTY_PATH, linux.STATX_BASIC_STATS, &st) != nil {
		return false
	}
	return st.Attributes_mask&linux.STATX_ATTR_MOUNT_ROOT != 0 && st.Attributes&linux.STATX_ATTR_MOUNT_ROOT == 0
}
