package effect

import (
	"context"
	"slices"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// An Undo is the undo of an earlier run's steps, which has no plan and no Monitor.
type Undo struct {
	Steps []*state.Step
	// RunBegan is the start of the run that made the steps, and Began that of the undo.
	RunBegan, Began time.Time
}

// UnloadedZones returns the zones whose files an undo has restored, and that BIND has then declined. The second result is the journal's
// list of pending files with those zones.
func (u Undo) UnloadedZones(ctx context.Context, w *port.World, stored string) (all []Finding, pending string) {
	root := rootfs.Root(w.Host.Root)
	if root.Lacks(bindProgram) {
		return nil, stored
	}
	sinceBoot := func(t time.Time) time.Duration { return max(0, host.MonotonicNow()-time.Since(t)) }
	m := &Monitor{
		timeline: timeline{host: w.Host, world: w, isRun: true, Run: Run{Ignored: ignoreNothing}},
		root:     root, began: sinceBoot(u.RunBegan), earlier: decodePending(w, stored),
	}
	for _, s := range u.Steps {
		if s.Sort != port.PathSort || len(s.Glyphs) == 0 || !m.isLive() {
			continue
		}
		if now, err := w.Host.Observe(w.Dirs, s.Resource, 0); err == nil && now.Type == host.File { // BIND has no zone in another path
			m.writes = append(m.writes,
				change{path: s.Resource, key: s.Glyphs[0].Key, at: m.began, from: version(now), to: unknownVersion},
				change{path: s.Resource, key: s.Glyphs[0].Key, at: sinceBoot(u.Began), from: unknownVersion, to: version(now)})
		}
	}
	zones := m.unloadedZones(ctx)
	if len(zones) == 0 {
		return nil, stored
	}
	kept := slices.DeleteFunc(m.earlier, func(p Pending) bool { return slices.ContainsFunc(zones, p.isSameFile) })
	for _, p := range zones {
		p.Boot, p.RemovedFrom = w.Host.BootID(), u.Steps[0].Lineage // the undo may have taken the file's glyph, too
		all, kept = append(all, p.describeZone(w.Host)), append(kept, p)
	}
	return all, string(host.Encode(kept))
}

// ignoreNothing stands for the policies, which an undo without a plan does not have. golem status applies them.
func ignoreNothing(scrolls.Key) []string { return nil }
