package dataset

import (
	"context"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// Reconciler restores datasets.
var Reconciler = reconciler{single.New[State](&Kind, datasets{})}

type reconciler struct{ single.Reconciler[State] }

// A State says whether a dataset waits for its restore. The journal stores it.
type State struct {
	Pending bool `json:"pending,omitempty"`
}

// datasets implements single.Resource.
type datasets struct{ single.NoPreload }

func (datasets) Name(g *scrolls.Glyph) string { return argumentsOf(g.Attrs).name }

func (datasets) Look(_ context.Context, w *port.World, name string) (State, error) {
	_, waits := pending.Look(w, name)
	return State{Pending: waits}, nil
}

func (datasets) Show(s State) map[string]any { return map[string]any{"awaits_restore": s.Pending} }

// Want plans a pending restore. Without one, the dataset is only recorded.
func (datasets) Want(_ context.Context, w *port.World, v single.View[State]) (single.Target[State], error) {
	t := single.Target[State]{Effect: port.EffectWrite, SawBeyond: true}
	if text, waits := pending.Look(w, v.Resource); waits {
		t.Reason, t.RunsPrograms, t.FollowsSource = text, true, true
		if len(argumentsOf(v.Glyph.Attrs).paths) > 0 {
			t.AddNote("services that use the files stop meanwhile")
		}
	} else {
		t.Reason = "names data for backups"
		if args := argumentsOf(v.Glyph.Attrs); len(args.paths) > 0 && len(args.dump) == 0 && v.Glyph.Attrs["stop"] == nil && pending.IsSetUp(w) {
			t.Reason += ", which stop any database server on it for a moment"
		}
	}
	return t, nil
}

// Undeclare deletes no data. Before the host's first backup, it queues the restore again, for the case that the data's
// server is removed, too.
func (datasets) Undeclare(_ context.Context, w *port.World, v single.View[State]) (single.Target[State], error) {
	if pending.IsFilled(w, v.Resource) {
		return single.Target[State]{To: State{Pending: true}, Effect: port.EffectDelete, Reason: "its data stays", Volatile: true}, nil
	}
	return single.Target[State]{Forget: true, Reason: "its data stays", SawBeyond: true}, nil
}

// Enact restores the data, or queues its restore again.
func (datasets) Enact(ctx context.Context, w *port.World, _ port.Store, c single.Change[State]) error {
	switch {
	case c.To.Pending:
		return pending.Unfill(ctx, w, c.Resource)
	case c.Undo:
		return nil // the next apply finds the data in place
	}
	return pending.Fill(ctx, w, c.Resource)
}

// Stays says that an undo deletes no restored data.
func (datasets) Stays(c single.Change[State], _ bool) string {
	if c.To.Pending {
		return "any restored data stays"
	}
	return "the next apply looks whether its data must be restored again"
}
