package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"golang.org/x/term"

	"golem/apply"
	"golem/plan"
)

// Forward runs a command that needs no approval on each host, and prints its output. A single host's output gets no
// heading, so that it can be piped.
func (f *Fleet) Forward(ctx context.Context) (int, error) {
	defer f.setUp()()
	single := len(f.targets) == 1 && f.Command.Format != JSON
	// Output for a terminal must be sanitized first, so it is not streamed.
	o := JobOptions{StreamStdout: single && f.Command.ReadOnly && !isTerminal(f.Screen.Out), ForwardStdin: f.Command.ReadsInput}
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		if t.saved.isWaiting() {
			t.firstOutcome = &Outcome{Stdout: []byte(plan.Printable("Note: "+UnsavedText(t.scrollName, t.saved.WaitsFor)) + "\n")}
			return
		}
		own := f.withSavedPlan(t, o)
		if !f.Command.ReadOnly {
			own.OutcomeID = newTicket()
		}
		if t.err = f.packScroll(ctx, t); t.err == nil {
			t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, own, "working")
		}
		t.scroll = nil
	})
	return f.printHostResults(ctx)
}

// Try runs a command that may ask, like golem try, on one host. It attaches the command to the user's terminal, if any.
func (f *Fleet) Try(ctx context.Context) (int, error) {
	defer f.setUp()()
	t := f.targets[0]
	if t.err = f.dialer.connect(ctx, t, false); t.err == nil {
		f.progress.stop()
		o := JobOptions{OutcomeID: newTicket(), StreamStdout: f.Command.Format != JSON, ForwardStdin: !isTerminal(f.Screen.Stdin)}
		keyboard, release := f.Screen.openTTY()
		defer release()
		if o.StreamStdout && isTerminal(keyboard) && isTerminal(f.Screen.Out) {
			t.firstOutcome, t.err = f.runInteractive(ctx, t, o, keyboard)
		} else {
			t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, o, "")
		}
	}
	if t.err == nil && t.firstOutcome.AwaitsConfirmation {
		f.confirmHost(ctx, t)
	}
	if f.Command.Format == JSON {
		f.showResults()
		return f.combinedExitCode(ctx), nil
	}
	f.showConfirmed()
	return f.printHostResults(ctx)
}

// runInteractive runs a remote command with the local terminal in raw mode, forwarding keystrokes and resizes.
func (f *Fleet) runInteractive(ctx context.Context, t *target, o JobOptions, keyboard *os.File) (*Outcome, error) {
	stdin, c := int(keyboard.Fd()), t.conn
	modes, err := term.MakeRaw(stdin)
	if err != nil {
		return nil, fmt.Errorf("take over the terminal: %w", err)
	}
	size := func() TerminalSize {
		columns, rows, _ := term.GetSize(int(f.Screen.Out.Fd())) // on an error, the size is 0, meaning unknown
		return TerminalSize{columns, rows}
	}
	resized := make(chan os.Signal, 1)
	signal.Notify(resized, syscall.SIGWINCH)
	go func() {
		for range resized {
			body, _ := json.Marshal(size()) // cannot fail
			_ = c.send(frameResize, body)   // runRemote reports a lost connection
		}
	}()
	go func() { // a read from a terminal cannot be cancelled, so this goroutine outlives the call
		keys := make([]byte, 1024)
		for {
			n, err := keyboard.Read(keys)
			if err != nil || c.send(frameKeystrokes, keys[:n]) != nil {
				return
			}
		}
	}()
	o.Terminal, o.Term = new(size()), os.Getenv("TERM")
	outcome, err := f.runRemote(ctx, t, t.command, o, "")
	signal.Stop(resized)
	close(resized)
	return outcome, errors.Join(err, term.Restore(stdin, modes))
}

// CaptureOutput runs f.Command on the first host. On success, it passes the standard output to the keep callback.
func (f *Fleet) CaptureOutput(ctx context.Context, keep func(text string) error) (int, error) {
	defer f.setUp()()
	t := f.targets[0]
	if t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, JobOptions{}, "working"); t.exitCode() != exitOK {
		return f.printHostResults(ctx)
	}
	f.progress.stop()
	f.showWarnings(f.targets)
	return exitOK, keep(string(t.firstOutcome.Stdout))
}

// WithFirstHost connects to the first host, and passes that host and its RemoteSource to the callback.
func (f *Fleet) WithFirstHost(ctx context.Context, do func(*Host, RemoteSource) error) error {
	defer f.setUp()()
	t := f.targets[0]
	err := f.withRemote(ctx, t, func(r RemoteSource) error {
		f.progress.stop()
		return do(t.Host, r)
	})
	if own, ok := errors.AsType[localError](err); ok {
		return own.error
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", t.Name, err)
	}
	return err
}

// A forwardedResultJSON is one host's result of a command that needs no approval.
type forwardedResultJSON struct {
	Host     string              `json:"host"`
	Name     string              `json:"name,omitempty"` // of the scroll, if the host has an entry for each of several
	ExitCode int                 `json:"exit_code"`
	Failures []apply.HostFailure `json:"failures"`
	Result   json.RawMessage     `json:"result,omitempty"` // the command's own JSON output
}

func (f *Fleet) printHostResults(ctx context.Context) (int, error) {
	f.progress.stop()
	if err := f.commonLocalError(); err != nil {
		return 0, err
	}
	var err error
	switch out := f.Screen.Printer(); {
	case f.Command.Format == JSON:
		hosts := convertEach(f.targets, func(t *target) forwardedResultJSON {
			entry := forwardedResultJSON{Host: t.Name, ExitCode: t.exitCode(), Failures: f.failures(t, true), Result: t.firstOutcome.jsonOutput()}
			if t.hasSeveralScrolls() {
				entry.Name = t.name()
			}
			return entry
		})
		err = plan.WriteJSON(f.Screen.Out, map[string]any{"format_version": plan.FormatVersion, "hosts": hosts})
	case len(f.targets) == 1 && !isTerminal(f.Screen.Out):
		_, err = f.Screen.Out.Write(f.targets[0].firstOutcome.output())
	case len(f.targets) == 1:
		err = out.Printf("%s", sanitizeOutput(f.targets[0].firstOutcome.output()))
	default:
		for _, g := range groupBy(f.targets, func(t *target) string { return string(t.firstOutcome.output()) }) {
			err = errors.Join(err, showBlock(out, g.targets, sanitizeOutput([]byte(g.key))))
		}
	}
	f.showErrors(f.targets, joinNames)
	f.showRestoreAdvice()
	if err != nil && f.Command.ReadOnly {
		return 0, err
	}
	f.warnOfOutputError(err)
	return f.combinedExitCode(ctx), nil
}

// combinedExitCode returns exitInterrupted if ctx is cancelled, or the hosts' exit code if they all agree. Otherwise it
// returns exitPartial if a host may have been changed, and exitError if not.
func (f *Fleet) combinedExitCode(ctx context.Context) int {
	code := f.targets[0].exitCode()
	switch {
	case ctx.Err() != nil:
		return exitInterrupted
	case !slices.ContainsFunc(f.targets, func(t *target) bool { return t.exitCode() != code }):
		return code
	case !f.Command.ReadOnly && slices.ContainsFunc(f.targets, func(t *target) bool { return t.exitCode() == exitOK || t.exitCode() == exitPartial }):
		return exitPartial
	}
	return exitError
}
