package effect

import (
	"os"
	"slices"
	"testing"
	"time"

	"golem/reconcilers/system/systemd"
)

func TestAnErrorCountsAsPreexistingOnlyIfLoggedSinceTheServicesPreviousStartOrReload(t *testing.T) {
	job := func(at int64, kind, result string) systemd.LogEntry {
		return systemd.LogEntry{Time: time.UnixMilli(at), JobType: kind, JobResult: result}
	}
	messages := slices.Concat(
		[]systemd.LogEntry{job(1000, "start", "done"), job(9990, "restart", "done"), job(10_000, "start", "done")},
		[]systemd.LogEntry{job(20_000, "reload", ""), job(20_010, "reload", "done")},
		[]systemd.LogEntry{job(30_000, "reload", ""), job(31_000, "", ""), job(35_000, "reload", "done")},
		[]systemd.LogEntry{job(40_000, "reload", ""), job(40_010, "reload", "failed")},
	)
	slices.Reverse(messages)
	for name, c := range map[string]struct {
		at    int64
		verb  string
		isOld bool
	}{
		"at an earlier reload":                  {20_005, reload, false},
		"at an earlier reload, for a restart":   {20_005, restart, false},
		"at the last successful reload":         {30_005, reload, true},
		"just before systemd logged the reload": {29_990, reload, true},
		"at the last start, for a reload":       {10_005, reload, false},
		"at the last start, for a restart":      {9995, restart, true},
		"just before the last stop":             {9900, restart, false},
	} {
		earlier := []logLine{{text: "syntax error in /etc/a.ini:3", logged: time.UnixMilli(c.at)}}
		found := []logLine{{text: "syntax error in /etc/a.ini:7"}}
		left := new(Monitor).withoutOld(found, earlier, baseline{loads: loadsIn(messages), verb: c.verb}, []string{"/etc/a.ini"})
		if isOld := len(left) == 0; isOld != c.isOld {
			t.Errorf("%s: old is %t", name, isOld)
		}
	}
}

func TestTimestampsInALogFileAreTrustedOnlyIfTheLastMatchesItsMtime(t *testing.T) {
	written := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for line, isDated := range map[string]bool{
		"2026-01-02 03:04:05.123 UTC [7] ERROR":  true,
		"2026-01-02 03:04:05,123 ERROR":          true,
		`{"time":"2026-01-02T03:04:05Z"}`:        true,
		"2026/01/02 03:04:05 [emerg]":            true,
		"[02-Jan-2026 03:04:05] ERROR":           true,
		"7:M 02 Jan 2026 03:04:05.123 # error":   true,
		"[Fri Jan 02 03:04:05.123456 2026] oops": true,
		"2026/01/02 01:24:05 in another zone":    false,
		"no time":                                false,
	} {
		name := writeLog(t, line+"\n")
		if err := os.Chtimes(name, written, written); err != nil {
			t.Fatal(err)
		}
		got := readDatedLines(name, maxFileBytes)[0]
		since := func(d time.Duration) bool {
			return baseline{loads: []load{{began: written.Add(d)}}, verb: reload}.includes(got)
		}
		if !since(100*time.Millisecond) || since(2*time.Second) == isDated {
			t.Errorf("%s: dated %v", line, got.logged)
		}
	}
}
