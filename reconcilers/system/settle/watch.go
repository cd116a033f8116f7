// Package settle decides whether a server that golem has just started or reloaded can still fail by itself within its
// watch. docs/design/settling.md has the rule and its reasons.
//
//   - watch.go has the rule. A [Watch] judges samples, without I/O or a clock.
//   - sample.go reads a [Sample] from /proc, calls.go a thread's system call, and wakers.go the timers and connections.
//
// Whatever is unknown or unreadable counts against the server, because a wrong "settled" hides a death.
package settle

import (
	"maps"
	"math"
	"path"
	"slices"
	"time"
)

// Forever is the timeout of a wait that has none.
const Forever = time.Duration(math.MaxInt64)

// A Server describes a known program at rest.
type Server struct {
	Program string // a glob for the name of its executable
	// HasWorkers is true if the main process cannot serve alone.
	HasWorkers bool
	// Main and Workers are the waits that the program repeats when it is healthy, and that may end within the watch.
	Main, Workers Wait
	// ReplacesWorkers is true for a program that shows the end of a reload as nginx does, even while it has clients.
	ReplacesWorkers bool
}

// A Wait is a system call in which a thread sleeps. In a Server, a zero Timeout stands for any.
type Wait struct {
	Call    Call
	Timeout time.Duration
}

func (allowed Wait) covers(w Wait) bool {
	return allowed.Call != Unknown && allowed.Call == w.Call && (allowed.Timeout == 0 || allowed.Timeout == w.Timeout)
}

// A Sample has a unit's processes at one moment. The zero value says that golem could not read them.
type Sample struct {
	Processes map[int]Process // by pid
	Threads   map[int]Thread  // by thread id
	// Wakers is read only if all threads sleep. It is nil otherwise, or if a part is unreadable.
	Wakers *Wakers
}

// A Process is one process of a Sample.
type Process struct {
	Program    string // the name of its executable
	IsRetiring bool   // an old worker that accepts no more clients
	HasScripts bool   // it has loaded an interpreter; read only for the main process of a Server that ReplacesWorkers
}

// A Thread is one thread of a Sample.
type Thread struct {
	PID  int
	Wait     // the zero value unless the thread sleeps: a stopped thread still shows its last call
	Runs int // how often it has had the processor
}

// Wakers has the things besides their timeouts that may wake a unit's threads.
type Wakers struct {
	NextTimer time.Duration // until the first timerfd or alarm fires
	HasZombie bool
	Sockets
}

// Sockets sums up the sockets of a unit.
type Sockets struct {
	Listens, HasClients bool
	// HasOutgoing is true if the unit may be waiting for an answer from a program other than systemd and the journal.
	HasOutgoing bool
}

// A Watch follows one unit from a start or reload until it has settled.
type Watch struct {
	Server
	MainPID int
	Before  []int // the unit's processes before the start or reload

	last        Sample
	wasFit      bool
	seenWaiting map[int]bool // the processes that have been seen to wait for clients
}

// Add takes the next sample, and reports whether the unit has settled. horizon is the time from just before the start or
// reload to the end of the full watch, since a wait may have begun that early.
func (w *Watch) Add(s Sample, horizon time.Duration) (hasSettled bool) {
	isFit := w.isWhole(s) && (w.hasNewWorkers(s) || w.isAsleep(s, horizon))
	hasSettled = isFit && w.wasFit && w.isUnchanged(s)
	w.last, w.wasFit = s, isFit
	return hasSettled
}

// isWhole reports whether the main process lives, with its workers and with no other program.
func (w *Watch) isWhole(s Sample) bool {
	for _, p := range s.Processes {
		if isKnown, _ := path.Match(w.Program, p.Program); !isKnown { // a bad glob matches nothing
			return false
		}
	}
	_, hasMain := s.Processes[w.MainPID]
	return hasMain && (!w.HasWorkers || len(s.Processes) > 1)
}

// isUnchanged reports whether no thread has run since the last sample. Workers that have proven themselves may serve clients.
func (w *Watch) isUnchanged(s Sample) bool {
	if w.hasNewWorkers(s) && w.hasNewWorkers(w.last) {
		return slices.Equal(w.newWorkers(s), w.newWorkers(w.last))
	}
	return maps.EqualFunc(s.Threads, w.last.Threads, func(a, b Thread) bool { return a.Runs == b.Runs })
}

// isAsleep reports whether the unit listens, and nothing but a client can wake it within the horizon.
func (w *Watch) isAsleep(s Sample, horizon time.Duration) bool {
	if s.Wakers == nil || !s.Wakers.Listens {
		return false
	}
	for _, t := range s.Threads {
		usual := w.Workers
		if t.PID == w.MainPID {
			usual = w.Main
		}
		sleepsLong := t.Call.showsTimeout() && t.Timeout >= horizon
		if !sleepsLong && !usual.covers(t.Wait) {
			return false
		}
	}
	return s.Wakers.NextTimer >= horizon && !s.Wakers.HasOutgoing && !s.Wakers.HasZombie
}

// hasNewWorkers reports whether the main process waits for signals again, each new worker has been seen to wait for
// clients, and no old worker accepts any. A script's timer could fail later, so scripts void that sign.
func (w *Watch) hasNewWorkers(s Sample) bool {
	if !w.ReplacesWorkers || s.Processes[w.MainPID].HasScripts {
		return false
	}
	if w.seenWaiting == nil {
		w.seenWaiting = map[int]bool{}
	}
	workers := w.newWorkers(s)
	isReady := len(workers) > 0 && s.Threads[w.MainPID].Wait == Wait{Signal, Forever}
	for _, pid := range workers {
		w.seenWaiting[pid] = w.seenWaiting[pid] || s.Threads[pid].Call == Epoll
		isReady = isReady && w.seenWaiting[pid]
	}
	return isReady && !slices.ContainsFunc(w.Before, func(pid int) bool {
		old, exists := s.Processes[pid]
		return exists && pid != w.MainPID && !old.IsRetiring
	})
}

func (w *Watch) newWorkers(s Sample) []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Processes)), func(pid int) bool { return pid == w.MainPID || slices.Contains(w.Before, pid) })
}

// IsHopeless reports whether the latest sample shows that the main process is gone, or is not the known program.
func (w *Watch) IsHopeless() bool {
	if w.last.Processes == nil { // a process may have ended while golem read it
		return false
	}
	isKnown, _ := path.Match(w.Program, w.last.Processes[w.MainPID].Program) // a bad glob matches nothing
	return !isKnown
}
