package replace

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/shell"
	"golem/scrolls"
)

// A Test is a validate command, which must accept a new file before the file is installed.
type Test struct {
	Argv   []string      // host.CandidateWord is replaced with the new file's path
	Line   string        // the shell line that Argv runs, if the scroll has a string; the path is one word in it
	Secret bool          // hide the command and its output
	Quiet  bool          // hide only the output
	Keys   []scrolls.Key // the glyphs that declare this test
}

// Text formats the command for display.
func (t Test) Text() string {
	if t.Secret {
		return "a command that is secret"
	}
	return host.CommandText(t.Argv)
}

// argvFor returns the command that tests the file at the given path.
func (t Test) argvFor(candidate string) ([]string, error) {
	if t.Line != "" {
		argv, err := shell.Fill(t.Line, candidate)
		return shell.Interpreted(argv), err
	}
	argv := slices.Clone(t.Argv)
	for i := range argv {
		argv[i] = strings.ReplaceAll(argv[i], host.CandidateWord, candidate)
	}
	return argv, nil
}

// Tested reports whether the replacement writes a file that must be validated first.
func (s *Replacement) Tested() bool {
	w := s.Way()
	writesContent := w == wayMake || w == waySwap || w == WayOver
	return len(s.Tests) > 0 && s.To.Type == host.File && writesContent
}

// testNew runs the validate commands on the temporary file, and deletes that file if a command rejects it.
func (b *Batch) testNew(ctx context.Context, dirfd int, s *Replacement) error {
	if !s.Tested() {
		return nil
	}
	over := s.Way() == WayOver
	if over { // a file that is overwritten in place has no temporary copy yet
		if err := b.makeFile(dirfd, s); err != nil {
			b.discard(dirfd, s)
			return err
		}
	}
	err := b.runTests(ctx, dirfd, s)
	if err != nil {
		b.discard(dirfd, s)
		return err
	}
	if !over {
		return nil
	}
	return b.unlinkTemp(dirfd, s.Path, s.Temp, host.File)
}

// runTests runs the tests one after another, and checks that none changed the new file.
func (b *Batch) runTests(ctx context.Context, dirfd int, s *Replacement) error {
	dir, _ := host.Split(s.Path)
	candidate, err := filepath.Abs(filepath.Join(b.Host.Root, dir, s.Temp))
	if err != nil {
		return fmt.Errorf("find the new %s: %w", host.Quoted(s.Path), err)
	}
	for _, t := range s.Tests {
		if err := b.Host.MayChange("validate", s.Path); err != nil {
			return err
		}
		err := b.runTest(ctx, s.Path, candidate, t)
		if refused := (*RefusedError)(nil); errors.As(err, &refused) {
			refused.Keys = t.Keys
		}
		if err != nil {
			return err
		}
	}
	if err := b.Host.MayChange("validated", s.Path); err != nil {
		return err
	}
	left, err := host.ObserveAt(dirfd, s.Temp, 0)
	if err != nil {
		return fmt.Errorf("look at the new %s: %w", host.Quoted(s.Path), err)
	}
	if left.Type != host.File || left.Hash != s.To.Hash || host.MetaDiffers(left, s.To) != "" {
		return &RefusedError{Path: s.Path, Err: errors.New("a command that was to look at the new file changed it")}
	}
	return nil
}

// runTest runs one validate command. It returns a *RefusedError if the command rejects the file.
func (b *Batch) runTest(ctx context.Context, path, candidate string, t Test) error {
	argv, err := t.argvFor(candidate)
	if err != nil {
		return &RefusedError{Path: path, Err: err}
	}
	if b.Host.Exec == nil {
		program, err := Program(argv[0])
		if err != nil {
			return &RefusedError{Path: path, Missing: true, Err: err}
		}
		argv[0] = program
	}
	out, err := b.Host.Do(ctx, host.Command{Argv: argv, ClipOutput: true, Awaited: true, Secret: t.Secret, Timeout: b.Timeout})
	var failed *host.CommandError
	if err == nil || ctx.Err() != nil || !errors.As(err, &failed) {
		return err
	}
	shown := *failed
	shown.Argv = slices.Clone(t.Argv)
	shown.Secret = t.Secret
	if shown.Message == "" && shown.Code > 0 {
		shown.Message = strings.TrimSpace(string(out.Stdout)) // some programs print errors to stdout
	}
	denied := strings.Contains(shown.Message, candidate) && strings.Contains(strings.ToLower(shown.Message), "permission denied")
	shown.Message = strings.ReplaceAll(shown.Message, candidate, path)
	if t.Quiet || t.Secret {
		shown.Message = ""
	}
	if t.Secret {
		shown.Argv = []string{"a command that is secret"}
	}
	refused := &RefusedError{Path: path, Err: &shown}
	if denied {
		refused.denied = candidate
	}
	return refused
}

// Program looks a program up in PATH, and then in the sbin directories. cron's PATH lacks those, and most daemons'
// configuration tests are there.
func Program(name string) (string, error) {
	found, err := exec.LookPath(name)
	if err == nil || strings.Contains(name, "/") {
		return found, err
	}
	for _, dir := range []string{"/usr/local/sbin", "/usr/sbin", "/sbin"} {
		at := filepath.Join(dir, name)
		if st, serr := os.Stat(at); serr == nil && st.Mode().IsRegular() && st.Mode()&0o111 != 0 {
			return at, nil
		}
	}
	return "", err
}

// A RefusedError reports that a validate command rejected a new file, or could not run.
type RefusedError struct {
	Path    string
	Missing bool // there is no such program
	Err     error
	Keys    []scrolls.Key // the glyphs that ask for the command

	denied string // the new file's temporary path, if the command was not allowed to read it
}

// About returns the keys of the glyphs that declare the failed command.
func (e *RefusedError) About() []scrolls.Key { return e.Keys }

func (e *RefusedError) Error() string {
	return fmt.Sprintf("validate %s: %s", host.Quoted(e.Path), e.Err)
}

func (e *RefusedError) Unwrap() error { return e.Err }

// Retryable returns false: the same file would be rejected again.
func (*RefusedError) Retryable() bool { return false }

// Hint suggests a fix.
func (e *RefusedError) Hint() string {
	if e.Missing {
		return "install the program in an earlier leaf, or take validate out"
	}
	if e.denied != "" {
		return "the command was given the new file as " + host.Quoted(e.denied) + "; if AppArmor or SELinux confines it, let it read " +
			host.Quoted(filepath.Join(filepath.Dir(e.denied), TempPrefix+"*"))
	}
	return "the old file is still in place; the message is about the new one"
}
