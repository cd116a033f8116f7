package checks

import (
	"context"
	"os"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// BeganDuringBoot reports whether golem's process is older than the end of the boot. A boot does not wait for a unit with
// Type=exec, so it may end before the network is up. In doubt, the result is false.
func BeganDuringBoot(ctx context.Context, h *host.Host) bool {
	if !h.Systemd() || h.Exec != nil {
		return false
	}
	out, err := systemd.Query(ctx, h, "show", "--property=FinishTimestampMonotonic", "--value")
	if err != nil {
		return false
	}
	micros, err := strconv.ParseInt(strings.TrimSpace(string(out.Stdout)), 10, 64)
	began, isKnown := processStart()
	return err == nil && isKnown && began <= time.Duration(micros)*time.Microsecond
}

// processStart returns the time from the kernel's start to that of this process (proc_pid_stat(5)).
func processStart() (_ time.Duration, isKnown bool) {
	const startField, tick = 19, 10 * time.Millisecond // counted from the field after the program's name
	stat, err := os.ReadFile("/proc/self/stat")
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if err != nil || len(fields) <= startField {
		return 0, false
	}
	ticks, err := strconv.ParseInt(fields[startField], 10, 64)
	return time.Duration(ticks) * tick, err == nil
}
