package effect

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
)

// These patterns classify a log line. They see the line in lower case, and without its paths.
var (
	anyPath   = pattern.Of(`(^|[\s"'=(\[:,])/[\w./@+~-]+`)
	errorWord = pattern.Of(`(^|[^\w.-])(\w*error|err|fatal|emerg|crit|critical|panic|failed|cannot|can't|can not|` +
		`could not|couldn't|unable to|due to errors|was not reloaded|no changes were applied|` +
		`(unknown|invalid|bad|unrecogni[sz]ed) (config\w*|parameter|option|token|directive|setting|keyword))($|[^\w-])`)
	// noError matches success messages that contain an error word, like "0 errors".
	noError = pattern.Of(`\b(no|0|without|on) (errors?|failed)\b|\b(err|error|failed)"?[=:] ?(0|null|nil|<nil>|none|false|"")([\s,}]|$)`)
	// advice matches the remarks that servers log with their default settings: at each start, like NSD at some stops,
	// or like MariaDB where it may not use io_uring.
	advice = pattern.Of(`to (suppress|avoid) this message|running without|error writing shutdown to main|\bcreate_uring failed|\bio_uring_queue_init`)
	// faultWord matches words like "unknown" and "missing". They mark a log line as an error only if it also names a
	// changed file.
	faultWord = pattern.Of(`\b(unknown|unused|invalid|bad|unexpected|missing|illegal|malformed|unrecogni[sz]ed|syntax|denied|` +
		`not found|no such|errors)\b`)
	logLevel = pattern.Of(`(?:level"?[=:] ?"?|\b)(debug|info|note|notice|\w*warning|warn|error|err|fatal|emerg|crit|alert)\b`)
	// requestWord matches words that suggest a client's request, but may also name a part of a configuration.
	requestWord = pattern.Of(`(^|[\s\[(,])(client|request|query|statement)([\s:=]|$)|"(client|request)\w*":|` +
		`\b(get|post|head|put|patch|delete|options) /|\bhttp/\d|\bkex_|\b(rhost|rip|remote_\w+)\b|` +
		`authentication fail|\bhandshake\b|\bresolving\b`)
	// namedPeer matches the phrases in which servers like sshd and PostgreSQL name a client.
	namedPeer = pattern.Of(`\bpreauth\b|\b(from|by|with) \[?(\d+(\.\d+){3}|[\da-f]*:[\da-f]*:)|\] \S+@\S+ (error|fatal|statement|query):`)
	// addressOrMethod matches a network address or an HTTP method. It sees the original line, where methods are in upper case.
	addressOrMethod = pattern.Of(`\b\d+(\.\d+){3}\b|[^\w:][\da-f:]*::[\da-f]{1,4}\b|(:[\da-f]{1,4}){7}|client: unix:|` +
		`\b(GET|POST|HEAD|PUT|PATCH|DELETE|OPTIONS)\b`)
	aboutLoading = pattern.Of(`config|\bconf\b|load|pars(e|ing)|syntax|\b(re-?)?read|\bopen|\bline \d|/[:(] ?\d|` +
		`directive|option|parameter|setting`)
	// tolerated matches errors that do not mean a rejected configuration, like deprecations and retries.
	tolerated = pattern.Of(`deprecat|obsolete|no longer|will be removed|\boptional\b|\bretry|\bwrit(e|ing)\b`)
	// variablePart matches the times, ids and counters by which two reports of one error differ.
	variablePart = pattern.Of(`\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)\b|` +
		`[[:xdigit:]]*\d[[:xdigit:]]*|\s`)
	listenAddress = pattern.Of(`(?i)\b(?:bind|listen).*?(?::|port )(\d+)\b`)
	// credential matches passwords and tokens by a prefix like "password=", so that even secrets unknown to golem are
	// masked.
	credential = pattern.Of(`(?i)((?:pass(?:word|wd)?|secret|token|api.?key)"?(?:=|":) ?|password: |://[^/\s:@]*:)("[^"]*"|[^\s@(]+)`)
)

// errorHints has a part of each word in errorWord. Searching for these is much faster than the patterns.
var errorHints = strings.Fields("err fatal emerg crit panic fail not n't unable unknown invalid bad unrecog")

func (l logLine) words() string { return anyPath().ReplaceAllString(strings.ToLower(l.text), "$1/") }

// hasLowLevel reports whether the server itself marks the line as less than an error.
func (l logLine) hasLowLevel() bool {
	level := logLevel().FindStringSubmatch(l.words())
	return level != nil && !slices.Contains([]string{"error", "err", "fatal", "emerg", "crit", "alert"}, level[1])
}

// namedFile returns the first of some paths that the line names, or "".
func (l logLine) namedFile(files []string) string {
	if !strings.Contains(l.text, "/etc/") {
		return ""
	}
	for _, file := range l.paths() {
		if slices.Contains(files, file) {
			return file
		}
	}
	return ""
}

func (l logLine) paths() (all []string) {
	for _, match := range anyPath().FindAllString(l.text, -1) {
		all = append(all, strings.TrimRight(match[strings.IndexByte(match, '/'):], "."))
	}
	return all
}

// isError reports whether the line should be quoted as an error. A warning counts if it complains about a changed file.
func (l logLine) isError(changed []string) bool {
	lower, namesChange := strings.ToLower(l.text), l.namedFile(changed) != ""
	hasHint := slices.ContainsFunc(errorHints, func(hint string) bool { return strings.Contains(lower, hint) })
	if !hasHint && !l.isUrgent && !namesChange {
		return false
	}
	words := l.words()
	if strings.TrimSpace(words) == "" || advice().MatchString(words) || l.isAboutRequest(namesChange) {
		return false
	}
	if namesChange {
		return l.isUrgent || l.hasErrorWord() || faultWord().MatchString(noError().ReplaceAllString(words, ""))
	}
	return (l.isUrgent || l.hasErrorWord()) && !l.hasLowLevel()
}

// isAboutRequest reports whether the line is about a client's request. If the line names a changed file, a word like
// "client" is not enough, since it may be part of the server's complaint about that file.
func (l logLine) isAboutRequest(namesChange bool) bool {
	words := l.words()
	if namedPeer().MatchString(words) {
		return true
	}
	return requestWord().MatchString(words) && (!namesChange || addressOrMethod().MatchString(l.text))
}

func (l logLine) hasErrorWord() bool {
	return errorWord().MatchString(noError().ReplaceAllString(l.words(), ""))
}

// rejectedFile returns the changed file that an error says the server could not load, or "". The priority alone is no
// proof, because some servers log everything as an error.
func (l logLine) rejectedFile(changed []string) string {
	words := l.words()
	isCertain := l.hasErrorWord() || (l.isUrgent && faultWord().MatchString(words))
	isHarmless := l.hasLowLevel() || tolerated().MatchString(words)
	if !isCertain || isHarmless || !aboutLoading().MatchString(words) {
		return ""
	}
	return l.namedFile(changed)
}

// fingerprint identifies an error regardless of its times, ids and counters. It is a hash, because golem may store it.
func (l logLine) fingerprint() string {
	text := variablePart().ReplaceAllString(l.text, "")
	if address := listenAddress().FindStringSubmatch(l.text); address != nil {
		text += address[1]
	}
	for _, file := range l.paths() {
		if strings.HasPrefix(file, "/etc/") {
			text += file
		}
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text)))
}

// A LoggedError is a new error that a unit logged after golem started, restarted or reloaded it.
type LoggedError struct {
	Unit string `json:"unit"`
	Line string `json:"line"`
}

// A rejectionError means that a server logged that it could not load a changed file, or that it refused a reload.
type rejectionError struct {
	verb, cure string
	LoggedError
}

// The cures for a rejection.
const (
	correctFile = "correct the file, or use restart_on if a reload cannot apply it"
	removeCause = "remove the cause that the server names, and apply again"
	buildTable  = "build the table with a command that runs postmap, and has the table's source in triggered_by"
)

func (e *rejectionError) Error() string {
	return fmt.Sprintf("%s %s: it rejects its new configuration: %s", e.verb, e.Unit, e.Line)
}

// Hint suggests how to resolve the error.
func (e *rejectionError) Hint() string {
	return fmt.Sprintf("%s; if the error is harmless, add %q to the policy's ignore_checks", e.cure, "log:"+e.Unit)
}
