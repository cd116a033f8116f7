package ui

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"golem/commands/display"
	"golem/internal/bounded"
	"golem/internal/phrases"
)

// ErrNoTerminal ends a run that needs approval but has no terminal to ask at.
var ErrNoTerminal = phrases.WithHint(
	"not applied, nothing was changed: there is no terminal to ask for approval",
	"use --auto-approve to apply without asking",
)

// InRollout reports whether the controller of --on handles the approval of this host's plan, for all hosts at once.
func (u *UI) InRollout() bool {
	return u.Job != nil && (u.Job.StopAfterPlan || u.Job.ApprovedPlan != nil)
}

// CanAsk reports whether a person is there to approve a plan.
func (u *UI) CanAsk() bool {
	if u.InRollout() {
		return u.Job.CanAsk
	}
	return IsTerminal(u.Stdin)
}

// Ask prints a question and reports whether the user typed "yes".
func (u *UI) Ask(ctx context.Context, question string) (bool, error) {
	// Ignore input typed before the question appeared, unless a script is driving the terminal. Assume a script if
	// stdout is not a terminal, or if the input ends faster than a person could close it.
	early, ended := "", false
	if IsTerminal(u.Stdout) {
		var err error
		if early, ended, err = drainInput(int(u.Stdin.Fd())); err != nil {
			return false, fmt.Errorf("clear the keyboard: %w", err)
		}
	}
	fmt.Fprintf(u.Stdout, "\n%s Type \"yes\" to continue: ", question)
	answer, asked := early, time.Now()
	if !ended {
		var err error
		answer, err = readLine(ctx, u.Stdin)
		if err != nil && !errors.Is(err, io.EOF) {
			return false, fmt.Errorf("read the answer: %w", err)
		}
		if err != nil && answer == "" && time.Since(asked) < time.Second {
			answer = early
		}
	}
	fmt.Fprintln(u.Stdout)
	return strings.TrimSpace(answer) == "yes", nil
}

// drainInput discards a terminal's pending input. It returns the last line of it, and whether EOF followed.
func drainInput(tty int) (last string, ended bool, err error) {
	buf := make([]byte, 4096)
	for {
		if !hasPendingInput(tty) {
			return last, false, dropInput(tty) // also discard a partly typed line
		}
		n, err := unix.Read(tty, buf)
		if err != nil || n == 0 {
			return last, true, err
		}
		last = string(buf[:n])
	}
}

// maxLine limits an answer, or a line for the console.
const maxLine = 16 << 20

// readLine reads one line. To read several lines, pass the same *bufio.Reader each time.
func readLine(ctx context.Context, r io.Reader) (string, error) {
	return awaitLine(ctx, func() (string, error) { return bounded.ReadLine(bufio.NewReader(r), maxLine) })
}

// awaitLine calls next in a goroutine, and waits for its result or for ctx to be cancelled. Cancelling leaks the
// goroutine, because a terminal read cannot be interrupted.
func awaitLine(ctx context.Context, next func() (string, error)) (string, error) {
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := next()
		read <- result{line, err}
	}()
	select {
	case got := <-read:
		return got.line, got.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// LineReader returns a function that reads the next line of stdin. If interactive is set, it shows the prompt and
// offers line editing and history.
func (u *UI) LineReader(interactive bool) func(ctx context.Context, prompt string) (string, error) {
	if !interactive || os.Getenv("TERM") == "dumb" {
		lines := bufio.NewReader(u.Stdin)
		return func(ctx context.Context, prompt string) (string, error) {
			if interactive {
				if _, err := fmt.Fprint(u.Stdout, prompt); err != nil {
					return "", fmt.Errorf("ask: %w", err)
				}
			}
			return readLine(ctx, lines)
		}
	}
	keys := &ctrlCDetector{File: u.Stdin}
	editor := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{keys, u.Stdout}, "")
	return func(ctx context.Context, prompt string) (string, error) {
		return u.readEditedLine(ctx, editor, keys, prompt)
	}
}

// readEditedLine reads one line with the line editor. The terminal is in raw mode only during the call.
func (u *UI) readEditedLine(ctx context.Context, editor *term.Terminal, keys *ctrlCDetector, prompt string) (string, error) {
	was, err := term.MakeRaw(int(u.Stdin.Fd()))
	if err != nil {
		return "", fmt.Errorf("prepare the terminal: %w", err)
	}
	if err := editor.SetSize(display.TerminalSize(u.Stdout)); err != nil {
		return "", errors.Join(err, term.Restore(int(u.Stdin.Fd()), was))
	}
	editor.SetPrompt(prompt)
	line, err := awaitLine(ctx, editor.ReadLine)
	if err := term.Restore(int(u.Stdin.Fd()), was); err != nil {
		return "", fmt.Errorf("restore the terminal: %w", err)
	}
	if err != nil {
		fmt.Fprintln(u.Stdout)
	}
	if errors.Is(err, io.EOF) && keys.interrupted {
		err = context.Canceled
	}
	if errors.Is(err, term.ErrPasteIndicator) {
		err = nil
	}
	return line + "\n", err
}

// A ctrlCDetector records whether Ctrl-C was typed. In raw mode that key sends no signal, and the line editor reports
// it as EOF.
type ctrlCDetector struct {
	*os.File
	interrupted bool
}

func (k *ctrlCDetector) Read(p []byte) (int, error) {
	n, err := k.File.Read(p)
	k.interrupted = k.interrupted || bytes.IndexByte(p[:n], 3) >= 0
	return n, err
}
