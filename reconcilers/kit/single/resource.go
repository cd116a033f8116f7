package single

import (
	"cmp"
	"context"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Resource observes and changes the resources of one kind. An implementation must hold no state.
type Resource[S any] interface {
	// Name returns the name of the resource that g declares. It must not read the host.
	Name(g *scrolls.Glyph) string
	// Preload is called once per plan, with all of the kind's glyphs and resources. It can query the host once for all
	// of them, and cache the answer with port.Remember. It returns a Mistake for each glyph that this host cannot support.
	Preload(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, resources []string) ([]port.Mistake, error)
	// Look returns the resource's current state. It must not change the host.
	Look(ctx context.Context, w *port.World, resource string) (S, error)
	// Want returns the state that v.Glyph declares. An error rejects the glyph.
	Want(ctx context.Context, w *port.World, v View[S]) (Target[S], error)
	// Undeclare returns the state to leave when the glyph is removed from the scroll, usually v.Found.
	Undeclare(ctx context.Context, w *port.World, v View[S]) (Target[S], error)
	// Enact changes the resource from c.From to c.To. An undo calls it with the two states swapped, possibly after a
	// crash or a partial failure. So Enact must observe the resource first, skip the parts that are already correct, and
	// preserve other people's unrelated changes.
	Enact(ctx context.Context, w *port.World, store port.Store, c Change[S]) error
	// Show returns the state's fields for the plan's JSON, without secrets. It returns nil if the resource does not exist.
	Show(s S) map[string]any
	// Hooks returns the optional parts. It is called once, before main begins.
	Hooks() Hooks[S]
}

// NoPreload is embedded by a Resource that has no query to share among its glyphs.
type NoPreload struct{}

// Preload implements Resource, and does nothing.
func (NoPreload) Preload(context.Context, *port.World, []*scrolls.Glyph, []string) ([]port.Mistake, error) {
	return nil, nil
}

// ByProduct is embedded by a Resource that no glyph declares. Such a Resource only has to implement Enact.
type ByProduct[S any] struct{}

// Name implements Resource.
func (ByProduct[S]) Name(*scrolls.Glyph) string { return "" }

// Preload implements Resource.
func (ByProduct[S]) Preload(context.Context, *port.World, []*scrolls.Glyph, []string) ([]port.Mistake, error) {
	return nil, nil
}

// Look implements Resource.
func (ByProduct[S]) Look(context.Context, *port.World, string) (none S, _ error) { return none, nil }

// Want implements Resource.
func (ByProduct[S]) Want(context.Context, *port.World, View[S]) (Target[S], error) {
	return Target[S]{}, nil
}

// Undeclare implements Resource.
func (ByProduct[S]) Undeclare(context.Context, *port.World, View[S]) (Target[S], error) {
	return Target[S]{}, nil
}

// Show implements Resource.
func (ByProduct[S]) Show(S) map[string]any { return nil }

// Hooks implements Resource.
func (ByProduct[S]) Hooks() Hooks[S] { return Hooks[S]{} }

// A View is the input for planning a change: the request, and the resource's original, recorded and current states.
type View[S any] struct {
	port.Request
	Glyph *scrolls.Glyph // the declared glyph, or the glyph being removed
	Old   *scrolls.Glyph // the glyph that was last applied, or nil
	Found S              // the original state, from before golem's first change
	Left  S              // the state after golem's last step
	Now   S              // the current state

	known bool // the state from before golem's first change (Found) is known
}

// First reports whether the journal has no record of the resource yet.
func (v View[S]) First() bool { return v.Record == nil }

// Renamed reports whether the resource was last applied under another key.
func (v View[S]) Renamed() bool { return v.Old != nil && v.Record.Layers[0].Key != v.Glyph.Key }

// A Target is a resource's desired state, with its description for the plan.
// Most kinds set only To, Effect and Reason.
type Target[S any] struct {
	To     S
	Effect port.Effect
	// Verb is the action shown in the plan. If empty, it is derived from Effect.
	Verb string
	// Reason describes the change. For a repair, it describes the drift.
	Reason string
	// Cause is the part of Reason that says how the host differs, which plan --drift shows; "" for all of Reason.
	Cause string
	// SaysAdopted is true if Reason already says that golem takes over an existing resource, so the plan need not repeat it.
	SaysAdopted bool
	// NeverHasDiff is explained at port.Change.
	NeverHasDiff bool
	Diff         string
	IsListing    bool // Diff lists many paths, each followed by its own diff
	// FollowsSource means that the resource changes because its source has a new version, and not because of drift.
	FollowsSource bool
	// Commits is set if a git checkout gets another commit.
	Commits *state.CommitRange
	// Irreversible lists the parts of the change that cannot be undone.
	Irreversible []string
	// VerboseReason is appended to Reason in JSON and with --verbose. KeptData lists the application data that stays on
	// the host when the glyph is removed.
	VerboseReason string
	KeptData      []port.Remain
	// Warnings are shown in the plan.
	Warnings []port.Warning
	// Harms are the reasons to refuse the glyph.
	Harms []port.Harm
	// Marked means that a marker on the host shows that golem created the resource; see port.Turn.
	Marked bool
	// Destroys means that the resource is recreated, and loses data.
	Destroys bool
	// Touches lists paths that the step makes or changes.
	Touches []string
	// Forget leaves the resource unchanged, and deletes its record from the journal.
	Forget bool
	// Postpone delays the change until the cleanup at the end of the run, where it is planned again.
	// Use it if a later change removes an obstacle.
	Postpone bool
	// Unsure is true if the plan cannot know whether the resource will be removed. For example, it is in use now, but a
	// program that runs earlier in the same apply may free it.
	Unsure bool
	// RunsPrograms means that the step runs programs that may change anything on the host, like a package's scripts.
	RunsPrograms bool
	// ReadsChanges means that the change makes a pending restart or reload unnecessary, as starting a service does.
	ReadsChanges bool
	// SawBeyond means that the observed state includes data that other glyphs can change, like a file.
	// Once the run has made a change, it is then no error if that state differs from the plan.
	SawBeyond bool
	// Volatile means that the observed state changes by itself, so it is neither compared with the plan nor verified.
	Volatile bool
	// Missing, if set, names a missing requirement. It rejects the glyph, unless an earlier step may provide it.
	// For a program, use a programs.MissingError.
	Missing error
	// Unknown, if set, is a value that the target needs and the plan cannot determine; see port.World.Defer.
	Unknown *port.Unknown
	// Journals updates the journal's entry for the resource even if the host is already correct.
	Journals bool
	// Found, if set, is journaled as the state to restore when the glyph is removed. The default is the state first observed.
	Found *S
	// Record, if set, is journaled as the resulting state, instead of the field To. Use it to omit parts of the resource
	// that golem no longer manages.
	Record *S
}

// AddNote appends a note to Reason, but not to Cause.
func (t *Target[S]) AddNote(note string) {
	t.Cause, t.Reason = cmp.Or(t.Cause, t.Reason), port.JoinReasons(t.Reason, note)
}

// A Change is the input of Resource.Enact: one resource, with its state before and after.
type Change[S any] struct {
	Resource string
	From, To S
	// Left is the state after golem's previous step. It is zero for a first step, and in an undo.
	Left S
	// Glyph is the declared glyph, or the glyph being removed. It is nil for an undeclared resource, like a pulled image.
	Glyph *scrolls.Glyph
	// Reverse is true if an earlier state is restored: the glyph is removed from the scroll, or a step is undone.
	Reverse bool
	// Undo is true if a step is being undone.
	Undo bool
	Step *state.Step

	old *scrolls.Glyph // the glyph that was applied before this step, or nil
}

// Parts returns the glyph before the step and the glyph after it. Either may be nil.
func (c Change[S]) Parts() (old, next *scrolls.Glyph) {
	if len(c.Step.Glyphs) == 0 {
		return c.old, nil // the step only undoes the old version
	}
	return c.Step.Glyphs[0].Old, c.Step.Glyphs[0].New
}

// GlyphOf returns the glyph that describes c.To: the previous glyph for a reverse change, and c.Glyph otherwise.
func (c Change[S]) GlyphOf() *scrolls.Glyph {
	if c.Reverse && c.old != nil {
		return c.old
	}
	return c.Glyph
}
