package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"golem/reconcilers/internal/backup/pending"
	"golem/reconcilers/internal/backup/restic"
	"golem/reconcilers/internal/backup/series"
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
func (in inputs) wantsData() bool { return in.restore != "" && in.restore != "none" }

// openRepository tests the settings, and creates a missing repository, except for a restore.
func (p *program) openRepository(ctx context.Context, in inputs) error {
	_, _, err := p.restic.Snapshots(ctx)
	expectsSnapshots := in.readOnly || (p.isNewHost() && in.wantsData())
	if restic.IsMissing(err) && !expectsSnapshots && !p.hasLostOnlyItsConfig() {
		if p.hasBackup() {
			return failf("The repository with this host's backups is gone: %s. If its disk is not mounted, mount it. To start anew, delete %s.",
				causeOf(err), p.state.pathOf(succeededFile))
		}
		if err := p.restic.Init(ctx); err != nil {
			return failf("The repository cannot be created: %s. Check the input repository: each server needs its own.", causeOf(err))
		}
		_, _, err = p.restic.Snapshots(ctx)
	}
	switch {
	case err == nil:
		return nil
	case restic.HasForeignConfig(err):
		return failf("The repository does not open: %s. Two hosts may have created it at the same time. "+
			"Give each server a new repository of its own.", causeOf(err))
	}
	return failf("The repository does not open: %s. Check the inputs repository, password, env and ssh_key.", causeOf(err))
}

func (p *program) hasLostOnlyItsConfig() bool {
	keys, err := namesIn(p.settings.directory + "/keys")
	return p.settings.directory != "" && (len(keys) > 0 || err != nil)
}

// checkJoined fails if join has work to do. It contacts the repository only between a restore and the first backup.
func (p *program) checkJoined(ctx context.Context, in inputs) error {
	if p.state.text(inputsFile) != in.String() || (p.state.text(fingerprintFile) != in.fingerprint && !in.fetchesKey) {
		return errNotJoined
	}
	return p.checkOldServerRests(ctx, in)
}

// checkOldServerRests fails if the old server has made a snapshot since this host chose "latest". A repository that is away
// does not stop the apply: the first backup makes the same test.
func (p *program) checkOldServerRests(ctx context.Context, in inputs) error {
	if in.readOnly || !p.state.has(seenFile) {
		return nil
	}
	if (p.snapshots == nil && p.readSnapshots(ctx) != nil) || p.writer().Judge(p.snapshots) != series.OldServerWentOn {
		return nil
	}
	return p.checkFollowsNewest()
}

// join connects the host to the repository. It fails if the rest of this run was planned with another key or other data.
func (p *program) join(ctx context.Context, in inputs) error {
	news, err := p.chooseData(ctx, in)
	if err == nil && in.restore != "" {
		err = p.state.save(choiceFile, in.restore)
	}
	if err != nil {
		return err
	}
	keyNews, err := p.keepKey(in.fingerprint)
	if err != nil {
		return err
	}
	if err := p.takeRole(ctx, in); err != nil {
		return err
	}
	if err := p.state.save(inputsFile, in.String()); err != nil {
		return err
	}
	switch news = cmp.Or(news, keyNews); {
	case news == "":
		return p.checkOldServerRests(ctx, in)
	case in.fetchesKey && !in.isAwaited:
		p.out.sayf("%s", news)
		return nil
	}
	return failf("%s Apply again.", news)
}

// chooseData queues the restores that the module's input "restore" asks for. If the running apply's plan is outdated by
// that, it returns the explanation.
func (p *program) chooseData(ctx context.Context, in inputs) (news string, err error) {
	waiting, err := namesIn(pending.Dir)
	isNewChoice := in.restore != "" && in.restore != p.state.text(choiceFile)
	if err != nil || (!p.isNewHost() && !isNewChoice) {
		return "", err
	}
	mayChoose := p.isNewHost() || (p.state.has(restoredFile) && len(waiting) > 0) // an unfinished restore may change its snapshot
	if !mayChoose {
		return "", p.checkChoiceIsMoot(ctx, in)
	}
	if err := p.readSnapshots(ctx); err != nil {
		return "", err
	}
	switch {
	case in.wantsData():
		return p.chooseSnapshot(ctx, in, waiting)
	case in.restore == "" && len(p.snapshots) > 0:
		return "", failf("The repository has another host's data, up to %s. To load it, apply with restore = \"latest\". "+
			"To go on without it, give this server a repository of its own, or apply with restore = \"none\".", describe(p.snapshots.Newest()))
	case p.isNewHost() && in.readOnly:
		news = "This host is now read-only."
	}
	if err := errors.Join(p.state.remove(writerFile, restoredFile, seenFile), p.state.save(seriesFile, randomID())); err != nil {
		return "", err
	}
	return news, p.dropJobs(pending.Dir)
}

// checkChoiceIsMoot accepts the input "restore" on a host that already has its data. It fails if the input names a
// snapshot of another series, as after an apply with "none" or with a mistyped repository.
func (p *program) checkChoiceIsMoot(ctx context.Context, in inputs) error {
	if !in.wantsData() || (in.restore == series.Latest && p.state.has(choiceFile)) {
		return nil
	}
	if err := p.readSnapshots(ctx); err != nil {
		return err
	}
	if s, found := p.snapshots.Find(in.restore); !found || s.Series == p.state.text(seriesFile) {
		return nil
	}
	return failf("Nothing was restored: this host was set up without the repository's data. "+
		"To keep the host's data, apply without restore. To replace it, run: golem-restic restore %s", in.restore)
}

const errNoRole = failure("A restored host needs a role. If it replaces the old server, apply with take_over = true. " +
	"If it is a copy, apply with read_only = true.")

// chooseSnapshot queues all items of a snapshot on a new host, or the items that still wait on any other.
func (p *program) chooseSnapshot(ctx context.Context, in inputs, waiting []string) (news string, err error) {
	if !in.takeOver && !in.readOnly && !p.state.has(writerFile) {
		return "", errNoRole
	}
	from, err := p.openSnapshot(ctx, in.restore)
	if err != nil {
		return "", err
	}
	if p.isNewHost() {
		for _, name := range from.items {
			if exists(pending.ItemsDir + "/" + name) {
				return "", failf("Nothing was restored: this host already has the data %s. "+
					"To keep that data, apply with restore = \"none\". To replace it, run: golem-restic restore %s", name, in.restore)
			}
		}
		err = p.adopt(ctx, from, mergeMode)
	} else {
		err = p.checkSameKey(from)
		if err == nil {
			err = p.queue(from, waiting, mergeMode)
		}
	}
	filled, filledErr := namesIn(pending.FilledDir)
	news = "Ready to restore " + describe(from.Snapshot) + ". The key for secrets is back."
	if len(filled) > 0 {
		news += fmt.Sprintf(" Data that is restored already stays. To replace that too, run \"golem-restic restore %s %s\".", in.restore, strings.Join(filled, " "))
	}
	if len(p.snapshots.After(from.Snapshot)) > 0 {
		news += " The repository has newer snapshots: see golem-restic list."
	}
	return news, errors.Join(err, filledErr)
}

// adopt gives the host a snapshot's key and series, and queues all its items. The series comes last, since it ends the
// time as a new host.
func (p *program) adopt(ctx context.Context, from *source, mode string) error {
	err := errors.Join(
		p.state.remove(writerFile, inputsFile, succeededFile, baselineFile, nonemptyFile),
		p.state.save(keyFile, from.meta.text(keyFile)), p.state.save(fingerprintFile, from.meta.text(fingerprintFile)),
	)
	if err == nil {
		err = p.queue(from, from.items, mode)
	}
	if err == nil {
		err = p.preparePathsInput(ctx)
	}
	if err == nil {
		err = errors.Join(p.state.save(restoredFile, lineOf(from.Snapshot)), p.state.save(latestFile, from.ID))
	}
	if err != nil {
		return err
	}
	return p.state.save(seriesFile, from.Series)
}

// takeRole makes the host a copy or the writer. take_over counts once on each host, so it may stay in a scroll that the old
// server applies, too.
func (p *program) takeRole(ctx context.Context, in inputs) error {
	if in.readOnly {
		return p.state.save(readOnlyFile, "this host is a read-only copy")
	}
	if !p.state.has(writerFile) {
		if err := p.askToWrite(ctx, in); err != nil {
			return err
		}
	}
	return p.state.remove(readOnlyFile)
}

func (p *program) askToWrite(ctx context.Context, in inputs) error {
	if p.snapshots == nil {
		if err := p.readSnapshots(ctx); err != nil {
			return err
		}
	}
	latest, _ := p.snapshots.Find(series.Latest)
	switch isRestored := p.state.has(restoredFile); {
	case isRestored && !in.takeOver:
		return errNoRole
	case isRestored && p.state.has(readOnlyFile) && p.state.text(restoredFile) != lineOf(latest):
		return failf("This copy is older than the latest snapshot. Apply with read_only = true. " +
			"To let it replace the server anyway, run: golem-restic take-over")
	case in.takeOver || len(p.snapshots) == 0:
		return p.takeOver()
	}
	return nil
}

func (p *program) takeOverByHand(ctx context.Context) error {
	if p.isNewHost() {
		return errNotJoined
	}
	if err := p.readSnapshots(ctx); err != nil {
		return err
	}
	if err := errors.Join(p.takeOver(), p.state.remove(seenFile)); err != nil {
		return err
	}
	p.out.sayf("This machine now writes the backups. Make one: golem-restic run")
	return nil
}
