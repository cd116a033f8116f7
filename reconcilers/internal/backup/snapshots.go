package backup

import (
	"context"
	"fmt"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/port"
)

const timeLayout = "2006-01-02 15:04 UTC"

func (p *program) readSnapshots(ctx context.Context) (err error) {
	if p.snapshots, p.hasDamagedSnapshot, err = p.restic.Snapshots(ctx); err != nil {
		return failf("The repository does not open: %s.", causeOf(err))
	}
	return nil
}

// findSnapshot returns the snapshot for "latest" or an id.
func (p *program) findSnapshot(wanted string) (series.Snapshot, error) {
	s, found := p.snapshots.Find(wanted)
	switch {
	case wanted == series.Latest && p.hasDamagedSnapshot:
		return s, failf("The repository has a damaged snapshot, which may be the latest. Name a snapshot by its id: golem-restic list")
	case found:
		return s, nil
	case wanted == series.Latest:
		return s, failf("The repository has no whole snapshot. See its snapshots: golem-restic list")
	}
	return s, failf("The repository has no snapshot %s. See its snapshots: golem-restic list", wanted)
}

// checkFollowsNewest fails if the snapshots show that another machine is the server.
func (p *program) checkFollowsNewest() error {
	newest := describe(p.snapshots.Newest())
	switch p.writer().Judge(p.snapshots) {
	case series.OtherWrote:
		return failf("Another machine wrote the newest %s. Give each server a repository of its own. "+
			"If this one replaces the other, and has the right data, run: golem-restic take-over", newest)
	case series.OldServerWentOn:
		return failf("The old server has made a newer %s. To load it, run \"golem-restic restore latest\" and apply. "+
			"To go on without it, run: golem-restic take-over", newest)
	default:
		return nil
	}
}

func (p *program) list(ctx context.Context) error {
	err := p.readSnapshots(ctx)
	for _, s := range p.snapshots {
		p.out.sayf("%s  %s  %-7s  %-15s  %s", s.ID, s.Time.UTC().Format(timeLayout), s.Kind(), ageOf(s.Time), host.Quoted(s.Host))
	}
	return err
}

func describe(s series.Snapshot) string {
	return fmt.Sprintf("snapshot %s, %s (%s, %s)", s.ID, ageOf(s.Time), s.Time.UTC().Format(timeLayout), host.Quoted(s.Host))
}

func ageOf(then time.Time) string {
	const day = 24 * time.Hour
	switch age := max(0, time.Since(then)); {
	case age >= 2*day:
		return port.Counted(int(age/day), "day") + " old"
	case age >= 2*time.Hour:
		return port.Counted(int(age/time.Hour), "hour") + " old"
	default:
		return port.Counted(int(age/time.Minute), "minute") + " old"
	}
}

// lineOf formats a snapshot for restoredFile.
func lineOf(s series.Snapshot) string {
	return fmt.Sprintf("%d %d %s %s %s %s %s %s", s.Epoch, s.Serial, s.Mark, s.Series, s.ID, s.Kind(), s.Time.Format(time.RFC3339Nano), s.Host)
}

// sizeOf formats a count, like "1048 files, 52.0 MB".
func sizeOf(c series.Count) string {
	text := port.BytesText(c.Bytes)
	if c.Files > 0 {
		text = port.Counted(int(c.Files), "file") + ", " + text
	}
	if c.Tables > 0 {
		text = port.Counted(c.Tables, "table") + ", " + text
	}
	return text
}
