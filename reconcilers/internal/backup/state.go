package backup

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golem/reconcilers/internal/backup/files"
	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/backup/series"
	"golem/reconcilers/port"
)

// The files in pending.StateDir.
const (
	seriesFile      = "series"      // the series that this host's data belongs to; a new host has none
	keyFile         = "key"         // the key for secrets that the data was written with
	fingerprintFile = "fingerprint" // a hash that the scroll derives from that key
	inputsFile      = "inputs"      // the inputs of the last join that succeeded
	choiceFile      = "choice"      // the last value of the input restore
	restoredFile    = "restored"    // the snapshot that filled this host
	seenFile        = "seen"        // series.Writer.Seen
	writerFile      = "writer"      // MACHINE EPOCH FOLLOWED-SERIES, if the host may write
	marksFile       = "marks"       // series.Writer.Marks
	readOnlyFile    = "read-only"   // while it exists, other modules start no workers and order no certificate
	leftOutFile     = "left-out"    // the parts of a snapshot that were not restored

	runningFile   = "running"   // a backup has begun, and has not ended
	succeededFile = "succeeded" // has the time of the last whole snapshot, and a hash of its repository's address
	latestFile    = "latest"    // the id of that snapshot, or of the restored one
	failureFile   = "failure"   // why the last backup failed
	fullFile      = "full"      // the last backup found no room in the repository
	damagedFile   = "damaged"   // the next backup must read the whole repository
	stoppedFile   = "stopped"   // the units that must be started again; a job has such a file, too
	uncoveredFile = "uncovered" // the result of the last search
	examplesFile  = "examples"  // one file of each place that the last search found
	baselineFile  = "baseline"  // the counts of each item's last good copy
	nonemptyFile  = "nonempty"  // the paths and databases that had data; golem 1.2 has no other baseline
	acceptedFile  = "accepted"  // the items whose losses the next backup accepts
)

const (
	stageDir  = pending.StateDir + "/stage" // has the dumps of a running backup
	metaDir   = stageDir + "/meta"          // has the key for secrets, and each item's manifest
	copiesDir = pending.StateDir + "/copies"
	manualDir = pending.StateDir + "/manual" // has the jobs that are not pending yet
)

// commandTimeout limits a dump, a load, and the wait for the programs of a killed run.
const commandTimeout = 48 * time.Hour

func (p *program) readHost() (err error) {
	if p.state, err = readFolder(pending.StateDir); err != nil {
		return err
	}
	p.mounts, err = files.ReadMounts()
	return err
}

// lock waits for a running backup or restore, and for the programs of a killed one. The lock lasts until the host is closed.
func (p *program) lock(ctx context.Context) error {
	for _, dir := range []string{pending.Dir, pending.FilledDir, manualDir} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	dir, err := os.Open(pending.StateDir)
	if err != nil {
		return err
	}
	p.host.AtClose = append(p.host.AtClose, dir.Close)
	for attempt := 0; syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil; attempt++ {
		if attempt == 1 {
			p.out.beginf("Waiting for a running backup or restore")
		}
		if err := p.host.Wait(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	p.host.Running = "/run/golem-restic.running" // in memory, since a disk may be full
	if err := p.host.AwaitCommands(ctx, commandTimeout); err != nil {
		return err
	}
	return p.readHost()
}

// isBusy reports whether a backup or a restore is running.
func isBusy() bool {
	dir, err := os.Open(pending.StateDir)
	if err != nil {
		return false
	}
	defer dir.Close()
	return errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

func (p *program) isNewHost() bool { return !p.state.has(seriesFile) }

// machine identifies this machine. A cloned virtual machine often keeps its machine id, but gets another UUID.
func (p *program) machine() string {
	uuid, _ := os.ReadFile("/sys/class/dmi/id/product_uuid") // many machines have none
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(port.ReadSmall(p.host, "/etc/machine-id")+string(uuid))))
}

// repositoryHash has the format of sha256sum(1).
func (p *program) repositoryHash() string {
	return fmt.Sprintf("%x  -", sha256.Sum256([]byte(p.restic.Repository+"\n")))
}

func (p *program) hasBackup() bool { return p.state.text(succeededFile) == p.repositoryHash() }

func (p *program) writer() series.Writer {
	w := series.Writer{Series: p.state.text(seriesFile), Since: p.state.times[writerFile], Marks: p.state.lines(marksFile), Seen: p.state.text(seenFile)}
	for _, row := range p.state.rows(writerFile, " ", 3) {
		w.Epoch, _ = strconv.Atoi(row[1]) // a damaged number gives epoch 0, which takes over from nobody
		w.Followed = row[2]
	}
	return w
}

func (p *program) takeOver() error {
	w := p.writer().TakeOver(p.snapshots, time.Now())
	return p.state.save(writerFile, fmt.Sprintf("%s %d %s", p.machine(), w.Epoch, w.Followed))
}

// checkMayWrite fails if this host may make no backup, as far as the host alone knows.
func (p *program) checkMayWrite() error {
	waiting, err := namesIn(pending.Dir)
	switch {
	case err != nil:
		return err
	case len(waiting) > 0:
		return failf("This data is not restored yet: %s. Run golem apply. For data that the scroll no longer has, run: golem-restic skip NAME",
			strings.Join(waiting, " "))
	case p.state.has(readOnlyFile):
		return failf("This host only reads the repository.")
	case p.isNewHost() || !p.state.has(fingerprintFile):
		return errNotJoined
	case !strings.HasPrefix(p.state.text(writerFile), p.machine()+" "):
		return failf("The repository belongs to another machine. Give each server a repository of its own. " +
			"If this one replaces the other, run: golem-restic take-over")
	}
	return nil
}

const errNotJoined = failure("This host has not joined the repository. Run golem apply.")

func randomID() string { return strings.ToLower(rand.Text()[:8]) }
