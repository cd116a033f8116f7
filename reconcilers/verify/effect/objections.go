package effect

import (
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/servers"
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

// noteObjection keeps a reloaded unit's files pending, if the unit has logged that it refuses the reload, or that the files
// need a restart. A refusal counts here even if it fails no leaf, as in a rollback.
func (m *Monitor) noteObjection(u *watch, lines []logLine) {
	lines = lines[:min(len(lines), maxExaminedLines)]
	log := servers.OfUnit(u.unit).Log
	refusal := slices.IndexFunc(lines, func(l logLine) bool { return l.isRefusalIn(log) && !u.hasBoundSince(m.root, l) })
	requests := slices.DeleteFunc(slices.Clone(lines), func(l logLine) bool { return !l.asksForRestart() })
	for _, p := range u.files {
		request := slices.IndexFunc(requests, p.verdict.isAboutChange) // a server repeats its request for an earlier change at each reload
		switch {
		case refusal >= 0:
			p = p.withObstacle("It refused the reload, and logged: " + strings.TrimSuffix(m.redact(u.unit, lines[refusal], u.keys()), "."))
		case request >= 0:
			p = p.withObstacle("")
			p.Needs, p.Objection = restart, m.redact(u.unit, requests[request], u.keys())
		default:
			continue
		}
		m.skipped = slices.Insert(m.skipped, 0, p) // the server's own words come before the guess from unopened files
	}
}

// noteUnopened keeps the files pending that a unit's reload did not open, or could not.
func (m *Monitor) noteUnopened(u *watch) {
	openedNone := u.opens.sawNone() && host.MonotonicNow()-u.at >= settleTime
	for _, p := range u.files {
		user := whoCannotRead(m.host, u.unit, p.Path)
		switch {
		case user != "" && (openedNone || len(m.readers().namedAt(u.unit, p.Path)) > 0):
			p = p.withObstacle("It runs as the user " + user + ", who cannot read that file")
			p.isUnreadable = true
		case openedNone:
			p = p.withObstacle("")
			p.Needs, p.ReloadSkipped = restart, true
		default:
			continue
		}
		m.skipped = append(m.skipped, p)
	}
}

// withObstacle returns p with the result of the latest reload in place of an earlier one. Only a later reload or restart
// then loads the file.
func (p Pending) withObstacle(obstacle string) Pending {
	p.At, p.Obstacle, p.Objection, p.ReloadSkipped = host.MonotonicNow(), obstacle, "", false
	return p
}
