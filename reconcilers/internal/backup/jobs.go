package backup

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/system/linux"
)

// A job is the restore of one item. Its directory has the item's manifest, and a file for each finished phase, so that a
// killed job goes on where it stopped. A job waits in pending.Dir, and then stays in pending.FilledDir until the next backup.
type job struct {
	*folder
	manifest
	name string
}

// The modes of a job.
const (
	mergeMode   = "merge"   // for a new host: files join those that are there, and a database must be empty
	replaceMode = "replace" // by hand: all present data moves aside
	refillMode  = "refill"  // after golem undid the item's leaf: only empty paths and databases are filled again
)

// rewrittenFile marks the job of a snapshot that restic has changed after the backup.
const rewrittenFile = "rewritten"

// The files of a job that record its progress, in order.
const (
	triedFile      = "tried"   // the database's step has begun; its item's file goes if golem rolls the leaf back
	targetsFile    = "targets" // the downloads, as TARGET, SCRATCH DIRECTORY and PATH IN THE SNAPSHOT
	downloadedFile = "downloaded"
	loadingFile    = "loading"
	loadedFile     = "loaded"
	clearedFile    = "cleared" // files.Placement.MakeRoom is done
	placedFile     = "placed"  // files.Placement.MoveIn is done, so the scratch directories may be gone
)

func (j *job) mode() string     { return j.text("mode") }
func (j *job) snapshot() string { return j.text("snapshot") }

func readJob(dir, name string) (*job, error) {
	f, err := readFolder(path.Join(dir, name))
	if err != nil {
		return nil, err
	}
	m, err := readManifest(f)
	return &job{f, m, name}, err
}

func readJobs(dir string) (jobs []*job, err error) {
	names, err := namesIn(dir)
	for _, name := range names {
		j, err := readJob(dir, name)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, j)
	}
	return jobs, err
}

func isPending(name string) bool {
	return validName().MatchString(name) && exists(path.Join(pending.Dir, name))
}

// newJob creates a job in manualDir.
func (p *program) newJob(from *source, name, mode string) (*job, error) {
	dir := path.Join(manualDir, name)
	if err := os.CopyFS(dir, os.DirFS(from.meta.pathOf("items/"+name))); err != nil {
		return nil, err
	}
	j, err := readJob(manualDir, name)
	if err != nil {
		return nil, err
	}
	texts := map[string]string{"snapshot": from.ID, "description": describe(from.Snapshot), "mode": mode, "time": timestamp(), "notice": p.noticeFor(from, j)}
	if j.Counts != nil {
		texts["size"] = sizeOf(j.Counts.Total())
	}
	if from.IsRewritten {
		texts[rewrittenFile] = ""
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
func (p *program) noticeFor(from *source, j *job) string {
	var notices []string
	if j.Faults != nil {
		notices = append(notices, "that copy is not whole")
	}
	if newer := p.snapshots.OfSeries(from.Series).After(from.Snapshot); from.isLatest && len(newer) > 0 {
		id := newer.Newest().ID
		notices = append(notices, fmt.Sprintf("the partial snapshot %s is newer; to take this data from it, run: golem-restic restore %s %s", id, id, j.name))
	}
	return strings.Join(notices, "; ")
}

// queue creates a pending restore job for each named item. For the snapshot "latest", it also records the old server's
// newest snapshot, so that checkOldServerRests can detect a later one.
func (p *program) queue(from *source, names []string, mode string) error {
	if err := errors.Join(from.checkHas(names), p.dropJobs(manualDir)); err != nil {
		return err
	}
	for _, name := range names {
		j, err := p.newJob(from, name, mode)
		if err == nil {
			err = p.makePending(j)
		}
		if err != nil {
			return err
		}
	}
	if !from.isLatest {
		return p.state.remove(seenFile)
	}
	return p.state.save(seenFile, p.snapshots.Newest().Mark)
}

// makePending moves a job to pending.Dir, in place of the item's earlier job. The item stays pending meanwhile.
func (p *program) makePending(j *job) error {
	if !isPending(j.name) {
		return j.moveTo(pending.Dir)
	}
	old, err := readJob(pending.Dir, j.name)
	if err != nil {
		return err
	}
	err = p.dropDownloads(old)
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
		return j.moveTo(pending.Dir)
	}
	if err != nil {
		return err
	}
	j.path, old.path = old.path, j.path
	return errors.Join(host.SyncDir(pending.Dir), os.RemoveAll(old.path))
}

// moveTo moves a job to another directory, in place of any job of its name.
func (j *job) moveTo(dir string) error {
	from, to := j.path, path.Join(dir, j.name)
	if err := errors.Join(os.RemoveAll(to), os.Rename(from, to)); err != nil {
		return err
	}
	j.path = to
	return errors.Join(host.SyncDir(dir), host.SyncDir(path.Dir(from)))
}

// dropDownloads deletes a job's fetched files and dumps.
func (p *program) dropDownloads(j *job) error {
	const releasedMarker = "fetched"
	if err := j.remove(downloadedFile, releasedMarker, placedFile, clearedFile, "dump", "dump-roles", "tree"); err != nil {
		return err
	}
	if err := p.removeScratchDirs(j); err != nil {
		return err
	}
	return j.remove(targetsFile)
}

func (p *program) removeScratchDirs(j *job) error {
	for _, d := range j.downloads() {
		if !strings.HasSuffix(d.scratch, scratchSuffix) {
			return failf("%s is damaged. Delete it.", j.pathOf(targetsFile))
		}
		if err := files.RemoveAll(p.host, d.scratch); err != nil {
			return err
		}
	}
	return nil
}

// dropJob deletes a job. It first leaves its directory, so that no half of a job is pending after a crash.
func (p *program) dropJob(j *job) error {
	const trash = pending.StateDir + "/new-job" // golem 1.2 clears this directory, too
	if err := errors.Join(p.dropDownloads(j), os.RemoveAll(trash)); err != nil {
		return err
	}
	return errors.Join(os.Rename(j.path, trash), host.SyncDir(path.Dir(j.path)), os.RemoveAll(trash))
}

// dropJobs deletes all jobs in a directory. It reads no manifest, since a crash may have left half of one.
func (p *program) dropJobs(dir string) error {
	names, err := namesIn(dir)
	for _, name := range names {
		f, err := readFolder(path.Join(dir, name))
		if err == nil {
			err = p.dropJob(&job{folder: f, name: name})
		}
		if err != nil {
			return err
		}
	}
	return err
}

func syncFileSystem(dir string) error {
	f, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return linux.Syncfs(int(f.Fd()))
}
