package adopt

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/adopt/secrets"
	"golem/reconcilers/host"
	"golem/scrolls"
)

// fullOfNoise matches public files whose content looks random, like minified scripts and keyrings.
var fullOfNoise = pattern.Of(`\.(css|map|min\.js)$|/package-lock\.json$|/(keyrings|trusted\.gpg\.d)/`)

// SuspectsHeading introduces the list of Draft.Suspects.
const SuspectsHeading = "Check these places for secrets, because the scroll has them in clear text:"

// Suspects returns the files and lines that the draft has in clear text and that may hold a secret. It quotes no value.
func (d *Draft) Suspects() []string { return d.suspects }

func (c *drafter) suspects() []string {
	var places []string
	shown, contents := map[string]string{}, map[string]*content{}
	for _, it := range c.items {
		if it.origin == nil {
			if it.hasSuspectArgument() {
				places = append(places, comment(string(it.key())))
			}
			continue
		}
		p := it.origin.path
		contents[p] = it.origin
		switch {
		case it.beside != nil:
			shown[p] += string(it.beside.Data)
		case len(it.uses) > 0:
		case it.is("entry", "line"):
			shown[p] += fmt.Sprint(it.attrs)
		case it.content != nil:
			shown[p] += string(it.content.data)
		}
	}
	for _, p := range slices.Sorted(maps.Keys(shown)) {
		if where := contents[p].suspectLines(shown[p]); where != "" {
			places = append(places, comment(host.Quoted(p)+": "+where))
		}
	}
	return places
}

// suspectLines returns a text like "lines 3 and 7" for a file's possible secrets, or "". The argument is the text that the
// scroll shows in clear. Words that it lacks are ignored, and so are words that the file's package shipped.
func (body *content) suspectLines(shown string) string {
	if strings.HasPrefix(shown, elfMagic) || mediaName().MatchString(body.path) || fullOfNoise().MatchString(body.path) {
		return ""
	}
	if strings.Contains(shown, "\x00") {
		return "all of it, because it is no text"
	}
	var lines []string
	for _, s := range secrets.Suspects(string(body.data)) {
		if strings.Contains(shown, s.Word) && !bytes.Contains(body.shipped, []byte(s.Word)) {
			lines = append(lines, strconv.Itoa(s.Line))
		}
	}
	lines = slices.Compact(lines)
	switch len(lines) {
	case 0:
		return ""
	case 1:
		return "line " + lines[0]
	}
	return "lines " + firstOf(lines, 8)
}

// hasSuspectArgument reports whether an item's command, debconf answer or URL contains a possible secret.
func (it *item) hasSuspectArgument() bool {
	isHarmless := func(text string) bool { return len(secrets.Suspects(text)) == 0 }
	return !isHarmless(fmt.Sprintln(it.attrs["command"], it.attrs["value"])) ||
		!scrolls.AllTexts(map[string]any(it.attrs), func(text string) bool { return !strings.Contains(text, "://") || isHarmless(text) })
}
