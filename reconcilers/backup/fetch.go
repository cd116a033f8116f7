package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/undo/changeset"
)

// A fetcher downloads the files of one job to scratch directories beside their targets.
type fetcher struct {
	job      *job
	item     *item
	declared *declared

	host       *host.Host
	out        *output
	state      *hostState
	scope      *scope
	accounts   *accounts
	preparer   *preparer
	downloader *downloader
	links      links.Rule
}

// fetch downloads the files, and counts them.
func (f *fetcher) fetch(ctx context.Context) error {
	if err := f.item.call(ctx, f.host, "create-paths", nil); err != nil {
		return err
	}
	numbers, err := f.accounts.createMissing(ctx, &f.job.manifest)
	if err == nil && f.job.name == pending.PathsItem && f.job.mode() == mergeMode {
		err = f.preparer.prepare(f.job) // the disks are mounted by now
	}
	if err != nil {
		return err
	}
	paths, err := f.choosePaths(ctx)
	if err != nil || len(paths) == 0 {
		return err
	}
	excluded, err := f.scope.exclusionsOf(f.item, f.job.paths)
	if err != nil {
		return err
	}
	if err := f.planDownloads(paths, excluded); err != nil {
		return err
	}
	counts := series.Counts{}
	var allocated int64
	for _, saved := range paths {
		counts[saved.Path], allocated = f.job.Counts[saved.Path], allocated+f.job.Allocated[saved.Path]
	}
	if dirs := f.job.scratchDirs(); len(dirs) == 1 { // the share of each of several file systems is unknown
		if err := checkRoom(path.Dir(dirs[0]), allocated); err != nil {
			return err
		}
	}
	f.out.beginf("Fetching the files of %s", f.job.name)
	got := series.Counts{}
	for _, scratch := range f.job.scratchDirs() {
		if got[scratch], err = f.fetchInto(ctx, scratch, numbers, counts.Total().Bytes); err != nil {
			return err
		}
	}
	if err := f.checkComplete(ctx, paths, got.Total(), counts.Total()); err != nil {
		return err
	}
	return f.dropExcluded(excluded)
}

// dropExcluded deletes the fetched files that the item excludes. The snapshot's counts include them, so this comes last.
func (f *fetcher) dropExcluded(excluded exclusions) error {
	if len(excluded.patterns) == 0 {
		return nil
	}
	for _, d := range f.job.downloads() {
		top := d.fetched(d.source)
		isExcluded := func(file string) bool { return excluded.hasTree(d.target + strings.TrimPrefix(file, top)) }
		if err := errors.Join(files.Prune(f.host, top, isExcluded), syncFileSystem(d.scratch)); err != nil {
			return err
		}
	}
	return nil
}

// choosePaths returns the saved paths that the job restores. A path inside another one comes back with that one.
func (f *fetcher) choosePaths(ctx context.Context) (chosen []savedPath, err error) {
	declared, volumes, err := f.item.allPaths(ctx, f.host)
	if err != nil {
		return nil, err
	}
	f.job.redirectTo(volumes)
	for _, saved := range slices.SortedFunc(slices.Values(f.job.paths), func(a, b savedPath) int { return strings.Compare(a.Real, b.Real) }) {
		isWanted := changeset.Within(saved.Path, declared...)
		switch {
		case slices.ContainsFunc(chosen, func(outer savedPath) bool { return changeset.Within(saved.Real, outer.Real) }):
			continue
		case !isWanted:
			parts, how := partsOf(saved, declared), "not restored, since the scroll does not name it"
			if len(parts) > 0 && f.job.mode() != refillMode {
				chosen, how = append(chosen, parts...), "restored only as far as the scroll names it"
			}
			if v := f.job.volumeAt(saved.Path); v != nil {
				how = fmt.Sprintf("not restored, since the service %s has no anonymous volume at %s", v.Service, v.Target)
			}
			err = f.state.leaveOutf("%s is in the snapshot %s, but was %s.", saved.Path, f.job.snapshot(), how)
		case f.job.mode() == refillMode && !f.isNewVolume(saved.Path, volumes):
			isWanted, err = f.lacksData(saved.Path)
		}
		if err != nil {
			return nil, err
		}
		if isWanted {
			chosen = append(chosen, saved)
		}
	}
	return chosen, nil
}

// partsOf returns the declared paths that lie inside a saved one.
func partsOf(saved savedPath, declared []string) (parts []savedPath) {
	for _, file := range declared {
		if rest, isInside := strings.CutPrefix(file, saved.Path+"/"); isInside {
			parts = append(parts, savedPath{Path: file, Real: path.Join(saved.Real, rest)})
		}
	}
	return parts
}

// isNewVolume reports whether a path is an anonymous volume that the job has not filled. The undo of a project's leaf
// orphans its volumes, and the next ones have only their image's files.
func (f *fetcher) isNewVolume(dir string, present []compose.AnonymousVolume) bool {
	isAnonymous := slices.ContainsFunc(present, func(v compose.AnonymousVolume) bool { return v.Dir == dir })
	return isAnonymous && !slices.Contains(f.job.lines(filledVolumesFile), dir)
}

// lacksData reports whether a path has no files but declared ones.
func (f *fetcher) lacksData(file string) (bool, error) {
	way, err := f.links.Resolve(file, true)
	if err != nil {
		return false, err
	}
	hasFiles, err := files.HasFiles(f.host, way.Real, func(file string) bool { return f.declared.claims[file].Content })
	return !hasFiles, err
}

// checkComplete compares the fetched files with the snapshot's counts. Files may have changed between the count and restic's
// reading, and golem 1.2 did not count. So if the numbers differ, the snapshot's own listing decides, unless most
// files are missing, or restic has rewritten the snapshot and no file had changed during the backup.
func (f *fetcher) checkComplete(ctx context.Context, paths []savedPath, got, counted series.Count) error {
	if f.job.Counts != nil && got.Files == counted.Files && got.Bytes == counted.Bytes {
		return nil
	}
	var sources []string
	for _, saved := range paths {
		sources = append(sources, saved.Real)
	}
	listed, changed, err := f.downloader.restic.Count(ctx, f.job.snapshot(), sources)
	if err != nil {
		return err
	}
	if got.Files < listed.Files || got.Bytes < listed.Bytes {
		return fmt.Errorf("only %d of %d files came back, with %d of %d bytes", got.Files, listed.Files, got.Bytes, listed.Bytes)
	}
	hasShrunk := got.Files < counted.Files || got.Bytes < counted.Bytes
	began, err := time.Parse(time.RFC3339Nano, f.job.text(rewrittenFile))
	wasInUse := err == nil && changed.After(began)
	isLoss := (hasShrunk && f.job.has(rewrittenFile) && !wasInUse) || series.HasLostMost(counted.Files, got.Files)
	if isLoss && !f.state.isAccepted(f.job.name) {
		return fmt.Errorf("the snapshot has only %s of %s. %s", sizeOf(got), sizeOf(counted), f.job.acceptHint())
	}
	return nil
}
