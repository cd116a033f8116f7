package capture

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// systemd is not reachable in the sandbox, so golem puts its own systemctl shim first in PATH. The shim answers queries
// from a snapshot of the host, records calls that start or stop units, and forwards calls that only change files. The
// real systemctl is left in place, so that a package can replace it.
const (
	shimDir   = "/dev/golem"
	shimBin   = shimDir + "/bin"
	shimPath  = shimBin + "/systemctl"
	unitState = shimDir + "/units"
	callLog   = shimDir + "/calls"
)

// shimLinks lists possible paths for a symlink to golem's fake systemctl; the first free path is used. Changing PATH is not
// enough, because apt and sudo reset it. Their PATH has these directories before /usr/bin.
var shimLinks = []string{"/usr/sbin/systemctl", "/usr/local/sbin/systemctl"}

// shutdownNames lists the programs that shut down or reboot the system. The shim replaces them, too.
var shutdownNames = []string{"reboot", "poweroff", "halt", "shutdown"}

// realSystemctl returns the host's own systemctl below a root; "" for none.
func realSystemctl(root string) string {
	for _, at := range []string{"/usr/bin/systemctl", "/bin/systemctl"} {
		if st, err := os.Lstat(root + at); err == nil && st.Mode().IsRegular() {
			return at
		}
	}
	return ""
}

// placeShim bind-mounts golem's binary into the sandbox's /dev as the systemctl shim, read-only.
func (m *mounter) placeShim() error {
	if realSystemctl(m.all) == "" {
		return nil
	}
	self, err := os.Readlink("/proc/self/exe") // the link itself refers to golem's original mount namespace
	if err != nil {
		return err
	}
	errs := []error{
		os.MkdirAll(m.all+shimBin, 0o755), os.WriteFile(m.all+shimPath, nil, 0o755), os.WriteFile(m.all+callLog, nil, 0o644),
		os.WriteFile(m.all+unitState, host.Encode(m.Systemd), 0o644),
		linux.Mount(self, m.all+shimPath, "", linux.MS_BIND, ""), makeReadOnly(m.all+shimPath, linux.MS_NOSUID),
		os.Chmod(m.all+shimDir, 0o755), os.Chmod(m.all+shimBin, 0o755), // whatever golem's umask
		os.Chmod(m.all+callLog, 0o644), os.Chmod(m.all+unitState, 0o644),
	}
	for _, name := range shutdownNames {
		errs = append(errs, os.Symlink("systemctl", filepath.Join(m.all+shimBin, name)))
	}
	return errors.Join(errs...)
}

// linkShim makes the shim the first systemctl in PATH. It returns the command's environment, and a function that
// removes the shim's link from the overlay.
func linkShim(env []string) (_ []string, unlink func() error) {
	unlink = func() error { return nil }
	if _, err := os.Lstat(shimPath); err != nil {
		return env, unlink
	}
	search := "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	for _, line := range env {
		if value, ok := strings.CutPrefix(line, "PATH="); ok {
			search = value
		}
	}
	env = append(env, "PATH="+shimBin+":"+search, "SYSTEMD_OFFLINE=1")
	for _, at := range shimLinks {
		if os.Symlink(shimPath, at) == nil {
			return env, func() error {
				if target, err := os.Readlink(at); err != nil || target != shimPath {
					return nil //nolint:nilerr // the command has removed or replaced it
				}
				return os.Remove(at)
			}
		}
	}
	return env, unlink
}

// logCall appends a systemctl call to the shim's log.
func logCall(words ...string) error {
	f, err := os.OpenFile(callLog, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return errors.New("Access denied") //nolint:staticcheck // systemd's words to a user who is not root
	}
	_, err = fmt.Fprintln(f, strings.Join(words, " "))
	return errors.Join(err, f.Close())
}

// unitCalls returns the systemctl calls in the shim's log, oldest first.
func unitCalls() []string {
	data, err := os.ReadFile(callLog)
	if err != nil {
		return nil // there is no shim
	}
	return strings.FieldsFunc(string(data), func(r rune) bool { return r == '\n' })
}
