package effect

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
)

// golem ignores an error that a service already logged before the run, but only if it did so with its latest
// configuration. Otherwise a typo that was fixed long ago would hide the same error today.

// A load is a successful start or reload of a unit.
type load struct {
	began   time.Time
	isStart bool
}

// loadsIn returns the successful starts and reloads in systemd's messages about a unit. Both lists are newest first.
func loadsIn(messages []systemd.LogEntry) (loads []load) {
	const headStart = 500 * time.Millisecond // systemd runs a job's program first, and then logs the job
	for i, last := range messages {
		isLoad := last.JobType == "start" || last.JobType == "reload"
		if !isLoad || last.JobResult != "done" {
			continue
		}
		first := i // a simple service has "Started" without "Starting"
		if gap := slices.IndexFunc(messages[i+1:], func(e systemd.LogEntry) bool { return e.JobType != "" }); gap >= 0 {
			if previous := messages[i+1+gap]; previous.JobType == last.JobType && previous.JobResult == "" {
				first = i + 1 + gap
			}
		}
		began := messages[first].Time.Add(-headStart)
		if first+1 < len(messages) && messages[first+1].Time.After(began) {
			began = messages[first+1].Time
		}
		loads = append(loads, load{began, last.JobType == "start"})
	}
	return loads
}

// A baseline selects the part of a service's log from before this run. An error that appears there is not blamed on
// the run.
type baseline struct {
	loads []load // newest first
	verb  string
	log   servers.Log
}

func (m *Monitor) readBaseline(ctx context.Context, u *watch) baseline {
	// If the query fails, errors are compared with all earlier log lines.
	messages, _ := queryJournal(ctx, m.host, u.unit, "_PID=1", "UNIT="+u.unit, until(m.began), "--reverse", "--lines=1000")
	b := baseline{loads: loadsIn(messages), verb: u.verb, log: servers.OfUnit(u.unit).Log}
	if at := m.recoveredAt[u.unit]; len(b.loads) > 0 && at.After(b.loads[0].began) {
		b.loads[0].began = at // the lines just before are about the change that the recovery has undone
	}
	return b
}

// includes reports whether a log line may date from the unit's previous start or reload, or later. If golem has
// started or restarted the unit, the lines of its previous start count too: some harmless errors appear only at
// startup.
func (b baseline) includes(line logLine) bool {
	if len(b.loads) == 0 || line.logged.IsZero() || !line.logged.Before(b.loads[0].began) {
		return true
	}
	start := slices.IndexFunc(b.loads, func(l load) bool { return l.isStart })
	if b.verb == reload || start <= 0 {
		return false
	}
	return !line.logged.Before(b.loads[start].began) && line.logged.Add(-line.precision).Before(b.loads[start-1].began)
}

// withoutOld drops the errors that the service had already logged before this run. It keeps those caused by a change
// that golem rolled back, or the same bad change would pass at the second attempt. It also keeps the refusal of a whole
// reload, since the change is then not in effect, however often the server has refused before.
func (m *Monitor) withoutOld(found, earlier []logLine, b baseline, changed []string) []logLine {
	isOld := map[string]bool{}
	for _, line := range earlier {
		if b.includes(line) && line.isError(changed) {
			isOld[line.fingerprint()] = true
		}
	}
	return slices.DeleteFunc(found, func(l logLine) bool {
		return isOld[l.fingerprint()] && !slices.Contains(m.UndoneErrors, l.fingerprint()) && !l.isRefusalIn(b.log)
	})
}

// readDatedLines returns the last lines of a log file before an offset, with their times if it can parse them.
func readDatedLines(name string, end int64) []logLine {
	lines := readLogFile(name, end-maxFileBytes, end)
	if zone := timeZoneOf(name); zone != nil {
		for i := range lines {
			lines[i].logged, lines[i].precision = parseTimestamp(lines[i].text, zone)
		}
	}
	return lines
}

// timeZoneOf returns the zone in which a log's last timestamp matches the file's mtime, or nil if neither the local zone
// nor UTC does.
func timeZoneOf(name string) *time.Location {
	info, err := os.Stat(name)
	if err != nil {
		return nil
	}
	for _, line := range slices.Backward(readLogFile(name, info.Size()-maxFileBytes, info.Size())) {
		if !timestamp().MatchString(line.text) {
			continue
		}
		for _, zone := range []*time.Location{time.Local, time.UTC} {
			if at, _ := parseTimestamp(line.text, zone); info.ModTime().Sub(at).Abs() < time.Minute {
				return zone
			}
		}
		break
	}
	return nil
}

// timestamp matches a date and time near the start of a line, in one of timestampLayouts.
var timestamp = pattern.Of(`^.{0,30}?\b((?:\d{4}[-/]\d\d[-/]\d\d|\d\d[- ][A-Z][a-z]{2}[- ]\d{4})[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?|` +
	`[A-Z][a-z]{2} +\d+ \d\d:\d\d:\d\d(?:\.\d+)? \d{4})`)

var timestampLayouts = []string{
	time.DateTime, "2006-01-02T15:04:05", "2006/01/02 15:04:05", "02-Jan-2006 15:04:05", "02 Jan 2006 15:04:05", "Jan _2 15:04:05 2006",
}

// parseTimestamp returns the latest time at which a line may have been logged, or the zero time if the line has none.
func parseTimestamp(line string, zone *time.Location) (latest time.Time, precision time.Duration) {
	match := timestamp().FindStringSubmatch(line)
	if match == nil {
		return time.Time{}, 0
	}
	precision = time.Second
	if strings.ContainsAny(match[1], ".,") {
		precision = time.Millisecond
	}
	for _, layout := range timestampLayouts {
		if at, err := time.ParseInLocation(layout, match[1], zone); err == nil {
			return at.Add(precision), precision
		}
	}
	return time.Time{}, 0
}
