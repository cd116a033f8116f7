package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/mattn/go-isatty"
	"github.com/urfave/cli/v3"

	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
)

func (a *app) outputCommand() *cli.Command {
	return &cli.Command{
		Name: "output", Usage: "print a scroll's outputs, like a host's public key", ArgsUsage: "[NAME]",
		Description: "Loads the scroll, and reads its data now. A sensitive output is printed only if\nNAME names it. " +
			"Scrolls read saved outputs as hosts.HOST.outputs.\nExits 1 if an output is not known yet, or a host is not reached.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "scroll", Usage: "load the scroll at `PATH`"},
			jsonFlag(),
			&cli.BoolFlag{Name: "raw", Usage: "print the text of NAME without quotes"},
			&cli.BoolFlag{Name: "save", Usage: "with --on, write them to " + scrolls.OutputsFile},
		},
		Action: a.act((*session).output),
	}
}

func (s *session) checkOutputFlags() error {
	switch {
	case s.Args().Len() > 1:
		return misuse(s.Command, "it takes one name, not %d", s.Args().Len())
	case s.Bool("raw") && !s.Args().Present():
		return misuse(s.Command, "--raw needs the name of an output")
	case s.Bool("raw") && (s.Bool("json") || s.Bool("save")):
		return misuse(s.Command, "--raw goes with neither --json nor --save")
	}
	return nil
}

// output is golem output for this host.
func (s *session) output(ctx context.Context) error {
	if err := s.checkOutputFlags(); err != nil {
		return err
	}
	path, o, err := s.localScroll(ctx)
	if err != nil {
		return err
	}
	outputs, err := s.readOutputs(path, o, s.dataReader(ctx))
	if err = cmp.Or(err, s.key.err); err != nil {
		return err
	}
	if len(outputs) == 0 {
		s.say("note: ", `the scroll has no output; declare one as output "NAME" { value = … }`)
	}
	return s.writeOutputs(s.out, outputs)
}

// readOutputs returns a scroll's outputs, or only the one that the command names.
func (s *session) readOutputs(path string, o scrolls.Options, read func(*scrolls.Glyph) (map[string]string, error)) ([]scrolls.Output, error) {
	o.Read = func(g *scrolls.Glyph) (map[string]string, error) {
		values, err := read(g)
		if _, isStandIn := values[scrolls.StandIn]; isStandIn {
			return nil, errors.New("the journal has no key for secrets yet")
		}
		return values, err
	}
	names, err := scrolls.OpenConsole(path, o)
	if errors.Is(err, scrolls.ErrNoScroll) {
		return nil, port.WrapWithHint(err, "name the scroll with --scroll PATH")
	}
	if err != nil {
		return nil, err
	}
	all := names.Outputs()
	if !s.Args().Present() {
		return all, nil
	}
	var known []string
	for _, one := range all {
		if one.Name == s.Args().First() {
			return []scrolls.Output{one}, nil
		}
		known = append(known, one.Name)
	}
	return nil, port.WithHint(fmt.Sprintf("find output %q: the scroll does not declare it", s.Args().First()),
		"it declares "+cmp.Or(port.AndList(known), "no output")+"; --scroll PATH names another scroll")
}

// An outputJSON is one of the outputs of --json.
type outputJSON struct {
	Sensitive bool `json:"sensitive"`
	Value     any  `json:"value"` // null if it is hidden
}

func isSecretOutput(o scrolls.Output) bool { return o.IsSensitive || o.IsWithheld }

// writeOutputs prints the outputs that have a value, and returns an error for each of the others.
func (s *session) writeOutputs(w io.Writer, all []scrolls.Output) error {
	var failures []error
	var text strings.Builder
	doc := map[string]outputJSON{}
	for _, o := range all {
		switch {
		case o.Unknown != "":
			failures = append(failures, port.WithHint(fmt.Sprintf("read output %q: %s", o.Name, o.Unknown), "apply the scroll first, as the same user"))
			continue
		case s.Args().Present() && !s.Bool("save"):
			return s.writeValue(w, o)
		case isSecretOutput(o):
			o.Value, o.HCL = nil, scrolls.Hidden
		}
		doc[o.Name] = outputJSON{isSecretOutput(o), o.Value}
		fmt.Fprintf(&text, "%s = %s\n", o.Name, printableLines(o.HCL))
	}
	var err error
	if s.Bool("json") {
		err = plan.WriteJSON(w, map[string]any{"format_version": plan.FormatVersion, "outputs": doc})
	} else {
		_, err = io.WriteString(w, text.String())
	}
	return errors.Join(append(failures, err)...)
}

// writeValue prints the value of a named output, sensitive or not.
func (s *session) writeValue(w io.Writer, o scrolls.Output) error {
	if s.Bool("json") {
		return plan.WriteJSON(w, o.Value)
	}
	text := o.HCL
	if s.Bool("raw") {
		switch value := o.Value.(type) {
		case nil, []any, map[string]any:
			return port.WithHint(fmt.Sprintf("print output %q: --raw takes only a text, a number or a bool", o.Name), "use --json")
		case string:
			text = value
		}
	}
	if !s.Bool("raw") || isatty.IsTerminal(s.out.Fd()) {
		text = printableLines(text) + "\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

func printableLines(text string) string { return strings.Join(plan.Lines(text, 0), "\n") }
