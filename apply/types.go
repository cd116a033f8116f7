package apply

import (
	"context"

	"golem/reconcilers/port"
	"golem/reconcilers/system/apparmor"
	"golem/scrolls"
	"golem/state"
)

// This file calls the parts that some resource types have.

// eachType calls do for each resource type, until one fails.
func eachType(do func(*port.ResourceType) error) error {
	for _, t := range port.Types() {
		if err := do(t); err != nil {
			return err
		}
	}
	return nil
}

// refreshTypes updates data like apt's lists before planning.
func refreshTypes(ctx context.Context, w *port.World, declared, applied []*scrolls.Glyph) error {
	return eachType(func(t *port.ResourceType) error {
		if t.Refresh == nil {
			return nil
		}
		return t.Refresh(ctx, w, declared, applied)
	})
}

// downloadSources fetches the glyphs' sources to scratch files. Unlike refreshTypes, it changes nothing permanently.
func downloadSources(ctx context.Context, w *port.World, declared []*scrolls.Glyph) error {
	return eachType(func(t *port.ResourceType) error {
		if t.Download == nil {
			return nil
		}
		return t.Download(ctx, w, declared)
	})
}

// prefetchTypes starts the types' queries in the background. Call the returned function before planning.
func prefetchTypes(ctx context.Context, w *port.World, declared []*scrolls.Glyph, snap *state.Snapshot) (wait func()) {
	var waits []func()
	for _, t := range port.Types() {
		if t.Prefetch != nil {
			waits = append(waits, t.Prefetch(ctx, w, declared, snap))
		}
	}
	return func() {
		for _, wait := range waits {
			wait()
		}
	}
}

// flushTypes does work like `systemctl daemon-reload`. It first unloads the AppArmor profiles of removed files.
func flushTypes(ctx context.Context, w *port.World) error {
	if err := apparmor.Of(w.Host).Sync(ctx, w.Timeout); err != nil {
		return err
	}
	return eachType(func(t *port.ResourceType) error {
		if t.Flush == nil {
			return nil
		}
		return t.Flush(ctx, w)
	})
}

// undoEffectsOfBoot lets each resource type undo what a boot has made of the step s. A recovery calls it right after the undo of s.
func undoEffectsOfBoot(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	return eachType(func(t *port.ResourceType) error {
		if t.Undoing.AfterReboot == nil {
			return nil
		}
		return t.Undoing.AfterReboot(ctx, w, store, s)
	})
}

// fetchEarlierCode downloads the version that a rollback's change lacks, so that no service stops in vain.
func fetchEarlierCode(ctx context.Context, w *port.World, t *port.Turn) error {
	if fetch := port.TypeOf(t.Sort).Data.FetchEarlierCode; fetch != nil && t.Acts {
		return fetch(ctx, w, t)
	}
	return nil
}

// needsImagesAhead reports whether a planned change stops services, so that its leaf should first have all its images.
func needsImagesAhead(t *port.Turn) bool {
	stops := port.TypeOf(t.Sort).Images.StopsServices
	return stops != nil && stops(t)
}

// isKeepable reports whether on_exhaust = "keep" may count a failed step as done.
func isKeepable(s *state.Step, failure error) bool {
	is := port.TypeOf(s.Sort).IsKeepable
	return is != nil && is(failure)
}

// lastingEffects describes the effects of a step that remain after its undo, or returns "".
func lastingEffects(s *state.Step, whole bool) string {
	if stays := port.TypeOf(s.Sort).Undoing.Stays; stays != nil {
		return stays(s, whole)
	}
	return ""
}

// rerunReplacesUndo reports whether a pending undo can be skipped, because applying g runs its script again. g may be nil.
func rerunReplacesUndo(s *state.Step, g *scrolls.Glyph) bool {
	t := port.TypeOf(s.Sort)
	return t.HasUndoScripts() && t.Scripts.RerunReplacesUndo(s, g)
}

// whyRollbackLeaves explains why a rollback of the planned changes cannot undo a new glyph, or returns "".
func whyRollbackLeaves(ctx context.Context, w *port.World, g *scrolls.Glyph, changes []*port.Turn) string {
	if why := port.TypeOfGlyph(g).Scripts.WhyRollbackLeaves; why != nil {
		return why(ctx, w, g, changes)
	}
	return ""
}

func dependents() port.Dependents { return port.TypeOf(port.UnitSort).Dependents }
