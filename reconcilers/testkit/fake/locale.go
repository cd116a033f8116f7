package fake

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// Locales simulates localedef and locale on a file tree. A locale is a directory, or a line in LocaleArchive.
type Locales struct{ Root string }

// LocaleArchive holds the locales that Debian's package generates. The fake stores one name per line.
const LocaleArchive = "/usr/lib/locale/locale-archive"

// Run simulates a command. ok is false unless the program is localedef or locale.
func (l Locales) Run(argv ...string) (a Answer, ok bool) {
	archive := filepath.Join(l.Root, LocaleArchive)
	archived, err := os.ReadFile(archive)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return answerOf(err), true
	}
	last := argv[len(argv)-1]
	switch {
	case argv[0] == "locale":
		names, err := filepath.Glob(filepath.Join(filepath.Dir(archive), "*.utf8"))
		a := answerOf(err)
		a.Out = "C\nPOSIX\n" + string(archived)
		for _, name := range names {
			a.Out += filepath.Base(name) + "\n"
		}
		return a, true
	case argv[0] == "localedef" && argv[1] == "--delete-from-archive":
		return answerOf(os.WriteFile(archive, []byte(strings.Replace(string(archived), last+"\n", "", 1)), 0o644)), true
	case argv[0] == "localedef":
		return answerOf(os.Mkdir(last, 0o755)), true
	}
	return Answer{}, false
}
