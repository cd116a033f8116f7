package effect

import (
	"context"
	"strings"
	"unicode/utf8"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/systemd"
)

// golem knows the English words of a log. A server like PostgreSQL translates its messages with gettext, and keeps each catalog
// that it uses mapped into its memory. golem reads those catalogs, and translates the server's lines back before it judges them.

// A language says how a server writes its log. The zero value is English.
type language struct {
	catalog  []translation
	encoding string // of the lines that are not UTF-8; "" if unknown
}

var (
	mappedCatalog = pattern.Of(`(?m) (/usr/\S+/LC_MESSAGES/[^/\s]+\.mo)\b`)
	// mappedConverter captures the encoding of a module of glibc. A name like libJIS.so is no encoding.
	mappedConverter = pattern.Of(`(?m)/gconv/([A-Z][\w-]*)\.so\b`)
)

// languageOf returns the messages of the catalogs that a unit's processes use, and the encoding whose converter they have loaded.
// Without a converter, gettext writes UTF-8 or, in the locale C, ASCII.
func languageOf(ctx context.Context, h *host.Host, unit string) (l language) {
	const maxProcesses = 4 // the workers of a server have the files of their parent
	root := rootfs.Root(h.Root)
	var files []string
	processes := processesOf(root, unit)
	for _, p := range processes[:min(len(processes), maxProcesses)] {
		maps := p.Read("maps")
		if !strings.Contains(maps, "/LC_MESSAGES/") {
			continue
		}
		for _, match := range mappedCatalog().FindAllStringSubmatch(maps, -1) {
			files = appendNew(files, match[1])
		}
		if match := mappedConverter().FindStringSubmatch(maps); match != nil && l.encoding == "" {
			l.encoding = match[1]
		}
	}
	for _, file := range files {
		l.catalog = append(l.catalog, parseCatalog(root.Read(file))...)
	}
	l.catalog = append(l.catalog, inASCII(ctx, h, unit, l.catalog)...)
	return l
}

// inASCII returns the messages that gettext writes differently in the locale C, except those that become mostly question marks.
func inASCII(ctx context.Context, h *host.Host, unit string, catalog []translation) (all []translation) {
	var texts []string
	for _, t := range catalog {
		texts = append(texts, t.local)
	}
	for i, text := range convert(ctx, h, unit, texts, "UTF-8", "ASCII//TRANSLIT") {
		if text != catalog[i].local && 3*strings.Count(text, "?") < len(text) {
			all = append(all, newTranslation(catalog[i].english, text))
		}
	}
	return all
}

// toEnglish decodes and translates the lines of a unit's log.
func (l language) toEnglish(ctx context.Context, h *host.Host, unit string, lines []logLine) []logLine {
	var encoded []string
	var places []int
	for i, line := range lines {
		if l.encoding != "" && !utf8.ValidString(line.raw) {
			encoded, places = append(encoded, line.raw), append(places, i)
		}
	}
	for i, text := range convert(ctx, h, unit, encoded, l.encoding, "UTF-8") {
		lines[places[i]].text = systemd.PlainText(text)
	}
	return inEnglish(lines, l.catalog)
}

// convert gives texts another encoding. If iconv(1) fails, it returns none, and the report names the unit.
func convert(ctx context.Context, h *host.Host, unit string, texts []string, from, to string) []string {
	if len(texts) == 0 {
		return nil
	}
	var input []byte
	for _, text := range texts {
		input = append(input, strings.ReplaceAll(text, "\x00", " ")+"\x00"...)
	}
	// With -c, iconv leaves out an invalid byte. Some versions then exit with 1, so the number of results decides.
	out, err := h.Do(ctx, host.Command{Argv: []string{"iconv", "-c", "-f", from, "-t", to}, Stdin: input, Timeout: journalTimeout})
	if results := strings.Split(string(out.Stdout), "\x00"); len(results) == len(texts)+1 {
		return results[:len(texts)]
	}
	h.Unanswered.AddNote("golem could not translate the log of %s, and may have missed an error there: %v.", unit, err)
	return nil
}
