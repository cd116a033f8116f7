package effect

import (
	"cmp"
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/configtest"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// A watch tracks one service's logs and opened files, from golem's latest start or reload of it until CheckUnits.
type watch struct {
	action
	wasRunning bool
	logSizes   map[string]int64 // the size of each log file just before the start or reload
	files      []Pending        // the files that a reload should open
	language   language         // of the server's log; set by newLines
	opens      *openDetector    // detects that the files are opened; nil if there are none, or inotify is unavailable
	settling   *settling        // nil if the watch runs in full
}

// pathsToOpen returns the files of which a working reload opens at least one; nil if golem cannot expect that.
func (u *watch) pathsToOpen() (paths []string) {
	for _, p := range u.files {
		if name, _ := splitUnit(u.unit); name == "postfix" && isCertificate(p.Path) { // it opens them for the next client
			return nil
		}
		paths = append(paths, p.Path)
	}
	return paths
}

func (u *watch) keys() (keys []scrolls.Key) {
	for _, p := range u.files {
		keys = append(keys, p.Key)
	}
	return keys
}

// maxExaminedLines limits the work for a unit that floods its log.
const maxExaminedLines = 2000

// newLines returns what a unit has logged since golem started or reloaded it. logs is the result of errorLogs.
func (m *Monitor) newLines(ctx context.Context, u *watch, logs map[string]string) (lines []logLine, isComplete bool) {
	lines, isComplete = readJournal(ctx, m.host, u.unit, "_SYSTEMD_UNIT="+u.unit, systemd.Since(wallTime(u.at)))
	for file, link := range logs {
		if size, isKnown := u.logSizes[file]; isKnown || isCreatedAfter(link, wallTime(u.at)) {
			added := readLogFile(link, size, size+maxFileBytes)
			if log := servers.OfUnit(u.unit).Log; file == log.ClosedFile {
				added = slices.DeleteFunc(added, func(l logLine) bool { return !l.isRefusalIn(log) })
			}
			lines = append(lines, added...)
			if info, err := os.Stat(link); err == nil && info.Size() > size+maxFileBytes {
				noteFlood(m.host, u.unit)
				isComplete = false
			}
		}
	}
	if len(lines) > 0 {
		u.language = languageOf(ctx, m.host, u.unit)
	}
	return u.language.toEnglish(ctx, m.host, u.unit, lines), isComplete
}

// newErrors returns the distinct errors among a unit's new lines, except those it also logged before the run. The second
// result selects the older log lines that were compared.
func (m *Monitor) newErrors(ctx context.Context, u *watch, lines []logLine, logs map[string]string, changed []string) (found []logLine, b baseline) {
	const maxDistinct = 50
	seen := map[string]bool{}
	for i, line := range lines {
		hasRoom := i < maxExaminedLines && len(found) < maxDistinct
		isExamined := hasRoom || (len(found) < 2*maxDistinct && line.namedFile(changed) != "")
		if isExamined && line.isError(changed) && !seen[line.fingerprint()] {
			found, seen[line.fingerprint()] = append(found, line), true
		}
	}
	if len(found) == 0 {
		return nil, b
	}
	old, _ := m.journalBeforeRun(ctx, u.unit) // if this fails, an old error is merely reported as new
	for file, link := range logs {
		old = append(old, readDatedLines(link, m.firstLogSizes[file])...)
		if rotated, err := os.Lstat(m.root.Path(file + ".1")); err == nil && rotated.Mode().IsRegular() {
			old = append(old, readDatedLines(m.root.Path(file+".1"), rotated.Size())...)
		}
	}
	b = m.readBaseline(ctx, u)
	return m.withoutOld(found, u.language.toEnglish(ctx, m.host, u.unit, old), b, changed), b
}

func (m *Monitor) journalBeforeRun(ctx context.Context, unit string, more ...string) ([]logLine, bool) {
	return readJournal(ctx, m.host, unit, append(more, "_SYSTEMD_UNIT="+unit, until(m.began), "--reverse", "--lines=1000")...)
}

func until(at time.Duration) string {
	return strings.Replace(systemd.Since(wallTime(at)), "since", "until", 1)
}

// hasLogOfLastLoad reports whether the journal reaches back to the unit's previous start or reload. If not, an error
// may be an old one.
func (m *Monitor) hasLogOfLastLoad(ctx context.Context, u *watch) bool {
	lines, _ := readJournal(ctx, m.host, u.unit, "_PID=1", "UNIT="+u.unit, until(u.at), "--reverse", "--lines=1") // a failed query counts as no log
	return !u.wasRunning || len(lines) > 0
}

// changedBefore returns the files that the run changed before it started or reloaded a unit, and their glyphs.
func (m *Monitor) changedBefore(u *watch) (changed []string, keys []scrolls.Key) {
	for _, c := range slices.Concat(m.changes, m.accessChanges) {
		if c.at < u.at {
			// A server logs a file in sites-available under the name of its link in sites-enabled.
			changed = append(changed, c.path, strings.Replace(c.path, "-available/", "-enabled/", 1))
			keys = append(keys, c.key)
		}
	}
	return changed, keys
}

// blame decides whether an error means that a unit rejects a change. If so, it returns a pattern that finds the same error
// in the journal, and the cure. journalctl ignores case in a pattern without capitals.
func (m *Monitor) blame(u *watch, line logLine, changed, unbuilt []string) (search, cure string) {
	if table := line.rejectedFile(unbuilt); table != "" {
		return regexp.QuoteMeta(table), buildTable
	}
	if file := line.rejectedFile(changed); file != "" {
		return regexp.QuoteMeta(file), correctFile
	}
	if holder := m.holderOfPort(u.unit, line, changed); holder != nil {
		return "in ?use", freePort(*holder)
	}
	if len(u.files) == 1 && slices.Contains(changed, u.files[0].Path) && line.rejectsReload() {
		return "config", correctFile
	}
	return u.refusalIn(m.root, line), removeCause
}

// readErrors records a unit's new errors for the report. It returns the first error that rejects a change, or nil.
func (m *Monitor) readErrors(ctx context.Context, u *watch) (rejection *rejectionError) {
	changed, keys := m.changedBefore(u)
	unbuilt := unbuiltFrom(m.host, u.unit, changed)
	logs := errorLogs(u.unit, openFiles(m.root, u.unit))
	lines, _ := m.newLines(ctx, u, logs) // the report names an incomplete log
	m.noteObjection(u, lines)
	found, b := m.newErrors(ctx, u, lines, logs, changed)
	for _, line := range found {
		quote := LoggedError{u.unit, m.redact(u.unit, line, keys)}
		search, cure := m.blame(u, line, changed, unbuilt)
		switch {
		case search == "" || rejection != nil:
		case line.isRefusalIn(b.log):
			rejection = &rejectionError{u.verb, cure, quote}
		default: // search the journal: a busy server may have logged the same error many lines ago
			old, isComplete := m.journalBeforeRun(ctx, u.unit, "--grep="+search)
			if len(m.withoutOld([]logLine{line}, u.language.toEnglish(ctx, m.host, u.unit, old), b, changed)) == 0 {
				continue
			}
			if isComplete && m.hasLogOfLastLoad(ctx, u) {
				rejection = &rejectionError{u.verb, cure, quote}
			}
		}
		if search != "" || line.namedFile(changed) != "" {
			m.quotesOnChanges, m.leafErrors = append(m.quotesOnChanges, quote), append(m.leafErrors, line.fingerprint())
		} else {
			m.otherQuotes = append(m.otherQuotes, quote)
		}
	}
	return rejection
}

// redact masks the secrets in a log line. It withholds the whole line if it may contain a secret that cannot be masked.
func (m *Monitor) redact(unit string, line logLine, about []scrolls.Key) string {
	const withheld = "(the line is not shown, since it may hold a secret; see the unit's log)"
	isPrivate := func(file string) bool { return host.Beneath(file, "/etc") && configtest.MayHoldSecrets(m.host, file) }
	if at := slices.IndexFunc(line.paths(), isPrivate); at >= 0 && quotesContent(line, m.root, line.paths()[at]) {
		return "an error about " + m.host.Secrets.Redact(line.paths()[at]) + " " + withheld
	}
	mayLeak := func(file string) bool {
		return quotesContent(line, m.root, file) && configtest.MayHoldSecrets(m.host, file)
	}
	if systemd.HidesLog(m.world, unit) || slices.ContainsFunc(m.quotableFiles(unit), mayLeak) {
		return "an error " + withheld
	}
	about = append(slices.Clip(about), scrolls.MakeKey("process", strings.TrimSuffix(unit, ".service")))
	text := credential().ReplaceAllString(m.host.Secrets.RedactMessage(cmp.Or(line.untranslated, line.text), about...), "$1(hidden)")
	return host.ShortenLine(strings.TrimSpace(text))
}

// quotableFiles returns the files that a unit's log may quote: its own, and the changed ones that no other unit reads.
func (m *Monitor) quotableFiles(unit string) (files []string) {
	for _, s := range m.readers().filter(func(s *service) bool { return s.ID == unit }) {
		files = slices.Concat(s.environmentFiles(), s.arguments, s.DropIns)
	}
	for _, p := range m.earlier {
		files = append(files, p.Path)
	}
	for _, c := range m.changes {
		readers := m.readers().readersOf(c.path)
		if len(readers) == 0 || slices.ContainsFunc(readers, func(r reader) bool { return r.ID == unit }) {
			files = append(files, c.path)
		}
	}
	return files
}

// quotesContent reports whether a line has a word from a setting in a file.
func quotesContent(line logLine, root rootfs.Root, file string) bool {
	const shortestSecret = 4
	text := strings.ReplaceAll(line.text, file, "")
	for setting := range strings.Lines(root.Head(file, maxFileBytes)) {
		if strings.HasPrefix(strings.TrimSpace(setting), "#") {
			continue
		}
		for word := range strings.FieldsFuncSeq(setting, func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'=:;,@", r) }) {
			if len(word) >= shortestSecret && strings.Contains(text, word) {
				return true
			}
		}
	}
	return false
}

// unitFileWarnings returns systemd's complaints about the unit files that the run wrote, like an unknown key.
func (m *Monitor) unitFileWarnings(ctx context.Context) (all []Finding) {
	if len(m.unitFiles) == 0 {
		return nil
	}
	lines, _ := readJournal(ctx, m.host, "systemd", "_PID=1", "--priority=warning", systemd.Since(wallTime(m.began))) // a partial result is enough
	for _, c := range m.unitFiles {
		unit := strings.Join(systemd.UnitsOf([]string{c.path}), "")
		var quotes []string
		for _, line := range lines {
			isAboutFile := line.at > c.at && strings.Contains(line.text, c.path+":")
			isIgnoredLine := isAboutFile && strings.Contains(strings.ToLower(line.text), "ignoring")
			isDeadSocket := strings.HasPrefix(line.text, unit+":") && strings.Contains(line.text, "until restarted") &&
				readLoadTimes(ctx, m.host, unit, line.at).started < c.at
			if (isIgnoredLine || isDeadSocket) && len(quotes) < maxQuotes {
				quotes = appendNew(quotes, m.redact(unit, line, []scrolls.Key{c.key}))
			}
		}
		if len(quotes) > 0 && !isIgnored(m.ignoredFor(c.key), unit, c.path) {
			all = append(all, Finding{Key: string(c.key), Unit: unit, Reason: "systemd says: " + strings.Join(quotes, " "), Fails: c.cause == byNewGlyph})
		}
	}
	return all
}

func appendNew[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
