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

// What real programs were seen to say lies in testdata/answers: a folder for each release of Debian, in it a file for each
// topic. Tests on booted hosts record it, and hold it to what the programs say now.
//
//go:embed testdata/answers
var answers embed.FS

// Releases are the releases of Debian whose programs' answers are recorded.
var Releases = []string{"bullseye", "bookworm", "trixie"}

// A Said is a command, and what the real program said.
type Said struct {
	Argv []string
	Answer
}

// Recorded returns what real programs said about a topic on a release of Debian.
func Recorded(release, topic string) ([]Said, error) {
	text, err := answers.ReadFile(path.Join("testdata/answers", release, topic+".txtar"))
	if err != nil {
		return nil, err
	}
	var all []Said
	unseen := strings.NewReplacer("␟", "\x1f", "␞\n", "\x1e", "␞", "\x1e") // they end dpkg-query's fields and packages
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

// Replay answers a command as the real program did, and so one that differs only in its last word, like an id in place of a
// name. It says false for one that was not recorded.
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
