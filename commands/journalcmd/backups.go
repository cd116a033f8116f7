package journalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply/admin"
	"golem/commands/command"
	"golem/commands/display"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/backup"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

const backupsHint = "golem backups list shows them"

type backupsOptions struct {
	diff bool   // backups show --diff
	to   string // backups restore --to
	all  bool   // backups delete --all
}

// BackupsCommand defines golem backups under the given name: "backups", or the old name "kept", which --help hides.
func BackupsCommand(name string) *command.Spec {
	var opts backupsOptions
	return &command.Spec{
		Name: name, Hidden: name == "kept", Usage: "list and restore backups of what golem replaced or deleted",
		Description: "For the host's data, see golem restic; for the journal, golem state backup.",
		Subcommands: []*command.Spec{
			{
				Name: "list", Usage: "list the backups and the checkpoints", Flags: []cli.Flag{command.JSONFlag()},
				CheckArgs: command.NoArgs, ReadOnly: true, Run: command.ReadsJournal(listBackups),
			},
			{
				Name: "show", Usage: "print the content of a backup", ArgsUsage: "ID",
				ReadOnly: true, Run: command.ReadsJournal(opts.showBackup),
				Description: "--diff shows no line of a backup that is or was sensitive. Without --diff, golem\n" +
					"prints its content: whoever may read the journal may read it.",
				Flags: []cli.Flag{command.JSONFlag(), command.BoolFlag(&opts.diff, "diff", "compare it with what is at its path now")},
			},
			{
				Name: "restore", Usage: "write a backup to the host", ArgsUsage: "ID", Run: opts.restoreBackup,
				Description: "The dump of a purged database is loaded into its server, unless --to asks for\nthe file.",
				Flags:       []cli.Flag{&cli.StringFlag{Name: "to", Usage: "write to `PATH`, not to where it was", Destination: &opts.to}},
			},
			{
				Name: "delete", Usage: "delete backups for good, with the secrets in them", ArgsUsage: "ID…", Run: opts.runDelete,
				Description: "The journal keeps what an undo or a rollback needs. A checkpoint is deleted only\nby its ID, like c7.",
				Flags:       []cli.Flag{command.JSONFlag(), command.BoolFlag(&opts.all, "all", "delete every backup, but no checkpoint")},
			},
		},
		OnForgottenSudo: command.Warn,
	}
}

func listBackups(env *command.Env, r *state.Reader) error {
	backups, err := r.KeptList()
	if err != nil {
		return err
	}
	checkpoints, err := checkpointRows(env, r)
	if err != nil {
		return err
	}
	rows, out := plan.KeptRows(backups), env.UI.Printer()
	switch {
	case len(checkpoints) == 0:
		return env.UI.PrintResult("kept", rows, func(out *plan.Printer) error { return plan.KeptTable(out, rows) })
	case env.UI.JSON:
		return plan.WriteJSON(env.UI.Stdout, map[string]any{"format_version": plan.FormatVersion, "kept": rows, "checkpoints": checkpoints})
	case len(rows) > 0:
		err = errors.Join(plan.KeptTable(out, rows), out.Printf("\n"))
	}
	return errors.Join(err, printCheckpoints(out, checkpoints))
}

func backupFromArgs(env *command.Env, r *state.Reader) (*state.Kept, error) {
	if env.Args.Len() != 1 {
		return nil, env.Usagef("it needs one ID; golem backups list shows them")
	}
	if checkpoint.IsID(env.Args.First()) {
		return nil, refuseCheckpoint(env, env.Args.First())
	}
	return findBackup(r, env.Args.First())
}

func findBackup(r *state.Reader, text string) (*state.Kept, error) {
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return nil, phrases.WithHint(fmt.Sprintf("find backup %q: it is not a number", text), backupsHint)
	}
	k, err := r.KeptByID(id)
	if errors.Is(err, state.ErrMissing) {
		return nil, phrases.WithHint(fmt.Sprintf("find backup %d: there is none", id), backupsHint)
	}
	return k, err
}

type deleteResult struct {
	*state.Pruned
	InHistory   int `json:"in_history"` // deleted backups whose content the history keeps for a rollback
	Checkpoints int `json:"checkpoints,omitempty"`
}

func (opts *backupsOptions) runDelete(ctx context.Context, env *command.Env) error {
	if env.Args.Present() == opts.all {
		return env.Usagef("it needs IDs, or --all; golem backups list shows them")
	}
	var backups []*state.Kept
	var checkpoints []*checkpoint.Checkpoint
	err := env.WithReader(func(r *state.Reader) (err error) {
		if opts.all {
			backups, err = r.KeptList()
		}
		for _, text := range env.Args.Slice() {
			if checkpoint.IsID(text) {
				c, findErr := findCheckpoint(env, text)
				if !slices.ContainsFunc(checkpoints, func(other *checkpoint.Checkpoint) bool { return other != nil && other.ID == text }) {
					checkpoints, err = append(checkpoints, c), errors.Join(err, findErr)
				}
				continue
			}
			k, findErr := findBackup(r, text)
			backups, err = append(backups, k), errors.Join(err, findErr)
		}
		return err
	})
	if err != nil {
		return err
	}
	result := deleteResult{Pruned: &state.Pruned{}}
	if len(backups) > 0 {
		if result, err = deleteBackups(ctx, env, backups); err != nil {
			return err
		}
	}
	deleted := plan.Count(result.Backups, "backup", "backups")
	if result.Checkpoints = len(checkpoints); len(checkpoints) > 0 {
		if err := deleteCheckpoints(ctx, env, checkpoints); err != nil {
			return err
		}
		deleted = strings.TrimPrefix(deleted+" and "+plan.Count(len(checkpoints), "checkpoint", "checkpoints"), "0 backups and ")
	}
	text := "Deleted " + deleted + "."
	if result.InHistory > 0 {
		text += fmt.Sprintf(" The history still has the content of %d, for a rollback. golem state prune --secrets --keep 0s drops that, and ends all rollbacks.", result.InHistory)
	}
	return env.UI.PrintResult("deleted", result, display.SentencePrinter(text))
}

func deleteBackups(ctx context.Context, env *command.Env, backups []*state.Kept) (result deleteResult, err error) {
	journal, err := env.OpenJournal(ctx)
	if err != nil {
		return result, err
	}
	var ids []int64
	for _, k := range backups {
		ids = append(ids, k.ID)
	}
	dropped, err := admin.DeleteBackups(journal, ids)
	if err != nil {
		return result, errors.Join(err, journal.Close())
	}
	result.Pruned = dropped.Pruned
	for _, k := range backups {
		if k.Blob == "" {
			continue
		}
		if body, _, err := journal.OpenBlob(k.Blob); err == nil {
			result.InHistory++
			_ = body.Close()
		}
	}
	return result, journal.Close()
}

func (opts *backupsOptions) showBackup(env *command.Env, r *state.Reader) error {
	k, err := backupFromArgs(env, r)
	if err != nil {
		return err
	}
	rows := plan.KeptRows([]*state.Kept{k})
	if opts.diff {
		return diffBackup(env, r, k, rows[0])
	}
	if env.UI.JSON || k.Blob == "" {
		return env.UI.PrintResult("kept", rows[0], func(out *plan.Printer) error { return plan.KeptTable(out, rows) })
	}
	src, _, err := r.OpenBlob(k.Blob)
	if err != nil {
		return err
	}
	_, err = io.Copy(env.UI.Stdout, src)
	return errors.Join(err, src.Close())
}

// diffBackup prints the difference between a backup and the current content of its path.
func diffBackup(env *command.Env, r *state.Reader, k *state.Kept, row plan.KeptRow) error {
	snap, err := r.Snapshot()
	if err != nil {
		return err
	}
	now, err := port.KeptDiff(env.Host, r, k, snap.Applied)
	if err != nil {
		return err
	}
	row.Sensitive = now.Secret
	doc := struct {
		plan.KeptRow
		Now  string `json:"now"`
		Diff string `json:"diff"`
	}{row, now.Says, now.Diff}
	return env.UI.PrintResult("kept", doc, func(out *plan.Printer) error {
		diff := now.Diff
		if now.Secret {
			diff = fmt.Sprintf("It is sensitive, so no line is shown. golem backups show %d prints the backup.\n", k.ID)
		}
		return out.Printf("%s, backup %d compared with now: %s\n%s", plan.Printable(host.Quoted(k.Path)), k.ID, now.Says, diff)
	})
}

// restoreBackup writes a backup to the host. A database dump is loaded into its server, unless --to asks for the file.
func (opts *backupsOptions) restoreBackup(ctx context.Context, env *command.Env) error {
	r, err := env.OpenReader()
	if err != nil {
		return err
	}
	defer r.Close()
	k, err := backupFromArgs(env, r)
	if err != nil {
		return err
	}
	if opts.to == "" {
		switch name, err := backup.RestoreDatabase(ctx, env.Host, r, k); {
		case err != nil:
			return err
		case name != "":
			return env.UI.Printer().Printf("Restored backup %d as the database %s.\n", k.ID, plan.Printable(host.Quoted(name)))
		}
	}
	to := cmp.Or(opts.to, k.Path)
	if !filepath.IsAbs(to) && env.Host.Booted {
		if to, err = scrolls.Abs(to); err != nil {
			return fmt.Errorf("restore backup %d: %w", k.ID, err)
		}
	}
	to = filepath.Clean("/" + to)
	if err := port.RestoreKept(env.Host, r, k, to); err != nil {
		return err
	}
	return env.UI.Printer().Printf("Restored backup %d to %s.\n", k.ID, plan.Printable(host.Quoted(to)))
}
