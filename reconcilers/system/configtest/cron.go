package configtest

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/dpkg"
)

// `crontab -n` knows no user field, and Debian 11 lacks it. So this file follows the parser of Debian's cron, entry.c.

// CrontabDir has the users' crontabs.
const CrontabDir = "/var/spool/cron/crontabs"

const maxCronCommand = 998 // bytes

// A cronField is one of the five fields of a job's schedule.
type cronField struct {
	name      string
	low, high int
	names     string // of the values from low on
}

var (
	cronFields = []cronField{
		{"minute", 0, 59, ""},
		{"hour", 0, 23, ""},
		{"day of the month", 1, 31, ""},
		{"month", 1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"},
		{"day of the week", 0, 7, "sun mon tue wed thu fri sat"},
	}
	cronNicknames = strings.Fields("@reboot @yearly @annually @monthly @weekly @daily @midnight @hourly")

	cronVariable = pattern.Of(`^(?:"[^"=]*"|'[^'=]*'|[^\s=]*)\s*=\s*(.*)`)
	// cronValue matches a variable's value. Nothing may follow a quoted one, not even a comment.
	cronValue = pattern.Of(`^("[^"]*"\s*|'[^']*'\s*|[^"'].*|)$`)
	// cronRange captures a range's start, its end with the dash, and its step with the slash.
	cronRange = pattern.Of(`^(?:\*|([[:alnum:]]+)(-[[:alnum:]]*)?)(/[[:alnum:]]*)?`)
	// notCronFile matches the names that cron skips in cron.d.
	notCronFile = pattern.Of(`[^\w-]`)
)

// cronLines yields the numbered lines of a crontab, without comments and empty lines.
func cronLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range strings.Split(text, "\n") {
			line = strings.TrimLeft(line, " \t")
			if line != "" && line[0] != '#' && !yield(i+1, line) {
				return
			}
		}
	}
}

// CronJobs yields the numbered lines of a crontab that are jobs.
func CronJobs(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for number, line := range cronLines(text) {
			if !cronVariable().MatchString(line) && !yield(number, line) {
				return
			}
		}
	}
}

// crontabParser returns a parser that finds the first line for which cron skips a whole crontab.
func crontabParser(hasUserField bool) parser {
	return func(ctx context.Context, h *host.Host, text string) (fault lineFault, err error) {
		for number, line := range cronLines(text) {
			if variable := cronVariable().FindStringSubmatch(line); variable != nil {
				fault, err = cronValueFault(h, variable[1])
			} else {
				fault, err = cronJobFault(ctx, h, line, hasUserField)
			}
			if fault.problem != "" || err != nil {
				fault.line, fault.problem = number, "cron skips the whole file: "+fault.problem
				break
			}
		}
		return fault, err
	}
}

func cronValueFault(h *host.Host, value string) (lineFault, error) {
	const takesEmptyValues = "3.0pl1-170" // the cron of Debian 12 is older
	if !cronValue().MatchString(value) {
		return lineFault{problem: "a quoted value must end its line"}, nil
	}
	if value != "" {
		return lineFault{}, nil
	}
	installed, err := dpkg.ReadInventory(h)
	if cron := installed["cron"]; cron != nil && dpkg.CompareVersions(cron.Version, takesEmptyValues) < 0 {
		return lineFault{problem: "a variable has no value", advice: `write ""`}, err
	}
	return lineFault{}, err
}

func cronJobFault(ctx context.Context, h *host.Host, line string, hasUserField bool) (lineFault, error) {
	fault, rest := cutSchedule(line)
	if fault.problem != "" {
		return fault, nil
	}
	if strings.HasPrefix(rest, "*") {
		return lineFault{problem: "the schedule has more than five fields"}, nil
	}
	if hasUserField {
		const advice = "a job here needs a schedule, a user and a command"
		user, command := cutField(rest)
		if exists, err := userExists(ctx, h, user); !exists {
			return lineFault{problem: "unknown user", word: user, advice: advice}, err
		}
		if rest == user {
			return lineFault{problem: "no command", advice: advice}, nil
		}
		rest = command
	}
	if len(rest) > maxCronCommand {
		return lineFault{problem: "the command is too long", advice: "move it into a script"}, nil
	}
	return lineFault{}, nil
}

// cutSchedule checks the schedule at the start of a job, and returns the text after it.
func cutSchedule(job string) (fault lineFault, rest string) {
	word, rest := cutField(job)
	if job[0] == '@' {
		if !slices.Contains(cronNicknames, word) {
			fault = lineFault{problem: "unknown schedule", word: word, advice: oneOf(cronNicknames)}
		}
		return fault, rest
	}
	rest = job
	for _, field := range cronFields {
		if word, rest = cutField(rest); !field.accepts(word) {
			return lineFault{problem: "bad " + field.name, word: word, advice: "see crontab(5)"}, ""
		}
	}
	return fault, rest
}

func cutField(text string) (field, rest string) {
	end := strings.IndexAny(text+" ", " \t")
	return text[:end], strings.TrimLeft(text[end:], " \t")
}

// accepts reports whether cron reads a list of ranges. Like cron, it ignores any text after a valid range.
func (f cronField) accepts(list string) bool {
	match := cronRange().FindStringSubmatch(list)
	if match == nil {
		return false
	}
	start, end, step := match[1], match[2], match[3]
	hasBadStart := start != "" && !f.hasValue(start)
	hasBadEnd := end != "" && !f.hasValue(end[1:])
	if hasBadStart || hasBadEnd {
		return false
	}
	if step != "" {
		isSingleValue := start != "" && end == ""
		if size, err := strconv.Atoi(step[1:]); err != nil || size == 0 || isSingleValue {
			return false
		}
	}
	more, hasMore := strings.CutPrefix(list[len(match[0]):], ",")
	return !hasMore || f.accepts(more)
}

func (f cronField) hasValue(word string) bool {
	if n, err := strconv.Atoi(word); err == nil {
		return f.low <= n && n <= f.high
	}
	return slices.Contains(strings.Fields(f.names), strings.ToLower(word))
}

// userExists looks a name up in /etc/passwd, and then in the host's other sources, like LDAP.
func userExists(ctx context.Context, h *host.Host, name string) (bool, error) {
	const notFound = 2 // getent's exit code
	root := rootfs.Root(h.Root)
	isLocal := strings.Contains("\n"+root.Read("/etc/passwd"), "\n"+name+":")
	isNumber := strings.Trim(name, "0123456789") == "" // getent would take it for an ID, and cron does not
	if isLocal || isNumber || root.Program("getent") == "" {
		return isLocal, nil
	}
	_, err := h.Query(ctx, Timeout, "getent", "--", "passwd", name)
	if failed, is := errors.AsType[*host.CommandError](err); is && failed.Code == notFound {
		return false, nil
	}
	return err == nil, err
}
