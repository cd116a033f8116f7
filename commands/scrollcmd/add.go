package scrollcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/modules"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
)

type addOptions struct{ update bool }

// AddCommand defines golem add. release is golem's version number, which is recorded in each copy of a module.
func AddCommand(release string) *command.Spec {
	var opts addOptions
	return &command.Spec{
		Name: "add", Usage: "list golem's modules, copy one, or update the copies", ArgsUsage: "[NAME [DIR]]",
		Description: "Copies the module to DIR/modules/NAME, and prints a scroll block that uses it.\nOnly --update changes a file that is there. Nothing is downloaded.",
		Flags: []cli.Flag{
			command.BoolFlag(&opts.update, "update", "bring the copies in DIR/modules up to date, and keep your edits"),
			command.JSONFlag(),
		},
		NoHost: true, Run: func(_ context.Context, env *command.Env) error { return opts.run(env, release) },
	}
}

func (opts *addOptions) run(env *command.Env, release string) error {
	all, err := modules.All()
	if err != nil {
		return err
	}
	name, dir := env.Args.First(), cmp.Or(env.Args.Get(1), ".")
	names := make([]string, len(all))
	for i, m := range all {
		names[i] = m.Name
	}
	at := slices.Index(names, name)
	switch {
	case env.Args.Len() > 2:
		return env.Usagef("it takes one module and one directory")
	case opts.update:
		return updateCopies(env, all, name, dir, release)
	case !env.Args.Present():
		listed := inspectCopies(all, release)
		return env.UI.PrintResult("modules", listed, func(out *plan.Printer) error { return listModules(out, listed) })
	case at < 0:
		hint := command.DidYouMean(name, names, "golem add lists the modules")
		if module := modules.ForKeyword(name); module != "" {
			hint = fmt.Sprintf("the module %s does that: golem add %[1]s", module)
		}
		return phrases.WithHint(fmt.Sprintf("add: there is no module %q", name), hint)
	case strings.HasSuffix(dir, ".hcl"):
		return phrases.WithHint("add: it takes the scroll's directory, not a file", plan.Printable(
			fmt.Sprintf("golem add %s %s >> %s", name, filepath.Dir(dir), dir)))
	case slices.Contains(names, dir):
		return phrases.WithHint("add: it takes one module at a time", "if "+dir+" is the scroll's directory, write ./"+dir)
	}
	m := all[at]
	if err := copyModule(env, all, m, dir, release); err != nil {
		return err
	}
	// The leading newline lets users append the block to a scroll that does not end in one.
	return env.UI.PrintResult("module", m, func(out *plan.Printer) error { return out.Printf("\n%s", m.ExampleBlock) })
}

// A listedModule is one row of the module list. Copy is empty if ./modules has no copy of the module.
type listedModule struct {
	modules.Module
	Copy           modules.Age `json:"copy,omitempty"`
	SecurityFaults []string    `json:"security_faults,omitempty"` // of the copy
}

func inspectCopies(all []modules.Module, release string) []listedModule {
	listed := make([]listedModule, len(all))
	for i, m := range all {
		listed[i].Module = m
		if c, err := modules.ReadCopy(all, filepath.Join("modules", m.Name), release); err != nil {
			listed[i].Copy = "unreadable" // golem add --update prints the error
		} else if c != nil {
			listed[i].Copy, listed[i].SecurityFaults = c.Age, c.SecurityFaults()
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
	err := out.Printf("\ngolem add NAME copies one to modules/NAME, and prints a block that uses it.\n%s", update)
	for _, m := range all {
		if len(m.SecurityFaults) > 0 {
			err = errors.Join(err, out.Printf("\n"), out.Say("%s", securityNote(filepath.Join("modules", m.Name), m.SecurityFaults)))
		}
	}
	return err
}

func securityNote(dir string, faults []string) string {
	return fmt.Sprintf("%s has a security fault: %s.", dir, strings.Join(faults, "; and "))
}

// copyModule writes the module's missing files to scrollDir/modules/NAME, and prints a summary on stderr.
func copyModule(env *command.Env, all []modules.Module, m modules.Module, scrollDir, release string) error {
	dir := filepath.Join(scrollDir, "modules", m.Name)
	found, err := modules.ReadCopy(all, dir, release)
	switch {
	case err != nil:
		return fmt.Errorf("add %s: %w", m.Name, err)
	case found != nil && found.Age == modules.Old:
		if faults := found.SecurityFaults(); len(faults) > 0 {
			env.UI.Warn("", securityNote(dir, faults))
		}
		return phrases.WithHint(fmt.Sprintf("add %s: %s is an old copy, and differs from golem's module; nothing was written", m.Name, dir),
			host.CommandText([]string{"golem", "add", "--update", m.Name, scrollDir})+" updates it, and keeps your edits")
	case found != nil && found.Age == modules.Newer:
		return phrases.WithHint(fmt.Sprintf("add %s: %s is from a newer golem (%s); nothing was written", m.Name, dir, found.GolemVersion), "upgrade golem")
	}
	files, err := m.MissingFiles(dir)
	if errors.As(err, new(*modules.DiffersError)) {
		return phrases.WrapWithHint(fmt.Errorf("add %s: %w; nothing was written", m.Name, err),
			"keep your copy, or add the module to another directory and compare the two with diff -r")
	} else if err != nil {
		return fmt.Errorf("add %s: %w", m.Name, err)
	}
	summary := "golem wrote " + dir
	if len(files) == 0 {
		summary = dir + " is there already"
	}
	if found == nil || found.GolemVersion == "" {
		origin, err := m.Origin(release)
		if err != nil {
			return fmt.Errorf("add %s: %w", m.Name, err)
		}
		files = append(files, origin)
	}
	for _, f := range append(files, modules.MissingAttributes(dir)...) {
		if err := createFile(filepath.Join(dir, f.Name), f.Text); err != nil {
			return fmt.Errorf("add %s: %w", m.Name, err)
		}
	}
	block := "This block uses it:"
	if ui.TerminalWidth(env.UI.Stdout) == 0 {
		block = "A block that uses it goes to standard output."
	}
	env.UI.Warn("", fmt.Sprintf("%s. Its %s has the inputs. %s", summary, modules.Readme, block))
	return nil
}
