package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/backup/dumplog"
	"golem/reconcilers/data/series"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/system/room"
)

// A verifier loads each dump of a snapshot into a temporary server (docs/design/backup.md). It does not take the backup's lock, so that no
// restore or apply waits for it.
type verifier struct {
	host       *host.Host
	dirs       *dirs
	out        *output
	state      *hostState
	log        dumplog.Store
	repository *repository
	downloader *downloader
	servers    serverFinder
}

const (
	// verifyEvery is a little less than a week, because the nightly backups end at different times.
	verifyEvery = 6*24*time.Hour + 12*time.Hour
	// emptyServerSize is the room, in bytes, that a temporary server needs without data.
	emptyServerSize = 200_000_000
)

// verifyIfDue follows the nightly backup. A dump that fails is left to the status, which a person can accept.
func (v *verifier) verifyIfDue(ctx context.Context) error {
	if age := time.Since(v.state.times[verifiedFile]); age >= 0 && age < verifyEvery {
		return nil
	}
	run, err := v.run(ctx, series.Latest)
	if ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil { // the timer ignores the exit code, so only the status can tell a person
		attempt := dumplog.Verification{Snapshot: series.Latest, Time: time.Now(), HasEnded: true, Untried: []string{err.Error()}}
		return errors.Join(err, v.log.Update(func(log *dumplog.Log) { log.Verification = &attempt }))
	}
	for _, sentence := range slices.Concat(run.failures, run.obstacles) {
		v.out.sayf("%s", sentence)
	}
	if len(run.Untried) > 0 || run.hasUnread {
		return nil // the next night tries again
	}
	return v.state.save(verifiedFile, run.Snapshot)
}

// verify fails if a dump does not restore whole, or if anything but a lack of room or memory kept golem from trying one.
func (v *verifier) verify(ctx context.Context, args []string) error {
	run, err := v.run(ctx, append(args, series.Latest)[0])
	if err != nil {
		return err
	}
	sentences := slices.Concat(run.obstacles, run.failures)
	if len(run.Failed) > 0 {
		sentences = append(sentences, dumplog.VerifyHint(run.Failed...))
	}
	switch {
	case len(sentences) > 0:
		return failure(strings.Join(sentences, " "))
	case len(run.Untried) > 0:
	case len(run.Whole) == 0:
		v.out.sayf("The snapshot %s has no dump of PostgreSQL or MariaDB to verify.", run.Snapshot)
	default:
		v.out.sayf("The snapshot %s is verified.", run.Snapshot)
	}
	return nil
}

// A verifyRun collects the outcomes of one verification.
type verifyRun struct {
	dumplog.Verification
	results             map[string]dumplog.Result
	failures, obstacles []string // sentences
	hasUnread           bool     // the repository did not give a dump
}

func (v *verifier) run(ctx context.Context, wanted string) (*verifyRun, error) {
	lock, err := v.lock(ctx)
	if err != nil {
		return v.cannotBegin(err)
	}
	defer lock.Close()
	snapshot, dumps, err := v.findDumps(ctx, wanted)
	if err != nil {
		return nil, err
	}
	run := &verifyRun{Verification: dumplog.Verification{Snapshot: snapshot.ID, Time: time.Now()}, results: map[string]dumplog.Result{}}
	if err := v.log.Update(func(log *dumplog.Log) { log.Verification = &run.Verification }); err != nil {
		return v.cannotBegin(err)
	}
	servers := v.servers(ctx)
	for _, dump := range dumps {
		verified, err := v.tryDump(ctx, snapshot.ID, dump, servers)
		if err := errors.Join(ctx.Err(), os.RemoveAll(scratchOf(v.log))); err != nil {
			return nil, err
		}
		if sentence := run.add(dump.item, verified, err); sentence != "" {
			v.out.sayf("%s", sentence)
		}
	}
	run.HasEnded = true
	return run, v.log.Update(func(log *dumplog.Log) {
		log.Verification = &run.Verification
		for name, it := range log.Items {
			if !slices.ContainsFunc(dumps, func(dump savedDump) bool { return dump.item == name }) {
				it.Result = nil // the database is gone
			}
		}
		for _, name := range slices.Sorted(maps.Keys(run.results)) {
			log.Item(name).SetResult(run.results[name])
		}
	})
}

// cannotBegin only names a disk that is too full even for the lock or the log. Any other cause is an error.
func (v *verifier) cannotBegin(cause error) (*verifyRun, error) {
	sentence := fmt.Sprintf("Nothing was verified: %s.", causeOf(cause))
	if !errors.Is(cause, syscall.ENOSPC) {
		return nil, failure(sentence)
	}
	v.out.sayf("%s", sentence)
	return &verifyRun{Verification: dumplog.Verification{Untried: []string{sentence}}}, nil
}

// An obstacle is a reason, other than the dump itself, for which golem cannot try a dump.
type obstacle struct{ error }

// An unreadError means that the repository did not give a dump.
type unreadError struct{ error }

// add records the outcome for an item. It returns the sentence to print at once, if that outcome is no failure.
func (r *verifyRun) add(item string, verified database.Verified, err error) string {
	const untried = "The dump of %s was not verified: %s."
	if lack, isLacking := errors.AsType[*room.Error](err); isLacking {
		sentence := fmt.Sprintf(untried, item, lack)
		r.Untried = append(r.Untried, sentence)
		return sentence
	}
	if database.IsUntried(err) || errors.As(err, new(obstacle)) {
		sentence := fmt.Sprintf(untried, item, causeOf(err))
		r.Untried, r.obstacles = append(r.Untried, sentence), append(r.obstacles, sentence)
		return ""
	}
	result := dumplog.Result{Snapshot: r.Snapshot, Missing: verified.Missing}
	if err != nil {
		result.Failure, r.hasUnread = causeOf(err), r.hasUnread || errors.As(err, new(unreadError))
	}
	r.results[item] = result
	if sentence := result.Describe(item); sentence != "" {
		r.Failed, r.failures = append(r.Failed, item), append(r.failures, sentence)
		return ""
	}
	r.Whole = append(r.Whole, item)
	return fmt.Sprintf("The dump of %s restores whole: %s, %s.", item, phrases.Counted(verified.Tables, "table"), phrases.Counted(int(verified.Rows), "row"))
}

func scratchOf(log dumplog.Store) string { return log.VerifyDir() + "/scratch" }

// lock waits for another verification, and deletes the files of a killed one.
func (v *verifier) lock(ctx context.Context) (*os.File, error) {
	if err := os.MkdirAll(v.log.VerifyDir(), 0o700); err != nil {
		return nil, err
	}
	lock, err := database.TryLock(v.log.VerifyDir())
	if errors.Is(err, database.ErrBusy) {
		v.out.beginf("Waiting for a running verification")
		lock, err = database.Lock(ctx, v.host, v.log.VerifyDir())
	}
	if err != nil {
		return nil, err
	}
	if err := os.RemoveAll(scratchOf(v.log)); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// clearKilledVerification deletes the files of a verification that was killed. Its server has ended with it.
func clearKilledVerification(log dumplog.Store) error {
	if !exists(scratchOf(log)) {
		return nil
	}
	lock, err := database.TryLock(log.VerifyDir())
	if errors.Is(err, database.ErrBusy) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(scratchOf(log)), lock.Close())
}

// A savedDump is a database in a snapshot.
type savedDump struct {
	manifest
	item  string
	roles string // the fetched file, or "" in a snapshot of golem 1.2
}

// findDumps returns a snapshot with its databases.
func (v *verifier) findDumps(ctx context.Context, wanted string) (snapshot series.Snapshot, dumps []savedDump, err error) {
	if err := v.repository.readSnapshots(ctx); err != nil {
		return snapshot, nil, err
	}
	if snapshot, err = v.repository.findSnapshot(wanted); err != nil {
		return snapshot, nil, err
	}
	if dumps, err = v.readDumps(ctx, snapshot.ID); err != nil {
		return snapshot, nil, failf("Nothing was verified, because the snapshot %s cannot be read: %s.", snapshot.ID, causeOf(err))
	}
	return snapshot, dumps, nil
}

func (v *verifier) readDumps(ctx context.Context, snapshot string) (dumps []savedDump, err error) {
	meta, err := v.repository.fetchMeta(ctx, snapshot)
	if err != nil {
		return nil, err
	}
	if !meta.has(keyFile) {
		return nil, fmt.Errorf("it lacks %s", v.dirs.meta)
	}
	names, err := namesIn(meta.pathOf("items"))
	for _, name := range names {
		dir, err := readFolder(meta.pathOf("items/" + name))
		if err != nil {
			return nil, err
		}
		dump := savedDump{item: name}
		if dump.manifest, err = readManifest(dir); err != nil {
			return nil, err
		}
		engine, database, _ := strings.Cut(name, "-")
		isOfReleasedModule := !dir.has(detailsFile) && len(dump.dumps) > 0 && (engine == "postgresql" || engine == "mariadb")
		switch {
		case dump.Database != nil:
			dump.roles = dir.pathOf(rolesFile)
			dumps = append(dumps, dump)
		case isOfReleasedModule:
			dump.Database = &savedDatabase{Engine: engine, Name: database}
			dumps = append(dumps, dump)
		case len(dump.dumps) > 0:
			v.out.sayf("The dump of %s is left out, because it has a command of its own to load it.", name)
		}
	}
	return dumps, err
}

// tryDump fetches a dump, and loads it like the server that a restore would choose.
func (v *verifier) tryDump(ctx context.Context, snapshot string, dump savedDump, servers []server) (verified database.Verified, err error) {
	db, counted := dump.Database, dump.Counts[dump.item]
	if len(dump.Faults) > 0 {
		cause, _, _ := strings.Cut(dump.Faults[0], ". ") // without the next step of that day
		return verified, fmt.Errorf("its backup was not whole (%s)", strings.TrimSuffix(cause, "."))
	}
	at := slices.IndexFunc(servers, func(s server) bool { return database.ItemName(s.Engine, s.Port, db.Name) == dump.item })
	if at < 0 {
		at = slices.IndexFunc(servers, func(s server) bool { return s.Engine == db.Engine })
	}
	if at < 0 {
		return verified, obstacle{fmt.Errorf("this host lacks its server. Install %s, or verify on a host that has it", db.Engine)}
	}
	scratch := scratchOf(v.log)
	if err := room.Check(v.log.VerifyDir(), 2*counted.Bytes+emptyServerSize); err != nil { // the dump, and the database
		return verified, err
	}
	load, err := v.fetch(ctx, snapshot, dump)
	if err != nil {
		return verified, err
	}
	v.out.beginf("Verifying the dump of %s", dump.item)
	verified, err = servers[at].Verify(ctx, load, scratch)
	if err == nil && verified.Tables < counted.Tables {
		err = fmt.Errorf("only %d of %d tables came back", verified.Tables, counted.Tables)
	}
	return verified, err
}

// fetch downloads a dump to the scratch directory, and returns the request that loads it.
func (v *verifier) fetch(ctx context.Context, snapshot string, dump savedDump) (database.Load, error) {
	scratch := scratchOf(v.log)
	fetched := func(part string) string { return scratch + "/tree" + v.dirs.stagedDump(dump.item, part) }
	load := database.Load{Name: dump.Database.Name, Dump: fetched("dump"), Roles: dump.roles, Definition: dump.Database.Definition}
	if load.Roles == "" && slices.Contains(dump.dumps, "dump-roles") {
		load.Roles = fetched("dump-roles")
	}
	var include []string
	for _, part := range dump.dumps {
		include = append(include, v.dirs.stagedDump(dump.item, part))
	}
	if err := os.Mkdir(scratch, 0o700); err != nil {
		return load, obstacle{err}
	}
	counted, isCounted := dump.Counts[dump.item]
	v.out.beginf("Fetching the dump of %s", dump.item)
	if err := v.downloader.download(ctx, snapshot, scratch, v.log.VerifyDir(), include, counted.Bytes); room.IsLacking(err) {
		return load, err
	} else if err != nil {
		return load, unreadError{fmt.Errorf("the repository does not give it: %s", causeOf(err))}
	}
	info, err := os.Stat(load.Dump)
	switch {
	case err != nil:
		return load, errors.New("the snapshot lacks its file")
	case isCounted && info.Size() != counted.Bytes:
		return load, fmt.Errorf("it has %d of %d bytes", info.Size(), counted.Bytes)
	}
	return load, nil
}
