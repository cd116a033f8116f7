package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/state"
)

func (a *app) historyCommand() *cli.Command {
	return &cli.Command{
		Name: "history", Usage: "list what was applied, as revisions", Flags: []cli.Flag{jsonFlag()},
		Action: withoutArgs(a.reading((*session).history)),
	}
}

func (s *session) history(r *state.Reader) error {
	revisions, err := r.Revisions(s.String("name"))
	if err != nil {
		return err
	}
	snap, err := r.Outline()
	if err != nil {
		return err
	}
	if err := knownLineage("list revisions", s.String("name"), snap); err != nil {
		return err
	}
	rows := plan.Revisions(revisions, snap.Pending)
	reboots, err := apply.Reboots(r)
	if err != nil {
		return err
	}
	if s.IsSet("name") {
		reboots = slices.DeleteFunc(reboots, func(b apply.Reboot) bool { return b.Lineage != s.String("name") })
	}
	if s.Bool("json") && len(reboots) > 0 {
		return plan.WriteJSON(s.out, map[string]any{"format_version": plan.FormatVersion, "revisions": rows, "reboots": reboots})
	}
	return s.tell(s.Bool("json"), "revisions", rows, func(out *plan.Printer) error {
		return errors.Join(plan.RevisionTable(out, rows), showReboots(out, reboots))
	})
}

func (a *app) showCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show a revision, or a saved plan", ArgsUsage: "[REV | NAME@REV | PLANFILE | REV REV]",
		Description: "Shows what a revision did, and how its scroll differs from the one before. Two\nrevisions are compared with each " +
			"other. A sensitive value is never shown, only\nthat it changed.",
		Flags:  []cli.Flag{jsonFlag(), briefFlag(), verboseFlag(), &cli.StringFlag{Name: "against", Usage: "compare with revision `REV` of the same scroll; 0: empty"}},
		Action: a.act((*session).show),
	}
}

// show shows a revision, compared with another, or a saved plan.
func (s *session) show(context.Context) error {
	if s.Args().Len() < 2 && plan.IsSaved(s.Args().First()) {
		return s.showSaved()
	}
	id, other, err := shown(s.Command)
	if err != nil {
		return err
	}
	return s.reading(func(r *state.Reader) error {
		rev, err := findRevision(r, s.String("name"), id)
		if err != nil {
			return err
		}
		steps, err := r.StepsOf(rev.Run.ID)
		if err != nil {
			return err
		}
		was, err := against(r, rev, other)
		if err != nil {
			return err
		}
		doc := plan.ShowRevision(rev, steps, was)
		return s.tell(s.Bool("json"), "revision", doc, doc.Text)
	})
}

// shown returns which revision to show, and which to compare it with: the first of two, or that of --against;
// "" for the one before it.
func shown(c *cli.Command) (id, other string, err error) {
	args := c.Args().Slice()
	switch {
	case len(args) > 2:
		return "", "", misuse(c, "it takes one revision, or two to compare, not %d", len(args))
	case len(args) == 2 && c.IsSet("against"):
		return "", "", misuse(c, "use either two revisions or --against, not both")
	case c.IsSet("against") && c.String("against") == "":
		return "", "", misuse(c, "--against needs a revision to compare with")
	case len(args) == 2:
		return args[1], args[0], nil
	}
	return c.Args().First(), c.String("against"), nil
}

// against returns the revision that one is compared with: the one that is named, or the one before it; nil for
// none.
func against(r *state.Reader, rev *state.Revision, other string) (*state.Revision, error) {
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
			return nil, nil // it was pruned
		}
		return nil, port.WithHint(fmt.Sprintf("compare with %s: there is no such revision of %s", other, rev.Lineage), historyHint)
	}
	return was, err
}

// Hints name the commands that list what there is.
const (
	historyHint = "golem history lists the revisions there are"
	keptHint    = "golem backups list shows them"
)

// findRevision finds a revision by "4" or "web@4"; "" is the newest one.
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
			err = knownLineage("show", lineage, snap)
		}
		return nil, cmp.Or(err, errors.New("show: there is no revision yet"))
	}
	newest := all[len(all)-1]
	if id == "" {
		return r.Revision(newest.Lineage, newest.Number)
	}
	number, err := strconv.Atoi(id)
	if err != nil {
		return nil, port.WithHint(fmt.Sprintf("show: %q is neither a revision nor a plan file", id), "write a number, or NAME@NUMBER; "+historyHint)
	}
	var names []string
	for _, rev := range all {
		names = append(names, rev.Lineage)
	}
	slices.Sort(names)
	if names = slices.Compact(names); lineage == "" && len(names) > 1 {
		return nil, port.WithHint(
			"show: there are several scrolls here: "+strings.Join(names, ", "),
			fmt.Sprintf("name one, like %s@%d", names[0], number),
		)
	}
	if slices.ContainsFunc(all, func(rev *state.Revision) bool { return rev.Number == number }) {
		return r.Revision(newest.Lineage, number)
	}
	if number > 0 && number < newest.Number {
		return nil, port.WithHint(fmt.Sprintf("show: revision %d was pruned", number), historyHint)
	}
	return nil, port.WithHint(
		fmt.Sprintf("show: there is no revision %d", number),
		fmt.Sprintf("the newest is %s@%d; %s", newest.Lineage, newest.Number, historyHint),
	)
}
