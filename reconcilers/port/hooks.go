package port

import (
	"context"
	"encoding/json"
	"iter"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/scrolls"
	"golem/state"
)

// This file has every hook: the optional interfaces that golem finds by type assertion. A simple kind needs none.
// The first part has the common hooks, in the order of a run. The second has those that serve one package of kinds.
// Package single has the hooks of a single.Resource.
//
// A kind asserts each hook that it implements, in its own hooks.go:
//
//	var _ Halter = Reconciler{}
//
// Then a misspelled method does not compile. TestEveryImplementedOptionalInterfaceHasACompileTimeAssertion in package reconcilers fails if a statement is missing.

// Part 1: common hooks.

// Hooks for planning.

// A Refresher updates the data that a plan is made from, like apt's lists. Apply calls it once, before it plans. A plan alone
// refreshes nothing.
type Refresher interface {
	// Refresh is passed the scroll's glyphs as declared now, and as last applied.
	Refresh(ctx context.Context, w *World, declared, applied []*scrolls.Glyph) error
}

// An Expander replaces one glyph with several, as for a pattern of package names. The plan calls it first, for each
// glyph of the reconciler's kinds.
type Expander interface {
	// Expand returns the attributes of the glyphs that replace g, or false if g stays. The last argument has the scroll's
	// glyphs from the previous apply.
	Expand(ctx context.Context, w *World, g *scrolls.Glyph, applied []*scrolls.Glyph) ([]scrolls.Attrs, bool, error)
}

// A PathUser lists the paths that a glyph needs but does not declare, like a user's home. golem's cleanup then keeps
// their parent directories. If a reconciler implements it, Kind.Keeps is ignored.
type PathUser interface {
	Keeps(w *World, resource string, g *scrolls.Glyph) []string
}

// A Sharer allows several independent glyphs on one resource, like two lines in one file.
// Plan and apply check for it whenever two glyphs name the same resource.
type Sharer interface {
	// Shares is a marker. Nobody calls it.
	Shares()
}

// Hooks for glyphs with on_undeclare = "leave".

// A UnitNamer returns the systemd unit of a resource. The plan uses it to name the unit that stays on the host when a
// glyph with on_undeclare = "leave" is removed.
type UnitNamer interface {
	UnitOf(resource string) string
}

// Hooks for the result of a step.

// A Verifier observes the result of a step, and returns a MismatchError if it is not the expected one (ADR 0058).
// The reconcilers of packages and units need no Verifier, because their Enact and Undo do that check.
type Verifier interface {
	// Verify is called after Enact. On an error, it returns the index of the failed change.
	Verify(ctx context.Context, w *World, turns []*Turn) (failed int, err error)
	// VerifyUndo checks the host after Undo. It is not called for running resources like containers (see Halter), because
	// the rollback may have removed the program that queries them.
	VerifyUndo(ctx context.Context, w *World, s *state.Step) error
}

// Hooks for triggers.

// A Firer runs triggers: actions like restart_on, which follow a change of another glyph. A reconciler must implement
// it if any of its kinds sets Kind.Triggers.
type Firer interface {
	// Foretell is called by the plan, for each pending trigger. It returns the effect of firing; nil for none.
	Foretell(w *World, g *scrolls.Glyph, resource, action string) (*UnitEffect, error)
	// Fire is called by apply, after a leaf's changes. It reports whether there was anything to do.
	Fire(ctx context.Context, w *World, g *scrolls.Glyph, resource, action string) (did bool, err error)
}

// A TriggerStepper is a Firer whose triggered actions can be undone. They are journaled like any other change instead
// of going through Fire, so a rollback undoes them and does not run them again.
type TriggerStepper interface {
	// FiresAsStep reports whether g's triggered actions are journaled and can be undone.
	FiresAsStep(g *scrolls.Glyph) bool
	// TriggerTurn plans the triggered action, or returns nil if there is nothing to do. The planned change adds and
	// removes no glyph. Apply calls it after Flusher.Flush.
	TriggerTurn(ctx context.Context, w *World, g *scrolls.Glyph, resource string) (*Turn, error)
}

// Hooks for checkpoints.

// A Checkpointer has glyphs with the argument `checkpoint`.
type Checkpointer interface {
	// DataOf returns the data of t's declared glyph, which has that argument, and reports whether t may migrate it. The set
	// has no items if only the run can tell where they are. An *AttrError means that the argument names unknown data.
	DataOf(ctx context.Context, w *World, t *Turn) (set DataSet, mayMigrate bool, err error)
}

// Hooks for the cleanup of by-products at the end of a run.

// A Ranker orders its removals in the cleanup at the end of a run. For example, a user is removed before its group.
type Ranker interface {
	// Rank returns t's position in the cleanup: a constant like RankUser, or 0 to run first. The second argument has the
	// cleanup changes of all other reconcilers.
	Rank(t *Turn, wave []*Turn) int
}

// A ByProductTeller describes, for plans and reports, its changes to resources that no glyph declares, like dependencies.
type ByProductTeller interface {
	// TellByProduct returns nil if there is nothing to show.
	TellByProduct(t *Turn) *ByProduct
}

// Hooks for rollback and recovery.

// A TreeRefuser needs a running host. Under --root, golem undoes none of its steps, because the kind's programs would
// query and change the machine itself. Package single also refuses such a kind's glyphs in a plan.
type TreeRefuser interface {
	// WhyNoTree returns the sentence with which a plan refuses a glyph under --root, or "" if the kind works on a tree.
	WhyNoTree() string
}

// A Halter has resources that run, like services. A rollback calls Halt before it restores the files of older steps,
// and calls Undo only after all files are restored.
type Halter interface {
	// Halt stops and disables the units or containers that a step started. It may be called twice.
	Halt(ctx context.Context, w *World, s *state.Step) error
}

// A Stayer has steps that cannot always be undone in full. It is called after Undo.
type Stayer interface {
	// Stays describes the effects that remain; "" for none. whole is true if the step had finished.
	Stays(s *state.Step, whole bool) string
}

// A Lasting reports whether an implicitly created resource, like a parent directory, still exists after an undo.
// If so, the journal keeps tracking it.
type Lasting interface {
	There(w *World, made *state.Entry) (bool, error)
}

// Hooks for `golem state`, which shows each resource as it was before golem changed it.

// A FoundRedactor removes secrets and internal fields from a record's original state. It is called before that is shown in any form.
type FoundRedactor interface {
	ShowFound(rec *state.Record) json.RawMessage
}

// A Teller summarizes a resource's state from before golem changed it, like "running, enabled". Its input is JSON from
// which FoundRedactor has removed the secrets.
type Teller interface {
	TellFound(found json.RawMessage) string
}

// Hooks for `golem adopt`.

// An Adopter can declare a resource that exists already. It is called for each ID on the command line or in a scan.
type Adopter interface {
	// Adopt returns the attributes of a glyph that declares the resource as it is. id is the resource's name on the host;
	// if Kind.Shape is set, it may also be a glyph key. The error is a Refusal if the resource cannot be declared.
	Adopt(ctx context.Context, w *World, kind, id string) (scrolls.Attrs, error)
}

// A FileAdopter recognizes the resources that a configuration file defines, like the repository in an apt .sources
// file. `golem adopt --scan` then proposes those resources instead of the file.
type FileAdopter interface {
	// InFile returns the IDs of the file's resources, if a scroll can declare all of them.
	InFile(ctx context.Context, w *World, file string) []string
}

// Hooks of the values in Turn.Seen and Turn.BatchPlan.

// A Sight is a resource's observed state. Apply compares it with the approved plan's, to detect that the host has changed.
type Sight interface {
	Same(other any) bool
}

// A Fingerprinter encodes a resource's observed state, without the values that change by themselves. A saved plan
// stores the result, so that a later apply can detect that the host has changed.
type Fingerprinter interface {
	Print() string
}

// Part 2: hooks that serve one package of kinds. A new kind rarely needs them.

// Hooks that reconcilers/kinds/apt implements. Other kinds reach PackageManager and AccountMaker through the Go package
// "installed".

// A PackageManager reports the packages that the plan so far installs. A resource is a package's name in the journal.
type PackageManager interface {
	// KeyOf returns the key of a glyph that declares a package.
	KeyOf(resource string) scrolls.Key
	// IsInstalled reports whether a package is installed after the changes planned so far.
	IsInstalled(ctx context.Context, w *World, resource string) (bool, error)
	// Pending lists, sorted, the packages that the plan so far installs and that the host lacks.
	Pending(w *World) []string
	// MayBring returns text for a message: the glyphs whose packages this run installs and that may ship the file, or "".
	// If onlyAlike is true, a package's name must resemble a part of the path, like nginx for /etc/nginx.
	MayBring(w *World, file string, onlyAlike bool) string
	// MayMake names, for messages, the packages declared before g that may create a user or group; "" for none.
	MayMake(w *World, g *scrolls.Glyph, account string) string
	// FilesBefore yields each package that golem installed, with the state of its configuration paths before the installation.
	FilesBefore(w *World) iter.Seq2[string, []replace.PathNode]
}

// An AccountMaker is a PackageManager that records which accounts its packages create.
type AccountMaker interface {
	// MakerOf returns the package that golem installed and that created an account, like "user app"; "" for none.
	MakerOf(w *World, account string) (string, error)
}

// A ChangeLister lists the side effects of programs that ran for a resource, like a package's install scripts. Its
// ledger argument has the journal's entries for undeclared resources, like dependencies.
type ChangeLister interface {
	ListChanges(rec *state.Record, ledger map[string]*state.Entry) []string
}

// A Parted is a Turn.BatchPlan that consists of parts, like the packages of an apt transaction. After a failure
// earlier in the run, a transaction may differ from the approved plan. Apply then checks that each part was approved.
type Parted interface {
	// Among reports whether each part, like one package's change, appears in at least one of the given approved plans.
	Among(others []any) bool
}

// Hooks that reconcilers/kinds/user implements. Other kinds reach them through the Go package "installed".

// A HomeMaker reports the home directories that golem created for users.
type HomeMaker interface {
	// SkeletonFiles lists the files that golem copied into the home of a record's user.
	SkeletonFiles(w *World, user *state.Record) []string
	// HasMadeHome reports whether, after the changes planned so far, a user exists with a home that golem created.
	HasMadeHome(w *World, user string) (bool, error)
	// MadeHomeBefore returns the home that golem had created for the user that t changes; "" if there is no such home or user.
	MadeHomeBefore(t *Turn) string
}

// Hooks that reconcilers/kinds/service implements.

// A Reviewer validates the glyphs of all kinds. The plan calls it once, after Locate and before the first Turn.
type Reviewer interface {
	Review(ctx context.Context, w *World, glyphs []*scrolls.Glyph) []Mistake
}

// A Flusher is called once after a leaf's changes and before its triggers, for work like `systemctl daemon-reload`.
type Flusher interface {
	Flush(ctx context.Context, w *World) error
}

// A LastFirer has resources that keep running after their glyph is removed. The triggers of such a glyph fire once more at the
// end of that run, when the files that the resource reads are restored.
type LastFirer interface {
	// FiresLast is a marker. Nobody calls it.
	FiresLast()
}

// Hooks that reconcilers/kinds/command implements.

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

// Hooks that reconcilers/kinds/container implements.

// A PortTeller tracks which network ports its changes release. For all other reconcilers, the plan assumes that a change
// which runs programs may release any port.
type PortTeller interface {
	// TellsPorts is a marker. Nobody calls it.
	TellsPorts()
}

// Hooks that reconcilers/kinds/archive implements.

// A Leaver completes the step for a removed glyph with on_undeclare = "leave". It is called in place of Prepare.
type Leaver interface {
	PrepareLeft(w *World, t *Turn) error
}

// Hooks that reconcilers/kinds/mount implements.

// A RebootRecoverer cleans up if the host rebooted after golem crashed. For example, the boot may have mounted a line
// that the crashed run added to /etc/fstab. Recovery calls it after undoing each change, of any resource type. It must
// be safe to call twice.
type RebootRecoverer interface {
	AfterReboot(ctx context.Context, w *World, store Store, s *state.Step) error
}

// A HealthChecker has resources that can fail while they still match their glyphs, like a container in a crash loop.
// golem check and golem status call it for each applied glyph.
type HealthChecker interface {
	// CheckHealth returns an error if the resource does not work. It starts nothing. The caller redacts the error.
	CheckHealth(ctx context.Context, w *World, g *scrolls.Glyph, resource string) error
}
