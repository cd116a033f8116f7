package backup

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
)

// The files in stopped.BackupStateDir.
const (
	seriesFile       = "series"        // the series that this host's data belongs to; a new host has none
	keyFile          = "key"           // the key for secrets that the data was written with
	fingerprintFile  = "fingerprint"   // a hash that the scroll derives from that key
	inputsFile       = "inputs"        // the inputs of the last join that succeeded
	choiceFile       = "choice"        // the last value of the input restore
	restoredFile     = "restored"      // the snapshot that filled this host
	seenFile         = "seen"          // series.Writer.Seen
	writerFile       = "writer"        // MACHINE EPOCH FOLLOWED-SERIES, if the host may write
	marksFile        = "marks"         // series.Writer.Marks
	readOnlyFile     = "read-only"     // while it exists, other modules start no workers and order no certificate
	heldFile         = "held"          // the applications whose migration a restore by hand has made due
	heldProjectsFile = "held-projects" // the compose projects that a restore by hand has left stopped, each with the time
	leftOutFile      = "left-out"      // the losses that a person must see, like the parts of a snapshot that were not restored

	runningFile   = "running"   // a backup has begun, and has not ended
	succeededFile = "succeeded" // has the time of the last whole snapshot, and a hash of its repository's address
	latestFile    = "latest"    // the id of that snapshot, or of the restored one
	failureFile   = "failure"   // why the last backup failed
	warningsFile  = "warnings"  // those of the last backup that wrote a snapshot
	fullFile      = "full"      // the last backup found no room in the repository
	damagedFile   = "damaged"   // the next backup must read the whole repository
	stoppedFile   = "stopped"   // the units that must be started again; a job has such a file, too
	uncoveredFile = "uncovered" // the result of the last search
	examplesFile  = "examples"  // one file of each place that the last search found
	baselineFile  = "baseline"  // the counts of each item's last good copy
	nonemptyFile  = "nonempty"  // the paths and databases that had data; golem 1.2 has no other baseline
	verifiedFile  = "verified"  // has the time of the last weekly verification
	acceptedFile  = "accepted"  // the items whose losses the next backup accepts
)

// commandTimeout limits a dump, a load, and the wait for the programs of a killed run.
const commandTimeout = 48 * time.Hour

// A hostState is what this host knows of its own backups: the files above.
type hostState struct {
	*folder
	host    *host.Host
	dirs    *dirs
	out     *output
	address string // of the repository
}

func (s *hostState) isNewHost() bool { return !s.has(seriesFile) }

// machine identifies this machine. A cloned virtual machine often keeps its machine id, but gets another UUID.
func (s *hostState) machine() string {
	uuid, _ := os.ReadFile("/sys/class/dmi/id/product_uuid") // many machines have none
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(port.ReadOrEmpty(s.host, path.Join(s.dirs.root, "/etc/machine-id"))+string(uuid))))
}

// repositoryHash has the format of sha256sum(1).
func (s *hostState) repositoryHash() string {
	return fmt.Sprintf("%x  -", sha256.Sum256([]byte(s.address+"\n")))
}

func (s *hostState) hasBackup() bool { return s.text(succeededFile) == s.repositoryHash() }

func (s *hostState) writer() series.Writer {
	w := series.Writer{Series: s.text(seriesFile), Since: s.times[writerFile], Marks: s.lines(marksFile), Seen: s.text(seenFile)}
	for _, row := range s.rows(writerFile, " ", 3) {
		w.Epoch, _ = strconv.Atoi(row[1]) // a damaged number gives epoch 0, which takes over from nobody
		w.Followed = row[2]
	}
	return w
}

func (s *hostState) takeOver(snapshots series.List) error {
	w := s.writer().TakeOver(snapshots, time.Now())
	return s.save(writerFile, fmt.Sprintf("%s %d %s", s.machine(), w.Epoch, w.Followed))
}

// checkMayWrite fails if this host may make no whole backup, as far as the host alone knows.
func (s *hostState) checkMayWrite() error {
	waiting, err := readJobs(s.dirs.pending)
	switch {
	case err != nil:
		return err
	case len(waiting) > 0:
		return failure(describeWaiting(waiting))
	}
	return s.checkIsWriter()
}

// checkMayBackUp is checkMayWrite, but allows a backup once a dump has failed to load. That restore may never succeed, and the
// other applications of the host are in use meanwhile.
func (s *hostState) checkMayBackUp() error {
	waiting, err := readJobs(s.dirs.pending)
	if err == nil && slices.ContainsFunc(waiting, (*job).hasFailed) {
		return s.checkIsWriter()
	}
	return s.checkMayWrite()
}

func (s *hostState) checkIsWriter() error {
	switch {
	case s.has(readOnlyFile):
		return failf("This host only reads the repository.")
	case s.isNewHost() || !s.has(fingerprintFile):
		return errNotJoined
	case !strings.HasPrefix(s.text(writerFile), s.machine()+" "):
		return failf("The repository belongs to another machine. Give each server a repository of its own. " +
			"If this one replaces the other, run: golem-restic take-over")
	}
	return nil
}

// checkFollowsNewest fails if the snapshots show that another machine is the server.
func (s *hostState) checkFollowsNewest(snapshots series.List) error {
	newest := describe(snapshots.Newest())
	switch s.writer().Judge(snapshots) {
	case series.OtherWrote:
		return failf("Another machine wrote the newest %s. Give each server a repository of its own. "+
			"If this one replaces the other, and has the right data, run: golem-restic take-over", newest)
	case series.OldServerWentOn:
		return failf("The old server has made a newer %s. To load it, run \"golem-restic restore latest --all\" and apply. "+
			"To go on without it, run: golem-restic take-over", newest)
	default:
		return nil
	}
}

// leaveOutf reports a part of the snapshot that does not come back. `golem status` fails until a person has seen that.
func (s *hostState) leaveOutf(format string, args ...any) error {
	s.out.sayf(format, args...)
	return s.add(leftOutFile, fmt.Sprintf(format, args...))
}

const errNotJoined = failure("This host has not joined the repository. Run golem apply.")

func randomID() string { return strings.ToLower(rand.Text()[:8]) }

// LastWarnings returns the warnings of a booted host's last backup, which only root can read.
func LastWarnings() ([]string, error) {
	text, err := os.ReadFile(path.Join(stopped.BackupStateDir, warningsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return linesOf(string(text)), err
}
