package backup

import (
	"context"
	"errors"
	"path"

	"golem/reconcilers/data/restic"
	"golem/reconcilers/system/room"
)

// A restore runs one job, in three phases: fetch, loader.load and placer.place.
type restore struct {
	job   *job
	item  *item // nil if this host has no place for the data yet
	dirs  *dirs
	state *hostState
	jobs  *jobQueue

	fetcher *fetcher
	loader  *loader
	placer  *placer
}

// fetch downloads and verifies all data of the job, and changes none of the host's.
func (r *restore) fetch(ctx context.Context) error {
	err := r.jobs.dropDownloads(r.job)
	if err == nil {
		err = r.loader.fetch(ctx)
	}
	if err == nil {
		err = r.fetcher.fetch(ctx)
	}
	if err == nil {
		return r.job.save(downloadedFile)
	}
	cleanupErr := r.jobs.dropDownloads(r.job)
	if _, isSentence := errors.AsType[failure](err); isSentence || ctx.Err() != nil {
		return errors.Join(err, cleanupErr)
	}
	if suggestsDamage(err) {
		cleanupErr = errors.Join(cleanupErr, r.state.save(damagedFile)) // new snapshots would share a damaged file's blocks
	}
	next := ""
	if restic.MayBeFull(err) {
		next = " Free some room there."
	}
	if path.Dir(r.job.path) == r.dirs.pending {
		next += " Apply again. To take another snapshot for it, first run: golem-restic restore ID " + r.job.name
	}
	refusal := failf("Nothing of %s was restored: %s.%s", r.job.name, causeOf(err), next)
	if lack, isLacking := errors.AsType[*room.Error](err); isLacking {
		refusal = roomFailure{refusal, lack}
	}
	return errors.Join(refusal, cleanupErr)
}
