package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"

	"golem/apply"
	"golem/commands/fleet"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/system/sshd"
	"golem/reconcilers/verify/checks"
	"golem/reconcilers/verify/lockout"
	"golem/state"
)

// This file guards the login of --on: an apply that may cut it off is rolled back unless the controller can log in again.

// A closedLoginError refuses an apply whose own plan shows that no new login could confirm it.
type closedLoginError struct{ why string }

func (e *closedLoginError) Error() string {
	return "not applied, because golem could not log in afterwards: " + e.why
}

// Hint names the flag for a login that is closed on purpose.
func (*closedLoginError) Hint() string {
	return "if that is meant, make sure of another way in, and apply with --confirm-within 0"
}

// A loginGuard is the result of judging one plan. Its zero value stands for a plan that needs no new login.
type loginGuard struct {
	risk    lockout.Risk
	closing string // why the login certainly ends, or ""
}

// judgeLogin returns the zero value unless the controller has asked for the guard.
func (pl *planner) judgeLogin(ctx context.Context, g goal, p *plan.Plan) (guard loginGuard, err error) {
	job := pl.env.Job
	if job == nil || !job.GuardsLogin || g.destroy {
		return guard, nil
	}
	run := lockout.Run{Host: pl.env.Host, Account: loginAccount(), Units: p.Effects()}
	for _, leaf := range p.Leaves {
		run.Turns = append(run.Turns, leaf.Turns...)
	}
	for _, due := range p.Due {
		run.Triggered = append(run.Triggered, due.Glyph)
	}
	guard.risk = run.Risk()
	job.Outcome.ChangesSSHD = guard.risk.HasSSHD()
	if len(guard.risk.Subsystems) > 0 && !job.FollowsSSHDChange {
		guard.closing, err = run.Closing(ctx, sshd.OwnClient(), job.MayWait)
		guard.closing = p.Redact(guard.closing)
	}
	return guard, err
}

// loginAccount returns the account that the controller has logged in to. Of an account in a directory service, it knows
// only the name and the usual home.
func loginAccount() *user.User {
	name := cmp.Or(os.Getenv("SUDO_USER"), os.Getenv("USER"), "root")
	if account, err := user.Lookup(name); err == nil {
		return account
	}
	return &user.User{Username: name, HomeDir: "/home/" + name}
}

// announce tells the plan and the controller how the login is guarded. armErr is why the host cannot roll a run back by itself, or nil.
func (guard loginGuard) announce(job *fleet.Job, p *plan.Plan, armErr error) {
	if len(guard.risk.Subsystems) == 0 {
		return
	}
	touches := "This run touches " + phrases.AndList(guard.risk.Subsystems)
	if armErr == nil {
		job.Outcome.GuardsLogin = true
		p.Notes = append(p.Notes, fmt.Sprintf("%s, so golem confirms it by a new login. Without one, the host rolls the run back after %s.",
			touches, plan.Lasting(fleet.DefaultConfirmWithin)))
		return
	}
	why := armErr.Error()
	if lack, ok := errors.AsType[*checks.NoSystemdError](armErr); ok {
		why = lack.Why
	}
	prependWarning(p, "login", fmt.Sprintf("%s. golem cannot confirm it by a new login, so a lock-out would stay: %s.", touches, why))
}

// previewLoginGuard adds to the output of golem plan how an apply would guard the login. A closed login is only a warning here,
// so that the plan can be saved, and applied with --confirm-within 0.
func (pl *planner) previewLoginGuard(ctx context.Context, g goal, p *plan.Plan) error {
	guard, err := pl.judgeLogin(ctx, g, p)
	if guard.closing != "" {
		prependWarning(p, "login", "golem could not log in after this run: "+guard.closing+". So an apply is refused, unless it has --confirm-within 0.")
	} else {
		guard.announce(pl.env.Job, p, checks.CanRollBack(pl.env.Host))
	}
	return err
}

// guardLogin implements apply.Options.ConfirmFor.
func (pl *planner) guardLogin(ctx context.Context, journal *state.Journal, g goal, p *plan.Plan) (*apply.Confirm, error) {
	guard, err := pl.judgeLogin(ctx, g, p)
	switch {
	case err != nil || len(guard.risk.Subsystems) == 0:
		return nil, err
	case guard.closing != "":
		return nil, &closedLoginError{guard.closing}
	}
	confirm, err := newConfirm(pl.env, fleet.DefaultConfirmWithin)
	if err == nil {
		err = apply.TestRollbackCopy(ctx, journal, pl.env.Host, confirm.Program)
	}
	if guard.announce(pl.env.Job, p, err); err != nil {
		return nil, ctx.Err()
	}
	confirm.Risky = guard.risk.Keys
	return confirm, nil
}
