package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golem/reconcilers/host/linux"
	"golem/scrolls"
)

// An Output holds an external command's stdout and stderr.
type Output struct {
	Stdout, Stderr []byte
}

// A Command is an external command: an argument list, never a line for a shell.
type Command struct {
	Argv []string `json:"Argv"`
	Env  []string `json:"Env"` // added to golem's environment
	Dir  string   `json:"Dir"` // the working directory; "" for golem's own
	// Unset lists environment variables that the command must not inherit.
	Unset []string `json:"Unset,omitempty"`
	// DefaultUmask runs the command with umask 022 instead of golem's.
	DefaultUmask bool `json:"DefaultUmask,omitempty"`
	// Stdin is the command's input, or nil for none.
	Stdin []byte `json:"Stdin"`
	// StdinIsFile passes Stdin as a file in memory, and not through a pipe. The command then gets all of its input even
	// if golem is killed, and can open /dev/stdin as any user.
	StdinIsFile bool `json:"StdinIsFile,omitempty"`
	// Source, if set, replaces Stdin, and Sink receives the standard output. Use them for data too large for memory.
	Source io.Reader `json:"-"`
	Sink   io.Writer `json:"-"`
	// Changes must be set if the command may change the host. golem then syncs the disks afterwards, and lets the
	// command finish on an interrupt. If golem is killed, the next run waits for the command.
	Changes bool `json:"Changes"`
	// Awaited marks a read-only command for which the next run must wait if golem is killed. Set it if the command holds
	// a lock, or reads files that the next run may change. Ctrl-C still kills such a command.
	Awaited bool `json:"Awaited"`
	// ClipOutput keeps only the beginning and end of a long stdout. Set it if no code parses the output.
	// stderr is clipped regardless.
	ClipOutput bool `json:"ClipOutput"`
	// MaxOutput, if set, limits stdout and stderr to that many bytes each, and turns clipping off. A command that
	// prints more is killed, and Do returns the beginning with ErrTooMuchOutput.
	MaxOutput int `json:"MaxOutput,omitempty"`
	// OwnLocale runs the command in golem's locale. By default it gets LC_ALL=C, so that golem can parse its output.
	OwnLocale bool `json:"OwnLocale"`
	// ToldBy lists the files, with symlinks resolved, that fully determine the command's output. To find out if the output
	// has changed, a later run checks these files instead of running the command again; see Trace.
	ToldBy []string `json:"ToldBy,omitempty"`
	// Description, if set, replaces the command line in the progress display.
	Description string `json:"-"`
	// LogAs, if set, is the glyph under which Host.Log records the output.
	LogAs scrolls.Key `json:"-"`
	// Secret hides the arguments in all messages.
	Secret  bool          `json:"Secret"`
	Timeout time.Duration `json:"Timeout"`
	// As is the user to run the command as, or nil for golem's user.
	As *Credentials `json:"As"`
	// Cage is the sandbox to run the command in, or nil.
	Cage Cage `json:"Cage"`
}

// Mentions reports whether one of the command's arguments or variables contains a text.
func (c Command) Mentions(text string) bool {
	return slices.ContainsFunc(slices.Concat(c.Argv, c.Env), func(word string) bool { return strings.Contains(word, text) })
}

// A Cage is a sandbox that keeps a command from changing the host.
type Cage interface {
	// Enter modifies cmd to start inside the sandbox. leave is called after the command has ended or failed to start.
	Enter(cmd *exec.Cmd) (leave func(), err error)
}

// Credentials are a user's numeric ids.
type Credentials struct {
	UID    int   `json:"UID"`
	GID    int   `json:"GID"`
	Groups []int `json:"Groups"` // supplementary groups
}

// Query runs a program that only reads, for at most timeout. A plan may call it.
func (h *Host) Query(ctx context.Context, timeout time.Duration, argv ...string) (Output, error) {
	return h.Do(ctx, Command{Argv: argv, Timeout: timeout})
}

// Change runs a program that changes the host, for at most timeout; see Command.Changes.
// The program is not confined to h.Root. So call Change only if h.Booted, or pass h.Root to the program.
func (h *Host) Change(ctx context.Context, timeout time.Duration, argv ...string) (Output, error) {
	return h.Do(ctx, Command{Argv: argv, Timeout: timeout, Changes: true})
}

// Do runs a command without a shell, in its own process group. On a timeout, it kills the command and its descendants.
// If the command fails, Do returns a *CommandError together with the output.
func (h *Host) Do(ctx context.Context, c Command) (Output, error) {
	if c.Changes {
		if h.IsConfined && !c.Mentions(h.Root) {
			return Output{}, fmt.Errorf("run %s: that would change this machine, and not the file tree %s", c.Argv[0], h.Root)
		}
		if err := h.MayChange("exec", strings.Join(c.Argv, " ")); err != nil {
			return Output{}, err
		}
		h.MarkUnsynced()
	}
	if h.Watch != nil {
		defer h.Watch(c)()
	}
	run := h.Exec
	if run == nil {
		run = h.exec
	}
	h.traceFiles(c.ToldBy)
	out, err := run(ctx, c)
	h.Trace.ran(c, out, err)
	h.recordAnswer(c, err)
	if c.Changes && err == nil {
		err = h.MayChange("ran", strings.Join(c.Argv, " "))
	}
	return out, err
}

// exec is Do without the hooks for tests.
func (h *Host) exec(ctx context.Context, c Command) (_ Output, err error) {
	if c.Changes {
		ctx = context.WithoutCancel(ctx) // let the command finish on an interrupt
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	ctx, kill := context.WithCancelCause(ctx)
	defer kill(nil)
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: c.As.kernel()}
	cmd.Cancel = func() error { return killTree(cmd.Process.Pid) }
	cmd.WaitDelay = time.Second
	cmd.Dir = c.Dir
	cmd.Env = slices.DeleteFunc(withHome(withoutVariables(cmd.Environ())), func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return slices.Contains(c.Unset, name)
	})
	if !c.OwnLocale {
		cmd.Env = append(cmd.Env, "LC_ALL=C")
	}
	cmd.Env = append(cmd.Env, c.Env...)
	out, errs := c.outputs(func() { kill(ErrTooMuchOutput) })
	cmd.Stdout, cmd.Stderr = out, errs
	if (c.LogAs != "" || c.printsProgress()) && h.Log != nil {
		stdout, stderr, ended := h.Log(c)
		defer func() { ended(err) }()
		cmd.Stdout, cmd.Stderr = io.MultiWriter(out, stdout), io.MultiWriter(errs, stderr)
	}
	closeInput, err := c.connectInput(cmd)
	if err != nil {
		return Output{}, fmt.Errorf("run %s: %w", c.Argv[0], err)
	}
	defer closeInput()
	if c.Sink != nil {
		cmd.Stdout = c.Sink
	}
	if c.Cage != nil {
		leave, err := c.Cage.Enter(cmd)
		if err != nil {
			return Output{}, fmt.Errorf("run %s: %w", c.Argv[0], err)
		}
		defer leave()
	}
	run := cmd.Run
	if c.Changes || c.Awaited {
		run = func() error { return h.runMarked(cmd) }
	}
	if c.DefaultUmask {
		run = withDefaultUmask(run)
	}
	killsBefore := OOMKills()
	err = run()
	done := Output{out.Bytes(), errs.Bytes()}
	if errors.Is(context.Cause(ctx), ErrTooMuchOutput) {
		return done, &CommandError{Argv: c.Argv, Secret: c.Secret, Code: -1, Err: ErrTooMuchOutput}
	}
	if errors.Is(err, exec.ErrWaitDelay) && c.Sink == nil {
		err = nil // the command succeeded, but a daemon that it started still holds its output open
	}
	if err == nil {
		return done, nil
	}
	failed := &CommandError{Argv: c.Argv, Secret: c.Secret, Code: -1, Message: c.message(done.Stderr), Err: err}
	if cmd.ProcessState != nil {
		failed.Code = cmd.ProcessState.ExitCode()
		status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus)
		failed.Err = ExplainKill(err, status, failed.Message, OOMKills() > killsBefore)
		if failed.Code == KilledCode { // callers take a positive code for the program's answer
			failed.Code = -1
		}
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		failed.Err = &TimeoutError{Limit: c.Timeout}
		failed.Message = ""
	} else if ctx.Err() != nil {
		return done, ctx.Err()
	}
	return done, failed
}

// printsProgress reports whether the command is a long one of apt or dpkg, whose last line of output says how far it is.
func (c Command) printsProgress() bool {
	return c.Changes && (c.Argv[0] == "apt-get" || c.Argv[0] == "dpkg")
}

// connectInput sets cmd's standard input. Call the returned function after the command has ended.
func (c Command) connectInput(cmd *exec.Cmd) (release func(), err error) {
	switch {
	case c.Source != nil:
		cmd.Stdin = c.Source
	case c.StdinIsFile:
		f, err := linux.MemoryFile("stdin", c.Stdin)
		if err != nil {
			return nil, err
		}
		linux.LabelForChildren(f)
		cmd.Stdin = f
		return func() { f.Close() }, nil
	case c.Stdin != nil:
		cmd.Stdin = bytes.NewReader(c.Stdin)
	}
	return func() {}, nil
}

// withDefaultUmask wraps a function that starts a program, so that it runs on a thread with umask 022. Other threads keep
// their umask. In a sandbox that forbids unshare(2), the program gets golem's umask.
func withDefaultUmask(run func() error) func() error {
	return func() error {
		done := make(chan error)
		go func() {
			runtime.LockOSThread() // never unlocked, so that no other goroutine gets the thread
			if linux.Unshare(linux.CLONE_FS) == nil {
				syscall.Umask(0o022)
			}
			done <- run()
		}()
		return <-done
	}
}

// kernel converts the credentials for syscall.SysProcAttr.
func (c *Credentials) kernel() *syscall.Credential {
	if c == nil {
		return nil
	}
	k := &syscall.Credential{Uid: uint32(c.UID), Gid: uint32(c.GID)}
	for _, group := range c.Groups {
		k.Groups = append(k.Groups, uint32(group))
	}
	return k
}

// withHome adds HOME to env if it is unset, as in a systemd service. git and others need it to find their settings.
func withHome(env []string) []string {
	if os.Getenv("HOME") != "" {
		return env
	}
	if me, err := user.LookupId(strconv.Itoa(os.Geteuid())); err == nil && me.HomeDir != "" {
		return append(env, "HOME="+me.HomeDir)
	}
	return env
}

// withoutVariables removes GOLEM_VAR_* from env. These variables may hold secrets, which must not reach package scripts
// or other users.
func withoutVariables(env []string) []string {
	return slices.DeleteFunc(env, func(line string) bool { return strings.HasPrefix(line, "GOLEM_VAR_") })
}
