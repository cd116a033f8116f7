package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/certificates"
	"golem/reconcilers/system/configtest"
)

// A RefusedError reports that golem did not restart or reload a server, because its configuration test fails or gives no answer.
type RefusedError struct {
	Verb, Unit   string
	Check, Cause string
	IsUnanswered bool
	advice       string // replaces the usual hint
}

func (e *RefusedError) Error() string {
	verdict := "fails"
	if e.IsUnanswered {
		verdict = "gave no answer"
	}
	return fmt.Sprintf("%s %s: %s %s, so the server keeps running as it is: %s", e.Verb, e.Unit, e.Check, verdict, e.Cause)
}

// Retryable returns false: another attempt would read the same files.
func (*RefusedError) Retryable() bool { return false }

// Hint suggests how to resolve the error.
func (e *RefusedError) Hint() string {
	if e.advice != "" {
		return e.advice
	}
	if e.IsUnanswered {
		return fmt.Sprintf("run the test by hand; if it only needs more time, raise the policy's timeout, or add %q to its ignore_checks", e.Check)
	}
	return fmt.Sprintf("correct the configuration; if the test is wrong, add %q to the policy's ignore_checks", e.Check)
}

// CheckConfig returns a *RefusedError if a restart or reload of a unit would reach a running server whose configuration test
// fails, or gives no answer within the policy's timeout. It ignores a test that cannot run on this host. An undo waits only
// briefly for an answer, and then goes ahead with a note. nginx is also refused if a domain would lose its valid certificate.
func CheckConfig(ctx context.Context, w *port.World, verb, id string) error {
	return new(ConfigChecker).Check(ctx, w, verb, id)
}

// A ConfigChecker repeats CheckConfig for one unit while only files change, and asks systemd about that unit only once.
type ConfigChecker struct{ unit *Unit }

// Check is CheckConfig.
func (c *ConfigChecker) Check(ctx context.Context, w *port.World, verb, id string) (err error) {
	if verb != "restart" && verb != "reload" {
		return nil
	}
	tests := slices.DeleteFunc(configtest.Installed(w.Host), func(t configtest.Test) bool { return t.Unit == "" })
	if len(tests) == 0 {
		return nil
	}
	if c.unit == nil {
		if c.unit, err = Find(ctx, w, id); err != nil {
			return err
		}
	}
	u := c.unit
	for _, t := range tests {
		if main := strings.Replace(t.Unit, ".service", "@-.service", 1); main == u.ID || slices.Contains(u.Pulls, main) {
			t.Unit = main // before Debian 13, Postfix's daemon runs in postfix@-.service
		}
		isFollower := strings.Replace(TemplateOf(t.Unit), "@", "", 1) == u.ID
		goesAlong := verb == "restart" && slices.Contains(u.RequiredBy, t.Unit)
		if t.Unit != u.ID && !isFollower && !goesAlong {
			continue
		}
		limit, isDown := w.Timeout, t.Unit == u.ID && !u.Running()
		if isDown || host.IsInUndo(ctx) {
			limit = configtest.Timeout
		}
		fault, err := t.RunBeforeRestart(ctx, w.Host, limit)
		if errors.Is(err, context.Canceled) {
			return err
		}
		refused := &RefusedError{Verb: verb, Unit: id, Check: t.Check, Cause: fault}
		if errors.As(err, new(*configtest.UnansweredError)) {
			refused.Cause, refused.IsUnanswered = err.Error(), true
		}
		if refused.Cause == "" && t.Unit == certificates.Unit {
			loss := certificates.FindLoss(ctx, w.Host)
			refused.Check, refused.Cause, refused.advice = loss.Check, loss.Cause, loss.Hint
		}
		if err := refuseIfRunning(ctx, w, t.Unit, refused); err != nil {
			return err
		}
	}
	return nil
}

// refuseIfRunning returns refused if it has a cause, and the tested server runs.
func refuseIfRunning(ctx context.Context, w *port.World, server string, refused *RefusedError) error {
	if refused.Cause == "" {
		return nil
	}
	if refused.IsUnanswered && host.IsInUndo(ctx) {
		w.Host.Unanswered.AddNote("The undo %sed %s without an answer from %s: %s.", refused.Verb, refused.Unit, refused.Check, refused.Cause)
		return nil
	}
	found, err := Show(ctx, w.Host, []string{server})
	if err != nil || !found[0].Running() {
		return err
	}
	return refused
}
