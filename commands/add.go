package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/internal/modules"
	"golem/plan"
	"golem/reconcilers/port"
)

func (a *app) addCommand() *cli.Command {
	return &cli.Command{
		Name: "add", Usage: "list golem's modules, or copy one to a scroll", ArgsUsage: "[NAME [DIR]]",
		Description: "Copies the module to DIR/modules/NAME, and prints a scroll block that uses it.\nIt never overwrites a file, and downloads nothing.",
		Flags:       []cli.Flag{jsonFlag()},
		Action:      a.add,
	}
}

func (a *app) add(_ context.Context, c *cli.Command) error {
	all, err := modules.All()
	if err != nil {
		return err
	}
	name, dir := c.Args().First(), cmp.Or(c.Args().Get(1), ".")
	names := make([]string, len(all))
	for i, m := range all {
		names[i] = m.Name
	}
	at := slices.Index(names, name)
	switch {
	case !c.Args().Present():
		return a.tell(c.Bool("json"), "modules", all, func(out *plan.Printer) error { return listModules(out, all) })
	case c.Args().Len() > 2:
		return misuse(c, "it takes one module and one directory")
	case at < 0:
		return port.WithHint(fmt.Sprintf("add: there is no module %q", name), meant(name, names, "golem add lists the modules"))
	case strings.HasSuffix(dir, ".hcl"):
		return port.WithHint("add: it takes the scroll's directory, not a file", plan.Printable(
			fmt.Sprintf("golem add %s %s >> %s", name, filepath.Dir(dir), dir)))
	case slices.Contains(names, dir):
		return port.WithHint("add: it takes one module at a time", "if "+dir+" is the scroll's directory, write ./"+dir)
	}
	m := all[at]
	if err := a.copyModule(m, filepath.Join(dir, "modules", name)); err != nil {
		return err
	}
	// The empty line also ends the last line of a scroll that has no newline there.
	return a.tell(c.Bool("json"), "module", m, func(out *plan.Printer) error { return out.Printf("\n%s", m.Block) })
}

func listModules(out *plan.Printer, all []modules.Module) error {
	rows := make([][]string, len(all))
	for i, m := range all {
		rows[i] = []string{m.Name, m.Summary}
	}
	if err := out.Table([]string{"module", "does"}, rows, ""); err != nil {
		return err
	}
	return out.Printf("\ngolem add NAME copies one to modules/NAME, and prints a block that uses it.\n")
}

// copyModule writes the module's files that a directory lacks, and says so on stderr.
func (a *app) copyModule(m modules.Module, dir string) error {
	files, err := m.Missing(dir)
	if errors.As(err, new(*modules.DiffersError)) {
		return port.WrapWithHint(fmt.Errorf("add %s: %w; nothing was written", m.Name, err),
			"keep your copy, or add the module to another directory and compare the two with diff -r")
	} else if err != nil {
		return fmt.Errorf("add %s: %w", m.Name, err)
	}
	for _, f := range files {
		if err := create(filepath.Join(dir, f.Name), f.Text); err != nil {
			return fmt.Errorf("add %s: %w", m.Name, err)
		}
	}
	did := "golem wrote " + dir
	if len(files) == 0 {
		did = dir + " is there already"
	}
	a.say("", fmt.Sprintf("%s. Its %s has the inputs. This block uses it:", did, modules.Readme))
	return nil
}
