package mount

import (
	"context"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/port"
	"golem/state"
)

// AfterReboot is a part of the port.ResourceType. golem writes the line in /etc/fstab before it journals the mount, so the boot
// after a power cut may have mounted the file system. When the line is undone, AfterReboot unmounts it, unless it is in use.
func (mounts) AfterReboot(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	for _, part := range s.Glyphs {
		addsLine := part.New != nil && part.Old == nil && part.New.Kind == file.FstabKind.Name
		if !addsLine || !w.Host.IsUp() {
			continue
		}
		b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, s), 1)
		err := (&mounter{ctx, w, b, realTarget(w, mountArgumentsOf(part.New.Attrs).target), port.Secret(part.New)}).undoBoot(specOf(part.New))
		b.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// undoBoot unmounts the file system of a removed fstab line, and removes the directories that systemd created for it at boot.
func (e *mounter) undoBoot(line spec) error {
	now, err := e.look()
	isMounted := err == nil && now.holds(e.w, e.target, line)
	if !isMounted || isSystems(e.target) {
		return err
	}
	if table, err := port.ReadFile(e.w.Host, host.Fstab); err != nil || optionsAtBoot(e.w, table, e.target) != nil {
		return err
	}
	if by, _, err := users(e.w, e.target, line); err != nil || by != "" {
		return err
	}
	if file, err := fileInMemory(e.w, e.target, line); err != nil || file != "" {
		return err
	}
	if err := e.unmount(line); err != nil {
		return err
	}
	var made []string
	for dir := e.target; bornSinceBoot(e.w.Host, dir); dir = path.Dir(dir) {
		made = append([]string{dir}, made...)
	}
	return e.batch.RemoveMade(made)
}

// bornSinceBoot reports whether a directory is known to be younger than process 1.
func bornSinceBoot(h *host.Host, dir string) bool {
	first, isKnown := proc.ParseStat(port.ReadOrEmpty(h, "/proc/1/stat"))
	var st linux.Statx_t
	var uptime unix.Timespec
	if !isKnown || isSystems(dir) || unix.ClockGettime(linux.CLOCK_BOOTTIME, &uptime) != nil {
		return false
	}
	if linux.Statx(h.Rootfd, "."+dir, unix.AT_SYMLINK_NOFOLLOW, linux.STATX_BTIME, &st) != nil || st.Mask&linux.STATX_BTIME == 0 {
		return false
	}
	started := time.Now().Add(first.StartedAt - time.Duration(uptime.Nano()))
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).After(started)
}
