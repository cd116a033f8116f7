package backup

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/data/pending"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// A job is the restore of one item. Its directory has the item's manifest, and a file for each finished phase, so that a
// killed job goes on where it stopped. A job waits in stopped.RestoreJobsDir, and then stays in pending.FilledDir until the next backup.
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

// rewrittenFile marks the job of a snapshot that restic has written anew. It has the time at which the backup began, unless
// restic says that it has left data out.
const rewrittenFile = "rewritten"

// filledVolumesFile lists the directories of the anonymous volumes that the job has filled. It outlasts an undo.
const filledVolumesFile = "filled-volumes"

// The files of a job that record its progress, in order.
const (
	triedFile      = "tried"   // the database's step has begun; its item's file goes if golem rolls the leaf back
	targetsFile    = "targets" // the downloads, as TARGET, SCRATCH DIRECTORY and PATH IN THE SNAPSHOT
	downloadedFile = "downloaded"
	loadingFile    = "loading"
	failedFile     = "failed" // why the dump did not load at the last attempt
	loadedFile     = "loaded"
	clearedFile    = "cleared" // files.Placement.MakeRoom is done
	placedFile     = "placed"  // files.Placement.MoveIn is done, so the scratch directories may be gone
)

func (j *job) mode() string     { return j.text("mode") }
func (j *job) snapshot() string { return j.text("snapshot") }

// isMeantBy reports whether the step for an item's name, or for pending.Undeclared, runs the job.
func (j *job) isMeantBy(name string) bool {
	return j.name == name || (name == pending.Undeclared && j.IsUndeclared)
}

func (j *job) hasFailed() bool { return j.has(failedFile) }

// describeWaiting returns the sentences on the pending jobs, with the next step.
func describeWaiting(waiting []*job) string {
	var sentences, others []string
	for _, j := range waiting {
		if j.hasFailed() {
			sentences = append(sentences, j.text(failedFile))
		} else {
			others = append(others, j.name)
		}
	}
	if len(others) > 0 {
		sentences = append(sentences, fmt.Sprintf(
			"This data is not restored yet: %s. Run golem apply. For data that the scroll no longer has, run: golem-restic skip NAME", strings.Join(others, " ")))
	}
	return strings.Join(sentences, " ")
}

func (j *job) errNoPlace() error {
	if db := j.Database; db != nil {
		next := "Install and start " + db.Engine
		if server, _, _ := strings.Cut(j.name, "-"); strings.HasPrefix(server, "postgresql.") {
			next = "Run pg_createcluster --start --port=" + strings.TrimPrefix(server, "postgresql.") + " VERSION NAME"
		}
		return failf("%s is not restored: this host lacks its server. %s, and apply again. To go on without that data, run: golem-restic skip %[1]s",
			j.name, next)
	}
	return errUndeclared(j.name)
}

func errUndeclared(item string) error { return failf("No scroll declares the data %s.", item) }

func (j *job) acceptHint() string {
	return fmt.Sprintf("To take the rest all the same, first run \"golem-restic accept %s\"", j.name)
}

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

// moveTo moves a job to another directory, in place of any job of its name.
func (j *job) moveTo(dir string) error {
	from, to := j.path, path.Join(dir, j.name)
	if err := errors.Join(os.RemoveAll(to), os.Rename(from, to)); err != nil {
		return err
	}
	j.path = to
	return errors.Join(host.SyncDir(dir), host.SyncDir(path.Dir(from)))
}

func syncFileSystem(dir string) error {
	f, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return linux.Syncfs(int(f.Fd()))
}
