package mount

import (
	"context"
	"errors"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
	"golem/reconcilers/system/room"
)

// A swapChange applies one change of swap space. The kernel neither resizes nor renames a swap file that is in use, so a
// spare file beside it takes the swapped pages while golem replaces the file (docs/design/kernel.md).
type swapChange struct {
	single.Change[Swap]
	w     *port.World
	batch *replace.Batch
	now   Swap
}

func (s *swapChange) remakesFile() bool { return s.From.Size != s.To.Size && s.now.Size != s.To.Size }

func (s *swapChange) needsSwapoff() bool {
	changesPriority := s.From.Priority != s.To.Priority && s.now.Priority != s.To.Priority
	endsUse := s.remakesFile() || !s.To.Used || changesPriority
	return s.now.Used && endsUse
}

// sparePath is fixed, so that a recovery finds the spare file of a killed run.
func (s *swapChange) sparePath() string {
	dir, name := host.Split(s.Resource)
	return path.Join(dir, replace.TempPrefix+"spare-"+name)
}

// spareSize returns the size of the spare file, or 0 if the change needs none. The file is hardly larger than the smaller of
// the old and the new one, so the disk needs room only for those two.
func (s *swapChange) spareSize() int64 {
	if !s.To.Used {
		return 0
	}
	return min(s.now.Size+2*memoryMargin, s.To.Size)
}

// hasRoomForSpare reports whether the disk can hold the spare file beside both the old file and, later, the new one.
func (s *swapChange) hasRoomForSpare() bool {
	dir := path.Join(s.w.Host.Root, path.Dir(s.Resource))
	return room.MarginFor(dir).Check(dir, s.spareSize()+max(0, s.To.Size-s.now.Size)) == nil
}

// checkMemory returns a *swapoffError if the change would take memory from running processes. planned is the swap space that
// earlier changes of the plan add.
func (s *swapChange) checkMemory(planned int64) error {
	if !s.needsSwapoff() {
		return nil
	}
	real := devices.Resolve(s.w, s.Resource)
	err := checkSwapoff(s.w.Host, real, planned)
	refused, isRefused := errors.AsType[*swapoffError](err)
	if !isRefused {
		return err
	}
	if err := checkSwapoff(s.w.Host, real, planned+s.spareSize()); err != nil || s.hasRoomForSpare() {
		return err
	}
	refused.lacksDisk = true
	return refused
}

// apply runs swapoff, creates or removes the swap file, and runs swapon, each only if needed.
func (s *swapChange) apply(ctx context.Context) error {
	if err := s.batch.ClearStale(s.Resource, replace.TempNameAfter(s.Resource)); err != nil {
		return err
	}
	if s.needsSwapoff() {
		if err := s.useSpare(ctx); err != nil {
			return err
		}
		if err := s.swapoff(ctx, s.Resource); err != nil {
			return err
		}
		s.now.Used = false
	}
	if s.remakesFile() {
		if err := s.remakeFile(ctx); err != nil {
			return err
		}
	}
	if s.To.Used && !s.now.Used {
		if err := s.run(ctx, swapon(s.Change)...); err != nil {
			return err
		}
	}
	return s.removeSpare(ctx)
}

func (s *swapChange) run(ctx context.Context, argv ...string) error {
	_, err := s.w.Host.Change(ctx, s.w.Timeout, argv...)
	return err
}

func (s *swapChange) isSpareUsed() bool {
	_, isUsed := readSwapAreas(s.w.Host)[devices.Resolve(s.w, s.sparePath())]
	return isUsed
}

// useSpare puts a spare file to use, if the disk can hold one.
func (s *swapChange) useSpare(ctx context.Context) error {
	if s.spareSize() == 0 || s.isSpareUsed() {
		return nil
	}
	if err := s.removeSpare(ctx); err != nil || !s.hasRoomForSpare() {
		return err
	}
	err := s.makeFile(ctx, s.sparePath(), s.spareSize())
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EOPNOTSUPP) { // swapoff is refused if the memory is too small as well
		return s.removeSpare(ctx)
	}
	if err != nil {
		return err
	}
	return s.run(ctx, "swapon", s.sparePath())
}

// removeSpare takes the spare file out of use and deletes it, if there is one.
func (s *swapChange) removeSpare(ctx context.Context) error {
	if strings.HasPrefix(s.Resource, "/dev/") {
		return nil
	}
	if s.isSpareUsed() {
		if err := s.swapoff(ctx, s.sparePath()); err != nil {
			return err
		}
	}
	return s.batch.ClearStale(s.Resource, path.Base(s.sparePath()))
}

// swapoff takes swap space out of use, unless its pages would fit nowhere.
func (s *swapChange) swapoff(ctx context.Context, file string) error {
	if err := checkSwapoff(s.w.Host, devices.Resolve(s.w, file), 0); err != nil {
		return err
	}
	err := s.run(ctx, "swapoff", file)
	failed, hasRun := errors.AsType[*host.CommandError](err)
	if hasRun && (failed.Code < 0 || strings.Contains(failed.Message, "Cannot allocate memory")) {
		return &pressureError{err}
	}
	return err
}

// A pressureError is the failure of a swapoff that was killed, or ran out of memory or time.
type pressureError struct{ error }

func (e *pressureError) Unwrap() error { return e.error }

// Retryable returns false: the first attempt has filled the memory, so the second would get a service killed.
func (*pressureError) Retryable() bool { return false }

// Hint suggests how to resolve the error.
func (*pressureError) Hint() string { return "stop a service that holds memory, and apply again" }

// remakeFile removes the old swap file, and then makes the new one, if any.
func (s *swapChange) remakeFile(ctx context.Context) error {
	if _, err := s.batch.MakeAround(s.Resource); err != nil {
		return err
	}
	temp := replace.TempNameAfter(s.Resource)
	if s.now.other != "" { // somebody has put another file there; Put backs it up
		err := s.batch.Put(ctx, s.Resource, temp, func(r *replace.Replacement) {
			if r.From.Type == host.File {
				r.To = host.Nothing()
			}
		})
		if err != nil {
			return err
		}
	}
	if s.now.Size > 0 || s.To.Size == 0 {
		if err := host.Remove(s.batch.Dirs, s.Resource); err != nil || s.To.Size == 0 {
			return err
		}
	}
	dir, name := host.Split(s.Resource)
	if err := s.makeFile(ctx, path.Join(dir, temp), s.To.Size); err != nil {
		return err
	}
	at, err := s.batch.Dirs.Fd(dir)
	if err == nil {
		err = unix.Renameat(at, temp, at, name)
	}
	return host.Wrap(err, "make", s.Resource)
}

// makeFile creates a swap file at a temporary path.
func (s *swapChange) makeFile(ctx context.Context, file string, size int64) error {
	dir, name := host.Split(file)
	at, err := s.batch.Dirs.Fd(dir)
	if err != nil {
		return host.Wrap(err, "open", dir)
	}
	if err := s.w.Host.MayChange("swap file", s.Resource); err != nil {
		return err
	}
	fd, err := unix.Openat(at, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return host.Wrap(err, "make", s.Resource)
	}
	err = errors.Join(noCopyOnWrite(fd), linux.Fallocate(fd, 0, 0, size), unix.Fsync(fd), unix.Close(fd))
	if err == nil {
		err = s.run(ctx, "mkswap", file)
	}
	return host.Wrap(err, "make", s.Resource)
}

// noCopyOnWrite disables copy-on-write and compression for an empty file on btrfs, which requires that of swap files.
func noCopyOnWrite(fd int) error {
	const noCow = 0x00800000 // FS_NOCOW_FL
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil || uint32(st.Type) != linux.BTRFS_SUPER_MAGIC {
		return err
	}
	// Clear the flags first: the file may have inherited compression, which is incompatible with FS_NOCOW_FL.
	return errors.Join(unix.IoctlSetPointerInt(fd, linux.FS_IOC_SETFLAGS, 0), unix.IoctlSetPointerInt(fd, linux.FS_IOC_SETFLAGS, noCow))
}
