package journalcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"golem/apply/admin"
	"golem/commands/command"
	"golem/commands/modules"
	"golem/commands/runcmd"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/data/history"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

type pruneOptions struct {
	keep    command.Optional[string]
	secrets bool
}

func pruneCommand() *command.Spec {
	var opts pruneOptions
	return &command.Spec{
		Name: "prune", Usage: "drop old history that nothing needs any more", CheckArgs: command.NoArgs, Run: opts.run,
		Flags: []cli.Flag{
			command.OptionalFlag(&opts.keep, "keep", "keep what is younger than `TIME`, like 720h or 30d"),
			command.BoolFlag(&opts.secrets, "secrets", "drop old secrets, and the rollbacks that need them"),
			command.JSONFlag(),
		},
		Description: "Never drops what an undo needs: what golem manages, and its originals.\n" +
			"Without --secrets, it also keeps the revisions that checkpoints need.\n" +
			"--secrets also deletes the old releases of app and python-app.",
	}
}

func (opts *pruneOptions) run(ctx context.Context, env *command.Env) error {
	before := time.Unix(0, 0)
	if opts.keep.IsSet {
		keep, ok := scrolls.ParseAge(opts.keep.Value)
		if !ok {
			return env.Usagef("--keep %q is no time, like 90d or 720h", opts.keep.Value)
		}
		before = command.Now().Add(-keep)
	} else if !opts.secrets {
		return env.Usagef("--keep says how much history to keep, like 90d")
	}
	journal, err := checkAndOpenJournal(ctx, env, func(snap *state.Snapshot) error {
		if snap.Journal == "" {
			return noJournalError("prune the journal", env.JournalPath)
		}
		return nil
	})
	if err != nil {
		return err
	}
	var result pruneResult
	if opts.secrets {
		result, err = pruneSecrets(env, journal, before)
	} else {
		result, err = pruneHistory(env, journal, before)
	}
	if err == nil && opts.keep.IsSet { // MarkPruned also turns on automatic pruning by golem.hcl's retention block
		err = runcmd.MarkPruned(journal, command.Now())
	}
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	return env.UI.PrintResult("pruned", result, result.print)
}

type pruneResult struct {
	*admin.Pruned
	Secrets *secretsResult `json:"secrets,omitempty"`

	forCheckpoints []string // the revisions from which old history stays for checkpoints, like "web@3"
}

func pruneHistory(env *command.Env, journal *state.Journal, before time.Time) (result pruneResult, err error) {
	oldest, err := history.KeepRevisions(journal, checkpoint.StoreOn(env.Host))
	if err != nil {
		return result, err
	}
	if result.Pruned, err = admin.Prune(journal, before, 1); err != nil {
		return result, err
	}
	for _, scroll := range slices.Sorted(maps.Keys(oldest)) {
		next, err := journal.Revision(scroll, oldest[scroll]+1)
		if err != nil && !errors.Is(err, state.ErrMissing) {
			return result, err
		}
		if next != nil && next.At.Before(before) {
			result.forCheckpoints = append(result.forCheckpoints, fmt.Sprint(scroll, "@", oldest[scroll]))
		}
	}
	return result, nil
}

// A secretsResult describes the effects of --secrets, and the places that may still hold an old value.
type secretsResult struct {
	EndedRollbacks  []admin.EndedRollbacks `json:"ended_rollbacks"`
	DeletedReleases []string               `json:"deleted_releases"`
	MayRemainIn     []string               `json:"may_remain_in"`
}

func pruneSecrets(env *command.Env, journal *state.Journal, before time.Time) (pruneResult, error) {
	pruned, ended, err := admin.PruneSecrets(journal, before)
	if err != nil {
		return pruneResult{}, err
	}
	snap, err := journal.Snapshot()
	if err != nil {
		return pruneResult{}, err
	}
	deleted, busy, err1 := modules.DeleteOldReleases(env.Host.Root, snap.Applied)
	backups, err2 := journal.KeptList()
	checkpoints, err3 := checkpoint.StoreOn(env.Host).List()
	places := placesThatStay(env.JournalPath, len(backups), pruned.Owed, busy, modules.ReusedBuilds(snap.Applied))
	if n := len(checkpoints); n > 0 {
		places = slices.Insert(places, 1, plan.Count(n, "checkpoint", "checkpoints")+" of applications' data: see golem backups list, and golem backups delete")
	}
	return pruneResult{Pruned: pruned, Secrets: &secretsResult{ended, append([]string{}, deleted...), places}}, errors.Join(err1, err2, err3)
}

// placesThatStay lists the places that may hold an old secret after a prune, each with the way to clear it.
func placesThatStay(journal string, backups, pendingUndos int, busyReleases, reusedBuilds []string) []string {
	places := []string{"originals: files as they were before golem, which an undo restores"}
	if backups > 0 {
		places = append(places, plan.Count(backups, "backup", "backups")+" in the journal: see golem backups list, and golem backups delete")
	}
	if pendingUndos > 0 {
		places = append(places, plan.Count(pendingUndos, "pending undo", "pending undos")+": run golem recover, and then this command again")
	}
	for _, release := range busyReleases {
		places = append(places, host.Quoted(release)+": end the program that runs there, and run this command again")
	}
	for _, release := range reusedBuilds {
		places = append(places, host.Quoted(release)+", if its build saved a value of env: release a new commit, and run this command again")
	}
	for _, file := range state.EarlierCopies(journal) {
		places = append(places, host.Quoted(file)+", an earlier state of the journal: delete it")
	}
	return append(places, "backups of this host, copies from golem state backup, and programs' own logs")
}

func (r pruneResult) print(out *plan.Printer) error {
	if len(r.forCheckpoints) > 0 {
		return out.Say("%s The history since %s stays, because checkpoints need it: see golem backups list.", r.Sentence(), plan.Printable(phrases.AndList(r.forCheckpoints)))
	}
	if r.Secrets == nil {
		return out.Say("%s", r.Sentence())
	}
	lines := []string{"The journal's history has no old sensitive value now. To drop a secret that was never marked as sensitive, add --keep 0s."}
	if r.Revisions > 0 {
		lines[0] = r.Sentence()
	}
	for _, ended := range r.Secrets.EndedRollbacks {
		revisions := fmt.Sprintf("revisions %d to %d", ended.First, ended.Last)
		if ended.First == ended.Last {
			revisions = fmt.Sprint("revision ", ended.First)
		}
		lines = append(lines, fmt.Sprintf("A rollback of %s no longer reaches %s.", ended.Name, revisions))
	}
	if n := len(r.Secrets.DeletedReleases); n > 0 {
		lines = append(lines, fmt.Sprintf("golem deleted %s. A rollback builds its release again.", plan.Count(n, "old release", "old releases")))
	}
	var err error
	for _, line := range lines {
		err = errors.Join(err, out.Say("%s", plan.Printable(line)))
	}
	err = errors.Join(err, out.Printf("\n%s an old secret may still be in:\n", out.Warn("Warning:")))
	for _, place := range r.Secrets.MayRemainIn {
		err = errors.Join(err, out.Say("  - %s", plan.Printable(place)))
	}
	return err
}
