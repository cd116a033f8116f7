package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A rollback undoes one run, or the runs of one commit of the scroll. Another run may have brought the same code to other hosts.

// A checkout is the commit that a scroll's git glyph has checked out.
type checkout struct {
	Scroll string `json:"Scroll"`
	Path   string `json:"Path"`
	Commit string `json:"Commit"`
}

// readCheckouts returns the checkouts of all scrolls in a journal.
func readCheckouts(journal *state.Reader) (all []checkout, _ error) {
	snap, err := journal.Snapshot()
	if err != nil {
		return nil, err
	}
	for _, a := range snap.Applied {
		record := snap.Records[host.RecordKey(a.Sort, a.Resource)]
		if a.Key.Kind() != "git" || record == nil || len(record.After) == 0 {
			continue
		}
		var after struct {
			Commit string `json:"Commit"`
		}
		if err := json.Unmarshal(record.After, &after); err != nil {
			return nil, fmt.Errorf("read the commit of %s: %w", a.Key, err)
		}
		all = append(all, checkout{a.Lineage, a.Resource, after.Commit})
	}
	return all, nil
}

// ownCheckouts returns those of the host's checkouts that no other target of the host has.
func (t *target) ownCheckouts(all []checkout) []checkout {
	return filter(all, func(c checkout) bool { return t.scrollName == "" || c.Scroll == t.scrollName })
}

// An undoneCheckout is a checkout as it was before the rollback moved it on a host.
type undoneCheckout struct {
	checkout
	on *target
}

// findUndoneCommits names the hosts that still have a commit which the rollback has undone on another host. A host fails if it
// has the scroll and the groups of that other host, since both then serve the same requests.
func (c *releaseChooser) findUndoneCommits(ctx context.Context) {
	undone := c.readUndoneCheckouts(ctx)
	for _, t := range c.fleet.filterTargets(func(t *target) bool { return !t.hasFailed() && !t.wasSkipped() }) {
		for _, own := range t.checkouts {
			hasCommit := func(u undoneCheckout) bool { return u.Commit == own.Commit && u.on.hostRun != t.hostRun }
			isPeer := func(u undoneCheckout) bool { return hasCommit(u) && u.Scroll == own.Scroll && hasSameGroups(u.on, t) }
			text := fmt.Sprintf("%s still has commit %s, which was rolled back on another host", host.Quoted(own.Path), plan.ShortCommit(own.Commit))
			switch {
			case slices.ContainsFunc(undone, isPeer):
				hint := "another run brought it here; to undo that run, too: golem rollback --name " + host.CommandText([]string{own.Scroll})
				t.postRunErrors = append(t.postRunErrors, phrases.WithHint(text, hint))
			case slices.ContainsFunc(undone, hasCommit):
				t.undoneCommits = append(t.undoneCommits, text)
			}
		}
	}
}

// readUndoneCheckouts asks the rolled-back hosts for their checkouts again, and returns those that have moved. It omits a
// commit to which any checkout has returned.
func (c *releaseChooser) readUndoneCheckouts(ctx context.Context) (undone []undoneCheckout) {
	rolledBack := c.fleet.filterTargets(func(t *target) bool { return t.applyOutcome != nil && !t.hasFailed() && len(t.checkouts) > 0 })
	if len(c.fleet.hosts) == 1 || ctx.Err() != nil {
		return nil
	}
	before := convertEach(rolledBack, func(t *target) []checkout { return t.checkouts })
	c.fleet.forEachParallel(ctx, rolledBack, nil, func(t *target) {
		a, err := c.fleet.query(ctx, t, request{QueryCheckouts: true})
		if err != nil {
			t.checkouts, t.undoneCommits = nil, []string{"golem could not read its checkouts after the rollback: " + err.Error()}
			return
		}
		t.checkouts = t.ownCheckouts(a.Checkouts)
	})
	restored := map[string]bool{}
	for i, t := range rolledBack {
		for _, now := range t.checkouts {
			at := slices.IndexFunc(before[i], func(was checkout) bool { return was.Path == now.Path && was.Commit != now.Commit })
			if at >= 0 {
				undone, restored[now.Commit] = append(undone, undoneCheckout{before[i][at], t}), true
			}
		}
	}
	return slices.DeleteFunc(undone, func(u undoneCheckout) bool { return restored[u.Commit] })
}

func hasSameGroups(a, b *target) bool {
	groupsOf := func(t *target) []string {
		if t.InventoryEntry == nil {
			return nil
		}
		return slices.Sorted(slices.Values(t.InventoryEntry.Groups))
	}
	return slices.Equal(groupsOf(a), groupsOf(b))
}

// undoneCommitNotes returns the report's sentences on the hosts of other groups or scrolls that have an undone commit.
func undoneCommitNotes(targets []*target) (sentences []string) {
	for _, g := range groupBy(targets, func(t *target) string { return port.JoinReasons(t.undoneCommits...) }) {
		sentences = append(sentences, "On "+joinNames(g.targets)+", "+plan.Printable(g.key)+".")
	}
	return sentences
}
