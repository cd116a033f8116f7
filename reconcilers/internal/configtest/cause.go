package configtest

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/rootfs"
	"golem/scrolls/pattern"
)

var (
	namedFile = pattern.Of(`(/[^\s:"',\]]+)(?::(\d+))?`)
	// logStamp is the time and process in nginx's log. With it, one fault would read as two.
	logStamp  = pattern.Of(`^\d{4}/\d\d/\d\d [\d:]+ (\[\w+\]) \d+#\d+:`)
	namedLine = pattern.Of(`\b(?:line|entry) (\d+)`)
)

// causeIn returns the line of a test's output that matters, redacted. Of a fault in a file with secrets it gives only the place,
// since the program may quote any word of that file.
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
		command := strings.TrimSpace(host.CommandText(t.command) + " " + t.row.fallback)
		return fmt.Sprintf("%s:%s: %s; the file may hold secrets, so see: %s", file, number, what, command)
	}
	return host.ShortenLine(causeLine(h.Secrets.RedactMessage(output))) // in this order, since a cut could leave half a secret
}

func causeLine(output string) string {
	lines := strings.FieldsFunc(output, func(r rune) bool { return r == '\n' || r == '\r' })
	return logStamp().ReplaceAllString(strings.TrimSpace(cmp.Or(host.CauseLine(lines), lines[0])), "$1")
}

// MayHoldSecrets reports whether not everybody may read a file, or it has a sensitive text.
func MayHoldSecrets(h *host.Host, file string) bool {
	root := rootfs.Root(h.Root)
	info, err := os.Stat(root.Path(file))
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	text := root.Read(file)
	return info.Mode()&0o004 == 0 || h.Secrets.RedactMessage(text) != text
}
