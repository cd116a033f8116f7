package facts

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/port"
)

// NewKernels returns the versions of the kernels that were installed since the host booted. uptime counts from the
// start of the running kernel, even if the host is a container that started later.
func NewKernels(h *host.Host, uptime time.Duration) ([]string, error) {
	names, err := h.ReadDir("/boot")
	if err != nil || len(names) == 0 {
		return nil, err
	}
	dir, err := h.OpenDir("/boot")
	if err != nil {
		return nil, fmt.Errorf("open /boot: %w", err)
	}
	defer unix.Close(dir)
	now := time.Now()
	booted := now.Add(initStart(h) - uptime)
	var versions []string
	for _, name := range names {
		stem, version, _ := strings.Cut(name, "-")
		if (stem != "vmlinuz" && stem != "vmlinux") || version == "" {
			continue
		}
		var st unix.Stat_t
		if err := unix.Fstatat(dir, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return nil, fmt.Errorf("look at /boot/%s: %w", name, err)
		}
		// Use the ctime, because dpkg keeps the package's mtime. Ignore a future time, which no reboot would clear.
		if installed := time.Unix(0, st.Ctim.Nano()); installed.After(booted) && !installed.After(now) {
			versions = append(versions, version)
		}
	}
	slices.Sort(versions)
	return versions, nil
}

// initStart is the machine's uptime when process 1 started: a container boots later than its kernel.
func initStart(h *host.Host) time.Duration {
	stat, _ := proc.ParseStat(port.ReadOrEmpty(h, "/proc/1/stat")) // a failure gives 0, the kernel's own start
	return stat.StartedAt
}
