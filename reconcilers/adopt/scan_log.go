package adopt

import (
	"maps"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/system/dpkg"
)

// A dpkgLog holds the times of dpkg's runs, as far back as its log reaches.
type dpkgLog struct {
	// done is the time when each package was last configured.
	done map[string]time.Time
	runs []*dpkgRun // in order
}

// A dpkgRun is one run of dpkg. The log has local times without a zone, so they are parsed as UTC, and later corrected
// by resolveTimeZones.
type dpkgRun struct {
	from, to           time.Time
	unpacked, complete map[string]time.Time // keyed by package
}

// readLog reads dpkg's log.
func (s *scanner) readLog() *dpkgLog {
	l := &dpkgLog{done: map[string]time.Time{}}
	last := "" // the log file of the previous line
	s.logLines(dpkg.LogFile, func(file, line string) {
		if len(line) < len(time.DateTime)+2 {
			return
		}
		at, err := time.Parse(time.DateTime, line[:len(time.DateTime)])
		if err != nil {
			return
		}
		did := strings.Fields(line[len(time.DateTime):])
		if file != last || did[0] == "startup" {
			l.runs = append(l.runs, &dpkgRun{at, at, map[string]time.Time{}, map[string]time.Time{}})
		}
		last = file
		run := l.runs[len(l.runs)-1]
		run.to = at
		if len(did) < 3 || did[0] != "status" {
			return
		}
		switch did[1] {
		case "unpacked":
			run.unpacked[s.resourceOf(did[2])] = at
		case "installed":
			run.complete[s.resourceOf(did[2])] = at
		}
	})
	l.resolveTimeZones(s.listed)
	return l
}

// resolveTimeZones converts the local times in dpkg's log to real times, and fills l.done. It finds the zone of each dpkg run
// by comparing the log with the given mtimes of the packages' .list files. If that fails, it uses the host's current
// zone, unless the nearest run with a known offset contradicts that zone; then it uses that run's offset.
func (l *dpkgLog) resolveTimeZones(listed map[string]time.Time) {
	inOrder := func() { slices.SortStableFunc(l.runs, func(a, b *dpkgRun) int { return a.from.Compare(b.from) }) }
	inOrder()
	shifts := make([]*time.Duration, len(l.runs))
	for i, run := range l.runs {
		shifts[i] = run.shift(listed)
	}
	for i, run := range l.runs {
		shift := localShift(run.from)
		if shifts[i] != nil {
			shift = *shifts[i]
		} else if near := nearest(shifts, i); near >= 0 && localShift(l.runs[near].from) != *shifts[near] {
			shift = *shifts[near]
		}
		run.from, run.to = run.from.Add(shift), run.to.Add(shift)
		for resource, at := range run.complete {
			if at = at.Add(shift); at.After(l.done[resource]) {
				l.done[resource] = at
			}
		}
	}
	inOrder()
}

// localShift returns the duration to add to a local time that was parsed as UTC.
func localShift(wall time.Time) time.Duration {
	local := time.Date(wall.Year(), wall.Month(), wall.Day(), wall.Hour(), wall.Minute(), wall.Second(), 0, time.Local)
	return local.Sub(wall)
}

// shift returns the time zone correction for the logged times of a dpkg run, or nil if it is unknown. It compares each
// package's logged unpack time with the given mtime of its .list file, and picks the most common difference, rounded to
// 15 minutes.
func (r *dpkgRun) shift(listed map[string]time.Time) *time.Duration {
	const quarter, slack, farthest = 15 * time.Minute, 30 * time.Second, 15 * time.Hour
	votes := map[time.Duration]int{}
	for resource, wall := range r.unpacked {
		if at, ok := listed[resource]; ok {
			off := at.Sub(wall)
			if whole := off.Round(quarter); (off-whole).Abs() <= slack && whole.Abs() <= farthest {
				votes[whole]++
			}
		}
	}
	var most *time.Duration
	for _, shift := range slices.Sorted(maps.Keys(votes)) {
		if most == nil || votes[shift] > votes[*most] {
			most = &shift
		}
	}
	return most
}

// nearest returns the index of the non-nil element closest to the given index, or -1. In a tie, the lower index wins.
func nearest(shifts []*time.Duration, to int) int {
	for far := 1; far < len(shifts); far++ {
		for _, at := range []int{to - far, to + far} {
			if at >= 0 && at < len(shifts) && shifts[at] != nil {
				return at
			}
		}
	}
	return -1
}

// ran reports whether dpkg was running in the given second. Files written then are attributed to maintainer scripts.
func (l *dpkgLog) ran(at time.Time) bool {
	at = at.Truncate(time.Second)
	return slices.ContainsFunc(l.runs, func(r *dpkgRun) bool { return !at.Before(r.from) && !at.After(r.to) })
}

// beganOrEnded reports whether dpkg started or finished in the given second, in a run that unpacked one of the given
// packages. It is false if that second is also in the middle of another dpkg run.
func (l *dpkgLog) beganOrEnded(at time.Time, packages map[string]bool) bool {
	at = at.Truncate(time.Second)
	found := false
	for _, r := range l.runs {
		if at.After(r.from) && at.Before(r.to) {
			return false
		}
		if at.Equal(r.from) || at.Equal(r.to) {
			for resource := range r.unpacked {
				found = found || packages[resource]
			}
		}
	}
	return found
}
