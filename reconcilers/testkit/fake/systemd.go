// Package fake simulates a host's programs for tests: apt, dpkg, systemd, the account tools, podman, docker and others.
// The fakes keep state, and respond to golem's commands like the real programs. Tests can make them fail, report a false
// success, or die halfway. The package imports no other part of golem.
package fake

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"
)

// An Answer is a program's output and exit code.
type Answer struct {
	Out, Err string
	Code     int
}

// Systemd simulates systemctl and journalctl on a file tree, with real unit files and symlinks. The units' runtime state
// can be kept in a file, so that it survives a killed test process.
//
// A unit's ExecStart selects its behaviour:
//
//	/fake/run    runs until it is stopped; so does everything not named here
//	/fake/fail   fails at once
//	/fake/dies   runs for a second, then fails; /fake/dies-after-N runs for N milliseconds
//	/fake/ends   runs for half a second, then exits with 0
//	/fake/hangs  never becomes ready
//	/fake/slow   becomes ready after three seconds
//	/fake/waits  is started after eight seconds, since it waits for another unit; systemctl gives up
//	/fake/stuck  runs, and fails when it is stopped
//	/fake/reads  reads the directory in its argument at each start and reload; see Load
//	/fake/accepts  serves the listeners of its sockets, and fails without any; see Listening
//
// With ExecReload=/fake/fail a reload fails, and with /fake/dies the unit fails soon after it.
type Systemd struct {
	Root  string // the file tree
	State string // the file for the runtime state; "" keeps it in memory
	Home  string // the home directory, to simulate "systemctl --user" for the test's user; "" for the system instance
	// Deaf are the systemctl verbs that report success but do nothing.
	Deaf []string
	// Drops is, by verb, the number of calls that fail with a lost connection before one succeeds.
	Drops map[string]int
	// Taken are the addresses that other programs listen on.
	Taken []string
	// BootTime, if set, enables the links in /run/systemd/units, and is the base of their timestamps. Tests that compare
	// whole trees leave it unset.
	BootTime time.Time

	held *memory // the runtime state, if State is ""
}

// A memory is systemd's runtime state.
type memory struct {
	Now   int64 // microseconds since boot
	Lives map[string]*life
	// Busy are sockets that clients keep connecting to.
	Busy []string
	Logs map[string][]string
	// Calls counts the systemctl calls by verb and unit, like "reload x.service".
	Calls map[string]int
	Pids  int
	Loads map[string][]Load
	// IsStopped marks the units whose last job was a stop.
	IsStopped map[string]bool

	dontBlock bool // the current command has --no-block
}

// A life is the runtime state of a loaded unit.
type life struct {
	Text                   string // the unit file and drop-ins, as last loaded
	Active, Sub, Result    string
	Code, Status, Restarts int
	PID                    int
	Entered                int64
	Ends                   int64 // the time at which the program will exit by itself; 0 for never
	Limit                  bool  // the unit has hit its start limit
	Gone                   bool  // the unit file was missing at the last daemon-reload
	Job                    int   // the id of the queued job; 0 for none
	Exited                 int64 // the time at which the program exited by itself; 0 for never
	Skipped                bool  // the unit's start condition was not met
	ReloadFailed           bool
	EndsWell               bool     // the program's configuration makes it exit with 0
	Listeners              []string // the addresses that a socket has open, or that a service has got from its sockets
}

func (l *life) up() bool { return l != nil && (l.Active == "active" || l.Active == "reloading") }

// Boot creates /run/systemd/system, so that the tree looks booted with systemd.
func (s *Systemd) Boot() error {
	return os.MkdirAll(s.Root+"/run/systemd/system", 0o755)
}

// Write puts a unit file (or a drop-in) into the tree, as a package does.
func (s *Systemd) Write(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(s.Root+path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(s.Root+path, []byte(text), 0o644)
}

// Run simulates a command. It returns false unless the program is systemctl or journalctl.
func (s *Systemd) Run(argv ...string) (Answer, bool) {
	switch filepath.Base(argv[0]) {
	case "systemctl":
		return s.with(func(m *memory) Answer {
			answer := s.systemctl(m, argv[1:])
			if err := s.writeInvocationLinks(m); err != nil {
				return answerOf(err)
			}
			return answer
		}), true
	case "journalctl":
		return s.with(func(m *memory) Answer { return m.journal(argv[1:]) }), true
	}
	return Answer{}, false
}

// Sleep advances the simulated clock.
func (s *Systemd) Sleep(d time.Duration) {
	s.with(func(m *memory) Answer { m.Now += d.Microseconds(); return Answer{} })
}

// Connect simulates a client that keeps connecting to a socket unit, and so activates its service.
func (s *Systemd) Connect(socket string) {
	s.with(func(m *memory) Answer { m.Busy = append(m.Busy, socket); return Answer{} })
}

// Called returns how often systemctl was called with a verb and a unit, like Called("reload", "x.service").
func (s *Systemd) Called(verb, name string) int {
	n := 0
	s.with(func(m *memory) Answer { n = m.Calls[verb+" "+name]; return Answer{} })
	return n
}

// Active returns a unit's ActiveState: active, inactive, failed or activating.
func (s *Systemd) Active(name string) string {
	state := "inactive"
	s.with(func(m *memory) Answer {
		if l := m.Lives[s.find(name).id]; l != nil {
			state = l.Active
		}
		return Answer{}
	})
	return state
}

// Print returns a fingerprint: every unit that is not inactive, and every path in the directories where units are
// enabled and masked.
func (s *Systemd) Print() string {
	var lines []string
	s.with(func(m *memory) Answer {
		for name, l := range m.Lives {
			if l.Active != "inactive" {
				lines = append(lines, fmt.Sprintf("unit %s %s %s", name, l.Active, l.Sub))
			}
		}
		return Answer{}
	})
	for _, dir := range s.dirs()[:2] {
		_ = filepath.WalkDir(s.Root+dir, func(p string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			line := fmt.Sprintf("%s %s", e.Type(), strings.TrimPrefix(p, s.Root))
			if target, err := os.Readlink(p); err == nil {
				line += " -> " + target
			}
			lines = append(lines, line)
			return nil
		})
	}
	sort.Strings(lines)
	return strings.Join(lines, "\n")
}

// with loads the runtime state, calls do, and saves the state.
func (s *Systemd) with(do func(*memory) Answer) Answer {
	m := &memory{Lives: map[string]*life{}, Logs: map[string][]string{}, Calls: map[string]int{}, Now: 5_000_000, Pids: 100}
	m.Loads, m.IsStopped = map[string][]Load{}, map[string]bool{}
	if s.State == "" {
		s.held = cmp.Or(s.held, m)
		s.tick(s.held)
		defer s.tick(s.held)
		return do(s.held)
	}
	data, err := os.ReadFile(s.State)
	if err == nil {
		err = json.Unmarshal(data, m)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return answerOf(err)
	}
	s.tick(m)
	a := do(m)
	s.tick(m)
	if err := saveJSON(s.State, m); err != nil {
		return answerOf(err)
	}
	return a
}

// tick processes the events up to the current time: programs exit, and busy sockets start their services.
func (s *Systemd) tick(m *memory) {
	for again := true; again; {
		again = false
		for name, l := range m.Lives {
			if l.Ends != 0 && l.Ends <= m.Now {
				s.ended(m, name, l)
				again = l.Ends != 0 && l.Ends <= m.Now || again
			}
		}
	}
	for _, socket := range m.Busy {
		if m.Lives[socket].up() {
			s.start(m, s.triggers(m, socket))
		}
	}
}

// ended handles a unit's timed event: a delayed start completes, the unit restarts, or its program exits.
func (s *Systemd) ended(m *memory, name string, l *life) {
	u := parse(l.Text)
	at := l.Ends
	l.Ends, l.PID, l.Exited = 0, 0, at
	if l.Job != 0 || l.Sub == "start" {
		l.Active, l.Sub, l.Entered, l.Job = "active", "running", at, 0
		return
	}
	if l.Sub == "auto-restart" {
		l.Restarts++
		l.Active, l.Sub, l.Entered = "active", "running", at
		l.Ends = at + lifetime(u)
		return
	}
	well := l.EndsWell || strings.HasPrefix(u.one("Service", "ExecStart"), "/fake/ends")
	m.logExit(name, well)
	l.Code, l.Status, l.Result = 1, 0, "success"
	l.Active, l.Sub = "inactive", "dead"
	if !well {
		m.log(name, "fake: the program broke down")
		l.Status, l.Result = 1, "exit-code"
		l.Active, l.Sub = "failed", "failed"
	}
	restart := u.one("Service", "Restart")
	switch {
	case restart == "always" || restart == "on-failure" && !well:
		l.Active, l.Sub, l.Ends = "activating", "auto-restart", at+100_000
		if l.Restarts >= 5 {
			l.Active, l.Sub, l.Result, l.Ends, l.Limit = "failed", "failed", "start-limit-hit", 0, true
		}
	case u.one("Service", "RemainAfterExit") == "yes" && well:
		l.Active, l.Sub = "active", "exited"
	}
	if !l.up() && l.Active != "activating" {
		s.withdraw(m, name)
	}
}

func (m *memory) log(name, line string) { m.Logs[name] = append(m.Logs[name], line) }

// journal answers journalctl.
func (m *memory) journal(args []string) Answer {
	name, most := "", 10
	for _, arg := range args {
		if strings.HasPrefix(arg, exitLogPrefix) {
			name = arg
		}
		if n, ok := strings.CutPrefix(arg, "--unit="); ok {
			name = n
		}
		if n, ok := strings.CutPrefix(arg, "--lines="); ok {
			if _, err := fmt.Sscan(n, &most); err != nil {
				return answerOf(err)
			}
		}
	}
	if unit, isOfSystemd := strings.CutPrefix(name, exitLogPrefix); isOfSystemd && m.IsStopped[unit] && slices.Contains(args, "--output=json") {
		return Answer{Out: `{"MESSAGE":"Stopped ` + unit + `.","JOB_TYPE":"stop","JOB_RESULT":"done"}` + "\n"}
	}
	lines := m.Logs[name]
	lines = slices.Clone(lines[max(0, len(lines)-most):])
	if slices.Contains(args, "--reverse") {
		slices.Reverse(lines)
	}
	if slices.Contains(args, "--output=json") {
		for i, line := range lines {
			lines[i] = fmt.Sprintf(`{"MESSAGE":%q}`, line)
		}
	}
	return Answer{Out: joinLines(lines)}
}
