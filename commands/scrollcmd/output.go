package scrollcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

type outputOptions struct {
	scroll    command.Optional[string]
	raw, save bool
}

// OutputCommand defines golem output.
func OutputCommand() *command.Spec {
	var opts outputOptions
	return &command.Spec{
		Name: "output", Usage: "print a scroll's outputs, like a host's public key", ArgsUsage: "[NAME]",
		Description: "Loads the scroll, and reads its data now. A sensitive output is printed only if\nNAME names it. " +
			"Scrolls read saved outputs as hosts.HOST.outputs.\nExits 1 if an output is not known yet, or a host is not reached.",
		Flags: []cli.Flag{
			command.OptionalFlag(&opts.scroll, "scroll", "load the scroll at `PATH`"),
			command.JSONFlag(),
			command.BoolFlag(&opts.raw, "raw", "print the text of NAME without quotes"),
			command.BoolFlag(&opts.save, "save", "with --on, write them to "+scrolls.OutputsFile),
		},
		TakesScroll: true, ReadOnly: true, Run: opts.run, RunRemote: opts.runRemote,
	}
}

func (opts *outputOptions) checkFlags(env *command.Env) error {
	switch {
	case env.Args.Len() > 1:
		return env.Usagef("it takes one name, not %d", env.Args.Len())
	case opts.raw && !env.Args.Present():
		return env.Usagef("--raw needs the name of an output")
	case opts.raw && (env.UI.JSON || opts.save):
		return env.Usagef("--raw goes with neither --json nor --save")
	}
	return nil
}

// newLoader returns a loader for the scroll of --scroll. The command's argument is an output's name, not a path.
func (opts *outputOptions) newLoader(env *command.Env) *load.Loader {
	loader := load.New(env)
	loader.Paths = nil
	if opts.scroll.IsSet {
		loader.Paths = []string{opts.scroll.Value}
	}
	return loader
}

func (opts *outputOptions) run(ctx context.Context, env *command.Env) error {
	if err := opts.checkFlags(env); err != nil {
		return err
	}
	loader := opts.newLoader(env)
	paths, o, err := loader.LocalScrollPaths(ctx)
	if err != nil {
		return err
	}
	outputs, err := readOutputs(env, paths, o, loader.DataReader(ctx))
	if err = cmp.Or(err, loader.SecretKeyErr()); err != nil {
		return err
	}
	if len(outputs) == 0 {
		env.UI.Warn("note: ", `the scroll has no output; declare one as output "NAME" { value = … }`)
	}
	return opts.writeOutputs(env, env.UI.Stdout, outputs)
}

// readOutputs evaluates the output blocks of a host's scrolls. It returns all of them, or just the one named on the command line.
func readOutputs(env *command.Env, paths []string, o scrolls.Options, read load.DataReader) ([]scrolls.Output, error) {
	o.Read = func(g *scrolls.Glyph) (map[string]string, error) {
		values, err := read(g)
		if _, isPlaceholder := values[scrolls.StandIn]; isPlaceholder {
			return nil, errors.New("the journal has no key for secrets yet")
		}
		return values, err
	}
	var all []scrolls.Output
	declaredIn := map[string]string{}
	for _, path := range paths {
		console, err := scrolls.OpenConsole(path, o)
		if errors.Is(err, scrolls.ErrNoScroll) {
			return nil, phrases.WrapWithHint(err, "name the scroll with --scroll PATH")
		}
		if err != nil {
			return nil, err
		}
		for _, one := range console.Outputs() {
			isWanted := !env.Args.Present() || one.Name == env.Args.First()
			if other := declaredIn[one.Name]; other != "" && isWanted {
				return nil, phrases.WithHint(fmt.Sprintf("read output %q: both %s and %s declare it", one.Name, other, path), "rename one, or select a scroll with --name")
			}
			all, declaredIn[one.Name] = append(all, one), path
		}
	}
	if !env.Args.Present() {
		return all, nil
	}
	var known []string
	for _, one := range all {
		if one.Name == env.Args.First() {
			return []scrolls.Output{one}, nil
		}
		known = append(known, one.Name)
	}
	return nil, phrases.WithHint(fmt.Sprintf("find output %q: the scroll does not declare it", env.Args.First()),
		"it declares "+cmp.Or(phrases.AndList(known), "no output")+"; --scroll PATH names another scroll")
}

type outputJSON struct {
	Sensitive bool `json:"sensitive"`
	Value     any  `json:"value"` // null for a sensitive output
}

func isSecretOutput(o scrolls.Output) bool { return o.IsSensitive || o.IsWithheld }

// writeOutputs prints the scroll outputs whose value is known, and returns one joined error for the unknown ones.
func (opts *outputOptions) writeOutputs(env *command.Env, w io.Writer, all []scrolls.Output) error {
	var failures []error
	var text strings.Builder
	doc := map[string]outputJSON{}
	for _, o := range all {
		switch {
		case o.Unknown != "":
			failures = append(failures, phrases.WithHint(fmt.Sprintf("read output %q: %s", o.Name, o.Unknown), "apply the scroll first, as the same user"))
			continue
		case env.Args.Present() && !opts.save:
			return opts.writeValue(env, w, o)
		case isSecretOutput(o):
			o.Value, o.HCL = nil, scrolls.Hidden
		}
		doc[o.Name] = outputJSON{isSecretOutput(o), o.Value}
		fmt.Fprintf(&text, "%s = %s\n", o.Name, printableLines(o.HCL))
	}
	var err error
	if env.UI.JSON {
		err = plan.WriteJSON(w, map[string]any{"format_version": plan.FormatVersion, "outputs": doc})
	} else {
		_, err = io.WriteString(w, text.String())
	}
	return errors.Join(append(failures, err)...)
}

// writeValue prints the value of a named output, sensitive or not.
func (opts *outputOptions) writeValue(env *command.Env, w io.Writer, o scrolls.Output) error {
	if env.UI.JSON {
		return plan.WriteJSON(w, o.Value)
	}
	text := o.HCL
	if opts.raw {
		switch value := o.Value.(type) {
		case nil, []any, map[string]any:
			return phrases.WithHint(fmt.Sprintf("print output %q: --raw takes only a text, a number or a bool", o.Name), "use --json")
		case string:
			text = value
		}
	}
	if !opts.raw || ui.IsTerminal(env.UI.Stdout) {
		text = printableLines(text) + "\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

func printableLines(text string) string { return strings.Join(plan.Lines(text, 0), "\n") }

// runRemote prints the outputs of each host of --on and, with --save, stores them beside the inventory.
func (opts *outputOptions) runRemote(ctx context.Context, env *command.Env) error {
	loader := opts.newLoader(env)
	f, err := remote.NewFleet(ctx, env, loader, remote.WholeScroll)
	if err := cmp.Or(err, opts.checkFlags(env)); err != nil {
		return err
	}
	for _, h := range f.Hosts {
		if opts.save && h.InventoryEntry == nil {
			return phrases.WithHint("save the outputs of "+h.Name+": no inventory has this host", "add it to "+scrolls.InventoryFile)
		}
	}
	var mu sync.Mutex
	byHost := map[string][]scrolls.Output{}
	code, err := fleet.PrintPerHost(ctx, f, func(h *fleet.Host, r fleet.RemoteSource) ([]scrolls.Output, error) {
		paths, _ := loader.ScrollPaths(h) // NewFleet has already checked them
		return readOutputs(env, paths, loader.RemoteOptions(ctx, h, r), r.ReadData)
	}, func(w io.Writer, h *fleet.Host, outputs []scrolls.Output) error {
		if opts.save {
			mu.Lock()
			defer mu.Unlock()
			byHost[h.InventoryEntry.Name] = outputs
		}
		return opts.writeOutputs(env, w, outputs)
	})
	if err == nil && len(byHost) > 0 && ctx.Err() == nil {
		err = opts.saveOutputs(env, loader.Inventory, byHost)
	}
	return remote.ExitError(code, err)
}

// saveOutputs merges the hosts' outputs into the inventory's outputs file. It does not rewrite an unchanged file.
func (opts *outputOptions) saveOutputs(env *command.Env, inventory *scrolls.Inventory, byHost map[string][]scrolls.Output) error {
	saved, err := inventory.ReadOutputs()
	if err != nil {
		return err
	}
	before := host.Encode(saved)
	var withheld []string
	for name, outputs := range byHost {
		isSelected := env.Global.Name != "" && len(inventory.Member(name).ListedScrolls) > 0
		isPartial := env.Args.Present() || opts.scroll.IsSet || isSelected
		saved[name] = mergeOutputs(saved[name], outputs, isPartial)
		if len(saved[name]) == 0 {
			delete(saved, name)
		}
		for _, o := range outputs {
			if o.IsWithheld && !o.IsSensitive {
				withheld = append(withheld, o.Name)
			}
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(withheld))) {
		env.UI.Warn("note: ", name+" is not saved: it comes from a file that not everybody may read. If it is no secret, write sensitive = false in its data block")
	}
	path, result := inventory.OutputsPath(), "Nothing new for %s."
	if !bytes.Equal(before, host.Encode(saved)) {
		result = "Saved to %s. Commit it, and apply."
		err = host.ReplaceFile(path, ".golem-outputs-*", func(f *os.File) error {
			return errors.Join(plan.WriteJSON(f, saved), f.Chmod(0o644), f.Sync())
		})
	}
	if err != nil {
		return fmt.Errorf("save outputs to %s: %w", path, err)
	}
	if env.UI.JSON {
		return nil
	}
	return env.UI.WarnIfPrintFailed(env.UI.Printer().Say(result, plan.Printable(path)))
}

// mergeOutputs returns the output values to save for one host. An output whose value is unknown keeps its saved value,
// and a secret output is dropped. If isPartial is set, saved outputs that were not read this time are kept.
func mergeOutputs(saved map[string]json.RawMessage, outputs []scrolls.Output, isPartial bool) map[string]json.RawMessage {
	entry := map[string]json.RawMessage{}
	if isPartial {
		maps.Copy(entry, saved)
	}
	for _, o := range outputs {
		switch {
		case isSecretOutput(o):
			delete(entry, o.Name)
		case o.Unknown == "":
			entry[o.Name] = host.Encode(o.Value)
		case saved[o.Name] != nil:
			entry[o.Name] = saved[o.Name]
		}
	}
	return entry
}
