package host

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

const (
	briefNames = 3  // how many of what a command is about are named
	briefWidth = 60 // columns
)

// terse are the programs that golem's own steps run. Their options are always the same, and not worth a
// word.
var terse = []string{"apt-get", "apt-cache", "apt-mark", "systemctl", "journalctl", "dpkg", "dpkg-query", "dpkg-deb"}

// Brief is the command in a few words, for people who wait for it. If the command is secret, it is the
// program alone.
func (c Command) Brief() string {
	program := filepath.Base(c.Argv[0])
	text := ""
	switch {
	case c.Secret:
		return program + " (secret)"
	case slices.Contains(terse, program):
		text = strings.Join(append([]string{program}, c.gist(program == "dpkg")...), " ")
	default:
		text = CommandText(append([]string{program}, c.Argv[1:]...))
	}
	if runewidth.StringWidth(text) <= briefWidth {
		return text
	}
	return runewidth.Truncate(text, briefWidth-1, "") + "…" // to measure "…", runewidth would fill a table of 2 MB
}

// gist returns the words that are no options. long keeps long options, too: dpkg is told what to do by one.
func (c Command) gist(long bool) []string {
	var words []string
	for i := 1; i < len(c.Argv); i++ {
		word := c.Argv[i]
		switch {
		case word == "-o" || word == "-f": // an option of apt's, a format of dpkg's
			i++
		case !strings.HasPrefix(word, "-"), long && strings.HasPrefix(word, "--") && len(word) > 2:
			words = append(words, word)
		}
	}
	if more := len(words) - 1 - briefNames; more > 1 {
		words = append(words[:1+briefNames], fmt.Sprintf("and %d more", more))
	}
	return words
}
