package command

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/shell"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// guardTime is the default timeout of `unless`, `onlyif` and `found`. It is short, because they only read.
const guardTime = time.Minute

// An answer is the combined result of a command's guards: its `creates`, `unless` and `onlyif` checks.
type answer struct {
	// runs is true if `creates`, `unless` and `onlyif` all let the command run.
	runs bool
	// isDone is true if `creates` or `unless` shows that the command's result exists.
	isDone bool
	// why is a phrase for the plan, like "/x is there". It describes the check that skips the command, or else the first check.
	why string
	// unsure is "unless" or "onlyif" if that check cannot run, because its program, directory or user does not exist.
	unsure string
}

// planText explains the answer of g's guards in a plan.
func (a answer) planText(g *scrolls.Glyph) string {
	switch {
	case !isDescribed(g):
		return a.why
	case a.runs:
		return "it is needed"
	}
	return "it is not needed"
}

// hasGuards reports whether a glyph has `creates`, `unless` or `onlyif`.
func hasGuards(g *scrolls.Glyph) bool {
	args := argumentsOf(g.Attrs)
	return args.creates != "" || len(args.unless) > 0 || len(args.onlyIf) > 0
}

// askGuards evaluates `creates`, `unless` and `onlyif`, cheapest first, and stops at the first check that skips the command.
func askGuards(ctx context.Context, w *port.World, g *scrolls.Glyph) (answer, error) {
	var asks string
	yes := func(text string) {
		if asks == "" {
			asks = text
		}
	}
	args := argumentsOf(g.Attrs)
	if args.creates != "" {
		there, err := exists(w.Host, args.creates)
		shown := host.Quoted(args.creates)
		if slices.Contains(g.Secret, "creates") {
			shown = "what it creates"
		}
		switch {
		case err != nil:
			return answer{}, &port.AttrError{Attr: "creates", Summary: "Command's condition cannot be checked", Err: fmt.Errorf("look for what it creates: %w", err)}
		case there:
			return answer{isDone: true, why: shown + " is there"}, nil
		}
		yes(shown + " is not there")
	}
	for _, guard := range []struct {
		attr     string
		runs     bool
		yes, not string
	}{
		{"unless", false, "its `unless` fails", "its `unless` succeeds"},
		{"onlyif", true, "its `onlyif` succeeds", "its `onlyif` fails"},
	} {
		if len(args.argv(guard.attr)) == 0 {
			continue
		}
		if missing(ctx, w, g, guard.attr) != nil {
			return answer{unsure: guard.attr}, nil
		}
		holds, err := askGuard(ctx, w, g, guard.attr)
		if err != nil {
			return answer{}, err
		}
		if holds != guard.runs {
			return answer{isDone: guard.attr == "unless", why: guard.not}, nil
		}
		yes(guard.yes)
	}
	return answer{runs: true, why: asks}, nil
}

// exists reports whether a path exists. It follows symbolic links.
func exists(h *host.Host, p string) (bool, error) {
	_, err := os.Stat(filepath.Join(h.Root, p))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return false, nil
	}
	return err == nil, err
}

// askGuard runs one guard and reports whether it exits with status 0. It returns an error if the guard is killed.
func askGuard(ctx context.Context, w *port.World, g *scrolls.Glyph, attr string) (bool, error) {
	c, err := commandOf(ctx, w, g, attr)
	if err == nil {
		err = runGuard(ctx, w, c)
	}
	var failed *host.CommandError
	switch {
	case err == nil:
		return true, nil
	case ctx.Err() != nil:
		return false, err
	case errors.As(err, &failed) && failed.Code > 0:
		return false, nil
	}
	return false, &port.AttrError{Attr: attr, Summary: "Command's condition cannot be checked", Err: fmt.Errorf("ask `%s`: %w", attr, redacted(g, err))}
}

// runGuard runs a guard's program. A plan changes nothing, so it runs the equal guards of several commands only once.
func runGuard(ctx context.Context, w *port.World, c host.Command) error {
	run := sync.OnceValue(func() error {
		_, err := w.Host.Do(ctx, c)
		return err
	})
	if isPlan := w.Located && !w.Applying; isPlan {
		key := fmt.Sprintf("guard %q %q %q %v %v %v", c.Argv, c.Env, c.Dir, c.As, c.Timeout, c.Secret)
		return port.Remember(w, key, func() func() error { return run })()
	}
	return run()
}

// runAndCheck runs a command, and fails if `creates`, `unless` and `onlyif` would then run it again.
// It runs nothing if World.Migrate holds the command back.
func runAndCheck(ctx context.Context, w *port.World, g *scrolls.Glyph) (ran bool, err error) {
	start := func() error { return run(ctx, w, g, "run") }
	if w.Migrate == nil {
		ran, err = true, start()
	} else {
		ran, err = w.Migrate(g, start)
	}
	if !ran || err != nil {
		return ran, err
	}
	return true, checkGuards(ctx, w, g)
}

// checkGuards returns an error if `creates`, `unless` and `onlyif` say that a command which has just run must run again.
func checkGuards(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	if !hasGuards(g) {
		return nil
	}
	said, err := askGuards(ctx, w, g)
	switch {
	case err != nil:
		return err
	case said.unsure != "":
		return missing(ctx, w, g, said.unsure)
	case said.runs:
		return &StillAsksError{Why: said.why}
	}
	return nil
}

// A StillAsksError reports that a command succeeded, but `creates`, `unless` or `onlyif` would run it again on every apply.
type StillAsksError struct{ Why string }

func (e *StillAsksError) Error() string {
	return fmt.Sprintf("it ran, and has still to be run: %s", e.Why)
}

// Hint explains how to fix the guard.
func (e *StillAsksError) Hint() string {
	return "let the guard say whether there is something left to do; as it is, the command would run at every apply"
}

// run executes a glyph's `run` or `undo`, as selected by attr.
func run(ctx context.Context, w *port.World, g *scrolls.Glyph, attr string) error {
	c, err := commandOf(ctx, w, g, attr)
	if err != nil {
		return err
	}
	defer w.Host.ForgetNames()
	out, err := w.Host.Do(ctx, c)
	var failed *host.CommandError
	if !errors.As(err, &failed) {
		return err
	}
	return commandError(g, attr, c, out, failed)
}

// dpkgError matches an error of dpkg with the indented lines that give its reason.
var dpkgError = pattern.Of(`(?m)^dpkg: (error|unrecoverable).*\n( .*\n)*`)

// commandError builds the error for a failed command. It includes the command's output, unless the glyph has a secret.
func commandError(g *scrolls.Glyph, attr string, c host.Command, out host.Output, failed *host.CommandError) error {
	args, reported := argumentsOf(g.Attrs), *failed
	reported.Argv, reported.Secret = args.argv(attr), c.Secret
	if reported.Message == "" && reported.Code > 0 {
		reported.Message = strings.TrimSpace(string(out.Stdout)) // some programs print their errors to stdout
	}
	// apt prints dpkg's errors to stdout, and only a generic message to stderr.
	if said := dpkgError().FindString(string(out.Stdout)); said != "" && strings.Contains(failed.Message, "dpkg returned an error code") {
		reported.Message = strings.ReplaceAll(said, "\r", "") + reported.Message
	}
	if attr == "undo" {
		return fmt.Errorf("undo: %w", redacted(g, &reported))
	}
	return redacted(g, &reported)
}

// redacted removes the command's output from err if the glyph has a secret.
func redacted(g *scrolls.Glyph, err error) error {
	var failed *host.CommandError
	if !port.Secret(g) || !errors.As(err, &failed) {
		return err
	}
	reported := *failed
	if resultExists().MatchString(reported.Message) {
		reported.Err = fmt.Errorf("%w: %w", reported.Err, errResultExists)
	}
	if reported.Message != "" {
		reported.Message, reported.Err = "", fmt.Errorf("%w; its output is hidden, since the command has a secret", reported.Err)
	}
	return &reported
}

// missing returns an error if the host lacks the program, directory or user that the command in attr needs.
func missing(ctx context.Context, w *port.World, g *scrolls.Glyph, attr string) error {
	if w.Host.Exec != nil {
		return nil // a test fakes the commands, so their programs need not exist
	}
	args := argumentsOf(g.Attrs)
	program := shell.Program(args.argv(attr))
	if _, err := replace.Program(program); err != nil {
		if attr == "undo" { // the program of an undo may come back with any earlier change
			return programs.NotFound(attr, program).On(w.Host).Err
		}
		return programs.NotFound(attr, program)
	}
	if args.dir != "" {
		if st, err := os.Stat(filepath.Join(w.Host.Root, args.dir)); err != nil || !st.IsDir() {
			err = fmt.Errorf("there is no directory %s, and no earlier glyph of this run can make it", host.Quoted(args.dir))
			return &port.AttrError{Attr: "dir", Summary: "Directory does not exist", Err: err}
		}
	}
	_, _, err := credentials(ctx, w, g)
	return err
}

// commandOf builds the host command for one of a glyph's attributes, like `run` or `unless`.
func commandOf(ctx context.Context, w *port.World, g *scrolls.Glyph, attr string) (host.Command, error) {
	args, timeout := argumentsOf(g.Attrs), w.Timeout
	if given, err := time.ParseDuration(args.timeout); err == nil {
		timeout = given
	} else if attr == "unless" || attr == "onlyif" || attr == "found" {
		timeout = min(timeout, guardTime)
	}
	c := host.Command{
		Argv: shell.Interpreted(args.argv(attr)), Dir: "/", ClipOutput: true, Timeout: timeout,
		Secret: slices.Contains(g.Secret, attr), Changes: attr == "run" || attr == "undo", OwnLocale: true,
		Description: progressText(g, attr),
	}
	if c.Changes && !args.sensitive {
		c.LogAs = g.Key
	}
	if args.hasStdin && attr == "run" {
		c.Stdin, c.StdinIsFile = []byte(args.stdin), true
	}
	if args.dir != "" {
		c.Dir = args.dir
	}
	if w.Host.Exec == nil {
		if _, err := os.Stat(c.Dir); errors.Is(err, fs.ErrNotExist) {
			return c, &missingError{fmt.Sprintf("%s: the directory %s, in which it runs, is not there", attr, port.ArgText(g, "dir", host.Quoted(c.Dir)))}
		}
		found, err := replace.Program(c.Argv[0])
		if err != nil {
			return c, &missingError{fmt.Sprintf("run %s: there is no such program", host.CommandText(c.Argv[:1]))}
		}
		c.Argv[0] = found
	}
	as, env, err := credentials(ctx, w, g)
	if err != nil {
		return c, err
	}
	c.As, c.Env = as, env
	if attr == "run" && len(w.NeededBy) > 0 {
		c.Env = append(c.Env, "GOLEM_NEEDED_BY="+port.SomeNames(w.NeededBy))
	}
	c.Env = append(c.Env, port.Environ(g.Attrs)...)
	return c, nil
}

// A missingError reports that a command cannot start, because its program or directory does not exist.
type missingError struct{ text string }

func (e *missingError) Error() string { return e.text }

// Is makes the error match ENOENT.
func (*missingError) Is(target error) bool { return target == unix.ENOENT }

// credentials returns the IDs of the user who runs a glyph's commands, and that user's environment variables, like HOME.
func credentials(ctx context.Context, w *port.World, g *scrolls.Glyph) (*host.Credentials, []string, error) {
	return passwd.RunAs(ctx, w, argumentsOf(g.Attrs).user)
}
