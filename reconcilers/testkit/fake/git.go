package fake

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// The two commits of the simulated repository. Its branch main points to NewerCommit.
const (
	OlderCommit = "1111111111111111111111111111111111111111"
	NewerCommit = "2222222222222222222222222222222222222222"
)

// Git simulates a git command for the checkout in dir. It stores the checkout's commit, branch and origin in .git/HEAD.
func Git(dir string, args []string) Answer {
	head := filepath.Join(dir, ".git/HEAD")
	text, err := os.ReadFile(head)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return answerOf(err)
	}
	state := append(strings.Split(string(text), "\n"), "", "", "")[:3]
	save := func() Answer { return answerOf(os.WriteFile(head, []byte(strings.Join(state, "\n")), 0o644)) }
	last := args[len(args)-1]
	switch args[0] {
	case "ls-remote":
		return Answer{Out: NewerCommit + "\t" + map[bool]string{true: "HEAD", false: "refs/heads/main"}[last == "HEAD"] + "\n"}
	case "init":
		if err := os.Mkdir(dir+"/.git", 0o755); err != nil {
			return answerOf(err)
		}
		return save()
	case "remote":
		state[2] = last
		return save()
	case "config":
		if args[1] == "remote.origin.url" {
			state[2] = last
			return save()
		}
		if last == "remote.origin.url" {
			return Answer{Out: state[2] + "\n"}
		}
	case "rev-parse":
		name := strings.TrimSuffix(last, "^{commit}")
		return Answer{Out: cmp.Or(map[string]string{"HEAD": state[0], "refs/heads/main": NewerCommit}[name], name) + "\n"}
	case "symbolic-ref":
		return Answer{Out: state[1] + "\n", Code: map[bool]int{true: 1}[state[1] == ""]}
	case "checkout":
		if state[0], state[1] = args[len(args)-2], ""; state[0] == "main" {
			state[0], state[1] = NewerCommit, "main"
		}
		return save()
	}
	return Answer{} // all other commands succeed without output
}
