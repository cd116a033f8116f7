package backup

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/files"
	"golem/reconcilers/data/pending"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// A jobQueue creates jobs, moves them between their directories, and deletes them.
type jobQueue struct {
	host  *host.Host
	dirs  *dirs
	state *hostState
}

// newJob creates a job in dirs.manual.
func (q *jobQueue) newJob(from *source, name, mode string) (*job, error) {
	dir := path.Join(q.dirs.manual, name)
	if err := os.CopyFS(dir, os.DirFS(from.meta.pathOf("items/"+name))); err != nil {
		return nil, err
	}
	j, err := readJob(q.dirs.manual, name)
	if err != nil {
		return nil, err
	}
	texts := map[string]string{"snapshot": from.ID, "description": describe(from.Snapshot), "mode": mode, "time": timestamp(), "notice": noticeFor(from, j)}
	if j.Counts != nil {
		texts["size"] = sizeOf(j.Counts.Total())
	}
	if from.IsAbridged {
		texts[rewrittenFile] = ""
	} else if from.IsRewritten {
		texts[rewrittenFile] = from.meta.times[keyFile].Format(time.RFC3339Nano) // a backup writes that file first
	}
	if j.IsUndeclared {
		texts[pending.Undeclared] = ""
	}
	for file, text := range texts {
		j.files[file] = text + "\n"
		if err := os.WriteFile(j.pathOf(file), []byte(j.files[file]), 0o600); err != nil {
			return nil, err
		}
	}
	return j, syncFileSystem(dir)
}

// noticeFor returns the plan's warnings about a job.
func noticeFor(from *source, j *job) string {
	var notices []string
	if j.Faults != nil {
		notices = append(notices, "that copy is not whole")
	}
	if newer := from.newer.OfSeries(from.Series); from.isLatest && len(newer) > 0 {
		id := newer.Newest().ID
		notices = append(notices, fmt.Sprintf("the partial snapshot %s is newer; to take this data from it, run: golem-restic restore %s %s", id, id, j.name))
	}
	return strings.Join(notices, "; ")
}

// queue creates a pending restore job for each named item. For the snapshot "latest", it also records the old server's
// newest snapshot, so that checkOldServerRests can detect a later one.
func (q *jobQueue) queue(from *source, names []string, mode string) error {
	if err := errors.Join(from.checkHas(names), q.dropAll(q.dirs.manual)); err != nil {
		return err
	}
	for _, name := range names {
		j, err := q.newJob(from, name, mode)
		if err == nil {
			err = q.makePending(j)
		}
		if err != nil {
			return err
		}
	}
	if !from.isLatest {
		return q.state.remove(seenFile)
	}
	return q.state.save(seenFile, append(series.List{from.Snapshot}, from.newer...).Newest().Mark)
}

// makePending moves a job to dirs.pending, in place of the item's earlier job. The item stays pending meanwhile.
func (q *jobQueue) makePending(j *job) error {
	if !q.dirs.isPending(j.name) {
		return j.moveTo(q.dirs.pending)
	}
	old, err := readJob(q.dirs.pending, j.name)
	if err != nil {
		return err
	}
	err = q.dropDownloads(old)
	for _, file := range []string{stoppedFile, loadingFile} {
		if old.has(file) {
			err = errors.Join(err, j.add(file, old.lines(file)...))
		}
	}
	if err != nil {
		return err
	}
	err = linux.Renameat2(unix.AT_FDCWD, j.path, unix.AT_FDCWD, old.path, linux.RENAME_EXCHANGE)
	if errors.Is(err, unix.EINVAL) { // the file system cannot exchange names
		return j.moveTo(q.dirs.pending)
	}
	if err != nil {
		return err
	}
	j.path, old.path = old.path, j.path
	return errors.Join(host.SyncDir(q.dirs.pending), os.RemoveAll(old.path))
}

// dropDownloads deletes a job's fetched files and dumps.
func (q *jobQueue) dropDownloads(j *job) error {
	const releasedMarker = "fetched"
	if err := j.remove(downloadedFile, releasedMarker, placedFile, clearedFile, "dump", "dump-roles", "tree"); err != nil {
		return err
	}
	if err := q.removeScratchDirs(j); err != nil {
		return err
	}
	return j.remove(targetsFile)
}

func (q *jobQueue) removeScratchDirs(j *job) error {
	for _, d := range j.downloads() {
		if !strings.HasSuffix(d.scratch, scratchSuffix) {
			return failf("%s is damaged. Delete it.", j.pathOf(targetsFile))
		}
		if err := files.RemoveAll(q.host, d.scratch); err != nil {
			return err
		}
	}
	return nil
}

// drop deletes a job. It first leaves its directory, so that no half of a job is pending after a crash.
func (q *jobQueue) drop(j *job) error {
	trash := q.dirs.state + "/new-job" // golem 1.2 clears this directory, too
	if err := errors.Join(q.dropDownloads(j), os.RemoveAll(trash)); err != nil {
		return err
	}
	return errors.Join(os.Rename(j.path, trash), host.SyncDir(path.Dir(j.path)), os.RemoveAll(trash))
}

// dropAll deletes all jobs in a directory. It reads no manifest, since a crash may have left half of one.
func (q *jobQueue) dropAll(dir string) error {
	names, err := namesIn(dir)
	for _, name := range names {
		f, err := readFolder(path.Join(dir, name))
		if err == nil {
			err = q.drop(&job{folder: f, name: name})
		}
		if err != nil {
			return err
		}
	}
	return err
}

// hasJobFor reports whether unfill may have work to do.
func hasJobFor(d *dirs, name string) bool {
	return name == pending.Undeclared || d.isPending(name) || exists(path.Join(d.filled, name))
}

// unfill is the undo of filler.fill. The undo of a leaf may take a new database along, so the item is pending again.
func (q *jobQueue) unfill(name string) error {
	waiting, waitingErr := readJobs(q.dirs.pending)
	filled, filledErr := readJobs(q.dirs.filled)
	err := errors.Join(waitingErr, filledErr)
	for _, j := range waiting {
		if j.isMeantBy(name) && j.mode() == mergeMode {
			err = errors.Join(err, q.dropDownloads(j), j.remove(loadedFile)) // the owners may get other numbers
		}
	}
	if slices.ContainsFunc(waiting, func(j *job) bool { return j.isMeantBy(name) }) {
		return err // the step has failed, and its undo drops none of the databases that it has restored
	}
	for _, j := range filled {
		if !j.isMeantBy(name) || q.dirs.isPending(j.name) {
			continue
		}
		if err := errors.Join(q.dropDownloads(j), j.remove(loadingFile, loadedFile), j.save("mode", refillMode)); err != nil {
			return err
		}
		err = errors.Join(err, j.moveTo(q.dirs.pending))
	}
	return err
}
