package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
)

// maintenance keeps the repository sound and small.
type maintenance struct {
	state      *hostState
	repository *repository
	out        *output
	keep       []string // restic's --keep options

	vanished string // set by noteVanishedSnapshots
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
	return m.noteVanishedSnapshots()
}

// noteVanishedSnapshots notices a repository that has lost all of this host's snapshots. The backup goes on, since it is needed most then.
func (m *maintenance) noteVanishedSnapshots() error {
	hasAny := m.repository.hasDamagedSnapshot || len(m.repository.snapshots.OfSeries(m.state.text(seriesFile))) > 0
	if hasAny || !m.state.hasBackup() {
		return nil
	}
	m.vanished = fmt.Sprintf("All snapshots up to that of %s have vanished from the repository.", m.state.times[succeededFile].UTC().Format(timeLayout))
	return m.state.add(leftOutFile, m.vanished)
}

// explainFullDisk returns the failure of a backup for which restic.MayBeFull holds. It advises an expiry only if that surely helps.
func (s *hostState) explainFullDisk(err error) error {
	switch {
	case restic.IsRepositoryFull(err):
		return errors.Join(s.save(fullFile), failf("The repository takes no more data: %s. Give it more room, or lower keep_snapshots "+
			"or add to exclude, and apply. Then run: golem-restic expire; golem-restic run", causeOf(err)))
	case restic.IsRefusedBySFTP(err):
		return errors.Join(s.save(fullFile), failf("The repository's server refuses to write: %s. "+
			"Look at its free space and quota. Then run: golem-restic run", causeOf(err)))
	}
	return failf("restic lacks room for its own files: %s. Free some room on that disk, and run: golem-restic run", causeOf(err))
}

// check reads a seventh of the repository, and all of it after any sign of damage: tomorrow's seventh would miss today's damage.
func (m *maintenance) check(ctx context.Context, serial int) error {
	const parts = 7
	m.out.beginf("Checking the repository")
	err := m.repository.restic.Check(ctx, fmt.Sprintf("%d/%d", serial%parts+1, parts))
	if suggestsDamage(err) || (err == nil && m.state.has(damagedFile)) {
		if err := m.state.save(damagedFile); err != nil {
			return err
		}
		err = m.repository.restic.Check(ctx, "1/1")
	}
	switch {
	case err == nil:
		return m.state.remove(damagedFile)
	case restic.IsDamaged(err):
		return failf("The repository is damaged, so no snapshot expired: %s. Use a new repository, or see: golem-restic restic check --read-data", causeOf(err))
	}
	return failf("The backup was made, but the repository could not be checked, so no snapshot expired: %s. The next backup tries again.", causeOf(err))
}

// suggestsDamage reports whether restic has failed, and neither a lock, the network nor a full disk explains that.
func suggestsDamage(err error) bool {
	isExplained := restic.IsLocked(err) || restic.IsUnreachable(err) || restic.MayBeFull(err)
	return errors.As(err, new(*restic.Error)) && !isExplained
}

// afterBackup checks the repository, and then lets old snapshots expire.
func (m *maintenance) afterBackup(ctx context.Context, written series.Snapshot) error {
	if err := m.check(ctx, written.Serial); err != nil {
		return err
	}
	if m.vanished != "" {
		return failf("The backup was made. %s Find out who has deleted them, and then delete %s.", m.vanished, m.state.pathOf(leftOutFile))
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
	if isFull {
		m.forgetFirstPasses(ctx)
	}
	expiring := rules.Expiring(m.repository.snapshots, m.state.writer(), time.Now())
	if len(expiring) > 0 {
		m.out.beginf("Deleting %s", phrases.Counted(len(expiring), "old snapshot"))
		if err := m.repository.restic.Forget(ctx, expiring); err != nil {
			return 0, err
		}
		m.repository.snapshots = m.repository.snapshots.Where(func(s series.Snapshot) bool { return !slices.Contains(expiring, s) })
	} else if !isFull {
		return 0, nil
	}
	return len(expiring), m.repository.restic.Prune(ctx, isFull)
}

// forgetFirstPasses deletes the snapshots of first passes, unless the repository may be append-only. Their data goes with the
// next expiry. A failure costs only room, and the next backup tries again.
func (m *maintenance) forgetFirstPasses(ctx context.Context) {
	if len(m.keep) == 0 {
		return
	}
	all, err := m.repository.restic.FirstPasses(ctx)
	if len(all) > 0 {
		err = m.repository.restic.Forget(ctx, all)
	}
	if err != nil {
		m.out.sayf("The snapshot of the first pass stays for now: %s.", causeOf(err))
	}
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
	m.out.sayf("%s expired. The repository has %d.", phrases.Counted(count, "snapshot"), len(m.repository.snapshots))
	return nil
}
