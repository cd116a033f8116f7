package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/internal/undo/changeset"
)

// fetch downloads and verifies all data of the job, and changes none of the host's.
func (r *restore) fetch(ctx context.Context) error {
	err := r.dropDownloads(r.job)
	if err == nil {
		err = r.fetchDumps(ctx)
	}
	if err == nil {
		err = r.fetchFiles(ctx)
	}
	if err == nil {
		return r.job.save(downloadedFile)
	}
	cleanupErr := r.dropDownloads(r.job)
	if _, isSentence := errors.AsType[failure](err); isSentence || ctx.Err() != nil {
		return errors.Join(err, cleanupErr)
	}
	if _, isRestics := errors.AsType[*restic.Error](err); isRestics && !restic.MayBeFull(err) {
		cleanupErr = errors.Join(cleanupErr, r.state.save(damagedFile)) // new snapshots would share a damaged file's blocks
	}
	next := ""
	if path.Dir(r.job.path) == pending.Dir {
		next = " Apply again. To take another snapshot for it, first run: golem-restic restore ID " + r.job.name
	}
	return errors.Join(failf("Nothing of %s was restored: %s.%s", r.job.name, causeOf(err), next), cleanupErr)
}

func (r *restore) fetchDumps(ctx context.Context) error {
	j := r.job
	if !r.item.canLoad() {
		if j.Database != nil {
			return r.errNoPlace()
		}
		if len(j.dumps) > 0 {
			return r.leaveOutf("The dump of %s is in the snapshot %s, but was not restored, since the scroll has no load for it.", j.name, j.snapshot())
		}
		return nil
	}
	tables, err := r.countTables(ctx, r.item)
	hasOwnData := tables > 0 && !j.has(loadingFile)
	switch {
	case err != nil, j.has(loadedFile), hasOwnData && j.mode() == refillMode:
		return err
	case hasOwnData && j.mode() == mergeMode:
		return failf("%s has data already. To replace it, run: golem-restic restore %s %[1]s. To keep it: golem-restic skip %[1]s", j.name, j.snapshot())
	case !slices.Contains(j.dumps, "dump"):
		return fmt.Errorf("the snapshot %s has no dump of it", j.snapshot())
	}
	var include []string
	for _, part := range j.dumps {
		include = append(include, stagedDump(j.name, part))
	}
	r.out.beginf("Fetching the dump of %s", j.name)
	if err := r.download(ctx, j.path, include, j.Counts[j.name].Bytes); err != nil {
		return err
	}
	for _, part := range j.dumps {
		if err := os.Rename(j.pathOf("tree")+stagedDump(j.name, part), j.pathOf(part)); err != nil {
			return err
		}
	}
	dump, err := os.Stat(j.pathOf("dump"))
	if want, isCounted := j.Counts[j.name]; err == nil && isCounted && dump.Size() != want.Bytes {
		return fmt.Errorf("its dump has %d of %d bytes", dump.Size(), want.Bytes)
	}
	return errors.Join(err, syncFileSystem(j.path))
}

// leaveOutf reports a part of the snapshot that does not come back. `golem status` fails until a person has seen that.
func (r *restore) leaveOutf(format string, args ...any) error {
	r.out.sayf(format, args...)
	return r.state.add(leftOutFile, fmt.Sprintf(format, args...))
}

func (r *restore) fetchFiles(ctx context.Context) error {
	if err := r.call(ctx, r.item, "create-paths", nil); err != nil {
		return err
	}
	numbers, err := r.createAccounts(ctx, &r.job.manifest)
	if err == nil && r.job.name == pending.PathsItem && r.job.mode() == mergeMode {
		err = r.prepare(r.job) // the disks are mounted by now
	}
	if err != nil {
		return err
	}
	paths, err := r.choosePaths(ctx)
	if err != nil || len(paths) == 0 {
		return err
	}
	if err := r.planDownloads(paths); err != nil {
		return err
	}
	counts := series.Counts{}
	for _, saved := range paths {
		counts[saved.Path] = r.job.Counts[saved.Path]
	}
	r.out.beginf("Fetching the files of %s", r.job.name)
	got := series.Counts{}
	for _, scratch := range r.job.scratchDirs() {
		if got[scratch], err = r.fetchInto(ctx, scratch, numbers, counts.Total().Bytes); err != nil {
			return err
		}
	}
	return r.checkComplete(ctx, paths, got.Total(), counts.Total())
}

// choosePaths returns the saved paths that the job restores. A path inside another one comes back with that one.
func (r *restore) choosePaths(ctx context.Context) (chosen []savedPath, err error) {
	declared, err := r.pathsOf(ctx, r.item)
	if err != nil {
		return nil, err
	}
	for _, saved := range slices.SortedFunc(slices.Values(r.job.paths), func(a, b savedPath) int { return strings.Compare(a.Real, b.Real) }) {
		isWanted := changeset.Within(saved.Path, declared...)
		switch {
		case slices.ContainsFunc(chosen, func(outer savedPath) bool { return changeset.Within(saved.Real, outer.Real) }):
			continue
		case !isWanted:
			parts, how := partsOf(saved, declared), "not restored, since the scroll does not name it"
			if len(parts) > 0 && r.job.mode() != refillMode {
				chosen, how = append(chosen, parts...), "restored only as far as the scroll names it"
			}
			err = r.leaveOutf("%s is in the snapshot %s, but was %s.", saved.Path, r.job.snapshot(), how)
		case r.job.mode() == refillMode:
			isWanted, err = r.lacksData(saved.Path)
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

// lacksData reports whether a path has no files but declared ones.
func (r *restore) lacksData(file string) (bool, error) {
	resolved, _, err := r.mounts.Resolve(file)
	if err != nil {
		return false, err
	}
	hasFiles, err := files.HasFiles(r.host, resolved, func(file string) bool { return r.declared.claims[file].Content })
	return !hasFiles, err
}

// checkComplete compares the fetched files with the snapshot's counts. Files may have changed between the count and restic's
// reading, and golem 1.2 did not count. So if the numbers differ, the snapshot's own listing decides, unless most
// files are missing or restic has rewritten the snapshot.
func (r *restore) checkComplete(ctx context.Context, paths []savedPath, got, counted series.Count) error {
	if r.job.Counts != nil && got.Files == counted.Files && got.Bytes == counted.Bytes {
		return nil
	}
	var sources []string
	for _, saved := range paths {
		sources = append(sources, saved.Real)
	}
	listed, err := r.restic.Count(ctx, r.job.snapshot(), sources)
	if err != nil {
		return err
	}
	if got.Files < listed.Files || got.Bytes < listed.Bytes {
		return fmt.Errorf("only %d of %d files came back, with %d of %d bytes", got.Files, listed.Files, got.Bytes, listed.Bytes)
	}
	hasShrunk := got.Files < counted.Files || got.Bytes < counted.Bytes
	isLoss := (hasShrunk && r.job.has(rewrittenFile)) || series.HasLostMost(counted.Files, got.Files)
	if isLoss && !r.isAccepted(r.job.name) {
		return fmt.Errorf("the snapshot has only %s of %s. %s", sizeOf(got), sizeOf(counted), r.acceptHint())
	}
	return nil
}

func (r *restore) acceptHint() string {
	return fmt.Sprintf("To take the rest all the same, first run \"golem-restic accept %s\"", r.job.name)
}
