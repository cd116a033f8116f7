package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/port"
)

// maintainRepository reads a seventh of the repository, and then lets old snapshots expire.
func (b *backup) maintainRepository(ctx context.Context) error {
	const parts = 7
	b.out.beginf("Checking the repository")
	err := b.restic.Check(ctx, fmt.Sprintf("%d/%d", b.snapshot.Serial%parts+1, parts))
	if restic.IsLocked(err) || ctx.Err() != nil {
		return failf("The backup was made, but no snapshot expired: %v.", err)
	}
	if err != nil || b.state.has(damagedFile) { // tomorrow's seventh would miss today's damage
		if err := b.state.save(damagedFile); err != nil {
			return err
		}
		if err := b.restic.Check(ctx, "1/1"); err != nil {
			return failf("The repository is damaged, so no snapshot expired: %s. Use a new repository, or see: golem-restic restic check --read-data", causeOf(err))
		}
	}
	if err := b.state.remove(damagedFile); err != nil {
		return err
	}
	b.snapshots = append(b.snapshots, b.snapshot)
	if _, err := b.expire(ctx, false); err != nil {
		return failf("The backup was made, but old snapshots did not expire: %s. For an append-only repository, write keep_snapshots = null.", causeOf(err))
	}
	return nil
}

// expire deletes the snapshots that no rule keeps, and returns their number. In a full repository, it also deletes the data
// of failed backups.
func (p *program) expire(ctx context.Context, isFull bool) (int, error) {
	rules, err := series.ParseRules(p.settings.keep)
	if err != nil || len(p.settings.keep) == 0 {
		return 0, err
	}
	if p.state.has(damagedFile) {
		return 0, failf("the repository may be damaged: see golem-restic restic check --read-data")
	}
	expiring := rules.Expiring(p.snapshots, p.writer(), time.Now())
	if len(expiring) > 0 {
		p.out.beginf("Deleting %s", port.Counted(len(expiring), "old snapshot"))
		if err := p.restic.Forget(ctx, expiring); err != nil {
			return 0, err
		}
		p.snapshots = p.snapshots.Where(func(s series.Snapshot) bool { return !slices.Contains(expiring, s) })
	} else if !isFull {
		return 0, nil
	}
	return len(expiring), p.restic.Prune(ctx, isFull)
}

// expireByHand makes room in a repository that takes no further backup.
func (p *program) expireByHand(ctx context.Context) error {
	if err := p.checkMayWrite(); err != nil {
		return err
	}
	if err := p.readSnapshots(ctx); err != nil {
		return err
	}
	if err := p.checkFollowsNewest(); err != nil {
		return err
	}
	count, err := p.expire(ctx, true)
	if err != nil {
		return failf("The expiry failed: %s. restic needs a little room to work.", causeOf(err))
	}
	p.out.sayf("%s expired. The repository has %d.", port.Counted(count, "snapshot"), len(p.snapshots))
	return nil
}
