package fleet

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/plan"
)

// This file sends one query or command to the remote golem of a target, and returns the result.

// query sends a request that reads information instead of running a command.
func (f *Fleet) query(ctx context.Context, t *target, r request) (*response, error) {
	if err := f.dialer.connect(ctx, t, false); err != nil {
		return nil, err
	}
	r.Args = t.command.argv()
	a, err := t.conn.call(ctx, r, nil)
	if err == nil && a.Failed != nil {
		err = &remoteError{a.Failed}
	}
	return a, err
}

// A remoteError is a failure that the remote golem reported.
type remoteError struct{ *Outcome }

func (e *remoteError) Error() string {
	texts := convertEach(e.Faults, func(fault RemoteError) string { return fault.Text })
	return strings.Join(texts, "; ")
}

// runRemote runs a command on a host. If o.OutcomeID is set and the connection is lost, it reconnects and fetches the
// outcome.
func (f *Fleet) runRemote(ctx context.Context, t *target, c Command, o JobOptions, activity string) (*Outcome, error) {
	if err := f.dialer.connect(ctx, t, false); err != nil {
		return nil, err
	}
	o.Origin, o.SendProgress = t.origin, f.progress.isDrawing()
	isSelected := t.hasListedScrolls() && c.Name != ""
	o.Clone, o.IsScrollAssigned = t.clone, len(t.InventoryEntry.AllScrolls()) > 0 && !c.NamesScroll && !isSelected
	o.Siblings, o.MayWait = t.siblings(), len(t.earlier) > 0 && t.saved == nil && o.OutcomeID == ""
	o.FollowsPlans, o.UndoOrder = len(t.earlier) > 0 && o.OutcomeID == "", f.undoOrder(t)
	o.HasLaterScroll, o.FollowsReboot = t.hasLaterScroll(), t.followsReboot()
	o.GuardsLogin, o.FollowsSSHDChange = c.GuardsLogin && t.Exec == nil, t.followsSSHDChange()
	o.CanAsk, o.IsAttended = isTerminal(f.Screen.Stdin), isTerminal(f.Screen.Stdin) || isTerminal(f.Screen.Out)
	o.IsAttended = o.IsAttended || o.LoadError != "" // load errors are reported locally, so skip the on_failure hook
	o.Pins, o.SharedMigrations = f.pins.forHost(t, o.Pins), f.migrations.sharedRecords(t)
	o.Blocked, o.IsPlainRollback = t.blocked, c.UndoesNewestRun
	if t.past != nil {
		o.ChosenAt = t.past.NewestRevision(c.Name)
	}
	o.Color, o.Columns = f.Screen.Color, f.Screen.Columns
	o.SendEventLog = !o.SendProgress && !c.Quiet && c.Format == Text
	if o.SavedPlanName != "" && t.conn.planOf != t {
		f.progress.setActivity(t.Host, "sending the plan")
		if err := t.conn.sendBytes(ctx, planFileName, t.saved.newReader()); err != nil {
			return nil, err
		}
		t.conn.planOf = t
	}
	r := request{Args: c.argv(), Order: &o}
	needsScroll := t.scroll != nil && o.Health == nil && o.Drain == nil
	if needsScroll && t.conn.scrollOf != t {
		var err error
		if r.Scroll, err = f.sendFiles(ctx, t); err != nil {
			return nil, err
		}
		t.conn.scrollOf = t
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	f.progress.setActivity(t.Host, t.prefixed(o, activity))
	t.hasStarted = t.hasStarted || o.OutcomeID != ""
	wanted := make(chan struct{}, inputWindow)
	defer close(wanted)
	if o.ForwardStdin {
		go t.conn.sendInput(f.Screen.Stdin, wanted)
	}
	a, err := t.conn.call(ctx, r, func(got frame) bool { return f.handleFrame(t, o, got, wanted) })
	if _, lost := errors.AsType[*connLostError](err); lost && o.OutcomeID != "" {
		return f.fetchOutcome(ctx, t, o.OutcomeID, err)
	}
	if err == nil && a.Outcome == nil {
		err = errProtocol
	}
	if err != nil {
		return nil, err
	}
	return a.Outcome, nil
}

// handleFrame processes a frame from a running remote command, and reports whether the job's options allow that kind of
// frame. It signals each request for standard input on the wanted channel.
func (f *Fleet) handleFrame(t *target, o JobOptions, got frame, wanted chan<- struct{}) bool {
	switch {
	case got.kind == frameInputRequest && o.ForwardStdin:
		select {
		case wanted <- struct{}{}:
		default: // the channel is full, because sendInput has returned
		}
	case got.kind == framePlanFile && o.SavePlan:
		if err := t.planDownload.write(got.body); err != nil {
			t.conn.abort(err)
		}
	case got.kind == frameActivity:
		f.progress.setActivity(t.Host, t.prefixed(o, string(got.body)))
	case got.kind == frameLog:
		f.progress.log(t.Name + ": " + plan.Printable(t.prefixed(o, string(got.body))))
	case got.kind == frameOutput && (o.StreamStdout || o.Terminal != nil):
		if _, err := f.Screen.Out.Write(got.body); err != nil && o.OutcomeID == "" {
			t.conn.abort(err) // stop a read-only command whose output can no longer be written
		}
	default:
		return false
	}
	return true
}

// prefixed puts the scroll's name before a line of progress, if the host has several and the job is not about the whole host.
func (t *target) prefixed(o JobOptions, text string) string {
	isOfHost := o.Health != nil || o.Drain != nil
	isNamed := t.name() == "" || strings.HasPrefix(text, t.name()+": ") // a scroll's top leaf has the scroll's name
	needsName := t.hasSeveralScrolls() && !isOfHost && !isNamed
	if !needsName || text == "" {
		return text
	}
	return t.name() + ": " + text
}

func newTicket() string { return rand.Text() }

// reconnectTimeout limits the attempts to reconnect to a host that was lost during a run.
const reconnectTimeout = time.Minute

// fetchOutcome reconnects and returns the outcome of the job whose OutcomeID is ticket. Errors are copied as text
// instead of wrapped: a wrapped context.Canceled would make a host that is still applying count as skipped.
func (f *Fleet) fetchOutcome(ctx context.Context, t *target, ticket string, lost error) (*Outcome, error) {
	hint := "the run ends by itself; golem --on " + t.Name + " history shows how"
	if err := f.dialer.reconnect(ctx, t, reconnectTimeout); err != nil {
		if t.needsConfirmation() {
			hint = t.rollbackHint()
		}
		return nil, phrases.WithHint(lost.Error()+"; a new login failed, too: "+err.Error(), hint)
	}
	f.progress.setActivity(t.Host, "waiting for the run, over a new connection")
	a, err := t.conn.call(ctx, request{QueryOutcome: ticket}, nil)
	switch {
	case err != nil:
		return nil, phrases.WithHint(err.Error(), hint)
	case a.Outcome != nil:
		return a.Outcome, nil
	case ctx.Err() != nil:
		return nil, phrases.WithHint(lost.Error(), hint)
	}
	return nil, phrases.WithHint("golem died there before the run ended", "the next apply recovers it; so does golem --on "+t.Name+" recover")
}
