package commands

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v3"

	"golem/plan"
	"golem/scrolls"
)

func (a *app) validateCommand() *cli.Command {
	return &cli.Command{
		Name: "validate", Usage: "check a scroll for mistakes, without looking at the host", ArgsUsage: "[PATH]",
		Description: "Exits 1 if it finds a mistake.",
		Flags:       []cli.Flag{jsonFlag()},
		Action: a.act(func(s *session, ctx context.Context) error {
			scroll, err := s.load(ctx)
			if s.Bool("json") {
				return s.tellValid(scroll, err)
			}
			if err != nil {
				return s.begin(err)
			}
			all, where := len(scroll.Glyphs())+scroll.Open, " in "+plan.Count(len(scroll.Leaves), "leaf", "leaves")
			if scroll.Open > 0 {
				where = fmt.Sprintf(", %d with data that only a plan reads", scroll.Open)
			}
			return s.printer().Printf("%s is valid: %s%s.\n", plan.Printable(scroll.Name), plan.Count(all, "glyph", "glyphs"), where)
		}),
	}
}

// tellValid tells as JSON whether a scroll is valid, and each mistake with its place.
func (a *app) tellValid(scroll *scrolls.Scroll, err error) error {
	mistakes, known := errors.AsType[*scrolls.Diagnostics](err)
	all := mistakes.Told()
	if errors.Is(err, context.Canceled) {
		return err
	}
	if err != nil && !known {
		all = append(all, scrolls.Told{Severity: "error", Summary: "Scroll cannot be read", Detail: scrolls.Sentence(err)})
	}
	told := map[string]any{"format_version": plan.FormatVersion, "valid": err == nil, "diagnostics": all}
	if err == nil {
		told["name"], told["glyphs"], told["leaves"] = scroll.Name, len(scroll.Glyphs())+scroll.Open, len(scroll.Leaves)
	}
	if werr := plan.WriteJSON(a.out, told); werr != nil || err == nil {
		return werr
	}
	return exitCode(exitError)
}
