package commands

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mattn/go-isatty"
	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/commands/internal/display"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// errNoTerminal ends a run that has nobody to ask.
var errNoTerminal = port.WithHint(
	"not applied, nothing was changed: there is no terminal to ask for approval",
	"use --auto-approve to apply without asking",
)

// checkApproval ends a run that would have to ask, but has no terminal to do it at. The plan is shown, but no
// journal is made, no lock taken and nothing recovered.
func (s *session) checkApproval(ctx context.Context, events *display.Run, g goal) error {
	if s.Bool("auto-approve") || s.canAsk() {
		return nil
	}
	p, err := s.plan(ctx, g)
	if err != nil || p.Empty() {
		return err
	}
	if err := s.reading(func(r *state.Reader) error { return s.annotate(ctx, r, g, p) }); err != nil {
		return err
	}
	if s.Bool("reboot") {
		why, err := apply.RebootReasons(s.host)
		if err != nil {
			return err
		}
		if _, err := announceReboot(s.host, p, why); err != nil {
			return err
		}
	}
	if s.job != nil {
		s.job.Sum(p)
	}
	if err := events.Plan(p); err != nil {
		return err
	}
	return errNoTerminal
}

// present shows a plan. In a rollout, the first run shows and holds it, and the second one refuses any other.
func (s *session) present(p *plan.Plan, events *display.Run) error {
	if !s.inRollout() {
		return events.Plan(p)
	}
	if s.job.Hold {
		if err := events.Plan(p); err != nil {
			return err
		}
	}
	return s.job.Approve(p)
}

// approve shows the plan and asks. Only "yes" is a yes.
func (s *session) approve(ctx context.Context, p *plan.Plan, events *display.Run) (bool, error) {
	if err := s.present(p, events); err != nil || s.inRollout() {
		return err == nil, err
	}
	if within := s.Duration("confirm-within"); within > 0 && !s.Bool("json") && s.job == nil {
		fmt.Fprintln(s.out)
		if err := display.Sentence("You must run golem confirm within " + plan.Lasting(within) + " after it ends, or golem rolls it back.")(s.printer()); err != nil {
			return false, err
		}
	}
	if s.Bool("auto-approve") {
		return true, nil
	}
	if !s.canAsk() {
		return false, errNoTerminal
	}
	question := "Apply these changes?"
	if p.Empty() {
		question = "Reboot this host?"
	}
	yes, err := s.ask(ctx, question)
	events.Asked = true
	return yes, err
}

// canAsk reports whether a person is there to approve a plan.
func (a *app) canAsk() bool {
	if a.inRollout() {
		return a.job.CanAsk
	}
	return isatty.IsTerminal(a.stdin.Fd())
}

// ask asks at the terminal. Only "yes" is a yes.
func (s *session) ask(ctx context.Context, question string) (bool, error) {
	// What a person typed before seeing the question does not answer it. A program that plays the terminal may have written
	// its answer already: it reads the question from a pipe, or it ends the input before anybody could have read the question.
	early, ended := "", false
	if isatty.IsTerminal(s.out.Fd()) {
		var err error
		if early, ended, err = typedAhead(int(s.stdin.Fd())); err != nil {
			return false, fmt.Errorf("clear the keyboard: %w", err)
		}
	}
	fmt.Fprintf(s.out, "\n%s Type \"yes\" to continue: ", question)
	answer, asked := early, time.Now()
	if !ended {
		var err error
		answer, err = readLine(ctx, s.stdin)
		if err != nil && !errors.Is(err, io.EOF) {
			return false, fmt.Errorf("read the answer: %w", err)
		}
		if err != nil && answer == "" && time.Since(asked) < time.Second {
			answer = early
		}
	}
	fmt.Fprintln(s.out)
	return strings.TrimSpace(answer) == "yes", nil
}

// typedAhead takes away what waits at a terminal. It returns the last line of that, and whether the input ends behind it.
func typedAhead(tty int) (last string, ended bool, err error) {
	buf := make([]byte, 4096)
	for {
		if !inputWaits(tty) {
			return last, false, dropInput(tty) // half a line may be left
		}
		n, err := unix.Read(tty, buf)
		if err != nil || n == 0 {
			return last, true, err
		}
		last = string(buf[:n])
	}
}

// readLine reads one line, or until the context ends. Nothing can end a read from a terminal, so that is left
// behind. If r is a *bufio.Reader, the next call goes on behind the line.
func readLine(ctx context.Context, r io.Reader) (string, error) {
	type result struct {
		line string
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := bufio.NewReader(r).ReadString('\n')
		read <- result{line, err}
	}()
	select {
	case got := <-read:
		return got.line, got.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
