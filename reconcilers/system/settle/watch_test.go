package settle

import (
	"testing"
	"time"
)

const (
	horizon                       = 3100 * time.Millisecond
	mainPID, oldWorker, newWorker = 10, 11, 12
)

// atRest returns a sample of a server whose main process waits for signals, and whose one new worker for clients.
func atRest(changes ...func(*Sample)) Sample {
	s := Sample{
		Processes: map[int]Process{mainPID: {Program: "web8.2"}, newWorker: {Program: "web8.2"}},
		Threads:   map[int]Thread{mainPID: {mainPID, Wait{Signal, Forever}, 5}, newWorker: {newWorker, Wait{Epoll, Forever}, 2}},
		Wakers:    &Wakers{NextTimer: Forever, Sockets: Sockets{Listens: true, HasClients: true}},
	}
	for _, change := range changes {
		change(&s)
	}
	return s
}

func waits(pid int, w Wait) func(*Sample) {
	return func(s *Sample) { s.Threads[pid] = Thread{pid, w, 2} }
}

func settles(server Server, samples ...Sample) (hasSettled bool) {
	server.Program, server.HasWorkers = "web*", true
	w := Watch{Server: server, MainPID: mainPID, Before: []int{mainPID, oldWorker}}
	for _, s := range samples {
		hasSettled = w.Add(s, horizon)
	}
	return hasSettled
}

func TestAServerSettlesInTwoEqualSamples(t *testing.T) {
	hasRun := atRest(func(s *Sample) { s.Threads[newWorker] = Thread{newWorker, Wait{Epoll, Forever}, 3} })
	if !settles(Server{}, atRest(), atRest()) || !settles(Server{}, atRest(), hasRun, hasRun) {
		t.Error("a server at rest does not settle")
	}
	if settles(Server{}, atRest()) || settles(Server{}, atRest(), hasRun) || settles(Server{}, atRest(), Sample{}, atRest()) {
		t.Error("a server settles without two equal samples in a row")
	}
}

func TestADoubtInEitherSampleKeepsTheWatch(t *testing.T) {
	doubtful := atRest(func(s *Sample) { s.Wakers.HasOutgoing = true }) // no thread has run
	if settles(Server{}, doubtful, atRest()) || settles(Server{}, atRest(), doubtful) {
		t.Error("one good sample settles a server")
	}
}

func TestAnyDoubtKeepsTheWatch(t *testing.T) {
	for name, doubt := range map[string]func(*Sample){
		"nothing is readable":                 func(s *Sample) { *s = Sample{} },
		"the timers are unreadable":           func(s *Sample) { s.Wakers = nil },
		"the main process is gone":            func(s *Sample) { delete(s.Processes, mainPID); s.Processes[13] = s.Processes[newWorker] },
		"it has no worker":                    func(s *Sample) { delete(s.Processes, newWorker); delete(s.Threads, newWorker) },
		"another program runs":                func(s *Sample) { s.Processes[newWorker] = Process{Program: "sh"} },
		"a thread runs or is stopped":         waits(newWorker, Wait{}),
		"a wait began before the watch":       waits(newWorker, Wait{Sleep, 3 * time.Second}),
		"a read may have a hidden timeout":    waits(newWorker, Wait{Read, Forever}),
		"and so may an accept":                waits(newWorker, Wait{Accept, Forever}),
		"a timer is due":                      func(s *Sample) { s.Wakers.NextTimer = 2 * time.Second },
		"a child is a zombie":                 func(s *Sample) { s.Wakers.HasZombie = true },
		"it waits for another program":        func(s *Sample) { s.Wakers.HasOutgoing = true },
		"it only sleeps, and does not listen": func(s *Sample) { s.Wakers.Listens = false },
	} {
		if settles(Server{}, atRest(doubt), atRest(doubt)) {
			t.Errorf("a server settles although %s", name)
		}
	}
}

func TestARowAllowsOnlyItsOwnShortWaits(t *testing.T) {
	server := Server{Main: Wait{Call: Select}, Workers: Wait{Epoll, 200 * time.Millisecond}}
	for _, c := range []struct {
		pid  int
		wait Wait
		want bool
	}{
		{mainPID, Wait{Select, time.Second}, true},
		{newWorker, Wait{Select, time.Second}, false},
		{newWorker, Wait{Epoll, 200 * time.Millisecond}, true},
		{newWorker, Wait{Epoll, time.Second}, false},
		{mainPID, Wait{Epoll, 200 * time.Millisecond}, false},
	} {
		if s := atRest(waits(c.pid, c.wait)); settles(server, s, s) != c.want {
			t.Errorf("with %d in %v, want settled = %t", c.pid, c.wait, c.want)
		}
	}
}

func TestNewWorkersSettleUnderTraffic(t *testing.T) {
	busy := func(s *Sample) { s.Wakers = nil }
	working := waits(newWorker, Wait{})
	old := func(p Process) func(*Sample) { return func(s *Sample) { s.Processes[oldWorker] = p } }
	for name, c := range map[string]struct {
		change func(*Sample)
		want   bool
	}{
		"an old worker finishes its requests": {old(Process{Program: "web", IsRetiring: true}), true},
		"an old worker still accepts":         {old(Process{Program: "web"}), false},
		"the worker never waited":             {working, false},
		"the master tries a port again":       {waits(mainPID, Wait{Sleep, 500 * time.Millisecond}), false},
		"the master is stopped":               {waits(mainPID, Wait{}), false},
		"it runs scripts":                     {func(s *Sample) { s.Processes[mainPID] = Process{Program: "web", HasScripts: true} }, false},
	} {
		if settles(Server{ReplacesWorkers: true}, atRest(busy, c.change), atRest(busy, working, c.change)) != c.want {
			t.Errorf("%s: want settled = %t", name, c.want)
		}
	}
	respawned := atRest(busy, waits(13, Wait{Epoll, Forever}), func(s *Sample) { s.Processes[13] = s.Processes[newWorker]; delete(s.Processes, newWorker) })
	if settles(Server{ReplacesWorkers: true}, atRest(busy), respawned) || settles(Server{}, atRest(busy), atRest(busy)) {
		t.Error("a worker that was replaced again, or that of another server, counts as proven")
	}
}

func TestSamplingIsHopelessWithoutTheKnownMainProcess(t *testing.T) {
	for name, c := range map[string]struct {
		sample Sample
		want   bool
	}{
		"at rest":    {atRest(), false},
		"unreadable": {Sample{}, false},
		"dead":       {Sample{Processes: map[int]Process{}}, true},
		"wrapped":    {atRest(func(s *Sample) { s.Processes[mainPID] = Process{Program: "timeout"} }), true},
	} {
		w := Watch{Server: Server{Program: "web*"}, MainPID: mainPID}
		if w.Add(c.sample, horizon); w.IsHopeless() != c.want {
			t.Errorf("%s: want hopeless = %t", name, c.want)
		}
	}
}
