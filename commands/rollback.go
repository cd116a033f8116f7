package commands

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/reconcilers/facts"
	"golem/scrolls"
)

func (a *app) rollbackCommand() *cli.Command {
	return &cli.Command{
		Name: "rollback", Usage: "roll back to an earlier revision", ArgsUsage: "[PATH]",
		Description: "Shows the plan and asks for approval first. Without --to it goes to the revision\nbefore the current one, " +
			"ignoring rollbacks and what they undid. The scroll is\nthat of PATH, of --name, the only one, or that of the " +
			"current directory. Its files do\nnot change: the next apply of them brings the newer version back.\nExit codes are those " +
			"of apply.",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "roll back to `REV`, as golem history has it: 4, or web@4"},
			&cli.BoolFlag{Name: "upgrade", Usage: "roll back the newest upgrade of packages instead"},
		}, runFlags(), rebootFlags()),
		Action: a.withFailureHook(func(s *session, ctx context.Context) error {
			collectAt(pace{least: whileLoading})
			g, err := s.rollbackGoal(ctx)
			if err != nil {
				return err
			}
			if g.policies, err = scrolls.HostPolicy(s.hostPolicy(), facts.Of(s.host)); err != nil {
				s.print(err) // a mistake there must not stop the rollback that mends it
			}
			return s.enact(ctx, g)
		}),
	}
}

// isRevision says whether a word looks like a revision: 4, or web@4.
func isRevision(word string) bool {
	_, err := strconv.Atoi(word[strings.LastIndex(word, "@")+1:])
	return err == nil
}

// rollbackGoal finds where a rollback goes, and of which lineage.
func (s *session) rollbackGoal(ctx context.Context) (goal, error) {
	if upgrades(s.Command) {
		return s.upgradeGoal()
	}
	g := goal{command: "rollback", lineage: s.String("name"), back: &apply.Back{}}
	to := s.String("to")
	if name, rev, ok := strings.Cut(to, "@"); ok {
		if g.lineage != "" && g.lineage != name {
			return g, misuse(s.Command, "--to %s is not a revision of %s", to, g.lineage)
		}
		g.lineage, to = name, rev
	}
	if s.IsSet("to") {
		n, err := strconv.Atoi(to)
		if err != nil || n < 1 {
			return g, misuse(s.Command, "--to %q is not a revision: write a number, or NAME@NUMBER", s.String("to"))
		}
		g.back.To = n
	}
	if s.Args().Present() {
		if g.lineage != "" {
			return g, misuse(s.Command, "use either --name or the path of a scroll, not both")
		}
		scroll, err := s.load(ctx)
		if path := s.Args().First(); errors.Is(err, fs.ErrNotExist) && isRevision(path) {
			return g, misuse(s.Command, "there is no scroll %s; to roll back to that revision, write --to %[1]s", path)
		}
		if err != nil {
			return g, errors.Join(err, unnamed("rollback"))
		}
		g.lineage = scroll.Name
	}
	if g.lineage != "" {
		return g, nil
	}
	snap, err := s.outline()
	if err != nil {
		return g, err
	}
	g.lineage, err = apply.OnlyLineage(snap)
	if err != nil && len(snap.Lineages) > 1 {
		if here, lerr := s.load(ctx); lerr == nil && snap.Lineages[here.Name] != nil {
			g.lineage, err = here.Name, nil
		} else if lerr != nil && !errors.Is(lerr, scrolls.ErrNoScroll) {
			err = errors.Join(lerr, err)
		}
	}
	return g, err
}
