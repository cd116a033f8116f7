package repository

import (
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// An entry is a line of a .list file, or a stanza of a .sources file (sources.list(5)).
type entry struct{ types, urls, suites, components []string }

// listLine matches a sources.list line like "deb [options] URL suite main". It captures "deb" and "URL suite main".
var listLine = pattern.Of(`(?m)^[ \t]*(deb|deb-src)[ \t]+(?:\[[^\]\n]*\][ \t]*)?([^#\n]*)`)

// entriesOf returns the enabled entries in the text of a file of sources.
func entriesOf(file, text string) []entry {
	var all []entry
	if !strings.HasSuffix(file, ".sources") {
		for _, m := range listLine().FindAllStringSubmatch(text, -1) {
			if words := strings.Fields(m[2]); len(words) >= 2 {
				all = append(all, entry{m[1:2], words[:1], words[1:2], words[2:]})
			}
		}
		return all
	}
	for stanza := range strings.SplitSeq(withLF(text), "\n\n") {
		field := map[string][]string{}
		for line := range strings.Lines(stanza) {
			name, value, _ := strings.Cut(line, ":")
			field[strings.ToLower(name)] = strings.Fields(value)
		}
		if !slices.ContainsFunc(field["enabled"], isNo) {
			all = append(all, entry{field["types"], field["uris"], field["suites"], field["components"]})
		}
	}
	return all
}

// overlaps reports whether two entries have a package list in common.
func (e entry) overlaps(other entry) bool {
	share := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(x string) bool {
			return slices.ContainsFunc(b, func(y string) bool { return strings.TrimSuffix(x, "/") == strings.TrimSuffix(y, "/") })
		})
	}
	sharesSuite := share(e.types, other.types) && share(e.urls, other.urls) && share(e.suites, other.suites)
	return sharesSuite && (len(e.components) == 0 || share(e.components, other.components))
}

// warnOfCopies warns about unmanaged source files that also list the glyph's archive.
func warnOfCopies(w *port.World, g *scrolls.Glyph) []port.Warning {
	own := entriesOf(".sources", writtenSource(argumentsOf(g.Attrs)))
	if len(own) == 0 { // the glyph's options disable the source
		return nil
	}
	var all []port.Warning
	for _, file := range otherSources(w, g) {
		if !isManaged(w, file) && slices.ContainsFunc(entriesOf(file, port.ReadOrEmpty(w.Host, file)), own[0].overlaps) {
			all = append(all, port.Warning{Argument: "url", Message: fmt.Sprintf(
				"%s has this archive, too, and apt warns of that at each update. Remove the archive there, or declare the file absent.", host.Quoted(file))})
		}
	}
	return all
}

// isManaged reports whether a file of sources belongs to a glyph, which this run may change or remove.
func isManaged(w *port.World, file string) bool {
	_, name := host.Split(file)
	name, isSource := strings.CutSuffix(name, ".sources")
	isRepository := isSource && w.Record(Kind.Sort, name) != nil
	return len(w.Claims(file)) > 0 || w.HasPathRecord(file) || isRepository
}

// isNo reports whether apt reads a word as false.
func isNo(word string) bool {
	return slices.Contains([]string{"no", "false", "off", "without", "disable", "0"}, strings.ToLower(word))
}
