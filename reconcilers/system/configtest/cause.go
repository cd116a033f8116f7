package configtest

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

var (
	namedFile = pattern.Of(`(/[^\s:"',\]]+)(?::(\d+))?`)
	// logStamp matches the time and process ID in nginx's log. They are removed so that a repeated error compares equal.
	logStamp    = pattern.Of(`^\d{4}/\d\d/\d\d [\d:]+ (\[\w+\]) \d+#\d+:`)
	namedLine   = pattern.Of(`\b(?:line|entry):? (\d+)`)
	longWord    = pattern.Of(`[\pL\d]{4,}`)
	commentLine = pattern.Of(`(?m)^\s*#.*`)
)

// causeIn returns the redacted line of a test's output that explains the failure. If the faulty file may hold secrets,
// it returns only the file name and line number, since the program may quote any word of that file.
func (t Test) causeIn(h *host.Host, output string) string {
	if output = strings.TrimSpace(output); output == "" {
		return ""
	}
	line := causeLine(output)
	for _, named := range namedFile().FindAllStringSubmatch(line, -1) {
		file, number := named[1], named[2]
		if apart := namedLine().FindStringSubmatch(line); apart != nil {
			number = cmp.Or(number, apart[1])
		}
		if number == "" || file == t.command[0] || !MayHoldSecrets(h, file) {
			continue
		}
		what := "error"
		if strings.Contains(strings.ToLower(line), "syntax error") {
			what = "syntax error"
		}
		return t.withheldCause(file+":"+number, what)
	}
	return host.ShortenLine(causeLine(h.Secrets.RedactMessage(output))) // in this order, since a cut could leave half a secret
}

// withheldCause formats an error without its text: only its location, and the command that prints it.
func (t Test) withheldCause(place, summary string) string {
	command := strings.TrimSpace(host.CommandText(t.command) + " " + cmp.Or(t.row.Fallback, t.row.Operand))
	return fmt.Sprintf("%s: %s; the file may hold secrets, so see: %s", place, summary, command)
}

// matchCause searches a test's output for a pattern. It returns the first capture group as one redacted line, or "".
func (t Test) matchCause(h *host.Host, fault func() *regexp.Regexp, out host.Output) string {
	if fault == nil {
		return ""
	}
	match := fault().FindStringSubmatch(h.Secrets.RedactMessage(string(out.Stdout) + "\n" + string(out.Stderr)))
	if match == nil {
		return ""
	}
	line := strings.Join(strings.Fields(match[1]), " ")
	if file := t.quotedSecretFile(h, line); file != "" {
		return t.withheldCause(file, "error")
	}
	return t.causeIn(h, line)
}

// quotedSecretFile returns a configuration file that may hold secrets, and shares a word with a message; "" for none. Many
// programs quote a faulty line without naming its file.
func (t Test) quotedSecretFile(h *host.Host, message string) string {
	root, words := rootfs.Root(h.Root), longWord().FindAllString(strings.ToLower(message), -1)
	_, files := t.scanConfig(root)
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if !MayHoldSecrets(h, file) {
			continue
		}
		settings := commentLine().ReplaceAllString(strings.ToLower(root.Read(file)), "")
		if slices.ContainsFunc(longWord().FindAllString(settings, -1), func(word string) bool { return slices.Contains(words, word) }) {
			return file
		}
	}
	return ""
}

func causeLine(output string) string {
	lines := strings.FieldsFunc(output, func(r rune) bool { return r == '\n' || r == '\r' })
	return logStamp().ReplaceAllString(strings.TrimSpace(cmp.Or(host.CauseLine(lines), lines[0])), "$1")
}

// MayHoldSecrets reports whether a file is not world-readable, or contains a sensitive value.
func MayHoldSecrets(h *host.Host, file string) bool {
	root := rootfs.Root(h.Root)
	info, err := os.Stat(root.Path(file))
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	text := root.Read(file)
	return info.Mode()&0o004 == 0 || h.Secrets.RedactMessage(text) != text
}

// NamedFiles returns the paths in the cause of a failed test, each also with its links resolved.
func NamedFiles(h *host.Host, cause string) (files []string) {
	for _, named := range namedFile().FindAllStringSubmatch(cause, -1) {
		file := strings.TrimRight(named[1], ".;)`")
		files = append(files, file, rootfs.Root(h.Root).Real(file))
	}
	return files
}
