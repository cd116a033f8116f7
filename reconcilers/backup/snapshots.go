package backup

import (
	"context"
	"fmt"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
)

const timeLayout = "2006-01-02 15:04 UTC"

// A resticClient runs restic on the repository. Package restic documents the methods.
type resticClient interface {
	Init(ctx context.Context) error
	Snapshots(ctx context.Context) (list series.List, hasDamaged bool, err error)
	Backup(ctx context.Context, b restic.Backup) (id string, unread []string, err error)
	FirstPasses(ctx context.Context) (series.List, error)
	MarkPartial(ctx context.Context, s series.Snapshot) error
	IgnoresNegation(ctx context.Context) (bool, error)
	ChangesLinkTargets(ctx context.Context) (bool, error)
	Check(ctx context.Context, part string) error
	Forget(ctx context.Context, list series.List) error
	Prune(ctx context.Context, isFull bool) error
	Restore(ctx context.Context, id, target string, include []string) error
	Count(ctx context.Context, id string, paths []string) (total series.Count, changed time.Time, err error)
}

// A repository keeps what one command has read from restic's repository: the list of snapshots, and their manifests.
type repository struct {
	restic resticClient
	host   *host.Host
	dirs   *dirs

	snapshots          series.List // set by readSnapshots
	hasDamagedSnapshot bool
	metas              map[string]*folder // the results of fetchMeta
}

func (r *repository) readSnapshots(ctx context.Context) (err error) {
	if r.snapshots, r.hasDamagedSnapshot, err = r.restic.Snapshots(ctx); err != nil {
		return failf("The repository does not open: %s.%s", causeOf(err), passwordHint(err))
	}
	r.snapshots = r.snapshots.Corrected()
	return nil
}

func passwordHint(err error) string {
	if !restic.HasWrongPassword(err) {
		return ""
	}
	return " Correct the input password, and apply."
}

// findSnapshot returns the snapshot for "latest" or an id.
func (r *repository) findSnapshot(wanted string) (series.Snapshot, error) {
	s, found := r.snapshots.Find(wanted)
	switch {
	case wanted == series.Latest && r.hasDamagedSnapshot:
		return s, failf("The repository has a damaged snapshot, which may be the latest. Name a snapshot by its id: golem-restic list")
	case found:
		return s, nil
	case wanted == series.Latest:
		return s, failf("The repository has no whole snapshot. See its snapshots: golem-restic list")
	}
	return s, failf("The repository has no snapshot %s. See its snapshots: golem-restic list", wanted)
}

func (r *repository) list(ctx context.Context, out *output) error {
	err := r.readSnapshots(ctx)
	for _, s := range r.snapshots {
		line := fmt.Sprintf("%s  %s  %-7s  %-15s  %s", s.ID, s.Time.UTC().Format(timeLayout), s.Kind(), ageOf(s.Time), host.Quoted(s.Host))
		if s.IsKept {
			line += "  " + series.KeepTag
		}
		if s.HasLiveDatabase {
			line += "  but it has a copy of a running database"
		}
		out.sayf("%s", line)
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
		return phrases.Counted(int(age/day), "day") + " old"
	case age >= 2*time.Hour:
		return phrases.Counted(int(age/time.Hour), "hour") + " old"
	default:
		return phrases.Counted(int(age/time.Minute), "minute") + " old"
	}
}

// lineOf formats a snapshot for restoredFile.
func lineOf(s series.Snapshot) string {
	return fmt.Sprintf("%d %d %s %s %s %s %s %s", s.Epoch, s.Serial, s.Mark, s.Series, s.ID, s.Kind(), s.Time.Format(time.RFC3339Nano), s.Host)
}

// sizeOf formats a count, like "1048 files, 52.0 MB".
func sizeOf(c series.Count) string {
	text := phrases.BytesText(c.Bytes)
	if c.Files > 0 {
		text = phrases.Counted(int(c.Files), "file") + ", " + text
	}
	if c.Tables > 0 {
		text = phrases.Counted(c.Tables, "table") + ", " + text
	}
	return text
}
