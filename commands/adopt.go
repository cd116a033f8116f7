package commands

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/reconcilers"
	"golem/reconcilers/adopt"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/reconcilers/port"
	"golem/scrolls"
)

func (a *app) adoptCommand() *cli.Command {
	return &cli.Command{
		Name: "adopt", Usage: "let golem manage existing things, and print the scroll for them", ArgsUsage: "KIND ID…",
		Description: "Adopting changes nothing on the host. golem then manages these things under the\nscroll name that --name gives; " +
			"put the printed text into that scroll. If you\nremove it there later, they stay as they are. --scan proposes a " +
			"scroll for\neverything that differs from the host's packages, and records nothing.\n" +
			"With --out, long texts and secrets go into files beside that scroll.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "print-only", Usage: "print the scroll, but record nothing"},
			&cli.BoolFlag{Name: "scan", Usage: "print a scroll for all that differs from the host's packages"},
			&cli.StringFlag{Name: "out", Usage: "with --scan, write the scroll and its files into `DIR`"},
			&cli.StringSliceFlag{Name: "exclude", Usage: "with --scan, leave out `PATH`, which may be a pattern"},
			&cli.StringSliceFlag{Name: "include", Usage: "with --scan, also declare `PATH`; both flags may be repeated"},
		},
		Action: a.act((*session).adopt),
	}
}

// adopt prints the glyphs for what is named, and records them unless --print-only is given.
func (s *session) adopt(ctx context.Context) error {
	record := !s.Bool("print-only")
	kind := s.Args().First()
	switch {
	case s.Bool("scan") && s.Args().Present():
		return misuse(s.Command, "--scan takes no arguments")
	case s.Bool("scan"):
		return s.scan(ctx)
	case s.IsSet("out"):
		return misuse(s.Command, "--out goes with --scan")
	case s.IsSet("exclude"), s.IsSet("include"):
		return misuse(s.Command, "--exclude and --include go with --scan")
	case s.Args().Len() < 2:
		return misuse(s.Command, "it needs a kind and an ID: `golem adopt file /etc/hosts`")
	case reconcilers.KindOf(kind) == nil:
		return unknownKind("adopt", kind)
	case record && s.String("name") == "":
		return misuse(s.Command, "it needs --name, the name of the scroll to add it to; or --print-only, which records nothing")
	}
	world := port.NewWorld(s.host, nil)
	defer world.Close()
	var texts []string
	for _, id := range s.Args().Tail() {
		adopted, err := adopt.Adopt(ctx, world, kind, id)
		if err != nil {
			return err
		}
		texts = append(texts, string(adopted.Text()))
	}
	found := strings.Join(texts, "\n")
	if record {
		if err := s.record(ctx, found); err != nil {
			return err
		}
	}
	_, err := s.out.WriteString(found)
	return err
}

// record takes the glyphs of a text into the lineage that --name names.
func (s *session) record(ctx context.Context, text string) error {
	adopted, err := scrolls.LoadText(text, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Facts: facts.Of(s.host), Name: s.String("name")})
	if err != nil {
		return fmt.Errorf("check the scroll to print: %w", err)
	}
	journal, err := s.openJournal(ctx)
	if err != nil {
		return err
	}
	err = apply.Adopt(ctx, apply.Options{Journal: journal, Host: s.host, HostName: facts.Hostname(s.host), Run: s.run("adopt", nil)}, adopted)
	return errors.Join(err, journal.Close())
}
