package backup

import (
	"context"
	"errors"
	"path"
	"strings"
)

// A filler runs the pending jobs for the steps of an apply.
type filler struct {
	dirs       *dirs
	jobs       *jobQueue
	keys       *keyKeeper
	units      unitManager
	newRestore func(context.Context, *job) (*restore, error)
}

// fill runs the pending jobs of a step. The steps come before any migration or start.
func (f *filler) fill(ctx context.Context, name string) error {
	jobs, err := readJobs(f.dirs.pending)
	for _, j := range jobs {
		if j.isMeantBy(name) {
			err = errors.Join(err, f.fillOne(ctx, j, jobs))
		}
	}
	return err
}

func (f *filler) fillOne(ctx context.Context, j *job, waiting []*job) error {
	r, err := f.newRestore(ctx, j)
	switch {
	case err != nil:
		return err
	case r.item == nil:
		return j.errNoPlace()
	case !f.keys.golemHasKey():
		return failf("Nothing was restored: golem has another key for secrets than the snapshot. Apply the whole scroll.")
	case r.item.canLoad():
		err = j.save(triedFile)
	case r.item.has("unit"):
		err = f.checkDatabasesAreBack(j.name, waiting)
	}
	if err == nil && !j.has(downloadedFile) {
		err = r.fetch(ctx)
	}
	if err == nil {
		err = r.loader.load(ctx)
	}
	if err != nil {
		return err
	}
	return r.placer.place(ctx, func() error { return errors.Join(j.moveTo(f.dirs.filled), f.jobs.dropDownloads(j)) })
}

// checkDatabasesAreBack keeps an application from starting on a database whose restore has failed.
func (f *filler) checkDatabasesAreBack(name string, waiting []*job) error {
	for _, other := range waiting {
		hasBegun := other.has(triedFile) || (len(other.dumps) > 0 && f.dirs.hasItemFile(other.name))
		isNeeded := other.name != name && !other.IsUndeclared && other.mode() != replaceMode
		if hasBegun && isNeeded {
			return failf("%s waits for %s, which is not restored yet. To go on without it, run: golem-restic skip %[2]s", name, other.name)
		}
	}
	return nil
}

// skip gives up a pending restore.
func (f *filler) skip(ctx context.Context, name string) error {
	if !f.dirs.isPending(name) {
		waiting, err := namesIn(f.dirs.pending)
		if err != nil {
			return err
		}
		return failf("%s is not waiting for a restore. These are: %s", name, strings.Join(waiting, " "))
	}
	dir, err := readFolder(path.Join(f.dirs.pending, name))
	if err != nil {
		return err
	}
	return errors.Join((&stopper{units: f.units, record: dir}).start(ctx), f.jobs.drop(&job{folder: dir, name: name}))
}
