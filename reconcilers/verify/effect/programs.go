package effect

import (
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/port"
	"golem/state"
)

// A service keeps running its old program after a command, an archive or a file has replaced that program.

// A replacedProgram is an executable or a script that a step has replaced or removed while a service was running it.
type replacedProgram struct {
	Pending
	step *state.Step
}

// addReplacedPrograms records the services whose programs t has just changed.
func (m *Monitor) addReplacedPrograms(t *port.Turn, at time.Duration) {
	c := newChange(t, at)
	var files []string
	switch r := t.Replacement; {
	case c.key.Kind() == "command", c.key.Kind() == "archive":
		files = t.Touches
	case t.Sort == port.PathSort && r != nil && isChangedProgram(r.From, r.To):
		files, c.from = []string{t.Resource}, version(r.From)
	}
	if len(files) == 0 || !m.isLive() {
		return
	}
	for _, s := range m.readers().services {
		for _, process := range processesOf(m.root, s.ID) {
			if c.path = m.replacedProgramOf(process, files); c.path == "" {
				continue
			}
			p := newPending(c, reader{service: s, needs: restart, isCertain: true}, nil)
			p.Loaded, p.IsProgram = c.from, true
			if i := slices.IndexFunc(m.earlier, p.isSameFile); i >= 0 {
				p.Loaded = m.earlier[i].Loaded
			}
			m.programs = append(m.programs, replacedProgram{p, t.Step})
		}
	}
}

func isChangedProgram(from, to host.Node) bool {
	return from.Type == host.File && from.Mode&0o111 != 0 && !from.SameContent(to)
}

// replacedProgramOf returns the one of some changed files that a process runs, or "".
func (m *Monitor) replacedProgramOf(p proc.Process, changed []string) string {
	running, err := os.Stat(p.Path("exe"))
	arguments, name := p.Arguments(), p.Name()
	hasEnded := err != nil || len(arguments) == 0 || name == ""
	if hasEnded || !p.SharesRoot() {
		return ""
	}
	// The link follows the old file to the temporary name that it had last, so the process's own names are tried, too.
	exe := strings.TrimSuffix(p.Link("exe"), " (deleted)")
	for _, base := range []string{path.Base(exe), path.Base(arguments[0]), name} {
		if file := m.root.Real(path.Join(path.Dir(exe), base)); slices.Contains(changed, file) {
			if now, err := os.Stat(m.root.Path(file)); err != nil || !os.SameFile(now, running) {
				return file
			}
		}
	}
	// The kernel names a script's process after the script, and passes its path after the interpreter and at most one option.
	for _, file := range arguments[1:min(len(arguments), 3)] {
		isScript := strings.HasPrefix(path.Base(file), name) && !strings.HasPrefix(path.Base(arguments[0]), name)
		if isScript && path.IsAbs(file) && slices.Contains(changed, m.root.Real(file)) {
			return m.root.Real(file)
		}
	}
	return ""
}

// withPrograms adds the replaced programs to a list of pending files. Of several changes of one program, the last counts.
func (m *Monitor) withPrograms(all []Pending) []Pending {
	for _, p := range m.programs {
		if !m.mayWait(p.Pending) && !m.isOmitted(p.Pending) {
			all = append(slices.DeleteFunc(all, p.isSameFile), p.Pending)
		}
	}
	return all
}
