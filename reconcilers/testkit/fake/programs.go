package fake

import (
	"errors"
	"os"
	"path/filepath"
)

// Programs simulates a few small programs on a file tree, for tests that run commands:
//
//	put PATH TEXT    writes the file
//	take PATH        removes the file, if it exists
//	has PATH TEXT    exits with 0 if the file's content is TEXT
//	get PATH         prints the file and a newline
//	fail TEXT        prints TEXT and exits with 3
//	half PATH TEXT   runs put, and then fail
type Programs struct{ Root string }

// Run simulates a command. ok is false if Programs does not know the program.
func (p Programs) Run(argv ...string) (a Answer, ok bool) {
	text := argv[len(argv)-1]
	at := filepath.Join(p.Root, argv[min(1, len(argv)-1)])
	switch argv[0] {
	case "put":
		return answerOf(os.WriteFile(at, []byte(text), 0o644)), true
	case "take":
		err := os.Remove(at)
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		}
		return answerOf(err), true
	case "has":
		if is, err := os.ReadFile(at); err != nil || string(is) != text {
			return Answer{Code: 1}, true
		}
		return Answer{}, true
	case "get":
		is, err := os.ReadFile(at)
		a := answerOf(err)
		a.Out = string(is) + "\n"
		return a, true
	case "fail":
		return Answer{Err: text, Code: 3}, true
	case "half":
		if a := answerOf(os.WriteFile(at, []byte(text), 0o644)); a.Code != 0 {
			return a, true
		}
		return Answer{Err: text, Code: 3}, true
	}
	return Answer{}, false
}

func answerOf(err error) Answer {
	if err != nil {
		return Answer{Err: err.Error(), Code: 1}
	}
	return Answer{}
}
