package effect

import (
	"cmp"
	"encoding/binary"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
)

// This file reads the catalogs of gettext, and translates lines with them. language.go finds a server's catalogs.

// A translation is one message of a catalog. Both texts are formats of printf(3).
type translation struct {
	english, local string
	// anchor is the longest text between the verbs of local. weight is the length of all those texts.
	anchor string
	weight int
}

var (
	// formatVerb captures the position in a verb like %2$s.
	formatVerb = pattern.Of(`%(?:(\d+)\$)?[-+#0]*[\d.*$]*(?:hh?|ll?|[zjt])?[a-zA-Z]`)
	// levelName matches the English label at the start of a message, like "ERROR" or "STATEMENT:  ".
	levelName = pattern.Of(`^[A-Z]{3,9}(:  )?$`)
)

// minAnchor is the length in bytes below which a text is too common to identify a message.
const minAnchor = 8

// parseCatalog decodes a .mo file of GNU gettext. It stops at an entry that lies outside the file.
func parseCatalog(data string) (all []translation) {
	const magic, headerSize, entrySize = 0x950412de, 20, 8
	if len(data) < headerSize {
		return nil
	}
	var order binary.ByteOrder = binary.LittleEndian
	number := func(at int64) int64 { return int64(order.Uint32([]byte(data[at : at+4]))) }
	if number(0) != magic {
		order = binary.BigEndian
	}
	// forms returns a message, or its singular and its plurals.
	forms := func(entry int64) []string {
		if entry+entrySize > int64(len(data)) || number(entry+4)+number(entry) > int64(len(data)) {
			return nil
		}
		return strings.Split(data[number(entry+4):][:number(entry)], "\x00")
	}
	for i := int64(0); number(0) == magic && i < number(8); i++ {
		english, local := forms(number(12)+i*entrySize), forms(number(16)+i*entrySize)
		if english == nil || local == nil {
			break
		}
		for n, text := range local {
			if original := english[min(n, len(english)-1)]; original != "" && original != text {
				all = append(all, newTranslation(original, text))
			}
		}
	}
	return all
}

func newTranslation(english, local string) translation {
	t := translation{english: strings.TrimSuffix(english, "\n"), local: strings.TrimSuffix(local, "\n")}
	parts := []string{t.local}
	if strings.Contains(t.local, "%") {
		parts = formatVerb().Split(t.local, -1)
	}
	t.anchor = slices.MaxFunc(parts, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	t.weight = len(strings.Join(parts, ""))
	return t
}

// inEnglish translates the lines that a catalog knows. Each of those keeps its original, for the report.
func inEnglish(lines []logLine, catalog []translation) []logLine {
	if len(catalog) == 0 {
		return lines
	}
	var whole strings.Builder
	for _, l := range lines {
		whole.WriteString(l.text + "\n")
	}
	d := dictionaryFor(whole.String(), catalog)
	for i, l := range lines {
		if text := d.translateLevel(d.translate(l.text)); text != l.text {
			lines[i].text, lines[i].untranslated = text, l.text
		}
	}
	return lines
}

// A dictionary has the part of a catalog that may occur in one log.
type dictionary struct {
	levels   []translation
	messages []translation // the most specific first
	patterns []*regexp.Regexp
}

func dictionaryFor(log string, catalog []translation) (d dictionary) {
	for _, t := range catalog {
		switch {
		case !strings.Contains(log, t.anchor):
		case levelName().MatchString(t.english):
			d.levels = append(d.levels, t)
		case len(t.anchor) >= minAnchor:
			d.messages = append(d.messages, t)
		}
	}
	slices.SortStableFunc(d.messages, func(a, b translation) int { return cmp.Compare(b.weight, a.weight) })
	for _, t := range d.messages { // a message follows a label like "LOG:  ", or nothing, or another prefix
		parts := formatVerb().Split(strings.ToValidUTF8(t.local, "?"), -1)
		for i := range parts {
			parts[i] = regexp.QuoteMeta(parts[i])
		}
		d.patterns = append(d.patterns, regexp.MustCompile(`^((?:.*?:  )?|.*?[:\]] )`+strings.Join(parts, `(.*?)`)+`$`))
	}
	return d
}

// translate replaces the message at the end of a text, and the messages among its arguments, like the cause of a system call's error.
func (d dictionary) translate(text string) string {
	var found translation
	var match []string
	for i, t := range d.messages {
		if !strings.Contains(text, t.anchor) {
			continue
		}
		if m := d.patterns[i].FindStringSubmatch(text); m != nil && (match == nil || len(m[1]) < len(match[1])) {
			found, match = t, m // a message that begins later is an argument
		}
	}
	if match == nil {
		return text
	}
	arguments := map[string]string{}
	for n, name := range argumentNames(found.local) {
		arguments[name] = d.translate(match[2+n])
	}
	names := argumentNames(found.english)
	return match[1] + formatVerb().ReplaceAllStringFunc(found.english, func(string) string {
		name := names[0]
		names = names[1:]
		return arguments[name]
	})
}

// argumentNames returns the position of the argument that each verb of a format prints, or "m" for %m, which takes none.
func argumentNames(format string) (names []string) {
	next := 0
	for _, verb := range formatVerb().FindAllStringSubmatch(format, -1) {
		if verb[0] == "%m" {
			names = append(names, "m")
		} else {
			next++
			names = append(names, cmp.Or(verb[1], strconv.Itoa(next)))
		}
	}
	return names
}

// translateLevel replaces the first label of a line, like "FEHLER:  ". It tells an error of a client from one of the server.
func (d dictionary) translateLevel(text string) string {
	head, message, isLabelled := strings.Cut(text, ":  ")
	for _, t := range d.levels {
		prefix, hasLevel := strings.CutSuffix(" "+head, " "+strings.TrimSuffix(t.local, ":  "))
		if isLabelled && hasLevel {
			return strings.TrimPrefix(prefix+" ", " ") + strings.TrimSuffix(t.english, ":  ") + ":  " + message
		}
	}
	return text
}
