package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"golem/reconcilers/data/restic"
	"golem/reconcilers/data/series"
)

// inputs are the inputs of the module that decide how a host joins the repository.
type inputs struct {
	restore            string // "", "none", "latest" or an id
	takeOver, readOnly bool
	fingerprint        string // of the key for secrets with which the run was planned
	fetchesKey         bool   // this is the first run of a rebuild, in which the module declares no step after the join
	isAwaited          bool   // other leaves of this run need the join's leaf
}

func inputsFromEnvironment() inputs {
	return inputs{
		restore: os.Getenv("RESTORE"), takeOver: os.Getenv("TAKE_OVER") == "true", readOnly: os.Getenv("READ_ONLY") == "true",
		fingerprint: os.Getenv("FINGERPRINT"), fetchesKey: os.Getenv("FETCHES_KEY") == "true", isAwaited: os.Getenv("GOLEM_NEEDED_BY") != "",
	}
}

func (in inputs) String() string {
	return fmt.Sprintf("%s %t %t", in.restore, in.takeOver, in.readOnly)
}
func (in inputs) wantsData() bool { return in.restore != "" && in.restore != restoreNone }

// restoreNone is the value of the input restore that makes a new host start empty.
const restoreNone = "none"

// leftNoneFile is in a snapshot's manifests if its host's scroll still had restoreNone.
const leftNoneFile = "left-none"

// A joiner connects a host to the repository: it chooses the host's data, its key for secrets, and its role.
type joiner struct {
	dirs       *dirs
	out        *output
	state      *hostState
	repository *repository
	jobs       *jobQueue
	keys       *keyKeeper
	preparer   *preparer
	directory  string // the repository, if it is on this host
}

// openRepository tests the settings, and creates a missing repository, except for a restore.
func (j *joiner) openRepository(ctx context.Context, in inputs) error {
	_, _, err := j.repository.restic.Snapshots(ctx)
	expectsSnapshots := in.readOnly || (j.state.isNewHost() && in.wantsData())
	if restic.IsMissing(err) && !expectsSnapshots && !j.hasLostOnlyItsConfig() {
		if j.state.hasBackup() {
			return failf("The repository with this host's backups is gone: %s. If its disk is not mounted, mount it. To start anew, delete %s.",
				causeOf(err), j.state.pathOf(succeededFile))
		}
		if err := j.repository.restic.Init(ctx); err != nil {
			return failf("The repository cannot be created: %s. Check the input repository: each server needs its own.", causeOf(err))
		}
		_, _, err = j.repository.restic.Snapshots(ctx)
	}
	switch {
	case err == nil:
		return nil
	case restic.HasWrongPassword(err):
		return failf("The repository does not open: %s. Check the input password.", causeOf(err))
	case restic.HasForeignConfig(err):
		return failf("The repository does not open: %s. Two hosts may have created it at the same time. "+
			"Give each server a new repository of its own.", causeOf(err))
	}
	return failf("The repository does not open: %s. Check the inputs repository, password, env and ssh_key.", causeOf(err))
}

func (j *joiner) hasLostOnlyItsConfig() bool {
	keys, err := namesIn(j.directory + "/keys")
	return j.directory != "" && (len(keys) > 0 || err != nil)
}

// checkJoined fails if join has work to do. It contacts the repository only between a restore and the first backup.
func (j *joiner) checkJoined(ctx context.Context, in inputs) error {
	if j.state.text(inputsFile) != in.String() || (j.state.text(fingerprintFile) != in.fingerprint && !in.fetchesKey) {
		return errNotJoined
	}
	return j.checkOldServerRests(ctx, in)
}

// checkOldServerRests fails if the old server has made a snapshot since this host chose "latest". A repository that is away
// does not stop the apply: the first backup makes the same test.
func (j *joiner) checkOldServerRests(ctx context.Context, in inputs) error {
	if in.readOnly || !j.state.has(seenFile) {
		return nil
	}
	if (j.repository.snapshots == nil && j.repository.readSnapshots(ctx) != nil) || j.state.writer().Judge(j.repository.snapshots) != series.OldServerWentOn {
		return nil
	}
	return j.state.checkFollowsNewest(j.repository.snapshots)
}

// join connects the host to the repository. It fails if the rest of this run was planned with another key or other data.
func (j *joiner) join(ctx context.Context, in inputs) error {
	news, err := j.chooseData(ctx, in)
	if err == nil && in.restore != "" {
		err = j.state.save(choiceFile, in.restore)
	}
	if err != nil {
		return err
	}
	keyNews, err := j.keys.keepKey(in.fingerprint)
	if err != nil {
		return err
	}
	if err := j.takeRole(ctx, in); err != nil {
		return err
	}
	if err := j.state.save(inputsFile, in.String()); err != nil {
		return err
	}
	switch news = cmp.Or(news, keyNews); {
	case news == "":
		return j.checkOldServerRests(ctx, in)
	case in.fetchesKey && !in.isAwaited:
		j.out.sayf("%s", news)
		return nil
	}
	return failf("%s Apply again.", news)
}

// chooseData queues the restores that the module's input "restore" asks for. If the running apply's plan is outdated by
// that, it returns the explanation.
func (j *joiner) chooseData(ctx context.Context, in inputs) (news string, err error) {
	waiting, err := namesIn(j.dirs.pending)
	isNewChoice := in.restore != "" && in.restore != j.state.text(choiceFile)
	if err != nil || (!j.state.isNewHost() && !isNewChoice) {
		return "", err
	}
	mayChoose := j.state.isNewHost() || (j.state.has(restoredFile) && len(waiting) > 0) // an unfinished restore may change its snapshot
	if !mayChoose {
		return "", j.checkChoiceIsMoot(ctx, in)
	}
	if err := j.repository.readSnapshots(ctx); err != nil {
		return "", err
	}
	switch {
	case in.wantsData():
		return j.chooseSnapshot(ctx, in, waiting)
	case in.restore == "" && len(j.repository.snapshots) > 0:
		return "", failf("The repository has another host's data, up to %s. To load it, apply with restore = \"latest\". "+
			"To go on without it, give this server a repository of its own, or apply with restore = \"none\".", describe(j.repository.snapshots.Newest()))
	case j.state.isNewHost() && j.hasLeftNone(ctx):
		return "", failf("restore = \"none\" was meant for the last server, which has saved data since, up to %s. To load that data, write restore = \"latest\". "+
			"To start empty again, give this server a repository of its own.", describe(j.repository.snapshots.Newest()))
	case j.state.isNewHost() && in.readOnly:
		news = "This host is now read-only."
	}
	if err := errors.Join(j.state.remove(writerFile, restoredFile, seenFile), j.state.save(seriesFile, randomID())); err != nil {
		return "", err
	}
	return news, j.jobs.dropAll(j.dirs.pending)
}

// hasLeftNone reports whether the host of the latest snapshot had restoreNone, too. A snapshot that cannot be read does not count,
// since that is a reason to start empty.
func (j *joiner) hasLeftNone(ctx context.Context) bool {
	from, err := j.repository.openSnapshot(ctx, series.Latest)
	return err == nil && from.meta.has(leftNoneFile)
}

// checkChoiceIsMoot accepts the input "restore" on a host that already has its data. It fails if the input names a
// snapshot of another series, as after an apply with "none" or with a mistyped repository.
func (j *joiner) checkChoiceIsMoot(ctx context.Context, in inputs) error {
	if !in.wantsData() || (in.restore == series.Latest && j.state.has(choiceFile)) {
		return nil
	}
	if err := j.repository.readSnapshots(ctx); err != nil {
		return err
	}
	if s, found := j.repository.snapshots.Find(in.restore); !found || s.Series == j.state.text(seriesFile) {
		return nil
	}
	return failf("Nothing was restored: this host was set up without the repository's data. "+
		"To keep the host's data, apply without restore. To replace it, run: golem-restic restore %s --all", in.restore)
}

const errNoRole = failure("A restored host needs a role. If it replaces the old server, apply with take_over = true. " +
	"If it is a copy, apply with read_only = true.")

// chooseSnapshot queues all items of a snapshot on a new host, or the items that still wait on any other.
func (j *joiner) chooseSnapshot(ctx context.Context, in inputs, waiting []string) (news string, err error) {
	if !in.takeOver && !in.readOnly && !j.state.has(writerFile) {
		return "", errNoRole
	}
	from, err := j.repository.openSnapshot(ctx, in.restore)
	if err != nil {
		return "", err
	}
	if j.state.isNewHost() {
		for _, name := range from.items {
			if j.dirs.hasItemFile(name) {
				return "", failf("Nothing was restored: this host already has the data %s. "+
					"To keep that data, apply with restore = \"none\". To replace it, run: golem-restic restore %s --all", name, in.restore)
			}
		}
		err = j.adopt(ctx, from, mergeMode)
	} else {
		err = j.keys.checkSameKey(from)
		if err == nil {
			err = j.jobs.queue(from, waiting, mergeMode)
		}
	}
	filled, filledErr := namesIn(j.dirs.filled)
	news = "Ready to restore " + describe(from.Snapshot) + ". The key for secrets is back."
	if len(filled) > 0 {
		news += fmt.Sprintf(" Data that is restored already stays. To replace that too, run \"golem-restic restore %s %s\".", in.restore, strings.Join(filled, " "))
	}
	if len(from.newer) > 0 {
		news += " The repository has newer snapshots: see golem-restic list."
	}
	return news, errors.Join(err, filledErr)
}

// adopt gives the host a snapshot's key and series, and queues all its items. The series comes last, since it ends the
// time as a new host.
func (j *joiner) adopt(ctx context.Context, from *source, mode string) error {
	err := errors.Join(
		j.state.remove(writerFile, inputsFile, succeededFile, baselineFile, nonemptyFile),
		j.state.save(keyFile, from.meta.text(keyFile)), j.state.save(fingerprintFile, from.meta.text(fingerprintFile)),
	)
	if err == nil {
		err = j.jobs.queue(from, from.items, mode)
	}
	if err == nil {
		err = j.preparer.preparePathsInput(ctx, j.dirs)
	}
	if err == nil {
		err = errors.Join(j.state.save(restoredFile, lineOf(from.Snapshot)), j.state.save(latestFile, from.ID))
	}
	if err != nil {
		return err
	}
	return j.state.save(seriesFile, from.Series)
}

// takeRole makes the host a copy or the writer. take_over counts once on each host, so it may stay in a scroll that the old
// server applies, too.
func (j *joiner) takeRole(ctx context.Context, in inputs) error {
	if in.readOnly {
		return j.state.save(readOnlyFile, "this host is a read-only copy")
	}
	if !j.state.has(writerFile) {
		if err := j.askToWrite(ctx, in); err != nil {
			return err
		}
	}
	return j.state.remove(readOnlyFile)
}

func (j *joiner) askToWrite(ctx context.Context, in inputs) error {
	if j.repository.snapshots == nil {
		if err := j.repository.readSnapshots(ctx); err != nil {
			return err
		}
	}
	latest, _ := j.repository.snapshots.Find(series.Latest)
	switch isRestored := j.state.has(restoredFile); {
	case isRestored && !in.takeOver:
		return errNoRole
	case isRestored && j.state.has(readOnlyFile) && j.state.text(restoredFile) != lineOf(latest):
		return failf("This copy is older than the latest snapshot. Apply with read_only = true. " +
			"To let it replace the server anyway, run: golem-restic take-over")
	case in.takeOver || len(j.repository.snapshots) == 0:
		return j.state.takeOver(j.repository.snapshots)
	}
	return nil
}

func (j *joiner) takeOverByHand(ctx context.Context) error {
	if j.state.isNewHost() {
		return errNotJoined
	}
	if err := j.repository.readSnapshots(ctx); err != nil {
		return err
	}
	if err := errors.Join(j.state.takeOver(j.repository.snapshots), j.state.remove(seenFile)); err != nil {
		return err
	}
	j.out.sayf("This machine now writes the backups. Make one: golem-restic run")
	return nil
}
