package journalcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/term"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/runcmd"
	"golem/commands/secrets"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

// prepareBackup handles a backup to stdout ("-"): it rejects --json and a terminal, and limits --on to one host.
func prepareBackup(env *command.Env) error {
	switch {
	case env.Args.First() != "-":
		return nil
	case env.UI.JSON:
		return env.Usagef("--json does not go with -: the backup itself goes to standard output")
	case term.IsTerminal(int(env.UI.Stdout.Fd())):
		return env.Usagef("- writes the backup to standard output, and that is a terminal; redirect it, or name a file")
	}
	env.Spec.ReadOnly, env.Spec.SingleHost = true, true
	return nil
}

// prepareRestore handles the file name "-": it rejects a terminal on stdin, and makes --on forward stdin to one host.
func prepareRestore(env *command.Env) error {
	if env.Args.First() != "-" {
		return nil
	}
	if term.IsTerminal(int(env.UI.Stdin.Fd())) {
		return env.Usagef("- reads the backup from standard input, and that is a terminal; redirect it, or name a file")
	}
	env.Spec.ReadsStdin, env.Spec.SingleHost = true, true
	return nil
}

// backUpJournal copies the journal. It is safe while another golem is writing.
func backUpJournal(_ context.Context, env *command.Env) error {
	r, err := env.OpenForeignReader()
	if err != nil {
		return err
	}
	if !r.Exists() {
		return errors.Join(noJournalError("back up the journal", env.JournalPath), r.Close())
	}
	if env.Args.First() == "-" {
		return errors.Join(r.CopyTo(env.UI.Stdout), r.Close())
	}
	result, err := r.Copy(env.Args.First())
	if err = errors.Join(err, r.Close()); err != nil {
		return err
	}
	return env.UI.PrintResult("backup", result, func(out *plan.Printer) error {
		return out.Say("Copied: the whole journal is in %s (%s). It holds secrets of this host.", plan.Printable(result.File), phrases.BytesText(result.Bytes))
	})
}

func restoreFromFile(env *command.Env, file string, o state.Options) error {
	if file != "-" {
		return state.Restore(env.JournalPath, file, o)
	}
	return state.RestoreFrom(env.JournalPath, "standard input", env.UI.Stdin, o)
}

func restoreJournal(ctx context.Context, env *command.Env) error {
	o := env.JournalOptions()
	o.Interrupt = ctx.Done()
	oldLog := state.OldLog(env.JournalPath)
	if err := restoreFromFile(env, env.Args.First(), o); err != nil {
		return err
	}
	unknown, machine, err := closeUnfinishedRun(env, o)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Restored: the journal is at %s. golem plan shows what has changed on the host since.", env.JournalPath)
	if oldLog != "" {
		text += fmt.Sprintf(" The earlier journal had left its log, which is now %s.", oldLog)
	}
	if len(unknown) > 0 {
		text += fmt.Sprintf(" The backup was made during a run; whether these were changed is unknown: %s.", strings.Join(unknown, ", "))
	}
	if machine != o.Machine {
		text += " It was made on another machine. If this is a copy of that disk, run golem state rebind. If not, " + newMachineAdvice(env) + "."
	}
	return env.UI.PrintSentence(text)
}

// closeUnfinishedRun ends the run, if any, that was in progress when the backup was made. It returns the keys whose
// state is unknown, and the machine that the backup belongs to.
func closeUnfinishedRun(env *command.Env, o state.Options) (unknown []string, machine string, err error) {
	if o.Machine, o.Root, _, err = readOwner(env); err != nil {
		return nil, "", err
	}
	journal, err := state.Open(env.JournalPath, o)
	if err != nil {
		return nil, "", err
	}
	unknown, err = apply.Restored(journal)
	return unknown, o.Machine, errors.Join(err, journal.Close())
}

// readOwner returns the machine id and the root that the journal belongs to, and whether the journal exists.
func readOwner(env *command.Env) (machine, root string, exists bool, err error) {
	r, err := env.OpenForeignReader()
	if err != nil {
		return "", "", false, err
	}
	machine, machineErr := state.MachineRow.Text(r)
	root, rootErr := state.RootRow.Text(r)
	return machine, root, r.Exists(), errors.Join(machineErr, rootErr, r.Close())
}

// rebindJournal makes a journal that was copied from another host or root belong to this one.
func (opts *stateOptions) rebindJournal(ctx context.Context, env *command.Env) error {
	o := env.JournalOptions()
	machine, root, exists, err := readOwner(env)
	if err != nil {
		return err
	}
	if !exists {
		return noJournalError("rebind the journal", env.JournalPath)
	}
	if machine == o.Machine && root == o.Root {
		return env.UI.Printer().Printf("Nothing to do: the journal belongs here already.\n")
	}
	if !opts.force {
		if err := checkHostIsCopy(ctx, env); err != nil {
			return err
		}
	}
	o.Rebind, o.Interrupt = true, ctx.Done()
	journal, err := state.Open(env.JournalPath, o)
	if err != nil {
		return err
	}
	if env.Host.Systemd() { // this command names the shared secrets, so the next run need not
		err = secrets.ForgetBuild(journal)
	}
	if err = errors.Join(err, journal.Close()); err != nil {
		return err
	}
	out := env.UI.Printer()
	if err := out.Say("Rebound: the journal belongs to %s from now on; it was %s.", describeOwner(o.Machine, o.Root), describeOwner(machine, root)); err != nil {
		return err
	}
	if !env.Host.Booted { // the commands would renew this machine's keys, and not the tree's
		return nil
	}
	shared, err := secrets.FindShared(env)
	if err != nil {
		return err
	}
	return out.Printf("%s", shared)
}

// checkHostIsCopy fails if a third or more of the journal's glyphs differ on this host. On another machine, the
// journal would skip commands that never ran there, and an undo would restore the old machine's originals.
func checkHostIsCopy(ctx context.Context, env *command.Env) error {
	r, err := env.OpenForeignReader()
	if err != nil {
		return err
	}
	defer r.Close()
	snap, err := r.Snapshot()
	if err != nil {
		return err
	}
	hint := "on a new machine, " + newMachineAdvice(env) + ". If this is a copy of the disk, add --force"
	var differing, all int
	for name := range snap.Lineages {
		if name == port.UpgradeLineage || snap.Revision(name) == 0 {
			continue
		}
		p, err := runcmd.PlanRepair(ctx, env, name, r, snap)
		if err != nil {
			return errors.Join(err, phrases.WithHint("rebind the journal: golem cannot compare this host with the scroll "+name, hint))
		}
		drift := plan.CompareDrift(p, nil)
		differing, all = differing+len(drift.Moved), all+len(drift.Moved)+drift.Still
	}
	if differing == 0 || 3*differing < all {
		return nil
	}
	return phrases.WithHint(fmt.Sprintf("rebind the journal: this host differs in %d of %s, so an undo could damage it",
		differing, plan.Count(all, "managed glyph", "managed glyphs")), hint)
}

func newMachineAdvice(env *command.Env) string {
	return "move " + env.JournalPath + " away, and take only the key for secrets: golem state key import FILE"
}

func describeOwner(machine, root string) string {
	if machine == "" { // an image that has never booted
		return fmt.Sprintf("no machine, root %s", plan.Printable(root))
	}
	return fmt.Sprintf("machine %s, root %s", plan.Printable(machine), plan.Printable(root))
}
