package port

import (
	"context"
	"encoding/json"

	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// A ResourceType is all that golem knows of one type of resource, like paths or packages. The journal calls a type a "sort".
// Name and Reconciler are required. Any other field may be unset, which means that the type has no such part.
type ResourceType struct {
	// Name is the type's name in the journal.
	Name string
	// Kinds are the kinds of glyph that declare such resources. A type has none if golem creates its resources only as
	// by-products, or if its glyphs are a Form of another type's kind.
	Kinds []*Kind
	Reconciler

	// WhyNoTree is the sentence with which a plan refuses a glyph under --root. golem then undoes none of the type's steps,
	// because its programs would query and change the machine itself.
	WhyNoTree string
	// IsShared allows several independent glyphs on one resource, like two lines in one file.
	IsShared bool
	// TellsPorts is set if the type tracks which network ports its changes release. For any other type, the plan assumes
	// that a change which runs programs may release any port.
	TellsPorts bool

	// The plan calls these functions.

	// Refresh updates the data that a plan is made from, like apt's lists. Only an apply calls it, with the scroll's glyphs as
	// declared now, and as last applied.
	Refresh func(ctx context.Context, w *World, declared, applied []*scrolls.Glyph) error
	// Download fetches the glyphs' sources to scratch files. It replaces Refresh if the run must change nothing for its plan.
	Download func(ctx context.Context, w *World, declared []*scrolls.Glyph) error
	// Prefetch queries the host in the background. The returned function waits for the answer.
	Prefetch func(ctx context.Context, w *World, declared []*scrolls.Glyph, snap *state.Snapshot) (wait func())
	// Expand returns the attributes of the glyphs that replace g, as for a pattern of package names, or false if g stays.
	Expand func(ctx context.Context, w *World, g *scrolls.Glyph, applied []*scrolls.Glyph) ([]scrolls.Attrs, bool, error)
	// Review validates the glyphs of all kinds, after Locate and before the first Turn.
	Review func(ctx context.Context, w *World, glyphs []*scrolls.Glyph) []Mistake
	// Keeps replaces Kind.Keeps, if only the journal or the host knows those paths.
	Keeps func(w *World, resource string, g *scrolls.Glyph) []string
	// UnitOf returns the name under which plans show a resource's systemd unit.
	UnitOf func(resource string) string
	// HarmsAtEnd returns the harms of the glyphs that t sets, changed or not, on the host as the whole run leaves it. The plan
	// calls it after all turns are prepared.
	HarmsAtEnd func(w *World, t *Turn) []Harm
	// PrepareLeft replaces Prepare for a removed glyph with on_undeclare = "leave".
	PrepareLeft func(ctx context.Context, w *World, t *Turn) error

	// The run calls these functions.

	// Verify observes the result of Enact, and returns a MismatchError with the index of the first wrong change.
	Verify func(ctx context.Context, w *World, turns []*Turn) (failed int, err error)
	// Flush is called after a leaf's changes and before its triggers, for work like `systemctl daemon-reload`.
	Flush func(ctx context.Context, w *World) error
	// IsKeepable reports whether a failed step has recorded its partial result, so that on_exhaust = "keep" need not undo it.
	IsKeepable func(failure error) bool

	Batches    Batches
	Triggers   Triggers
	ByProducts ByProducts
	Undoing    Undoing
	Found      Found
	Health     Health
	Adoption   Adoption
	Data       Data

	// Few types have these parts.

	Images     Images
	Dependents Dependents
	Scripts    Scripts
	Trier      Trier
	Packages   PackageManager
	Homes      HomeMaker
	// ChangeSets is a changeset.Lister, whose package stands above this one.
	ChangeSets any
}

// Batches lets a type apply several changes together.
type Batches struct {
	// Batch returns n >= 1 such that the first n planned changes can be applied together. They then share one journal commit,
	// and one set of disk syncs or one transaction.
	Batch func(turns []*Turn) int
	// PlanBatch plans the shared work of those changes, like the dependencies of one apt transaction. It must not change the host.
	PlanBatch func(ctx context.Context, w *World, turns []*Turn) error
}

// Triggers runs actions like restart_on, which follow a change of another glyph. A type needs Foretell and Fire if one of its
// kinds sets Kind.Triggers.
type Triggers struct {
	// Foretell returns the effect of firing a pending trigger; nil for none.
	Foretell func(ctx context.Context, w *World, g *scrolls.Glyph, resource, action string) (*UnitEffect, error)
	// Fire is called after a leaf's changes. It reports whether there was anything to do.
	Fire func(ctx context.Context, w *World, g *scrolls.Glyph, resource, action string) (did bool, err error)
	// FiresAsStep reports whether g's triggered actions are journaled like any other change, so that a rollback undoes them.
	// TriggerTurn then replaces Fire. Its turn adds and removes no glyph, and is nil if there is nothing to do.
	FiresAsStep func(g *scrolls.Glyph) bool
	TriggerTurn func(ctx context.Context, w *World, g *scrolls.Glyph, resource string) (*Turn, error)
	// FiresLast is set if a resource keeps running after its glyph is removed. The glyph's triggers then fire once more at the
	// end of that run, when the files that the resource reads are restored.
	FiresLast bool
	// FiresInRollback reports whether g's triggers still fire in a rollback that removes g.
	FiresInRollback func(g *scrolls.Glyph) bool
}

// ByProducts cleans up the resources that no glyph declares, like dependencies and parent directories, at the end of a run.
type ByProducts struct {
	// Sweep plans the removal of the by-products that golem no longer needs.
	Sweep func(ctx context.Context, w *World) ([]*Turn, error)
	// Rank returns t's position in the cleanup: a constant like RankUser, or 0 to run first. others are the cleanup's changes
	// of all other types.
	Rank func(t *Turn, others []*Turn) int
	// TellByProduct describes such a change for plans and reports. It returns nil if there is nothing to show.
	TellByProduct func(t *Turn) *ByProduct
	// There reports whether a by-product still exists after an undo. If so, the journal keeps tracking it.
	There func(ctx context.Context, w *World, made *state.Entry) (bool, error)
}

// Undoing has the parts of an undo besides Reconciler.Undo.
type Undoing struct {
	// Guard is called once, before any of the steps is undone.
	Guard func(ctx context.Context, w *World, store Store, steps []*state.Step) UndoGuard
	// Halt stops the units or containers that a step started, and restores the links that enable them, before the files of
	// older steps are restored. Undo then follows after all files. Halt may be called twice.
	Halt func(ctx context.Context, w *World, store Store, s *state.Step) error
	// ReadHalted is like ReadBack, for a part of Halt's work that cannot be read later.
	ReadHalted func(ctx context.Context, w *World, r *Reading) error
	// Stays describes the effects that remain after Undo; "" for none. whole is true if the step had finished.
	Stays func(s *state.Step, whole bool) string
	// NeedsSteps reports whether a rollback to g depends on the steps since, like Kind.Floats.
	NeedsSteps func(g *scrolls.Glyph) bool
	// AfterReboot undoes the effects of a boot on an interrupted change, like the mount of a new line in /etc/fstab. A recovery
	// calls it after undoing each step, of any type. It must be safe to call twice.
	AfterReboot func(ctx context.Context, w *World, store Store, s *state.Step) error
}

// An UndoGuard keeps an undo from leaving an old version on migrated data (docs/design/checkpoints.md). Only Finish is required.
type UndoGuard struct {
	// Staying has the steps that must not be undone.
	Staying map[*state.Step]error
	// Awaits reports whether a step is undone only after Finish, and only unless Finish returns the step.
	Awaits func(s *state.Step) bool
	// Finish returns the steps that stay applied or were applied again, each with the reason. stuck has the failed undos.
	Finish func(stuck map[*state.Step]error) (staying map[*state.Step]error)
}

// Found shows a resource as it was before golem changed it, for `golem state`.
type Found struct {
	// ShowFound removes secrets and internal fields from a record's original state.
	ShowFound func(rec *state.Record) json.RawMessage
	// TellFound summarizes the result of ShowFound, like "running, enabled".
	TellFound func(found json.RawMessage) string
	// ListChanges lists the side effects of the programs that ran for a resource, like a package's scripts.
	ListChanges func(rec *state.Record, ledger map[string]*state.Entry) []string
}

// Health is for resources that can fail while they still match their glyphs, like a container in a crash loop.
type Health struct {
	// CheckHealth returns an error if the resource does not work. It starts nothing. The caller redacts the error.
	CheckHealth func(ctx context.Context, w *World, g *scrolls.Glyph, resource string) error
	// DescribeCheck reports whether a glyph has that check, and says what a pass means. Without it, each glyph has the check.
	DescribeCheck func(w *World, g *scrolls.Glyph, resource string) (description string, hasCheck bool)
}

// Adoption declares resources that exist already, for `golem adopt`.
type Adoption struct {
	// Adopt returns the attributes of a glyph that declares the resource as it is. id is the resource's name on the host; if
	// Kind.Shape is set, it may also be a glyph's key. The error is a Refusal if the resource cannot be declared.
	Adopt func(ctx context.Context, w *World, kind, id string) (scrolls.Attrs, error)
	// InFile returns the IDs of the resources that a configuration file defines, if a scroll can declare all of them. A scan
	// then proposes those resources instead of the file.
	InFile func(ctx context.Context, w *World, file string) []string
}

// Data is for glyphs with the argument `checkpoint`.
type Data struct {
	// DataOf returns the data of t's declared glyph, and reports whether t may migrate it. The set has no items if only the run
	// can tell where they are. An *AttrError means that the argument names unknown data.
	DataOf func(ctx context.Context, w *World, t *Turn) (set DataSet, mayMigrate bool, err error)
	// CheckEarlierCode fails if a rollback's change cannot restore the version that a checkpoint's data belongs to.
	CheckEarlierCode func(t *Turn) error
	// FetchEarlierCode downloads that version, so that no service stops in vain.
	FetchEarlierCode func(ctx context.Context, w *World, t *Turn) error
	// ShowRestarts adds the resource's other running services to a planned change, since they stop while the data moves.
	ShowRestarts func(t *Turn, reason string)
}

// Images lets a leaf pull all its images before it stops a service.
type Images struct {
	// StopsServices reports whether a planned change interrupts a service.
	StopsServices func(t *Turn) bool
	// PullAhead pulls the images of a later change in the leaf of such a change.
	PullAhead func(ctx context.Context, w *World, current, later *Turn) error
}

// Dependents knows the units that start and stop along with others. Only the type UnitSort has it.
type Dependents struct {
	// StopsWith lists the running units that systemd stops together with a unit.
	StopsWith func(ctx context.Context, w *World, unit string) ([]string, error)
	// NoteDependents records those units in the step of t, which may be of any type.
	NoteDependents func(ctx context.Context, w *World, t *Turn) error
	// FailedRepairs returns the dependent units that were down before this run and failed to start, with their errors.
	FailedRepairs func(h *host.Host) map[StartedUnit]error
	// RepairAgain tries again to start such a unit, unless it no longer has to run.
	RepairAgain func(ctx context.Context, w *World, u StartedUnit) error
}

// Scripts is for a type whose steps are applied and undone by the scroll's own scripts. Such an undo may never succeed.
type Scripts struct {
	// Line returns a glyph's command line for a message.
	Line func(g *scrolls.Glyph) string
	// WhyRollbackLeaves explains why a rollback of the planned changes cannot undo a new glyph, or returns "".
	WhyRollbackLeaves func(ctx context.Context, w *World, g *scrolls.Glyph, changes []*Turn) string
	// RerunReplacesUndo reports whether a pending undo can be skipped, because applying g runs the script again. g may be nil.
	RerunReplacesUndo func(s *state.Step, g *scrolls.Glyph) bool
}

// A Trier can make a trial run of a command without changing the host, so that the next plan shows its effects.
type Trier interface {
	// Try runs t's command without changing the host, and records its effects for the apply. It is called for each planned
	// change, and reports whether it ran a command. If so, golem plans again.
	Try(ctx context.Context, w *World, t *Turn) (did bool, err error)
	// Trials returns the recorded effects of all commands that Try ran, and their files by hash, for storing in a saved plan.
	Trials(h *host.Host) (saved json.RawMessage, files map[string]string, err error)
	// Recall loads the commands' recorded effects from a saved plan that is being applied. dir has their files, named by hash.
	Recall(h *host.Host, saved json.RawMessage, dir string) error
}

// PlanBatch calls Batches.PlanBatch, if the type has it.
func (t *ResourceType) PlanBatch(ctx context.Context, w *World, turns []*Turn) error {
	if t.Batches.PlanBatch == nil {
		return nil
	}
	return t.Batches.PlanBatch(ctx, w, turns)
}

// FiresAsStep reports whether g's triggered actions are journaled steps.
func (t *ResourceType) FiresAsStep(g *scrolls.Glyph) bool {
	return t.Triggers.FiresAsStep != nil && t.Triggers.FiresAsStep(g)
}

// HasUndoScripts reports whether the type's steps are undone by scripts from the scroll.
func (t *ResourceType) HasUndoScripts() bool { return t.Scripts.RerunReplacesUndo != nil }
