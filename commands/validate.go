package commands

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"github.com/urfave/cli/v3"

	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

func (a *app) validateCommand() *cli.Command {
	return &cli.Command{
		Name: "validate", Usage: "check a scroll for mistakes, without planning it", ArgsUsage: "[PATH]",
		Description: "With an inventory, it checks the scroll of each host, and connects to none.\nExits 1 if it finds a mistake.",
		Flags:       []cli.Flag{jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			s, err := a.openHostless(c)
			if err != nil {
				return err
			}
			switch hosts, err := s.hostsToValidate(ctx); {
			case err != nil:
				return s.tellValid(nil, err)
			case len(hosts) > 0:
				return s.validateHosts(ctx, hosts)
			case runtime.GOOS != "linux": // no scroll is for this machine
				return s.tellValid(s.loadOffline(ctx, nil))
			}
			return a.act(func(here *session, ctx context.Context) error {
				here.inventory = s.inventory
				return here.tellValid(here.load(ctx))
			})(ctx, c)
		},
	}
}

// describeValid counts a scroll's glyphs. open says what is not known of some.
func describeValid(scroll *scrolls.Scroll, open string) string {
	all := plan.Count(len(scroll.Glyphs())+scroll.Open, "glyph", "glyphs")
	if scroll.Open > 0 {
		return fmt.Sprintf("%s, %d with %s", all, scroll.Open, open)
	}
	return all + " in " + plan.Count(len(scroll.Leaves), "leaf", "leaves")
}

// A validity is whether a scroll is valid, and each mistake with its place, as JSON.
type validity struct {
	FormatVersion string         `json:"format_version,omitempty"`
	Host          string         `json:"host,omitempty"`
	Valid         bool           `json:"valid"`
	Name          string         `json:"name,omitempty"`
	Glyphs        *int           `json:"glyphs,omitempty"`
	Leaves        *int           `json:"leaves,omitempty"`
	Diagnostics   []scrolls.Told `json:"diagnostics"`
}

// warningsOf returns the doubts about a valid scroll; nil for none.
func warningsOf(scroll *scrolls.Scroll, applied []state.Applied) *scrolls.Diagnostics {
	var problems []scrolls.PlacedProblem
	for _, d := range plan.Doubts(scroll, applied) {
		problems = append(problems, d.PlacedProblem)
	}
	if len(problems) == 0 {
		return nil
	}
	return scroll.Warn(problems...)
}

// warningsHere is warningsOf with the keys that this host's other scrolls manage.
func (s *session) warningsHere(scroll *scrolls.Scroll) *scrolls.Diagnostics {
	warnings := warningsOf(scroll, nil)
	if warnings == nil || s.host == nil {
		return warnings
	}
	snap, err := s.snapshot()
	if err != nil { // validate needs no journal, and an ordinary user cannot read root's
		return warnings
	}
	return warningsOf(scroll, snap.Applied)
}

func validityOf(scroll *scrolls.Scroll, warnings *scrolls.Diagnostics, err error) validity {
	mistakes, known := errors.AsType[*scrolls.Diagnostics](err)
	v := validity{FormatVersion: plan.FormatVersion, Valid: err == nil, Diagnostics: mistakes.Told()}
	switch {
	case err == nil:
		v.Diagnostics = warnings.Told()
		v.Name, v.Glyphs, v.Leaves = scroll.Name, new(len(scroll.Glyphs())+scroll.Open), new(len(scroll.Leaves))
	case !known:
		v.Diagnostics = append(v.Diagnostics, scrolls.Told{Severity: "error", Summary: unreadable(err), Detail: scrolls.Sentence(err)})
	}
	return v
}

// An inventoryError says that the inventory is at fault, and not the scroll.
type inventoryError struct{ error }

func (e inventoryError) Unwrap() error { return e.error }

// unreadable is the summary of an error that has no place in a file.
func unreadable(err error) string {
	if errors.As(err, new(inventoryError)) {
		return "Inventory cannot be read"
	}
	return "Scroll cannot be read"
}

// tellValid prints the result of loading a scroll.
func (s *session) tellValid(scroll *scrolls.Scroll, err error) error {
	var warnings *scrolls.Diagnostics
	if err == nil {
		warnings = s.warningsHere(scroll)
	}
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case s.Bool("json"):
		if werr := plan.WriteJSON(s.out, validityOf(scroll, warnings, err)); werr != nil || err == nil {
			return werr
		}
		return exitCode(exitError)
	case err != nil:
		return s.begin(err)
	case warnings != nil:
		s.print(warnings)
	}
	return s.printer().Printf("%s is valid: %s.\n", plan.Printable(scroll.Name), describeValid(scroll, "data that only a plan reads"))
}
