package effect

import (
	"slices"
	"strings"

	"golem/scrolls/pattern"
)

// These patterns see a log line in lower case, and without its paths.
var (
	// asksForRestart matches a server's notice that a reload cannot apply a change.
	asksForRestart = pattern.Of(`\bto change \S+, stop and start\b|\bcannot be changed without (a )?restart|` +
		`\b(requires?|needs?) an? (\w+ )?restart\b|\brestart (is )?(required|needed)\b`)
	// failedReload matches an error which says that a reload did not load the configuration.
	failedReload = pattern.Of(`\b(error|failed|unable|cannot|could not|couldn't) (to |while |when )?(re)?load(ing)? (the )?(new )?config|` +
		`\bconfig\w* reload (has )?failed\b`)
)

// asksForRestart reports whether the line says that a change takes effect only after a restart.
func (l logLine) asksForRestart() bool {
	return strings.Contains(strings.ToLower(l.text), "start") && asksForRestart().MatchString(l.words()) && !l.isAboutRequest(false)
}

// rejectsReload reports whether an error says that a reload failed, without naming any file in /etc.
func (l logLine) rejectsReload() bool {
	words := l.words()
	isHarmless := l.hasLowLevel() || tolerated().MatchString(words)
	return failedReload().MatchString(words) && !isHarmless && !strings.Contains(l.text, "/etc/")
}

// noteRestartRequest keeps a reloaded unit's files pending, if the unit has logged that they need a restart.
func (m *Monitor) noteRestartRequest(u *watch, lines []logLine) {
	i := slices.IndexFunc(lines[:min(len(lines), maxExaminedLines)], logLine.asksForRestart)
	if i < 0 {
		return
	}
	for _, p := range u.files {
		p.At, p.Objection = monotonicNow(), m.redact(u.unit, lines[i], u.keys())
		m.skipped = slices.Insert(m.skipped, 0, p) // the server's own words come before the guess from unopened files
	}
}
