package programs

import (
	"errors"
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/rpm"
)

// On returns the error for a host. If rpm manages that host, the advice names the kind dnf, and Enterprise Linux's package.
func (e *MissingError) On(h *host.Host) *MissingError {
	if len(e.Packages) == 0 || e.isForRPM || !rpm.Manages(h) {
		return e
	}
	own := &MissingError{Program: e.Program, Packages: slices.Concat([]string{rpmNameOf(e.Packages[0])}, e.Packages), Err: e.Err, isForRPM: true}
	if mistake, ok := errors.AsType[*port.AttrError](e.Err); ok { // its text may have the advice for apt
		own.Err = notFound(mistake.Attr, e.Program)
	}
	own.Err = phrases.WrapWithHint(own.Err, own.advice())
	return own
}

// block returns the head of the block that declares the program's package, like `apt "git"`.
func (e *MissingError) block() string {
	if e.isForRPM {
		return fmt.Sprintf("dnf %q", e.Packages[0])
	}
	return fmt.Sprintf("apt %q", e.Packages[0])
}

// rpmNameOf returns Enterprise Linux's name for a package of Debian.
func rpmNameOf(name string) string {
	switch name {
	case "apache2-utils":
		return "httpd-tools"
	case "docker.io":
		return "docker-ce"
	case "docker-compose":
		return "docker-compose-plugin"
	case "glusterfs-client":
		return "glusterfs-fuse"
	case "libpam-systemd":
		return "systemd-pam"
	case "mount":
		return "util-linux"
	case "nfs-common":
		return "nfs-utils"
	case "passwd":
		return "shadow-utils"
	case "postgresql":
		return "postgresql-server"
	case "sqlite3":
		return "sqlite"
	case "sshfs":
		return "fuse-sshfs"
	}
	return name
}
