package host

import (
	"os"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host/proc"
)

// QueryTimeout limits a query to systemd or a container engine, which normally answer in milliseconds.
const QueryTimeout = 30 * time.Second

// Systemd reports whether the host is running under systemd. A chroot is not, even if it has the builder's /run.
func (h *Host) Systemd() bool {
	if !h.Booted || h.IsChroot || h.ForImage {
		return false
	}
	d := h.NewDirs()
	defer d.Close()
	_, err := d.Fd("/run/systemd/system")
	return err == nil
}

// UnitDirs are the directories of system unit files, highest precedence first.
var UnitDirs = []string{
	"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system",
}

// Fstab lists the file systems to mount at boot. systemd generates a unit from each line.
const Fstab = "/etc/fstab"

// HoldsUnits reports whether systemd reads units from p: a unit file, a drop-in, a link, or /etc/fstab.
func HoldsUnits(p string) bool {
	if p == Fstab {
		return true
	}
	return slices.ContainsFunc(UnitDirs, func(dir string) bool { return Beneath(p, dir) })
}

// sharedUserUnitDirs hold units for all users. homeUnitDirs, relative to a home, hold one user's units, including the
// podman files from which systemd generates units.
var (
	sharedUserUnitDirs = []string{"/etc/systemd/user", "/usr/local/lib/systemd/user", "/usr/lib/systemd/user", "/lib/systemd/user"}
	homeUnitDirs       = []string{"/.config/systemd/user", "/.local/share/systemd/user", "/.config/containers/systemd"}
)

// UserUnitDirs lists the unit directories of the user with the given home.
func UserUnitDirs(home string) []string {
	var dirs []string
	for _, dir := range homeUnitDirs {
		dirs = append(dirs, home+dir)
	}
	return append(dirs, sharedUserUnitDirs...)
}

// UserUnitsHome reports whether `systemd --user` reads units or variables from path p. It also returns the home directory
// that contains p, or "" if p applies to all users.
func UserUnitsHome(p string) (home string, reads bool) {
	if before, _, found := strings.Cut(p, "/environment.d/"); found { // a reload reads these variables, too
		if home, isOwn := strings.CutSuffix(before, "/.config"); isOwn {
			return home, true
		}
		return "", slices.Contains([]string{"/etc", "/usr/local/lib", "/usr/lib"}, before)
	}
	if !strings.Contains(p, "/systemd/") {
		return "", false
	}
	for _, dir := range homeUnitDirs {
		if home, _, found := strings.Cut(p, dir+"/"); found {
			return home, true
		}
	}
	return "", slices.ContainsFunc(sharedUserUnitDirs, func(dir string) bool { return Beneath(p, dir) })
}

// IsUnitDir reports whether a directory has unit files, of the system or of users.
func IsUnitDir(dir string) bool {
	return slices.Contains(UnitDirs, dir) || slices.Contains(sharedUserUnitDirs, dir) ||
		slices.ContainsFunc(homeUnitDirs, func(below string) bool { return strings.HasSuffix(dir, below) })
}

// InitName returns the name of process 1, like "systemd". It returns "" if the host is only a directory (--root).
func (h *Host) InitName() string {
	if !h.Booted {
		return ""
	}
	if st, err := os.Stat("/run/systemd/system"); err == nil && st.IsDir() {
		return "systemd"
	}
	name, err := os.ReadFile("/proc/1/comm")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(name))
}

// ServiceOf returns the systemd service named in a process's /proc/PID/cgroup file, or "".
func ServiceOf(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return proc.ServiceIn(string(text))
}
