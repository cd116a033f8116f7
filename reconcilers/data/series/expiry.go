package series

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/internal/pattern"
)

// grace is the time after a take-over in which no snapshot of the old server expires.
const grace = 30 * 24 * time.Hour

// Rules say which snapshots stay, as restic's --keep options do. The zero value keeps all.
type Rules struct {
	counts map[string]int // by the names in periods
	within map[string]int // by unit: y, m, d or h
}

// periods maps each rule to a function that names a snapshot's period. The rule keeps the newest snapshot of each period.
var periods = map[string]func(Snapshot) string{
	"last":    Snapshot.SerialTag,
	"hourly":  func(s Snapshot) string { return s.Time.Format("2006-01-02 15") },
	"daily":   func(s Snapshot) string { return s.Time.Format("2006-01-02") },
	"weekly":  func(s Snapshot) string { return fmt.Sprint(s.Time.ISOWeek()) },
	"monthly": func(s Snapshot) string { return s.Time.Format("2006-01") },
	"yearly":  func(s Snapshot) string { return s.Time.Format("2006") },
}

var durationPart = pattern.Of(`([0-9]{1,6})([ymdh])`)

// ParseRules reads options like "--keep-daily=14" and "--keep-within=1m7d".
func ParseRules(options []string) (Rules, error) {
	r := Rules{counts: map[string]int{}, within: map[string]int{}}
	for _, option := range options {
		name, value, _ := strings.Cut(strings.TrimPrefix(option, "--keep-"), "=")
		if name == "within" && durationPart().ReplaceAllString(value, "") == "" {
			for _, part := range durationPart().FindAllStringSubmatch(value, -1) {
				r.within[part[2]], _ = strconv.Atoi(part[1]) // the pattern allows only a few digits
			}
			continue
		}
		count, err := strconv.Atoi(value)
		if err != nil || periods[name] == nil || count < 1 {
			return Rules{}, fmt.Errorf("read the rule %q: golem does not know it", option)
		}
		r.counts[name] = count
	}
	return r, nil
}

// Expiring returns the snapshots that a host may delete. The newest whole snapshot has a good copy of every item, so only
// older ones expire. Whole and partial snapshots are counted apart: a partial one never displaces a whole one.
// A snapshot with KeepTag never expires.
func (r Rules) Expiring(l List, w Writer, now time.Time) List {
	if len(r.counts)+len(r.within) == 0 || w.Judge(l) != MayWrite {
		return nil
	}
	own := l.OfSeries(w.Series).Where(func(s Snapshot) bool { return s.Epoch == w.Epoch || now.Sub(w.Since) >= grace })
	latest, found := own.Find(Latest)
	if !found || !slices.Contains(w.Marks, latest.Mark) {
		return nil
	}
	surplus := slices.Concat(
		r.surplus(own.Where(func(s Snapshot) bool { return s.IsWhole }), now),
		r.surplus(own.Where(func(s Snapshot) bool { return !s.IsWhole }), now),
	)
	return Sorted(surplus).Where(func(s Snapshot) bool { return compare(s, latest) < 0 && !s.IsKept })
}

// surplus returns the snapshots that no rule keeps.
func (r Rules) surplus(l List, now time.Time) List {
	kept := map[string]bool{}
	for name, count := range r.counts {
		seen := map[string]bool{}
		for _, s := range slices.Backward(l) {
			if period := periods[name](s); !seen[period] && len(seen) < count {
				seen[period], kept[s.ID] = true, true
			}
		}
	}
	end := l.Newest().Time
	if end.After(now) {
		end = now
	}
	start := end.AddDate(-r.within["y"], -r.within["m"], -r.within["d"]).Add(-time.Duration(r.within["h"]) * time.Hour)
	return l.Where(func(s Snapshot) bool {
		isRecent := len(r.within) > 0 && s.Time.After(start)
		return !kept[s.ID] && !isRecent
	})
}
