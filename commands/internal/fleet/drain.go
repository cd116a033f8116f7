package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file runs the inventory's commands before and after a host. They run on this machine.

// drainTime limits each such command.
var drainTime = 10 * time.Minute

func (h *Host) rollout() scrolls.Rollout {
	if h.Member == nil {
		return scrolls.Rollout{}
	}
	return h.Member.Rollout
}

// checkDrain refuses a host whose commands this machine lacks: it could not be brought back.
func (h *Host) checkDrain() error {
	r := h.rollout()
	check := func(argument string, commands [][]string) error {
		for _, words := range commands {
			program := words[0]
			if strings.Contains(program, "/") && !filepath.IsAbs(program) {
				program = r.Dir + "/" + program
			}
			if _, err := exec.LookPath(program); err != nil {
				return port.WrapWithHint(fmt.Errorf("%s: run %s: %w", argument, words[0], errors.Unwrap(err)),
					"it runs on this machine, in the inventory's directory: install it, or make it executable")
			}
		}
		return nil
	}
	return cmp.Or(check("before", r.Before), check("after", r.After))
}

// drain runs the host's commands of before, unless it is drained.
func (f *Fleet) drain(ctx context.Context, p *part) error {
	before := p.rollout().Before
	if len(before) == 0 || p.drained.Swap(true) {
		return nil
	}
	err := f.runAround(ctx, p, "before", before)
	if err == nil || ctx.Err() != nil {
		return err
	}
	p.drained.Store(false)
	return port.WrapWithHint(err, "golem did not touch the host, and did not run after; look whether it is drained")
}

// bringBack runs the host's commands of after, also after Ctrl-C. If one fails, the rollout stops.
func (f *Fleet) bringBack(ctx context.Context, p *part) {
	if err := f.runAround(context.WithoutCancel(ctx), p, "after", p.rollout().After); err != nil {
		p.after = append(p.after, err)
		f.halted.Store(true)
		return
	}
	p.drained.Store(false)
}

func (f *Fleet) runAround(ctx context.Context, p *part, argument string, commands [][]string) error {
	for _, words := range commands {
		f.tell(p, argument+": "+host.CommandText(words))
		out, err := runHere(ctx, host.Command{
			Argv: words, Env: p.environment(), Dir: p.rollout().Dir, OwnLocale: true, ClipOutput: true, Timeout: drainTime,
		})
		if failed, ok := errors.AsType[*host.CommandError](err); ok {
			said := cmp.Or(lastWords(string(out.Stderr)), lastWords(string(out.Stdout)))
			return fmt.Errorf("%s: run %s: %s", argument, words[0], strings.TrimSuffix(failed.Err.Error()+": "+said, ": "))
		} else if err != nil {
			return fmt.Errorf("%s: %w", argument, err)
		}
	}
	return nil
}

// environment tells a command which host it is about.
func (h *Host) environment() []string {
	address := h.Member.Address
	if h.otherLogin {
		address = h.address.String()
	}
	return []string{"GOLEM_HOST=" + h.Member.Name, "GOLEM_ADDRESS=" + address}
}

// isWhole reports whether a host is as a run was to leave it, or as it was before the run.
func (p *part) isWhole() bool {
	o := p.second
	switch {
	case !p.begun:
		return true
	case p.err != nil || (o.Pending && !p.confirmed), p.isDamaged():
		return false
	case p.reboot != nil:
		return p.reboot.isWhole()
	case o.Code == codeDone:
		return true
	case !o.Ran:
		return o.Code != codePartial
	}
	return o.Undone || (o.Run != nil && o.Run.Outcome == apply.RolledBack)
}

// isDamaged reports whether the run left the host unfit for service. Such a host stays drained until a person has looked at it.
func (p *part) isDamaged() bool {
	return p.second != nil && p.second.Run != nil && p.second.Run.IsDamaged()
}

// showDrained names the hosts that are left drained, each with the command that brings it back.
func (f *Fleet) showDrained(out *plan.Printer) error {
	drained := f.those(func(p *part) bool { return p.drained.Load() })
	if len(drained) == 0 {
		return nil
	}
	err := errors.Join(out.Printf("\n"), out.Say("Left drained: %s.", names(drained)))
	for _, p := range drained {
		for _, words := range p.rollout().After {
			line := host.CommandText(append(append([]string{"env"}, p.environment()...), words...))
			err = errors.Join(err, out.Printf("  to bring %s back: %s\n", plan.Printable(p.Name), plan.Printable(line)))
		}
	}
	return err
}
