package effect

import (
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
)

// These limits bound each read of a log, however much a server writes.
const (
	journalTimeout = 15 * time.Second
	maxFileBytes   = 256 << 10
	maxLogFiles    = 8
)

// A logLine is one line of a journal or log file.
type logLine struct {
	text string
	raw  string // the bytes in the log, which may not be UTF-8
	// untranslated is the line as the server wrote it, if text is golem's translation into English.
	untranslated string
	isUrgent     bool          // the journal has the line with priority err or higher
	at           time.Duration // by the monotonic clock; 0 in a file
	// logged is the wall-clock time, rounded up by at most precision. It is zero if unknown.
	logged    time.Time
	precision time.Duration
}

// queryJournal returns the entries about a unit that journalctl selects. If journalctl fails or hits a limit, isComplete is false,
// and the report names the unit. After one timeout, golem does not wait for journalctl again.
func queryJournal(ctx context.Context, h *host.Host, unit string, selection ...string) (entries []systemd.LogEntry, isComplete bool) {
	timedOut := host.Remember(&h.Cache, "journalctl's timeout", func() *atomic.Pointer[error] { return new(atomic.Pointer[error]) })
	var err error
	if earlier := timedOut.Load(); earlier != nil {
		err = *earlier
	} else {
		entries, err = systemd.ReadJournal(ctx, h, journalTimeout, selection...)
	}
	if errors.As(err, new(*host.TimeoutError)) {
		timedOut.Store(&err)
	}
	switch {
	case err == nil || ctx.Err() != nil:
	case errors.Is(err, host.ErrTooMuchOutput):
		noteFlood(h, unit)
	default:
		cause, _ := host.Diagnose(err)
		h.Unanswered.AddNote("golem could not read the log of %s, and may have missed an error there: %s.", unit, strings.TrimSuffix(cause, "."))
	}
	return entries, err == nil
}

func noteFlood(h *host.Host, unit string) {
	h.Unanswered.AddNote("golem read only a part of the log of %s, which is too long, and may have missed an error there.", unit)
}

// readJournal is queryJournal for lines of text.
func readJournal(ctx context.Context, h *host.Host, unit string, selection ...string) (lines []logLine, isComplete bool) {
	entries, isComplete := queryJournal(ctx, h, unit, selection...)
	for _, entry := range entries {
		text := strings.ReplaceAll(entry.Text, "\n", " ")
		lines = append(lines, logLine{text: text, raw: entry.Raw, isUrgent: entry.IsUrgent, at: entry.At, logged: entry.Time})
	}
	return lines, isComplete
}

var (
	logName = pattern.Of(`^/var/log/|[._-](log|err)$`)
	// otherLog matches the names of access logs, of binary logs, and of logs that have the lines of all programs.
	otherLog = pattern.Of(`access|request|quer(y|ies)|audit|slow|xfer|bin\.|\.journal|tmp$|^\d+\.log$`)
)

// errorLogs maps the error logs among a unit's open files to their links in /proc. If some logs have "err" in their
// names, all others are taken for access logs.
func errorLogs(unit string, open map[string]string) map[string]string {
	if strings.Contains(unit, "syslog") {
		return nil // a syslog daemon's log files hold the errors of other programs
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(open)), func(file string) bool {
		if !logName().MatchString(file) || otherLog().MatchString(path.Base(file)) {
			return true
		}
		link, err := os.Lstat(open[file])
		return err != nil || link.Mode()&0o200 == 0 // the link's mode shows whether the file is open for writing
	})
	hasErrorName := func(file string) bool { return strings.Contains(path.Base(file), "err") }
	anyHasErrorName, logs := slices.ContainsFunc(names, hasErrorName), map[string]string{}
	slices.SortStableFunc(names, func(a, b string) int { return len(a) - len(b) }) // the main log has the shortest name
	for _, file := range names {
		if len(logs) < maxLogFiles && (hasErrorName(file) || !anyHasErrorName) {
			logs[file] = open[file]
		}
	}
	if file := servers.OfUnit(unit).Log.ClosedFile; file != "" {
		logs[file] = file
	}
	return logs
}

// logSizes returns the sizes of a unit's error logs. If the unit is not running, it guesses the files in /var/log by name.
func logSizes(root rootfs.Root, unit string, open map[string]string) map[string]int64 {
	files, sizes := errorLogs(unit, open), map[string]int64{}
	if len(open) == 0 {
		name, _ := splitUnit(unit)
		name, _, _ = strings.Cut(name, "-")
		files = map[string]string{}
		for _, file := range append(root.Glob("/var/log/"+name+"*"), root.Glob("/var/log/"+name+"*/*")...) {
			files[file] = root.Path(file)
		}
	}
	for file, link := range files {
		if info, err := os.Stat(link); err == nil {
			sizes[file] = info.Size()
		}
	}
	return sizes
}

// readLogFile returns the whole lines between two offsets of a regular file.
func readLogFile(name string, from, to int64) (lines []logLine) {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	from = max(from, 0)
	text, _ := io.ReadAll(io.NewSectionReader(f, from, to-from)) // the lines before an error still count
	for line := range strings.Lines(string(text)) {
		if line, isWhole := strings.CutSuffix(line, "\n"); isWhole {
			lines = append(lines, logLine{text: systemd.PlainText(line), raw: line})
		}
	}
	return lines
}
