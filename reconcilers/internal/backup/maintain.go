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

// maintenance keeps the repository sound and small.
type maintenance struct {
	state      *hostState
	repository *repository
	out        *output
	keep       []string // restic's --keep options
}

// beforeBackup reads the snapshots, and fails if they forbid this host to write. It makes room in a repository that was full.
func (m *maintenance) beforeBackup(ctx context.Context) error {
	if err := m.repository.readSnapshots(ctx); err != nil {
		return err
	}
	if err := m.state.checkFollowsNewest(m.repository.snapshots); err != nil {
		return err
	}
	if m.state.has(fullFile) {
		if _, err := m.expire(ctx, true); err != nil {
			m.out.sayf("No room was made: %s.", causeOf(err)) // somebody may have made room by now
		}
	}
	return nil
}

// afterBackup reads a seventh of the repository, and then lets old snapshots expire.
func (m *maintenance) afterBackup(ctx context.Context, written series.Snapshot) error {
	const parts = 7
	m.out.beginf("Checking the repository")
	err := m.repository.restic.Check(ctx, fmt.Sprintf("%d/%d", written.Serial%parts+1, parts))
	if restic.IsLocked(err) || ctx.Err() != nil {
		return failf("The backup was made, but no snapshot expired: %v.", err)
	}
	if err != nil || m.state.has(damagedFile) { // tomorrow's seventh would miss today's damage
		if err := m.state.save(damagedFile); err != nil {
			return err
		}
		if err := m.repository.restic.Check(ctx, "1/1"); err != nil {
			return failf("The repository is damaged, so no snapshot expired: %s. Use a new repository, or see: golem-restic restic check --read-data", causeOf(err))
		}
	}
	if err := m.state.remove(damagedFile); err != nil {
		return err
	}
	m.repository.snapshots = append(m.repository.snapshots, written)
	if _, err := m.expire(ctx, false); err != nil {
		return failf("The backup was made, but old snapshots did not expire: %s. For an append-only repository, write keep_snapshots = null.", causeOf(err))
	}
	return nil
}

// expire deletes the snapshots that no rule keeps, and returns their number. In a full repository, it also deletes the data
// of failed backups.
func (m *maintenance) expire(ctx context.Context, isFull bool) (int, error) {
	rules, err := series.ParseRules(m.keep)
	if err != nil || len(m.keep) == 0 {
		return 0, err
	}
	if m.state.has(damagedFile) {
		return 0, failf("the repository may be damaged: see golem-restic restic check --read-data")
	}
	expiring := rules.Expiring(m.repository.snapshots, m.state.writer(), time.Now())
	if len(expiring) > 0 {
		m.out.beginf("Deleting %s", port.Counted(len(expiring), "old snapshot"))
		if err := m.repository.restic.Forget(ctx, expiring); err != nil {
			return 0, err
		}
		m.repository.snapshots = m.repository.snapshots.Where(func(s series.Snapshot) bool { return !slices.Contains(expiring, s) })
	} else if !isFull {
		return 0, nil
	}
	return len(expiring), m.repository.restic.Prune(ctx, isFull)
}

// expireByHand makes room in a repository that takes no further backup.
func (m *maintenance) expireByHand(ctx context.Context) error {
	if err := m.state.checkMayWrite(); err != nil {
		return err
	}
	if err := m.repository.readSnapshots(ctx); err != nil {
		return err
	}
	if err := m.state.checkFollowsNewest(m.repository.snapshots); err != nil {
		return err
	}
	count, err := m.expire(ctx, true)
	if err != nil {
		return failf("The expiry failed: %s. restic needs a little room to work.", causeOf(err))
	}
	m.out.sayf("%s expired. The repository has %d.", port.Counted(count, "snapshot"), len(m.repository.snapshots))
	return nil
}
