package fleet

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golem/internal/phrases"
	"golem/plan"
)

// DefaultConfirmWithin is how long a host waits for the confirmation of a run that may cut the login off.
const DefaultConfirmWithin = 2 * time.Minute

// confirmWithin returns how long the host waits for the confirmation of the scroll's run.
func (t *target) confirmWithin() time.Duration {
	return cmp.Or(t.command.ConfirmWithin, DefaultConfirmWithin)
}

// rollbackHint says what becomes of a run that golem has not confirmed.
func (t *target) rollbackHint() string {
	return fmt.Sprintf("it rolls the run back by itself, %s after its end", plan.Lasting(t.confirmWithin()))
}

// needsConfirmation reports whether the approved plan announced a confirmation by a new login.
func (t *target) needsConfirmation() bool {
	return t.hasPendingPlan() && (t.command.ConfirmWithin > 0 || t.firstOutcome.GuardsLogin)
}

// followsSSHDChange reports whether an earlier scroll of the host, which has not run yet, changes sshd.
func (t *target) followsSSHDChange() bool {
	for _, earlier := range t.targets() {
		if earlier == t {
			break
		}
		if earlier.applyOutcome == nil && earlier.firstOutcome != nil && earlier.firstOutcome.ChangesSSHD {
			return true
		}
	}
	return false
}

// confirmationNotes names the hosts whose plans announce a new login. The JSON of a plan lacks that sentence.
func confirmationNotes(targets []*target) []string {
	guarded := filter(targets, func(t *target) bool { return t.firstOutcome != nil && t.firstOutcome.GuardsLogin })
	if len(guarded) == 0 {
		return nil
	}
	return []string{"The run may cut the login off, so golem confirms it by a new login: " + joinNames(guarded) + "."}
}

// confirmHost runs golem confirm. It logs in anew, to prove that the host is still reachable.
func (f *Fleet) confirmHost(ctx context.Context, t *target) {
	hint := t.rollbackHint()
	if ctx.Err() != nil {
		t.postRunErrors = append(t.postRunErrors, phrases.WithHint("not confirmed, because golem was interrupted", hint+"; golem --on "+t.Name+" confirm keeps it"))
		return
	}
	if err := f.dialer.reconnect(ctx, t, min(t.confirmWithin(), time.Minute)); err != nil {
		if t.command.GuardsLogin {
			hint += "; if the login is meant to end, apply then with --again --confirm-within 0"
		}
		t.postRunErrors = append(t.postRunErrors, phrases.WrapWithHint(fmt.Errorf("not confirmed, because golem cannot log in any more: %w", err), hint))
		return
	}
	o, err := f.runRemote(ctx, t, t.command.withOtherCommand("confirm"), JobOptions{OutcomeID: newTicket()}, "confirming")
	if err == nil && o.Code != exitOK {
		err = &remoteError{o}
	}
	if t.isConfirmed = err == nil; err != nil {
		t.postRunErrors = append(t.postRunErrors, phrases.WrapWithHint(fmt.Errorf("not confirmed: %w", err), hint))
	}
}
