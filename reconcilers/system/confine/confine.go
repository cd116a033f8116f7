// Package confine keeps the programs that golem runs in a chroot or an image's build away from the builder (docs/design/images.md).
//
//   - confine.go hides the builder's kernel and /run from a program.
//   - scripts.go keeps the scripts of packages from starting services.
//
// Neither writes into the image, so a crash leaves nothing to clean up.
package confine

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// A Runner runs a command, as Host.Do does.
type Runner func(host.Command) (host.Output, error)

// applies reports whether a host's programs are real, and run on another system's kernel.
func applies(h *host.Host) bool { return h.IsAhead() && h.Exec == nil }

// Run runs a command. On a host that is not booted, the command cannot change the builder's name, kernel or /run.
func Run(h *host.Host, c host.Command, run Runner) (out host.Output, err error) {
	if !applies(h) {
		return run(c)
	}
	linux.OnOwnThread(func() {
		if err = isolateThread(); err != nil {
			err = fmt.Errorf("keep %s away from the running kernel: %w", c.Argv[0], err)
			return
		}
		out, err = run(c)
	})
	return out, err
}

// kernelRights are the capabilities that change modules, the firewall, AppArmor's profiles, the clock and the boot.
var kernelRights = []uintptr{linux.CAP_SYS_MODULE, linux.CAP_NET_ADMIN, linux.CAP_MAC_ADMIN, linux.CAP_SYS_TIME, linux.CAP_SYS_BOOT}

// isolateThread gives the children of this thread a view of the kernel like a container's. Where golem itself is confined, as in
// a Dockerfile, the kernel refuses these calls, and there is nothing to protect.
func isolateThread() error {
	for _, right := range kernelRights {
		if err := unlessRefused(linux.Prctl(linux.PR_CAPBSET_DROP, right, 0, 0, 0)); err != nil {
			return err
		}
	}
	if err := linux.Unshare(linux.CLONE_NEWNS | linux.CLONE_NEWUTS); err != nil {
		return unlessRefused(err)
	}
	return errors.Join(unlessRefused(makeReadOnly("/proc", "/proc/sys")), unlessRefused(makeReadOnly("/sys", "/sys")), unlessRefused(hideRun()))
}

// unlessRefused drops the error of a call that golem may not make, or whose directory is not mounted.
func unlessRefused(err error) error {
	for _, refusal := range []error{unix.EPERM, unix.EACCES, unix.EINVAL, unix.ENOENT} {
		if errors.Is(err, refusal) {
			return nil
		}
	}
	return err
}

// detach keeps new mounts below a mount point from reaching the builder. A chroot's own root need not be a mount point.
func detach(mountPoint string) error {
	return linux.Mount("", mountPoint, "", linux.MS_REC|linux.MS_PRIVATE, "")
}

// makeReadOnly covers a directory, and the mounts below it, with a read-only view.
func makeReadOnly(mountPoint, dir string) error {
	if err := detach(mountPoint); err != nil {
		return err
	}
	if err := linux.Mount(dir, dir, "", linux.MS_BIND, ""); err != nil {
		return err
	}
	return linux.Mount("", dir, "", linux.MS_BIND|linux.MS_REMOUNT|linux.MS_RDONLY|linux.MS_NOSUID|linux.MS_NODEV|linux.MS_NOEXEC, "")
}

// hideRun covers the builder's /run, with its sockets and pid files, by an empty one. It keeps the resolver's file, for which
// most builders mount that directory.
func hideRun() error {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return err
	}
	if err := detach("/run"); err != nil {
		return err
	}
	resolver, _ := filepath.EvalSymlinks("/etc/resolv.conf") // an image need not have one
	servers, _ := os.ReadFile(resolver)
	if err := linux.Mount("tmpfs", "/run", "tmpfs", linux.MS_NOSUID|linux.MS_NODEV, "mode=0755"); err != nil {
		return err
	}
	umask := unix.Umask(0o022) // the thread has its own, since it has its own mounts
	defer unix.Umask(umask)
	if err := errors.Join(os.Mkdir("/run/lock", 0o755), unix.Chmod("/run/lock", 0o1777)); err != nil || !host.Beneath(resolver, "/run") {
		return err
	}
	return errors.Join(os.MkdirAll(path.Dir(resolver), 0o755), os.WriteFile(resolver, servers, 0o644))
}
