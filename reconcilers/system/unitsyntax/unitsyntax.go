// Package unitsyntax parses the text of systemd's unit files. It reads no file, so kinds that must read through the Host can use it.
package unitsyntax

import (
	"iter"
	"path"
	"strings"
)

// A Setting is one assignment in a unit file.
type Setting struct{ Section, Key, Value string }

// Parse yields the settings of a unit file or drop-in, in order (systemd.syntax(7)).
func Parse(text string) iter.Seq[Setting] {
	return func(yield func(Setting) bool) {
		section, pending := "", ""
		for line := range strings.Lines(text) {
			line = strings.TrimSpace(line)
			if strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") {
				continue
			}
			if start, isContinued := strings.CutSuffix(line, `\`); isContinued {
				pending += start + " "
				continue
			}
			line, pending = pending+line, ""
			key, value, isSetting := strings.Cut(line, "=")
			if strings.HasPrefix(line, "[") {
				section = strings.Trim(line, "[]")
			} else if isSetting && !yield(Setting{section, strings.TrimSpace(key), strings.TrimSpace(value)}) {
				return
			}
		}
	}
}

// Expand replaces the specifiers that derive from the unit's name, like %i, in a setting's value. Other specifiers stay.
func Expand(value, id string) string {
	if !strings.Contains(value, "%") {
		return value
	}
	stem := strings.TrimSuffix(id, path.Ext(id))
	prefix, instance, _ := strings.Cut(stem, "@")
	last := prefix[strings.LastIndexByte(prefix, '-')+1:]
	return strings.NewReplacer("%%", "%%", "%n", id, "%N", stem, "%p", prefix, "%i", instance, "%j", last).Replace(value)
}
