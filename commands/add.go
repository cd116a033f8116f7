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
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

func (a *app) addCommand() *cli.Command {
	return &cli.Command{
		Name: "add", Usage: "list golem's modules, copy one, or update the copies", ArgsUsage: "[NAME [DIR]]",
		Description: "Copies the module to DIR/modules/NAME, and prints a scroll block that uses it.\nOnly --update changes a file that is there. Nothing is downloaded.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "update", Usage: "bring the copies in DIR/modules up to date, and keep your edits"},
			jsonFlag(),
		},
		Action: a.add,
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
	case c.Args().Len() > 2:
		return misuse(c, "it takes one module and one directory")
	case c.Bool("update"):
		return a.updateCopies(all, name, dir, c.Bool("json"))
	case !c.Args().Present():
		listed := withCopies(all)
		return a.tell(c.Bool("json"), "modules", listed, func(out *plan.Printer) error { return listModules(out, listed) })
	case at < 0:
		return port.WithHint(fmt.Sprintf("add: there is no module %q", name), meant(name, names, "golem add lists the modules"))
	case strings.HasSuffix(dir, ".hcl"):
		return port.WithHint("add: it takes the scroll's directory, not a file", plan.Printable(
			fmt.Sprintf("golem add %s %s >> %s", name, filepath.Dir(dir), dir)))
	case slices.Contains(names, dir):
		return port.WithHint("add: it takes one module at a time", "if "+dir+" is the scroll's directory, write ./"+dir)
	}
	m := all[at]
	if err := a.copyModule(all, m, dir); err != nil {
		return err
	}
	// The empty line also ends the last line of a scroll that has no newline there.
	return a.tell(c.Bool("json"), "module", m, func(out *plan.Printer) error { return out.Printf("\n%s", m.Block) })
}

// A listedModule is a module with the age of its copy in ./modules; "" if there is none.
type listedModule struct {
	modules.Module
	Copy modules.Age `json:"copy,omitempty"`
}

func withCopies(all []modules.Module) []listedModule {
	listed := make([]listedModule, len(all))
	for i, m := range all {
		listed[i].Module = m
		if c, err := modules.ReadCopy(all, filepath.Join("modules", m.Name), versionNumber); err != nil {
			listed[i].Copy = "unreadable" // --update says why
		} else if c != nil {
			listed[i].Copy = c.Age
		}
	}
	return listed
}

func listModules(out *plan.Printer, all []listedModule) error {
	rows, update := make([][]string, len(all)), ""
	for i, m := range all {
		rows[i] = []string{m.Name, m.Summary}
		if m.Copy != "" && m.Copy != modules.Current {
			rows[i][0] += " (" + string(m.Copy) + ")"
			update = "The marks are about your copies. golem add --update updates the old ones.\n"
		}
	}
	if err := out.Table([]string{"module", "does"}, rows, ""); err != nil {
		return err
	}
	return out.Printf("\ngolem add NAME copies one to modules/NAME, and prints a block that uses it.\n%s", update)
}

// copyModule writes the module's files that a scroll's directory lacks, and says so on stderr.
func (a *app) copyModule(all []modules.Module, m modules.Module, scrollDir string) error {
	dir := filepath.Join(scrollDir, "modules", m.Name)
	found, err := modules.ReadCopy(all, dir, versionNumber)
	switch {
	case err != nil:
		return fmt.Errorf("add %s: %w", m.Name, err)
	case found != nil && found.Age == modules.Old:
		return port.WithHint(fmt.Sprintf("add %s: %s is an old copy, and differs from golem's module; nothing was written", m.Name, dir),
			host.CommandText([]string{"golem", "add", "--update", m.Name, scrollDir})+" updates it, and keeps your edits")
	case found != nil && found.Age == modules.Newer:
		return port.WithHint(fmt.Sprintf("add %s: %s is from a newer golem (%s); nothing was written", m.Name, dir, found.Golem), "upgrade golem")
	}
	files, err := m.Missing(dir)
	if errors.As(err, new(*modules.DiffersError)) {
		return port.WrapWithHint(fmt.Errorf("add %s: %w; nothing was written", m.Name, err),
			"keep your copy, or add the module to another directory and compare the two with diff -r")
	} else if err != nil {
		return fmt.Errorf("add %s: %w", m.Name, err)
	}
	did := "golem wrote " + dir
	if len(files) == 0 {
		did = dir + " is there already"
	}
	if found == nil || found.Golem == "" {
		origin, err := m.Origin(versionNumber)
		if err != nil {
			return fmt.Errorf("add %s: %w", m.Name, err)
		}
		files = append(files, origin)
	}
	for _, f := range files {
		if err := create(filepath.Join(dir, f.Name), f.Text); err != nil {
			return fmt.Errorf("add %s: %w", m.Name, err)
		}
	}
	a.say("", fmt.Sprintf("%s. Its %s has the inputs. This block uses it:", did, modules.Readme))
	return nil
}
