package scrollcmd

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/scrollcmd/preview"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// ValidateCommand defines golem validate.
func ValidateCommand() *command.Spec {
	var out command.Optional[string]
	return &command.Spec{
		Name: "validate", Usage: "check a scroll for mistakes, without planning it", ArgsUsage: "[PATH]",
		Description: "With an inventory, it checks the scrolls of each host, and connects to none.\n" +
			"--out writes files and units to DIR/HOST/PATH, and lists the other glyphs in\nDIR/HOST.txt. Secrets and values that only the host knows are placeholders.\n" +
			"Exits 1 if it finds a mistake.",
		Flags:       []cli.Flag{command.JSONFlag(), command.OptionalFlag(&out, "out", "write each host's files into the new or empty `DIR`")},
		TakesScroll: true, NoHost: true, Prepare: command.CheckGlobalFlags,
		Run: func(ctx context.Context, env *command.Env) error { return validate(ctx, env, out) },
	}
}

type validator struct {
	env     *command.Env
	loader  *load.Loader
	out     *preview.Dir // nil without --out
	written int          // the number of files in out
}

func validate(ctx context.Context, env *command.Env, out command.Optional[string]) (err error) {
	v := &validator{env: env, loader: load.New(env)}
	v.loader.ValidateOnly = true
	if !out.IsSet {
		return v.run(ctx)
	}
	if out.Value == "" {
		return env.Usagef("--out is empty; perhaps a variable in it is not set")
	}
	if v.out, err = preview.NewDir(out.Value); err != nil {
		return err
	}
	if err := v.run(ctx); err != nil || env.UI.JSON {
		return err
	}
	return env.UI.Printer().Say("Wrote %s to %s.", plan.Count(v.written, "file", "files"), plan.Printable(out.Value))
}

// run checks the scroll for each host of --on or of the inventory, or else for this machine.
func (v *validator) run(ctx context.Context) error {
	switch hosts, err := v.selectHosts(ctx); {
	case err != nil:
		return v.printResult(nil, err)
	case len(hosts) > 0:
		return v.validateHosts(ctx, hosts)
	case v.out == nil && runtime.GOOS == "linux": // this machine may be the scroll's host
		return v.env.WithHost(func() error { return v.printResult(v.unlessRefused(v.loader.LoadWithoutData(ctx))) })
	}
	path, err := v.loader.ScrollPathFor(nil)
	if err != nil {
		return v.printResult(nil, err)
	}
	scroll, err := v.loadOffline(ctx, &fleet.Host{Name: "local"}, path)
	if err != nil {
		return v.printResult(nil, err)
	}
	if err := v.writeOut(); err != nil {
		return err
	}
	return v.printResult(scroll, nil)
}

// loadOffline loads one of a host's scrolls without connecting to the host, and collects its files for --out.
func (v *validator) loadOffline(ctx context.Context, h *fleet.Host, path string) (*scrolls.Scroll, error) {
	if v.out == nil {
		return v.unlessRefused(scrolls.Load(path, v.loader.OfflineOptions(ctx, h.InventoryEntry)))
	}
	scroll, declared, err := v.loader.LoadPreview(ctx, h.InventoryEntry, path)
	if scroll, err = v.unlessRefused(scroll, err); err != nil {
		return nil, err
	}
	return scroll, v.out.Add(h.Name, declared)
}

// unlessRefused returns the result of a load, or the diagnostics of the harms that the scroll's text shows.
func (v *validator) unlessRefused(scroll *scrolls.Scroll, err error) (*scrolls.Scroll, error) {
	if err == nil && plan.RefuseText(scroll) != nil { // another scroll of this host may have the key that a trigger lacks
		err = plan.RefuseText(scroll, v.appliedHere()...)
	}
	if err != nil {
		return nil, err
	}
	return scroll, nil
}

func (v *validator) writeOut() (err error) {
	if v.out != nil {
		v.written, err = v.out.Write()
	}
	return err
}

// summarizeScroll returns a text like "3 glyphs in 2 leaves" or, if values are missing, "3 glyphs, 1 with <unknown>".
func summarizeScroll(scroll *scrolls.Scroll, unknown string) string {
	all := plan.Count(len(scroll.Glyphs())+scroll.Open, "glyph", "glyphs")
	if scroll.Open > 0 {
		return fmt.Sprintf("%s, %d with %s", all, scroll.Open, unknown)
	}
	return all + " in " + plan.Count(len(scroll.Leaves), "leaf", "leaves")
}

// A validationJSON is the output of golem validate --json for one scroll.
type validationJSON struct {
	FormatVersion string         `json:"format_version,omitempty"`
	Host          string         `json:"host,omitempty"`
	Valid         bool           `json:"valid"`
	Name          string         `json:"name,omitempty"`
	Glyphs        *int           `json:"glyphs,omitempty"`
	Leaves        *int           `json:"leaves,omitempty"`
	Placeholders  []string       `json:"placeholders,omitempty"`
	Diagnostics   []scrolls.Told `json:"diagnostics"`

	Scrolls []validationJSON `json:"scrolls,omitempty"` // of a host with several; Valid and Diagnostics are then those of all
}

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

// localWarnings returns the scroll's warnings, taking into account the glyphs that other scrolls manage on this host.
func (v *validator) localWarnings(scroll *scrolls.Scroll) *scrolls.Diagnostics {
	if warningsOf(scroll, nil) == nil {
		return nil
	}
	return warningsOf(scroll, v.appliedHere())
}

// appliedHere returns the glyphs that all scrolls manage on this machine, if it may be the scroll's host.
func (v *validator) appliedHere() []state.Applied {
	if v.env.Host == nil {
		return nil
	}
	snap, err := v.env.Snapshot()
	if err != nil { // validate needs no journal, and an ordinary user cannot read root's
		return nil
	}
	return snap.Applied
}

func newValidationJSON(scroll *scrolls.Scroll, warnings *scrolls.Diagnostics, err error) validationJSON {
	diags, hasDiags := errors.AsType[*scrolls.Diagnostics](err)
	v := validationJSON{FormatVersion: plan.FormatVersion, Valid: err == nil, Diagnostics: diags.Told()}
	switch {
	case err == nil:
		v.Diagnostics, v.Placeholders = warnings.Told(), scroll.Placeholders
		v.Name, v.Glyphs, v.Leaves = scroll.Name, new(len(scroll.Glyphs())+scroll.Open), new(len(scroll.Leaves))
	case !hasDiags:
		v.Diagnostics = append(v.Diagnostics, scrolls.Told{Severity: "error", Summary: errorSummary(err), Detail: scrolls.Sentence(err)})
	}
	return v
}

// errorSummary returns the diagnostic summary for an error that has no source position.
func errorSummary(err error) string {
	if errors.As(err, new(load.InventoryError)) {
		return "Inventory cannot be read"
	}
	return "Scroll cannot be read"
}

func (v *validator) printResult(scroll *scrolls.Scroll, err error) error {
	var warnings *scrolls.Diagnostics
	if err == nil {
		warnings = v.localWarnings(scroll)
	}
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case v.env.UI.JSON:
		if werr := plan.WriteJSON(v.env.UI.Stdout, newValidationJSON(scroll, warnings, err)); werr != nil || err == nil {
			return werr
		}
		return command.ExitFailure
	case err != nil:
		return v.loader.AddHint(err)
	case warnings != nil:
		v.env.UI.PrintError(warnings)
	}
	unknown := "data that only a plan reads"
	if len(scroll.Placeholders) > 0 {
		unknown = "values that only a plan has"
	}
	err = v.env.UI.Printer().Printf("%s is valid: %s.\n", plan.Printable(scroll.Name), summarizeScroll(scroll, unknown))
	return errors.Join(err, v.printPlaceholders(scroll.Placeholders))
}

func (v *validator) printPlaceholders(variables []string) error {
	if len(variables) == 0 {
		return nil
	}
	return v.env.UI.Printer().Say("Placeholders stand in for sensitive variables without a value: %s.", strings.Join(variables, ", "))
}
