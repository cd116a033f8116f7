package backup

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/kinds/databases"
)

// A restore runs one job.
type restore struct {
	*program
	job      *job
	item     *item // nil if this host has no place for the data yet
	declared *declared
}

func (p *program) newRestore(ctx context.Context, j *job) (*restore, error) {
	all, err := readItems()
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(j.name, "postgresql") || strings.HasPrefix(j.name, "mariadb") {
		for _, s := range databases.Servers(ctx, p.world) {
			names := s.Databases
			if j.Database != nil {
				names = []string{j.Database.Name} // the load creates a missing database
			}
			for _, name := range names {
				all.addDatabase(database{s, name})
			}
		}
	}
	d, err := p.readDeclared(ctx, all)
	return &restore{p, j, all[j.name], d}, err
}

func (r *restore) errNoPlace() error {
	if db := r.job.Database; db != nil {
		next := "Install and start " + db.Engine
		if server, _, _ := strings.Cut(r.job.name, "-"); strings.HasPrefix(server, "postgresql.") {
			next = "Run pg_createcluster --start --port=" + strings.TrimPrefix(server, "postgresql.") + " VERSION NAME"
		}
		return failf("%s is not restored: this host lacks its server. %s, and apply again. To go on without that data, run: golem-restic skip %[1]s",
			r.job.name, next)
	}
	return failf("No scroll declares the data %s.", r.job.name)
}

// isMeantBy reports whether the step for an item's name, or for pending.Undeclared, runs the job.
func (j *job) isMeantBy(name string) bool {
	return j.name == name || (name == pending.Undeclared && j.IsUndeclared)
}

// fill runs the pending jobs of a step. The steps come before any migration or start.
func (p *program) fill(ctx context.Context, name string) error {
	jobs, err := readJobs(pending.Dir)
	for _, j := range jobs {
		if j.isMeantBy(name) {
			err = errors.Join(err, p.fillOne(ctx, j, jobs))
		}
	}
	return err
}

func (p *program) fillOne(ctx context.Context, j *job, waiting []*job) error {
	r, err := p.newRestore(ctx, j)
	switch {
	case err != nil:
		return err
	case r.item == nil:
		return r.errNoPlace()
	case !p.golemHasKey():
		return failf("Nothing was restored: golem has another key for secrets than the snapshot. Apply the whole scroll.")
	case r.item.canLoad():
		err = j.save(triedFile)
	case r.item.has("unit"):
		err = checkDatabasesAreBack(j.name, waiting)
	}
	if err == nil && !j.has(downloadedFile) {
		err = r.fetch(ctx)
	}
	if err == nil {
		err = r.load(ctx)
	}
	if err != nil {
		return err
	}
	return r.place(ctx, func() error { return errors.Join(j.moveTo(pending.FilledDir), p.dropDownloads(j)) })
}

// checkDatabasesAreBack keeps an application from starting on a database whose restore has failed.
func checkDatabasesAreBack(name string, waiting []*job) error {
	for _, other := range waiting {
		hasBegun := other.has(triedFile) || (len(other.dumps) > 0 && exists(pending.ItemsDir+"/"+other.name))
		isNeeded := other.name != name && !other.IsUndeclared && other.mode() != replaceMode
		if hasBegun && isNeeded {
			return failf("%s waits for %s, which is not restored yet. To go on without it, run: golem-restic skip %[2]s", name, other.name)
		}
	}
	return nil
}

// unfill is the undo of fill. The undo of a leaf may take a new database along, so the item is pending again.
func (p *program) unfill(ctx context.Context, name string) error {
	if name != pending.Undeclared && !isPending(name) && !exists(path.Join(pending.FilledDir, name)) {
		return nil // without waiting for a running backup
	}
	if err := p.lock(ctx); err != nil {
		return err
	}
	waiting, waitingErr := readJobs(pending.Dir)
	filled, filledErr := readJobs(pending.FilledDir)
	err := errors.Join(waitingErr, filledErr)
	for _, j := range waiting {
		if j.isMeantBy(name) && j.mode() == mergeMode {
			err = errors.Join(err, p.dropDownloads(j), j.remove(loadedFile)) // the owners may get other numbers
		}
	}
	for _, j := range filled {
		if !j.isMeantBy(name) || isPending(j.name) {
			continue
		}
		if err := errors.Join(p.dropDownloads(j), j.remove(loadingFile, loadedFile), j.save("mode", refillMode)); err != nil {
			return err
		}
		err = errors.Join(err, j.moveTo(pending.Dir))
	}
	return err
}

// restoreByHand replaces the data of some items, or lets the next apply replace all data.
func (p *program) restoreByHand(ctx context.Context, wanted string, names []string) error {
	if err := p.readSnapshotsFor(ctx, wanted); err != nil {
		return err
	}
	from, err := p.openSnapshot(ctx, wanted)
	switch {
	case err != nil:
		return err
	case len(names) == 0:
		return p.replaceAll(ctx, from, wanted)
	case p.isNewHost():
		return failf("This host has not joined the repository. Run golem apply, or name no data, to replace all of it.")
	}
	if err := errors.Join(p.checkSameKey(from), from.checkHas(names), p.dropJobs(manualDir)); err != nil {
		return err
	}
	return errors.Join(p.replace(ctx, from, names), p.dropJobs(manualDir))
}

// replaceAll is for a host that has none of a snapshot's series, or has made no backup since its restore.
func (p *program) replaceAll(ctx context.Context, from *source, wanted string) error {
	isFreshCopy := p.state.has(restoredFile) && !p.hasBackup()
	if from.Series == p.state.text(seriesFile) && !isFreshCopy {
		return failf("Name the data to replace. The snapshot has: %s", strings.Join(from.items, " "))
	}
	if err := p.adopt(ctx, from, replaceMode); err != nil {
		return err
	}
	if err := errors.Join(p.state.save(choiceFile, wanted), p.installKey()); err != nil {
		return err
	}
	p.out.sayf("The next golem apply replaces this host's data with %s.", describe(from.Snapshot))
	return nil
}

// replace fetches all items before it changes any, so that old rows do not end up beside new uploads. An item is pending only
// while its files move, so no apply repeats a failed attempt.
func (p *program) replace(ctx context.Context, from *source, names []string) error {
	var all []*restore
	for i, name := range names {
		if slices.Index(names, name) < i {
			continue
		}
		r, err := p.fetchReplacement(ctx, from, name)
		if err != nil {
			return err
		}
		all = append(all, r)
	}
	for _, r := range all {
		if err := r.replace(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *program) fetchReplacement(ctx context.Context, from *source, name string) (*restore, error) {
	j, err := p.newJob(from, name, replaceMode)
	if err != nil {
		return nil, err
	}
	r, err := p.newRestore(ctx, j)
	switch {
	case err != nil:
		return nil, err
	case r.item == nil && isPending(name): // its leaf has failed, or has not run yet
		return r, nil
	case r.item == nil:
		return nil, r.errNoPlace()
	}
	old, err := readJob(pending.Dir, name)
	if err == nil {
		err = p.dropDownloads(old) // both jobs use the same scratch directories
	}
	if err != nil {
		return nil, err
	}
	return r, r.fetch(ctx)
}

func (r *restore) replace(ctx context.Context) error {
	j := r.job
	if r.item == nil {
		r.out.sayf("The next golem apply restores %s from %s.", j.name, j.text("description"))
		return r.makePending(j)
	}
	if err := r.load(ctx); err != nil {
		return err
	}
	if err := r.makePending(j); err != nil {
		return err
	}
	if err := r.place(ctx, func() error { return r.dropJob(j) }); err != nil {
		return err
	}
	r.out.sayf("%s is restored from %s.", j.name, j.text("description"))
	if notice := j.text("notice"); notice != "" {
		r.out.sayf("Note: %s", notice)
	}
	return nil
}

// skip gives up a pending restore.
func (p *program) skip(ctx context.Context, name string) error {
	if !isPending(name) {
		return failf("%s is not waiting for a restore. These are: %s", name, strings.Join(pending.Names(p.host), " "))
	}
	f, err := readFolder(path.Join(pending.Dir, name))
	if err != nil {
		return err
	}
	return errors.Join(p.startUnits(ctx, f), p.dropJob(&job{folder: f, name: name}))
}
