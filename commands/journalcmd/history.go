// Package journalcmd implements the commands that inspect and maintain the journal: history, show, state and backups.
package journalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/apply/revisions"
	"golem/commands/command"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/commands/runcmd"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

const historyHint = "golem history lists the revisions there are"

// HistoryCommand defines golem history.
func HistoryCommand() *command.Spec {
	return &command.Spec{
		Name: "history", Usage: "list what was applied, as revisions", Flags: []cli.Flag{command.JSONFlag()},
		CheckArgs: command.NoArgs, ReadOnly: true, OnForgottenSudo: command.Warn, Run: command.ReadsJournal(listRevisions),
	}
}

func listRevisions(env *command.Env, r *state.Reader) error {
	revisions, err := r.Revisions(env.Global.Name)
	if err != nil {
		return err
	}
	snap, err := r.Outline()
	if err != nil {
		return err
	}
	if err := command.CheckLineageExists("list revisions", env.Global.Name, snap); err != nil {
		return err
	}
	withSteps, err := r.LeavesWithSteps()
	if err != nil {
		return err
	}
	rows := plan.Revisions(revisions, snap.Pending)
	for i, rev := range revisions {
		rows[i].ChangedLeaves = changedLeaves(rev, withSteps[rev.Run.ID])
	}
	reboots, err := apply.Reboots(r)
	if err != nil {
		return err
	}
	if env.Global.Name != "" {
		reboots = slices.DeleteFunc(reboots, func(b apply.Reboot) bool { return b.Lineage != env.Global.Name })
	}
	if env.UI.JSON && len(reboots) > 0 {
		return plan.WriteJSON(env.UI.Stdout, map[string]any{"format_version": plan.FormatVersion, "revisions": rows, "reboots": reboots})
	}
	return env.UI.PrintResult("revisions", rows, func(out *plan.Printer) error {
		return errors.Join(plan.RevisionTable(out, rows), printReboots(out, reboots), printNewestRelease(out, r, revisions))
	})
}

// changedLeaves returns the leaves of a revision that had steps, failed or were rolled back.
func changedLeaves(rev *state.Revision, withSteps []string) (names []string) {
	for _, l := range rev.Leaves {
		hadWork := l.Outcome == apply.RolledBack || l.Outcome == apply.Kept || slices.Contains(withSteps, l.Leaf)
		if hadWork && l.Leaf != plan.WaveLeaf {
			names = append(names, l.Leaf)
		}
	}
	return names
}

// printNewestRelease names the revision that golem rollback would undo, if rollback would skip the last revision (a
// repair, for example). It prints only to a terminal, so that piped output stays a plain table.
func printNewestRelease(out *plan.Printer, r *state.Reader, all []*state.Revision) error {
	if len(all) == 0 || out.Columns(0) == 0 {
		return nil
	}
	last := all[len(all)-1]
	if last.Lineage == port.UpgradeLineage || (last.ChangesScroll() && !last.Run.GoesBack()) {
		return nil
	}
	past, err := revisions.ReadPastRuns(r, last.Lineage)
	release := cmp.Or(revisions.ChooseRollback([]*revisions.PastRuns{past}, nil).Release...)
	if err != nil || release == nil || release.Before == 0 {
		return err
	}
	return errors.Join(out.Printf("\n"), out.Say("The newest release is %s@%d. A rollback to %d undoes it.", plan.Printable(last.Lineage), release.Revision, release.Before))
}

func printReboots(out *plan.Printer, all []apply.Reboot) error {
	if len(all) == 0 {
		return nil
	}
	var rows [][]string
	for _, r := range all {
		after := "no changes"
		if r.Revision != 0 {
			after = fmt.Sprintf("%s@%d", plan.Printable(r.Lineage), r.Revision)
		}
		rows = append(rows, []string{r.At, after, plan.Ended(r.Outcome)})
	}
	err := errors.Join(out.Printf("\n"), out.Table([]string{"REBOOT", "AFTER", "OUTCOME"}, rows, ""), out.Printf("\n"))
	for line := range strings.SplitSeq(all[len(all)-1].Text(), "\n") {
		err = errors.Join(err, out.Say("%s", plan.Printable(line)))
	}
	return err
}

type showOptions struct {
	against command.Optional[string]
	log     bool
}

// ShowCommand defines golem show.
func ShowCommand() *command.Spec {
	var opts showOptions
	return &command.Spec{
		Name: "show", Usage: "show a revision, or a saved plan", ArgsUsage: "[REV | NAME@REV | PLANFILE | REV REV]",
		Description: "Shows what a revision did, and how its scroll differs from the one before. Two\nrevisions are compared with each " +
			"other. A sensitive value is never shown, only\nthat it changed.",
		Flags: []cli.Flag{
			command.JSONFlag(), command.BriefFlag(), command.VerboseFlag(),
			command.OptionalFlag(&opts.against, "against", "compare with revision `REV` of the same scroll; 0: empty"),
			command.BoolFlag(&opts.log, "log", "print the output of the revision's commands"),
		},
		ReadOnly: true, OnForgottenSudo: command.Warn, Prepare: opts.checkLogFlag, Run: opts.run, RunRemote: showRemote,
	}
}

// namesPlanFile also counts a file that golem may not read, so that the error names the permission.
func namesPlanFile(args cli.Args) bool {
	return args.Len() < 2 && (plan.IsSaved(args.First()) || isForbiddenFile(args.First()))
}

func isForbiddenFile(name string) bool {
	info, err := os.Stat(name)
	if err != nil { // in a forbidden working directory, a revision's name gives the same error
		return errors.Is(err, fs.ErrPermission) && strings.Contains(name, "/")
	}
	return info.Mode().IsRegular() && unix.Access(name, unix.R_OK) != nil
}

func showRemote(ctx context.Context, env *command.Env) error {
	if !namesPlanFile(env.Args) {
		return remote.Forward(ctx, env)
	}
	f, err := remote.NewFleet(ctx, env, load.New(env), remote.NoScroll)
	if err != nil {
		return err
	}
	return remote.RunSavedPlan(ctx, f, env.Args.First(), f.Forward)
}

// run prints a saved plan, or a revision compared with another.
func (opts *showOptions) run(_ context.Context, env *command.Env) error {
	if namesPlanFile(env.Args) {
		return runcmd.ShowSavedPlan(env)
	}
	id, other, err := opts.revisionArgs(env)
	if err != nil {
		return err
	}
	return env.WithReader(func(r *state.Reader) error {
		rev, err := findRevision(r, env.Global.Name, id)
		if err != nil {
			return err
		}
		if opts.log {
			return showLog(env, r, rev)
		}
		steps, err := r.StepsOf(rev.Run.ID)
		if err != nil {
			return err
		}
		was, err := revisionToCompare(r, rev, other)
		if err != nil {
			return err
		}
		doc := plan.ShowRevision(rev, steps, was)
		return env.UI.PrintResult("revision", doc, doc.Text)
	})
}

// revisionArgs returns the revision to show and the one to compare it with, as the user typed them. Either may be "".
func (opts *showOptions) revisionArgs(env *command.Env) (id, other string, err error) {
	args := env.Args.Slice()
	switch {
	case len(args) > 2:
		return "", "", env.Usagef("it takes one revision, or two to compare, not %d", len(args))
	case len(args) == 2 && opts.against.IsSet:
		return "", "", env.Usagef("use either two revisions or --against, not both")
	case opts.against.IsSet && opts.against.Value == "":
		return "", "", env.Usagef("--against needs a revision to compare with")
	case len(args) == 2:
		return args[1], args[0], nil
	}
	return env.Args.First(), opts.against.Value, nil
}

// revisionToCompare returns the revision to compare rev with: the one named by the last argument ("4" or "web@4"), or
// by default rev's predecessor. It returns nil for revision 0, or if the default revision was pruned.
func revisionToCompare(r *state.Reader, rev *state.Revision, other string) (*state.Revision, error) {
	number := rev.Number - 1
	if other != "" {
		name, text, ok := strings.Cut(other, "@")
		if !ok {
			name, text = rev.Lineage, other
		}
		if name != rev.Lineage {
			return nil, fmt.Errorf("compare with %s: it is not a revision of %s", other, rev.Lineage)
		}
		var err error
		if number, err = strconv.Atoi(text); err != nil || number < 0 {
			return nil, fmt.Errorf("compare with %q: it is not a revision; write a number, or NAME@NUMBER", other)
		}
	}
	if number == 0 {
		return nil, nil
	}
	was, err := r.Revision(rev.Lineage, number)
	if errors.Is(err, state.ErrMissing) {
		if other == "" {
			return nil, nil // the previous revision was pruned
		}
		return nil, phrases.WithHint(fmt.Sprintf("compare with %s: there is no such revision of %s", other, rev.Lineage), historyHint)
	}
	return was, err
}

// findRevision looks up a revision written as "4" or "web@4". An empty id means the newest.
func findRevision(r *state.Reader, lineage, id string) (*state.Revision, error) {
	if name, number, ok := strings.Cut(id, "@"); ok {
		lineage, id = name, number
	}
	all, err := r.Revisions(lineage)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		snap, err := r.Outline()
		if err == nil {
			err = command.CheckLineageExists("show", lineage, snap)
		}
		return nil, cmp.Or(err, errors.New("show: there is no revision yet"))
	}
	newest := all[len(all)-1]
	if id == "" {
		return r.Revision(newest.Lineage, newest.Number)
	}
	number, err := strconv.Atoi(id)
	if err != nil {
		return nil, phrases.WithHint(fmt.Sprintf("show: %q is neither a revision nor a plan file", id), "write a number, or NAME@NUMBER; "+historyHint)
	}
	if lineage == "" {
		name, err := defaultScroll(r, newest.Lineage, number)
		if err != nil {
			return nil, err
		}
		return findRevision(r, name, id)
	}
	if slices.ContainsFunc(all, func(rev *state.Revision) bool { return rev.Number == number }) {
		return r.Revision(newest.Lineage, number)
	}
	if number > 0 && number < newest.Number {
		return nil, phrases.WithHint(fmt.Sprintf("show: revision %d was pruned", number), historyHint)
	}
	return nil, phrases.WithHint(
		fmt.Sprintf("show: there is no revision %d", number),
		fmt.Sprintf("the newest is %s@%d; %s", newest.Lineage, newest.Number, historyHint),
	)
}

// defaultScroll returns the scroll whose revision a bare number means. newest is the lineage of the host's newest revision.
func defaultScroll(r *state.Reader, newest string, number int) (string, error) {
	snap, err := r.Outline()
	if err != nil {
		return "", err
	}
	candidates, err := revisions.ReadCandidates(r, snap)
	if snap.Revision(port.UpgradeLineage) > 0 {
		candidates = append(candidates, revisions.Candidate{Name: port.UpgradeLineage})
	}
	switch {
	case err != nil || len(candidates) == 0:
		return newest, err
	case len(candidates) == 1:
		return candidates[0].Name, nil
	}
	return "", phrases.WithHint("show: there are several scrolls here: "+candidates.String(), fmt.Sprintf("name one, like %s@%d", candidates[0].Name, number))
}
