package backup

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"

	"golem/internal/pattern"
	"golem/reconcilers/data/series"
)

// A source is a snapshot whose manifests have been fetched.
type source struct {
	series.Snapshot
	isLatest bool // the user asked for "latest"
	meta     *folder
	items    []string
	newer    series.List // the repository's snapshots after this one
}

func (r *repository) openSnapshot(ctx context.Context, wanted string) (*source, error) {
	s, err := r.findSnapshot(wanted)
	if err != nil {
		return nil, err
	}
	from := &source{Snapshot: s, isLatest: wanted == series.Latest, newer: r.snapshots.After(s)}
	if from.meta, err = r.fetchMeta(ctx, s.ID); err != nil {
		return nil, failf("Nothing was restored: %s. Choose another snapshot: golem-restic list", causeOf(err))
	}
	if !from.meta.has(keyFile) {
		return nil, failf("Nothing was restored: the snapshot %s lacks %s. Choose another: golem-restic list", s.ID, r.dirs.meta)
	}
	from.items, err = namesIn(from.meta.pathOf("items"))
	return from, err
}

func (from *source) checkHas(names []string) error {
	for _, name := range names {
		if !slices.Contains(from.items, name) {
			return failf("The snapshot has no data %s. It has: %s", name, strings.Join(from.items, " "))
		}
	}
	return nil
}

// fetchMeta downloads a snapshot's key and manifests, once.
func (r *repository) fetchMeta(ctx context.Context, id string) (*folder, error) {
	if r.metas[id] != nil {
		return r.metas[id], nil
	}
	tmp, err := os.MkdirTemp(r.dirs.run, "golem-restic.")
	if err != nil {
		return nil, err
	}
	r.host.AtClose = append(r.host.AtClose, func() error { return os.RemoveAll(tmp) })
	if err := r.restic.Restore(ctx, id, tmp+"/tree", []string{r.dirs.meta}); err != nil {
		return nil, err
	}
	r.metas[id], err = readFolder(tmp + "/tree" + r.dirs.meta)
	return r.metas[id], err
}

var shortID = pattern.Of(`^[0-9a-f]{8}`)

// readSnapshotsFor is readSnapshots, and meanwhile fetches the manifests of the snapshot that the user probably means.
// Over a network, each start of restic takes seconds.
func (r *repository) readSnapshotsFor(ctx context.Context, likely string) error {
	var ahead sync.WaitGroup
	defer ahead.Wait()
	if id := shortID().FindString(likely); id != "" {
		ahead.Go(func() { _, _ = r.fetchMeta(ctx, id) }) // after an error, openSnapshot tries again, and reports that
	}
	return r.readSnapshots(ctx)
}
