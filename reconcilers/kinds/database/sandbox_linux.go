package database

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// isolated starts a command from a thread that has the sandbox's mounts and no network.
func (b *sandbox) isolated(ctx context.Context, cmd host.Command) (out host.Output, err error) {
	onOwnThread(func() {
		if err = b.isolateThread(); err != nil {
			err = isolationError{err}
			return
		}
		cmd.Cage = b
		out, err = b.h.Do(ctx, cmd)
	})
	return out, err
}

// onOwnThread runs a function on an OS thread that is discarded afterwards, so the function may change namespaces. It
// never uses the main thread, because that would affect /proc/self.
func onOwnThread(do func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() {
			defer runtime.UnlockOSThread()
			onOwnThread(do)
			return
		}
		do()
	}()
	<-done
}

func (b *sandbox) isolateThread() error {
	if err := unix.Unshare(unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWIPC); err != nil {
		return fmt.Errorf("create namespaces: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	if err := unix.Mount(b.passwd, "/etc/passwd", "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount %s: %w", b.passwd, err)
	}
	if err := unix.Mount(b.dir, sandboxRoot, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount %s: %w", b.dir, err)
	}
	for _, dir := range b.hidden {
		if dir == sandboxRoot || host.Beneath(dir, sandboxRoot) { // the scratch directory covers it already
			continue
		}
		err := unix.Mount("tmpfs", dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "")
		if err != nil && !errors.Is(err, unix.ENOENT) { // an earlier mount may hide it already
			return fmt.Errorf("hide %s: %w", dir, err)
		}
	}
	return failed(unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), "forbid new privileges")
}

// Enter implements host.Cage. The command is the first process of its namespace, so its children end with it.
func (*sandbox) Enter(cmd *exec.Cmd) (leave func(), err error) {
	cmd.SysProcAttr.Cloneflags, cmd.SysProcAttr.Pdeathsig = unix.CLONE_NEWPID, unix.SIGKILL
	return func() {}, nil
}
