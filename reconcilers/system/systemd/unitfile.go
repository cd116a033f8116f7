package systemd

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/unitsyntax"
)

// Dir holds the operator's unit files, and the links that enable units.
const Dir = "/etc/systemd/system"

// Literal escapes "%", so that systemd expands no specifier in s.
func Literal(s string) string { return strings.ReplaceAll(s, "%", "%%") }

// Unwritable returns why s cannot be a setting's unquoted value, or "". A trailing backslash would continue the line
// (systemd.syntax(7)).
func Unwritable(s string) string {
	switch {
	case strings.ContainsAny(s, "\r\n\x00"):
		return "must be a text of one line"
	case (len(s)-len(strings.TrimRight(s, `\`)))%2 == 1:
		return "cannot end in a backslash: systemd would read the next line as a part of it"
	}
	return ""
}

// Quote escapes s so that systemd reads it as one literal word.
func Quote(s string) string {
	s = Literal(s)
	if s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r == 0x7f || strings.ContainsRune(`"'\;`, r)
	}) {
		return s
	}
	var b strings.Builder
	b.WriteByte('"')
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			b.WriteByte('\\')
			b.WriteByte(c)
		case c < ' ' || c == 0x7f:
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// CommandLine formats a command for ExecStart, with every word literal (systemd.service(5), "Command lines").
// systemd expands variables in all words except the first.
func CommandLine(argv []string) string {
	line := make([]string, len(argv))
	for i, word := range argv {
		line[i] = Quote(word)
		if i > 0 {
			line[i] = strings.ReplaceAll(line[i], "$", "$$")
		}
	}
	return strings.Join(line, " ")
}

// NamesIn returns the unit names that the given keys list in one section of a unit's file and drop-ins.
func NamesIn(w *port.World, unit, section string, keys ...string) []string {
	var names []string
	for _, text := range textsOf(w, unit) {
		for s := range unitsyntax.Parse(text) {
			if s.Section == section && slices.Contains(keys, s.Key) {
				names = append(names, strings.Fields(unitsyntax.Expand(s.Value, unit))...)
			}
		}
	}
	return names
}

// HasFile reports whether a unit has a file or an init script on disk now, whatever systemd has loaded.
func HasFile(w *port.World, unit string) bool {
	return ownTextOf(w, unit) != "" || port.ReadOrEmpty(w.Host, "/etc/init.d/"+strings.TrimSuffix(unit, ".service")) != ""
}

// ownTextOf returns the content of a unit's file, or "". It skips a mask, and reads the masked file instead.
func ownTextOf(w *port.World, unit string) string {
	for _, name := range []string{unit, TemplateOf(unit)} {
		for _, dir := range host.UnitDirs {
			if name == "" {
				continue
			}
			if text := port.ReadOrEmpty(w.Host, path.Join(dir, name)); text != "" {
				return text
			}
		}
	}
	return ""
}

// textsOf returns the content of a unit's file and drop-ins.
func textsOf(w *port.World, unit string) []string {
	var all []string
	if text := ownTextOf(w, unit); text != "" {
		all = append(all, text)
	}
	for _, dir := range host.UnitDirs {
		names, err := w.Host.ReadDir(path.Join(dir, unit+".d"))
		if err != nil {
			continue // a directory that cannot be read names no units
		}
		for _, name := range names {
			if strings.HasSuffix(name, ".conf") {
				all = append(all, port.ReadOrEmpty(w.Host, path.Join(dir, unit+".d", name)))
			}
		}
	}
	return all
}
