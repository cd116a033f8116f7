package fake

import (
	"embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
	"mvdan.cc/sh/v3/shell"
)

// answers holds the recorded output of real programs: a folder for each Debian release, with a file for each topic.
// Tests on booted hosts record the output, and check that the programs still print it.
//
//go:embed testdata/answers
var answers embed.FS

// Releases are the releases of Debian whose programs' answers are recorded.
var Releases = []string{"bullseye", "bookworm", "trixie"}

// A Said is a recorded command with the real program's output and exit code.
type Said struct {
	Argv []string
	Answer
}

// Recorded returns the recorded commands of a topic, like "podman", on a Debian release.
func Recorded(release, topic string) ([]Said, error) {
	text, err := answers.ReadFile(path.Join("testdata/answers", release, topic+".txtar"))
	if err != nil {
		return nil, err
	}
	var all []Said
	unseen := strings.NewReplacer("␟", "\x1f", "␞\n", "\x1e", "␞", "\x1e") // dpkg-query's field and record separators
	for _, f := range txtar.Parse(text).Files {
		if code := 0; len(all) > 0 {
			if _, err := fmt.Sscanf(f.Name, "exit %d", &code); err == nil {
				all[len(all)-1].Err, all[len(all)-1].Code = string(f.Data), code
				continue
			}
		}
		argv, err := shell.Fields(unseen.Replace(f.Name), nil)
		if err != nil {
			return nil, fmt.Errorf("read the command %s: %w", f.Name, err)
		}
		all = append(all, Said{argv, Answer{Out: unseen.Replace(string(f.Data))}})
	}
	return all, nil
}

// Replay returns a command's recorded result. Without an exact match, it accepts a recording that differs only in the
// last argument, like an id in place of a name. It returns false if there is neither.
func Replay(all []Said, argv ...string) (Answer, bool) {
	for _, s := range all {
		if slices.Equal(s.Argv, argv) {
			return s.Answer, true
		}
	}
	for _, s := range all {
		if n := len(argv) - 1; len(s.Argv) == n+1 && slices.Equal(s.Argv[:n], argv[:n]) {
			return s.Answer, true
		}
	}
	return Answer{}, false
}
