package command

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// canCapture returns an error if golem is known to be unable to mount an overlay of this host.
func canCapture(h *host.Host) error {
	const attr, summary = "capture", "Command cannot be captured"
	if h.UID != 0 {
		return &port.AttrError{Attr: attr, Summary: summary, Err: errors.New("only root can run a command on a copy of the host; run golem with sudo")}
	}
	if !host.MayMount() {
		err := errors.New("golem may not mount here, and so cannot make a copy of the host for the command; " +
			"a container needs CAP_SYS_ADMIN for that")
		return &port.AttrError{Attr: attr, Summary: summary, Err: err}
	}
	known, err := os.ReadFile("/proc/filesystems")
	if err != nil || strings.Contains(string(known), "\toverlay\n") {
		return nil //nolint:nilerr // if overlayfs is missing, the run reports it
	}
	modules, _ := filepath.Glob("/lib/modules/" + kernelRelease() + "/kernel/fs/overlayfs/*") // the pattern is valid
	if len(modules) > 0 {
		return nil
	}
	err = errors.New("this kernel has no overlayfs, which makes a copy of the host for the command; " +
		"without `capture`, the command runs on the host itself")
	return &port.AttrError{Attr: attr, Summary: summary, Err: err}
}

func kernelRelease() string {
	text, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return "*"
	}
	return strings.TrimSpace(string(text))
}
