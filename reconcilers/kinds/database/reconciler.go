package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golem/internal/lists"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// The reconcilers of the two kinds.
var (
	DatabaseReconciler = reconciler[Database]{single.New[Database](&DatabaseKind, databases{}), databaseAt}
	UserReconciler     = reconciler[User]{single.New[User](&UserKind, users{}), userAt}
)

// A placed is a Database or a User. Its method identifies their server.
type placed interface{ placed() place }

// A reconciler extends single.Reconciler for servers that are down, or that the same run installs or removes.
type reconciler[S placed] struct {
	single.Reconciler[S]
	addressOf func(scrolls.Attrs) address
}

// Turn plans the change of one database or user. It marks a server's error, so that only the parts of the scroll that
// need this server fail.
func (r reconciler[S]) Turn(ctx context.Context, w *port.World, req port.Request) (*port.Turn, error) {
	t, err := r.Reconciler.Turn(ctx, w, req)
	if err != nil && ctx.Err() == nil && !errors.As(err, new(*port.AttrError)) {
		err = &port.UnavailableError{Err: err}
	}
	return t, err
}

// Prepare refuses a planned change if the server is unavailable, unless an earlier change in the run may fix that.
func (r reconciler[S]) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	if err := r.Reconciler.Prepare(ctx, w, t); err != nil {
		return err
	}
	k, ok := t.Work.(*single.Work[S])
	lacksPrerequisite := ok && t.Acts && k.Target.Missing != nil
	if lacksPrerequisite && !slices.ContainsFunc(w.Earlier, mayProvide(w, t, k.Target.Missing)) {
		return k.Target.Missing // only another kind of glyph, such as a package, could provide it
	}
	to, ok := t.Leaves.(S)
	if !ok || !t.Acts || to.placed().blocked == nil {
		return nil
	}
	why := to.placed().blocked
	if w.Applying {
		return why
	}
	if why.trouble == busy && slices.ContainsFunc(w.Earlier, func(earlier *port.Turn) bool { return earlier.RunsPrograms }) {
		return nil // a command earlier in the run may close the open connections
	}
	refusal := error(&port.AttrError{Attr: "port", Summary: "Database server is not available", Err: why})
	var missing error
	if why.trouble == notInstalled && len(t.Set) > 0 {
		missing = programs.Await(w, t, missingServer(r.addressOf(t.Set[0].Attrs).Engine, refusal))
	}
	if missing == nil && w.Defer(t, port.Unknown{Subject: "state", Err: why, From: why.mendedBy}) == nil {
		for i := range t.Changes {
			t.Changes[i].AddNote(t.Deferred.Text())
		}
		return nil
	}
	reported := port.Remember(w, "database troubles", func() map[string]bool { return map[string]bool{} })
	if reported[t.Leaf+why.text] {
		return nil // this part of the scroll has already reported the same error
	}
	reported[t.Leaf+why.text] = true
	return cmp.Or(missing, error(&port.UnavailableError{Err: refusal}))
}

// missingServer describes the server of an engine that is not installed.
func missingServer(engine string, refusal error) *programs.MissingError {
	if engine != postgresql {
		return &programs.MissingError{Program: "mariadbd", Packages: []string{"mariadb-server", "*mariadb*server*", "*mysql*server*", "percona-*server*"}, Err: refusal}
	}
	return &programs.MissingError{Program: "postgres", Packages: []string{"postgresql", "postgresql-[0-9]*", "postgresql-contrib", "postgresql-all"}, Err: refusal}
}

// isForeign reports whether a planned change is about neither a database nor a database user.
func isForeign(t *port.Turn) bool {
	_, own := t.Leaves.(placed)
	return !own
}

// mendedBy reports whether an earlier change may fix the error: by installing or starting the server, or configuring a login.
func (e *serverError) mendedBy(earlier *port.Turn) bool {
	if !isForeign(earlier) || len(earlier.Set) == 0 {
		return false
	}
	return e.trouble == denied || (e.isNotRunning() && earlier.RunsPrograms)
}

// Enact applies the planned changes. If none of them touches the host, it returns early to keep the cached catalogs.
func (r reconciler[S]) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	if !slices.ContainsFunc(turns, func(t *port.Turn) bool { return t.Acts }) {
		return -1, nil
	}
	return r.Reconciler.Enact(ctx, w, store, turns)
}

// declares reports whether golem still manages the database or user after s, that is, s is not a removal.
func declares(s *state.Step) bool { return s.After != nil }

// Halt is the first phase of an undo. It reverts a creation or change while the server still runs, because the rest of the
// undo may stop the server. A removal is reverted later, in Undo, when a server that the run stopped is running again.
func (r reconciler[S]) Halt(ctx context.Context, w *port.World, _ port.Store, s *state.Step) error {
	if !declares(s) {
		return nil
	}
	return markUndoError(r.Reconciler.Undo(ctx, w, nil, s), s)
}

// Undo implements port.Reconciler.
func (r reconciler[S]) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	err := r.Reconciler.Undo(ctx, w, store, s)
	if why := troubleOf(err); declares(s) && why != nil && why.isNotRunning() {
		return nil // Halt has already undone the step
	}
	return markUndoError(err, s)
}

// markUndoError lets an undo count as done if somebody has uninstalled the server. It marks the error of a server that
// is down, so that the undo is repeated after the server's restart.
func markUndoError(err error, s *state.Step) error {
	switch why := troubleOf(err); {
	case why == nil:
	case why.trouble == down:
		return &port.UnavailableError{Err: err}
	case why.trouble == notInstalled:
		return &port.GoneError{What: fmt.Sprintf("connect to the server of %s", s.Resource)}
	}
	return err
}

// Stays describes any part of s that its undo had to leave, such as a new database that already holds tables.
func (reconciler[S]) Stays(s *state.Step, _ bool) string { return s.Stays }

// serverFor connects to the server of an address. An unreachable server is not an error: the server is then nil, and the
// returned place has the cause in its field blocked.
func serverFor(ctx context.Context, w *port.World, at address, left place) (*server, place, error) {
	s, err := connect(ctx, w, at, left.At.Port)
	if why := troubleOf(err); why != nil {
		return nil, place{At: at, Unknown: true, blocked: why}, nil
	}
	if err != nil {
		return nil, place{At: at}, err
	}
	at.Port = s.Port
	return s, place{At: at, DataDir: s.DataDir, blocked: s.refusesChanges(at.Engine)}, nil
}

// lookAfresh clears the cached catalogs before a step runs, so that the step sees the server's current state.
func lookAfresh(w *port.World, r port.Request) {
	if w.Applying && r.Planned != nil && r.Planned.Acts {
		w.Cache.Forget(serversCache)
	}
}

// unknownTarget returns a provisional target for a glyph whose server does not answer. The apply plans that glyph again.
func unknownTarget[S any](to S, at address, first bool, what string) single.Target[S] {
	if !first {
		what = engineNames[at.Engine] + " does not answer"
	}
	return single.Target[S]{To: to, Effect: port.EffectWrite, Reason: what, Volatile: true, SawBeyond: true}
}

// forget plans to stop managing a database or user, and to leave it unchanged.
func forget[S any](reason string) single.Target[S] {
	return single.Target[S]{Forget: true, Reason: reason, SawBeyond: true}
}

// attrError returns an error about one argument of a glyph.
func attrError(attr, summary, format string, args ...any) error {
	return &port.AttrError{Attr: attr, Summary: summary, Err: fmt.Errorf(format, args...)}
}

// failed wraps err with a description of the action. It returns nil and context.Canceled unchanged.
func failed(err error, format string, args ...any) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), err)
}

// among returns the elements of the first list that are also in the second, in their order.
func among(names, others []string) []string {
	return lists.Without(names, lists.Without(names, others))
}
