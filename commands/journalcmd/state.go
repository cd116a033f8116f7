package journalcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/apply/admin"
	"golem/commands/command"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/scrolls"
	"golem/state"
)

type stateOptions struct {
	found       bool // state forget --found
	force       bool // state rebind --force
	autoApprove bool // state key import --auto-approve
}

// StateCommand defines golem state and its subcommands. None of them changes anything that a scroll manages.
func StateCommand() *command.Spec {
	var opts stateOptions
	oneKey := command.ExactArgs(1, "it needs one key; golem state list shows them")
	return &command.Spec{
		Name: "state", Usage: "look into the journal, and arrange it",
		Subcommands: append([]*command.Spec{
			{
				Name: "list", Usage: "list the keys that golem manages", Flags: []cli.Flag{command.JSONFlag()},
				CheckArgs: command.NoArgs, ReadOnly: true, Run: command.ReadsJournal(listKeys),
			},
			{
				Name: "show", Usage: "show what the journal holds of a key", ArgsUsage: "KEY", Flags: []cli.Flag{command.JSONFlag()},
				CheckArgs: oneKey, ReadOnly: true, Run: command.ReadsJournal(showKey),
			},
			{
				Name: "forget", Usage: "drop a key from the journal and leave the host as it is", ArgsUsage: "KEY",
				CheckArgs: oneKey, Run: opts.forgetKey,
				Description: "What an earlier run could not undo of it is given up, too. A package or\n" +
					"directory that golem brought along is forgotten by its name.",
				Flags: []cli.Flag{command.BoolFlag(&opts.found, "found", "forget only what was there before it")},
			},
			{
				Name: "check", Usage: "verify the journal", Flags: []cli.Flag{command.JSONFlag()},
				CheckArgs: command.NoArgs, ReadOnly: true, Run: command.ReadsJournal(checkJournal),
			},
		}, opts.maintenanceCommands()...),
		OnForgottenSudo: command.Warn,
	}
}

func (opts *stateOptions) maintenanceCommands() []*command.Spec {
	return []*command.Spec{
		{
			Name: "rename", Usage: "give a scroll another name", ArgsUsage: "OLD NEW",
			CheckArgs: command.ExactArgs(2, "it needs the scroll's name and the new one"), Run: renameScroll,
			Description: "Then write name = \"NEW\" in the scroll. The host stays as it is.",
		},
		{
			Name: "move", Usage: "move a key to another scroll", ArgsUsage: "KEY NAME",
			CheckArgs: command.ExactArgs(2, "it needs a key and the name of a scroll"), Run: moveKey,
			Description: "Then take the glyph to the other scroll. The host stays as it is.",
		},
		{
			Name: "rebind", Usage: "make a copied journal belong to this host", CheckArgs: command.NoArgs, Run: opts.rebindJournal,
			Flags:       []cli.Flag{command.BoolFlag(&opts.force, "force", "rebind although much differs on this host")},
			Description: "For a copied disk: what the journal says must be true of this host, too. A new\nmachine needs only the key for secrets: golem state key import.",
		},
		{
			Name: "export", Usage: "print the journal as JSON, without secrets",
			CheckArgs: command.NoArgs, ReadOnly: true, Run: command.ReadsJournal(exportJournal),
			Description: "docs/export.schema.json describes it.",
		},
		{
			Name: "backup", Usage: "copy the whole journal to a file, also while golem runs", ArgsUsage: "FILE",
			CheckArgs: command.ExactArgs(1, "it needs the file to write"),
			Prepare:   prepareBackup, Run: backUpJournal, Flags: []cli.Flag{command.JSONFlag()},
			Description: "For the host's data, see golem restic; for replaced files, golem backups.\n" +
				"The file holds the old contents of files, secrets among them: keep it as safe as\nthe journal. An earlier copy there is replaced. - is standard output.",
		},
		{
			Name: "restore", Usage: "bring back a journal that is lost, from a backup", ArgsUsage: "FILE",
			CheckArgs: command.ExactArgs(1, "it needs a file that golem state backup wrote"),
			Prepare:   prepareRestore, Run: restoreJournal,
			Description: "The host stays as it is. What golem did after the backup was made is not in it.\n- is standard input.",
		},
		opts.keyCommand(),
		pruneCommand(),
	}
}

func listKeys(env *command.Env, r *state.Reader) error {
	snap, err := r.Snapshot()
	if err == nil {
		err = command.CheckLineageExists("list keys", env.Global.Name, snap)
	}
	if err != nil {
		return err
	}
	rows := plan.Keys(snap, env.Global.Name)
	return env.UI.PrintResult("keys", rows, func(out *plan.Printer) error { return plan.KeyTable(out, rows) })
}

func showKey(env *command.Env, r *state.Reader) error {
	snap, err := r.Snapshot()
	if err != nil {
		return err
	}
	key := resolveKey(env.Args.First(), snap)
	if _, ok := snap.InForce(key); !ok {
		return unknownKeyError("show", key, snap)
	}
	doc, err := plan.ShowKey(snap, key)
	if err != nil {
		return err
	}
	return env.UI.PrintResult("key", doc, doc.Text)
}

func (opts *stateOptions) forgetKey(ctx context.Context, env *command.Env) error {
	var key scrolls.Key
	found := opts.found
	journal, err := checkAndOpenJournal(ctx, env, func(snap *state.Snapshot) error {
		key = resolveKey(env.Args.First(), snap)
		if _, ok := snap.InForce(key); !ok && (found || !admin.CanForget(snap, key)) {
			return unknownKeyError("forget", key, snap)
		}
		return nil
	})
	if err != nil {
		return err
	}
	rev, err := admin.Forget(ctx, apply.Options{Journal: journal, Host: env.Host, Lineage: env.Global.Name, Run: env.NewRun("state forget", nil)}, key, found)
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	subject := string(key)
	if found {
		subject = "what was there before " + subject
	}
	return env.UI.PrintSentence(fmt.Sprintf("Forgotten: %s. The host is as it was; revision %d of %s says so.", subject, rev.Number, rev.Lineage))
}

func moveKey(ctx context.Context, env *command.Env) error {
	var key scrolls.Key
	to := env.Args.Get(1)
	journal, err := checkAndOpenJournal(ctx, env, func(snap *state.Snapshot) error {
		key = resolveKey(env.Args.Get(0), snap)
		if _, ok := snap.InForce(key); !ok {
			return unknownKeyError("move", key, snap)
		}
		return admin.CheckMove(snap, key, to)
	})
	if err != nil {
		return err
	}
	moved, err := admin.Move(apply.Options{Journal: journal, Host: env.Host, Run: env.NewRun("state move", nil)}, key, to)
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	fresh := ""
	if moved.To.Number == 1 {
		fresh = ", a new scroll"
	}
	return env.UI.Printer().Say("Moved: %s is of %s%s. The host is as it was; %s@%d and %s@%d say so.", plan.Printable(string(key)), to, fresh,
		plan.Printable(moved.From.Lineage), moved.From.Number, to, moved.To.Number)
}

func renameScroll(ctx context.Context, env *command.Env) error {
	old, name := env.Args.Get(0), env.Args.Get(1)
	journal, err := checkAndOpenJournal(ctx, env, func(snap *state.Snapshot) error {
		if err := command.CheckLineageExists(fmt.Sprintf("rename %q to %q", old, name), old, snap); err != nil {
			return err
		}
		if checkpoint.StoreOn(env.Host).HasPending() {
			return phrases.WithHint(fmt.Sprintf("rename %q: an interrupted run has left a checkpoint unfinished", old), "run golem recover first")
		}
		return admin.CheckRename(snap, old, name)
	})
	if err != nil {
		return err
	}
	if err = admin.Rename(journal, old, name); err == nil {
		err = checkpoint.StoreOn(env.Host).Rename(old, name)
	}
	if err := errors.Join(err, journal.Close()); err != nil {
		return err
	}
	return env.UI.Printer().Say("Renamed: %s is %s from now on. Write name = %q in its scroll.", plan.Printable(old), name, name)
}

func checkJournal(env *command.Env, r *state.Reader) error {
	if !r.Exists() {
		return fmt.Errorf("check journal %s: there is none", env.JournalPath)
	}
	findings, err := r.Check()
	if err != nil {
		return err
	}
	rows := plan.Findings(findings)
	err = env.UI.PrintResult("findings", rows, func(out *plan.Printer) error { return plan.FindingTable(out, env.JournalPath, rows) })
	if err == nil && slices.ContainsFunc(findings, func(f state.Finding) bool { return f.Level == state.Damage }) {
		return command.ExitFailure
	}
	return err
}

func exportJournal(env *command.Env, r *state.Reader) error {
	if !r.Exists() {
		return noJournalError("export the journal", env.JournalPath)
	}
	e, err := plan.MakeExport(r)
	if err != nil {
		return err
	}
	return plan.WriteJSON(env.UI.Stdout, e)
}

// checkAndOpenJournal calls check on a read-only snapshot, and opens the journal for writing if that succeeds. A
// mistyped command thus neither creates nor locks a journal.
func checkAndOpenJournal(ctx context.Context, env *command.Env, check func(*state.Snapshot) error) (*state.Journal, error) {
	snap, err := env.Snapshot()
	if err == nil {
		err = check(snap)
	}
	if err != nil {
		return nil, err
	}
	return env.OpenJournal(ctx)
}

// resolveKey returns the managed key that the user typed, with or without escapes. If there is no unique match, it
// returns text unchanged.
func resolveKey(text string, snap *state.Snapshot) scrolls.Key {
	matches := slices.DeleteFunc(slices.Clone(snap.Applied), func(a state.Applied) bool { return a.Key.Typed() != text })
	matches = slices.CompactFunc(matches, func(a, b state.Applied) bool { return a.Key == b.Key }) // scrolls may share a key
	if _, isExact := snap.InForce(scrolls.Key(text)); isExact || len(matches) != 1 {
		return scrolls.Key(text)
	}
	return matches[0].Key
}

func unknownKeyError(verb string, key scrolls.Key, snap *state.Snapshot) error {
	var keys []string
	for _, a := range snap.Applied {
		keys = append(keys, string(a.Key))
	}
	return phrases.WithHint(fmt.Sprintf("%s %s: golem manages no such key", verb, key),
		command.DidYouMean(string(key), keys, "golem state list shows the keys that golem manages"))
}

func noJournalError(verb, path string) error {
	return fmt.Errorf("%s: there is no journal at %s", verb, path)
}
