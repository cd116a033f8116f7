package backup

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"

	"golem/reconcilers/internal/backup/series"
	"golem/scrolls/pattern"
)

// A source is a snapshot whose manifests have been fetched.
type source struct {
	series.Snapshot
	isLatest bool // the user asked for "latest"
	meta     *folder
	items    []string
}

func (p *program) openSnapshot(ctx context.Context, wanted string) (*source, error) {
	s, err := p.findSnapshot(wanted)
	if err != nil {
		return nil, err
	}
	from := &source{Snapshot: s, isLatest: wanted == series.Latest}
	if from.meta, err = p.fetchMeta(ctx, s.ID); err != nil {
		return nil, failf("Nothing was restored: %s. Choose another snapshot: golem-restic list", causeOf(err))
	}
	if !from.meta.has(keyFile) {
		return nil, failf("Nothing was restored: the snapshot %s lacks %s. Choose another: golem-restic list", s.ID, metaDir)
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

// fetchMeta downloads a snapshot's metaDir, once.
func (p *program) fetchMeta(ctx context.Context, id string) (*folder, error) {
	if p.metas[id] != nil {
		return p.metas[id], nil
	}
	tmp, err := os.MkdirTemp("/run", "golem-restic.") // in memory, since a disk may be full
	if err != nil {
		return nil, err
	}
	p.host.AtClose = append(p.host.AtClose, func() error { return os.RemoveAll(tmp) })
	if err := p.restic.Restore(ctx, id, tmp+"/tree", []string{metaDir}); err != nil {
		return nil, err
	}
	p.metas[id], err = readFolder(tmp + "/tree" + metaDir)
	return p.metas[id], err
}

var shortID = pattern.Of(`^[0-9a-f]{8}`)

// readSnapshotsFor is readSnapshots, and meanwhile fetches the manifests of the snapshot that the user probably means.
// Over a network, each start of restic takes seconds.
func (p *program) readSnapshotsFor(ctx context.Context, wanted string) error {
	if wanted == series.Latest {
		wanted = p.state.text(latestFile)
	}
	var ahead sync.WaitGroup
	defer ahead.Wait()
	if id := shortID().FindString(wanted); id != "" {
		ahead.Go(func() { _, _ = p.fetchMeta(ctx, id) }) // after an error, openSnapshot tries again, and reports that
	}
	return p.readSnapshots(ctx)
}
