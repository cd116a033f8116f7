package reconcilers

import (
	"context"
	"slices"
	"strings"

	"golem/internal/readback"
	"golem/reconcilers/accounts"
	"golem/reconcilers/archives"
	"golem/reconcilers/checks"
	"golem/reconcilers/command"
	"golem/reconcilers/containers"
	"golem/reconcilers/facts"
	"golem/reconcilers/fetch"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/legacy"
	"golem/reconcilers/packages"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
	"golem/reconcilers/units"
	"golem/state"
)

// This file keeps the released names that golem itself no longer uses, so that programs that use golem as a library still
// compile. e2e/testdata/embedder is such a program, for release 48c0283.

// Types that moved to other packages.
//
// Deprecated: use the names on the right.
type (
	Blobs       = host.Blobs
	Bytes       = host.Bytes
	Command     = host.Command
	Credentials = host.Credentials
	Diagnostic  = host.Diagnostic
	Host        = host.Host
	Node        = host.Node
	Output      = host.Output
	Type        = host.Type

	Change     = port.Change
	Effect     = port.Effect
	Gone       = port.Gone
	KeptChange = port.KeptChange
	Kind       = port.Kind
	Mistake    = port.Mistake
	Reconciler = port.Reconciler
	Request    = port.Request
	Spot       = port.Spot
	Store      = port.Store
	Trigger    = port.Trigger
	Turn       = port.Turn
	UnitEffect = port.UnitEffect
	World      = port.World
)

// Errors that moved to other packages.
//
// Deprecated: use the names on the right.
type (
	InUseError          = accounts.InUseError
	HostileError        = archives.HostileError
	CheckError          = checks.Error
	NoSystemdError      = checks.NoSystemdError
	StillAsksError      = command.StillAsksError
	StuckUndoError      = command.StuckUndoError
	NoEngineError       = containers.NoEngineError
	DownloadError       = fetch.DownloadError
	CommandError        = host.CommandError
	OutlivedError       = host.OutlivedError
	AptError            = packages.AptError
	BrokenPackagesError = packages.UnfinishedError
	DpkgLockedError     = packages.LockedError
	AttrError           = port.AttrError
	OccupiedError       = port.OccupiedError
	TurnError           = port.TurnError
	RefusedError        = swap.RefusedError
	BrokenUnitError     = units.Error
)

// Constants that moved to other packages.
//
// Deprecated: use the names on the right.
const (
	Absent  = host.Absent
	Any     = host.Any
	Dir     = host.Dir
	File    = host.File
	Link    = host.Link
	Special = host.Special

	EffectDelete  = port.EffectDelete
	EffectForget  = port.EffectForget
	EffectRecord  = port.EffectRecord
	EffectRestore = port.EffectRestore
	EffectWrite   = port.EffectWrite
	PackageSort   = port.PackageSort
	PathSort      = port.PathSort

	ContainerSort = containers.Sort
	NetworkSort   = containers.NetworkSort

	UnitSort = units.Sort
)

// Functions and variables that moved to other packages.
//
// Deprecated: use the names on the right.
var (
	BootID    = host.BootID
	Diagnose  = host.Diagnose
	LoginUser = host.LoginUser
	Mendable  = host.Retryable
	OpenHost  = host.OpenHost
	Quote     = host.Quoted
	RecordKey = host.RecordKey

	Diff        = port.Unified
	IsUnknown   = port.IsUnknown
	KeptDiff    = port.KeptDiff
	KeptShown   = port.KeptShown
	NewWorld    = port.NewWorld
	RestoreKept = port.RestoreKept
	Sentence    = port.Sentence
	UnitVerbs   = port.UnitVerbs

	Checkable = checks.CanRun
	Checks    = checks.Kinds
	CheckText = checks.Text
	RunCheck  = checks.Run

	ErrMoved = swap.ErrMoved
)

// TakeBack undoes journaled changes, and returns an error for each that it could not undo.
//
// Deprecated: use apply.Run, which also journals the undo.
func TakeBack(
	ctx context.Context, w *port.World, store port.Store, steps []*state.Step, try func(s *state.Step, act func() error) error,
) map[*state.Step]error {
	return TakeBackWith(ctx, w, store, readback.NewLook(w, UndoNeeds), steps, try)
}

// CountUpgrades counts the packages that golem upgrade would upgrade with the present lists, and those with a security update.
//
// Deprecated: use WaitingUpgrades.
func CountUpgrades(ctx context.Context, w *port.World) (all, security int, err error) {
	return packages.CountUpgrades(ctx, w)
}

// ClearStepLogs removes the logs of the file changes that commands made. Call it only while no undo is pending.
//
// Deprecated: use state.Journal.ClearLogs, which knows the logs that an undo needs.
func ClearStepLogs(h *host.Host) error {
	if h.Running == "" {
		return nil
	}
	logs := state.LogsBeside(strings.TrimSuffix(h.Running, state.RunningSuffix))
	names, err := logs.Names()
	if err != nil {
		return err
	}
	return logs.Drop(slices.DeleteFunc(names, func(name state.LogName) bool { return !strings.HasPrefix(string(name), "step-") })...)
}

// ExpiredCheckpoints returns those of a scroll's checkpoints that two successful releases have followed, and the failed attempts
// between two others.
//
// Deprecated: it knows of no restores, so it may return the only good checkpoint. apply.Run deletes expired checkpoints itself.
func ExpiredCheckpoints(all []*Checkpoint, hasSucceeded func(*Checkpoint) bool) (expired []*Checkpoint) {
	hasFailed := func(c *Checkpoint) bool { return !hasSucceeded(c) }
	for _, c := range all {
		own := slices.DeleteFunc(slices.Clone(all), func(other *Checkpoint) bool { return other.IsDisplaced || other.Key != c.Key })
		at := slices.Index(own, c)
		isInnerAttempt := at > 0 && at < len(own)-1 && !slices.ContainsFunc(own[at-1:at+2], hasSucceeded)
		if at >= 0 && (isInnerAttempt || len(slices.DeleteFunc(own[at+1:], hasFailed)) >= 2) {
			expired = append(expired, c)
		}
	}
	return expired
}

func init() {
	legacy.PendingPackages = func(w any) []string { return packages.Reconciler{}.Pending(w.(*port.World)) }
	legacy.Facts = func(h any) map[string]any { return facts.Of(h.(*host.Host)) }
	legacy.Hostname = func(h any) string { return facts.Hostname(h.(*host.Host)) }
	legacy.MachineID = func(h any) string { return facts.MachineID(h.(*host.Host)) }
}
