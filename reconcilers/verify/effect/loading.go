package effect

import (
	"context"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/servers"
)

// `systemctl reload` returns once the server has its signal. The server then works on its own, and nginx tries a taken port
// for 2.5 seconds. So golem lets a server finish before it reads the log, and before it sends the next reload or restart.
// Each line then lies in the watch of the reload that caused it.

const (
	loadingPoll = 10 * time.Millisecond
	// maxLoadingWait limits the wait for a server that is known to be in a reload.
	maxLoadingWait = 30 * time.Second
	// journalDelay is how long journald may take to store a line of a unit's output.
	journalDelay = 20 * time.Millisecond
)

// awaitLoaded waits until a unit has finished its latest reload, which began at the given time if that is not zero. For any server, a
// running thread is a sign of that work, but only within settleTime, since clients keep threads running, too.
func (m *Monitor) awaitLoaded(ctx context.Context, unit string, began time.Time) {
	isRecent := func() bool { return time.Since(began) < settleTime }
	tellsByMask := servers.OfUnit(unit).Load.BlocksHangUp
	if !isRecent() && !tellsByMask {
		return
	}
	for deadline := host.MonotonicNow() + maxLoadingWait; ctx.Err() == nil; time.Sleep(loadingPoll) {
		processes := processesOf(m.root, unit)
		isInReload := tellsByMask && slices.ContainsFunc(processes, holdsHangUp)
		mayBeInReload := isRecent() && slices.ContainsFunc(processes, m.isWorking)
		if !isInReload && !mayBeInReload {
			break
		}
		if host.MonotonicNow() > deadline {
			m.host.Unanswered.AddNote("%s was still busy with a reload after %s, so golem may have missed an error in its log.", unit, maxLoadingWait)
			return
		}
	}
	if isRecent() {
		time.Sleep(journalDelay)
	}
}

// holdsHangUp reports whether a process has SIGHUP blocked, or has not taken one yet.
func holdsHangUp(p proc.Process) bool {
	status := p.Read("status")
	return hasHangUp(status, "SigBlk") || hasHangUp(status, "ShdPnd")
}

// isWorking reports whether a process has a thread that runs or waits for the disk.
func (m *Monitor) isWorking(p proc.Process) bool {
	return slices.ContainsFunc(m.root.Glob("/proc/"+strconv.Itoa(p.PID)+"/task/*"), func(thread string) bool {
		state := statusField(p.Read("task/"+path.Base(thread)+"/status"), "State")
		return strings.HasPrefix(state, "R") || strings.HasPrefix(state, "D")
	})
}

// hasHangUp reports whether a set of signals in the text of /proc/PID/status has SIGHUP.
func hasHangUp(status, set string) bool {
	signals, err := strconv.ParseUint(statusField(status, set), 16, 64)
	return err == nil && signals&(1<<(unix.SIGHUP-1)) != 0 // a process that has ended has no status
}

func statusField(status, name string) string {
	_, rest, _ := strings.Cut(status, "\n"+name+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}
