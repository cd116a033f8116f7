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

// Pass runs a command that needs no approval on each host, and shows what it printed. The output of a single host is
// the command's own, so that it can be piped.
func (f *Fleet) Pass(ctx context.Context) (int, error) {
	defer f.begin()()
	single := len(f.parts) == 1 && f.Command.Format != JSON
	// Only a terminal needs golem to look at the bytes first.
	o := Order{Stream: single && f.Command.ReadOnly && !isTerminal(f.Screen.Out), Piped: f.Command.ReadsInput}
	f.each(ctx, f.parts, nil, func(p *part) {
		own := f.withSaved(p, o)
		if !f.Command.ReadOnly {
			own.Ticket = newTicket()
		}
		if p.err = f.pack(ctx, p); p.err == nil {
			p.first, p.err = f.order(ctx, p, p.command, own, "working")
		}
		p.scroll = nil
	})
	return f.showPassed(ctx)
}

// Try runs golem try on one host. At a terminal, the command there has the user's keys and screen.
func (f *Fleet) Try(ctx context.Context) (int, error) {
	defer f.begin()()
	p := f.parts[0]
	if p.err = f.connect(ctx, p); p.err == nil {
		f.board.stop()
		o := Order{Ticket: newTicket(), Stream: f.Command.Format != JSON, Piped: !isTerminal(f.Screen.Stdin)}
		keyboard, release := f.Screen.keyboard()
		defer release()
		if o.Stream && isTerminal(keyboard) && isTerminal(f.Screen.Out) {
			p.first, p.err = f.atTerminal(ctx, p, o, keyboard)
		} else {
			p.first, p.err = f.order(ctx, p, p.command, o, "")
		}
	}
	if p.err == nil && p.first.Pending {
		f.confirm(ctx, p)
	}
	if f.Command.Format == JSON {
		f.showResults()
		return f.passedCode(ctx), nil
	}
	f.sayConfirmed()
	return f.showPassed(ctx)
}

// atTerminal runs an order with this terminal in raw mode.
func (f *Fleet) atTerminal(ctx context.Context, p *part, o Order, keyboard *os.File) (*Outcome, error) {
	stdin, c := int(keyboard.Fd()), p.conn
	modes, err := term.MakeRaw(stdin)
	if err != nil {
		return nil, fmt.Errorf("take over the terminal: %w", err)
	}
	size := func() Size {
		columns, rows, _ := term.GetSize(int(f.Screen.Out.Fd())) // 0, as for a terminal that has no size
		return Size{columns, rows}
	}
	resized := make(chan os.Signal, 1)
	signal.Notify(resized, syscall.SIGWINCH)
	go func() {
		for range resized {
			body, _ := json.Marshal(size()) // two numbers
			_ = c.send(frameSize, body)     // the order notices a lost connection
		}
	}()
	go func() { // nothing can end a read from a terminal, so this is left behind
		keys := make([]byte, 1024)
		for {
			n, err := keyboard.Read(keys)
			if err != nil || c.send(frameKeys, keys[:n]) != nil {
				return
			}
		}
	}()
	o.Terminal, o.Term = new(size()), os.Getenv("TERM")
	outcome, err := f.order(ctx, p, p.command, o, "")
	signal.Stop(resized)
	close(resized)
	return outcome, errors.Join(err, term.Restore(stdin, modes))
}

// Fetch runs a command on one host, and gives keep what it printed.
func (f *Fleet) Fetch(ctx context.Context, keep func(text string) error) (int, error) {
	defer f.begin()()
	p := f.parts[0]
	if p.first, p.err = f.order(ctx, p, p.command, Order{}, "working"); p.code() != codeDone {
		return f.showPassed(ctx)
	}
	f.board.stop()
	f.sayWarnings(f.parts)
	return codeDone, keep(string(p.first.Stdout))
}

// Visit calls do with the first host to ask.
func (f *Fleet) Visit(ctx context.Context, do func(*Host, Remote) error) error {
	defer f.begin()()
	p := f.parts[0]
	err := f.visit(ctx, p, func(r Remote) error {
		f.board.stop()
		return do(p.Host, r)
	})
	if own, ok := errors.AsType[loadError](err); ok {
		return own.error
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", p.Name, err)
	}
	return err
}

// A passedJSON is one host's result of a command that is no run.
type passedJSON struct {
	Host     string              `json:"host"`
	ExitCode int                 `json:"exit_code"`
	Failures []apply.HostFailure `json:"failures"`
	Result   json.RawMessage     `json:"result,omitempty"` // what the command prints on the host itself
}

func (f *Fleet) showPassed(ctx context.Context) (int, error) {
	f.board.stop()
	if err := f.commonMistake(); err != nil {
		return 0, err
	}
	var err error
	switch out := f.Screen.Printer(); {
	case f.Command.Format == JSON:
		hosts := make([]passedJSON, len(f.parts))
		for i, p := range f.parts {
			hosts[i] = passedJSON{Host: p.Name, ExitCode: p.code(), Failures: f.failures(p, true), Result: p.first.document()}
		}
		err = plan.WriteJSON(f.Screen.Out, map[string]any{"format_version": plan.FormatVersion, "hosts": hosts})
	case len(f.parts) == 1 && !isTerminal(f.Screen.Out):
		_, err = f.Screen.Out.Write(f.parts[0].first.output())
	case len(f.parts) == 1:
		err = out.Printf("%s", harmless(f.parts[0].first.output()))
	default:
		for _, g := range groupBy(f.parts, func(p *part) string { return string(p.first.output()) }) {
			err = errors.Join(err, showBlock(out, g.parts, harmless([]byte(g.key))))
		}
	}
	f.sayErrors(f.parts, func(parts []*part) string { return names(parts) })
	if err != nil && f.Command.ReadOnly {
		return 0, err
	}
	f.warnUnprinted(err)
	return f.passedCode(ctx), nil
}

// passedCode is the exit code that all hosts have. If they differ, it says whether any host may have been changed.
func (f *Fleet) passedCode(ctx context.Context) int {
	code := f.parts[0].code()
	switch {
	case ctx.Err() != nil:
		return codeInterrupted
	case !slices.ContainsFunc(f.parts, func(p *part) bool { return p.code() != code }):
		return code
	case !f.Command.ReadOnly && slices.ContainsFunc(f.parts, func(p *part) bool { return p.code() == codeDone || p.code() == codePartial }):
		return codePartial
	}
	return codeError
}
