package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golem/reconcilers/data/series"
)

// A replacer runs `golem restic restore`.
type replacer struct {
	dirs       *dirs
	out        *output
	state      *hostState
	repository *repository
	jobs       *jobQueue
	keys       *keyKeeper
	joiner     *joiner
	newRestore func(context.Context, *job) (*restore, error)
}

// allItems stands in place of the names.
const allItems = "--all"

// restoreByHand replaces the data of some items or of all. Without names, it lists the items.
func (p *replacer) restoreByHand(ctx context.Context, wanted string, names []string) error {
	likely := wanted
	if wanted == series.Latest {
		likely = p.state.text(latestFile)
	}
	if err := p.repository.readSnapshotsFor(ctx, likely); err != nil {
		return err
	}
	from, err := p.repository.openSnapshot(ctx, wanted)
	if err != nil {
		return err
	}
	isFreshCopy := p.state.has(restoredFile) && !p.state.hasBackup()
	mustAdopt := isFreshCopy || from.Series != p.state.text(seriesFile)
	wantsAll := slices.Contains(names, allItems) || (len(names) == 0 && mustAdopt && p.state.has(readOnlyFile))
	switch {
	case wantsAll && mustAdopt:
		return p.replaceByNextApply(ctx, from, wanted)
	case wantsAll:
		names = from.items
	case len(names) == 0:
		return failf("Name the data to replace, or write --all. The snapshot has: %s", strings.Join(from.items, " "))
	case p.state.isNewHost():
		return failf("This host has not joined the repository. Run golem apply. To replace all its data, run: golem-restic restore %s --all", wanted)
	}
	if err := errors.Join(p.keys.checkSameKey(from), from.checkHas(names), p.jobs.dropAll(p.dirs.manual)); err != nil {
		return err
	}
	return errors.Join(p.replace(ctx, from, names, wantsAll), p.jobs.dropAll(p.dirs.manual))
}

// replaceByNextApply is for a host that has none of a snapshot's series, or has made no backup since its restore. The snapshot
// may bring another key for secrets, which only an apply passes on to the servers.
func (p *replacer) replaceByNextApply(ctx context.Context, from *source, wanted string) error {
	if err := p.joiner.adopt(ctx, from, replaceMode); err != nil {
		return err
	}
	if err := errors.Join(p.state.save(choiceFile, wanted), p.keys.installKey()); err != nil {
		return err
	}
	p.out.sayf("The next golem apply replaces this host's data with %s.", describe(from.Snapshot))
	jobs, err := readJobs(p.dirs.pending)
	if err != nil {
		return err
	}
	news, err := p.state.makeMigrationsDue(jobs) // now, so that the plan of that apply has the migrations
	p.say(news)
	return err
}

func (p *replacer) say(news string) {
	if news != "" {
		p.out.sayf("%s", news)
	}
}

// replace fetches all items before it changes any, so that old rows do not end up beside new uploads. An item is pending only
// while its files move, so no apply repeats a failed attempt.
func (p *replacer) replace(ctx context.Context, from *source, names []string, skipsUndeclared bool) error {
	var all []*restore
	var jobs []*job
	for i, name := range names {
		if slices.Index(names, name) < i {
			continue
		}
		r, err := p.fetchReplacement(ctx, from, name)
		if skipsUndeclared && errors.Is(err, errUndeclared(name)) {
			p.out.sayf("%s stays in the snapshot, since no scroll declares it any more.", name)
			continue
		}
		if err != nil {
			return err
		}
		all, jobs = append(all, r), append(jobs, r.job)
	}
	news, err := p.state.makeMigrationsDue(jobs)
	if err != nil {
		return err
	}
	defer p.say(news) // also after a failure: some data may be back
	for _, r := range all {
		if err := p.replaceOne(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (p *replacer) fetchReplacement(ctx context.Context, from *source, name string) (*restore, error) {
	j, err := p.jobs.newJob(from, name, replaceMode)
	if err != nil {
		return nil, err
	}
	r, err := p.newRestore(ctx, j)
	switch {
	case err != nil:
		return nil, err
	case r.item == nil && p.dirs.isPending(name): // its leaf has failed, or has not run yet
		return r, nil
	case r.item == nil:
		return nil, j.errNoPlace()
	}
	old, err := readJob(p.dirs.pending, name)
	if err == nil {
		err = p.jobs.dropDownloads(old) // both jobs use the same scratch directories
	}
	if err != nil {
		return nil, err
	}
	return r, r.fetch(ctx)
}

func (p *replacer) replaceOne(ctx context.Context, r *restore) error {
	j := r.job
	if r.item == nil {
		p.out.sayf("The next golem apply restores %s from %s.", j.name, j.text("description"))
		return p.jobs.makePending(j)
	}
	news, err := r.placer.holdIfUpdated(ctx)
	if err != nil {
		return err
	}
	if err := r.loader.load(ctx); err != nil {
		return err
	}
	if err := p.jobs.makePending(j); err != nil {
		return err
	}
	if err := r.placer.place(ctx, func() error { return p.jobs.drop(j) }); err != nil {
		return err
	}
	p.out.sayf("%s is restored from %s.", j.name, j.text("description"))
	if notice := j.text("notice"); notice != "" {
		p.out.sayf("Note: %s", notice)
	}
	for line := range strings.SplitSeq(news, "\n") {
		p.say(line)
	}
	return nil
}
