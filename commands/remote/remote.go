// Package remote is the controller's side of --on. It turns a command line into a fleet.Fleet, which runs the command
// on the hosts over ssh. Scrolls are loaded here, with each host's facts, and sent to the hosts.
package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/hostlist"
	"golem/commands/load"
	"golem/commands/ui"
	"golem/internal/phrases"
	"golem/scrolls"
)

// A ScrollNeed says how much of its scroll a host needs for a command.
type ScrollNeed int

const (
	NoScroll       ScrollNeed = iota
	WholeScroll               // a missing scroll is an error
	OptionalScroll            // the whole scroll, if there is one
	ScrollName                // only the name and the policies, for a destroy or a rollback
	ScrollOnHost              // nothing is loaded, and the inventory only orders the hosts' scrolls, or selects the hosts of --name
	ScrollInPlan              // nothing is loaded, because a saved plan contains the scroll
)

// Forward runs the command on each host and prints the hosts' output. It is the default of Spec.RunRemote.
func Forward(ctx context.Context, env *command.Env) error {
	need := NoScroll
	if env.Spec.TakesScroll {
		need = WholeScroll
	}
	f, err := NewFleet(ctx, env, load.New(env), need)
	if err != nil {
		return err
	}
	return ExitError(f.Forward(ctx))
}

// ExitError converts the exit code and error that a Fleet returns into the command's error.
func ExitError(code int, err error) error {
	if err == nil && code != 0 {
		return command.ExitCode(code)
	}
	return err
}

// NewFleet returns the fleet for the hosts of --on. It does not connect yet, so the caller can still adjust it.
func NewFleet(ctx context.Context, env *command.Env, loader *load.Loader, need ScrollNeed) (*fleet.Fleet, error) {
	if env.Global.Parallel < 1 {
		return nil, env.Usagef("--parallel is how many hosts work at once, 1 or more")
	}
	loader.SkipOutputs = need == NoScroll || need == ScrollOnHost // a merge conflict in the saved outputs must not block a rollback
	hosts, err := reachableHosts(ctx, env, loader)
	if err != nil {
		return nil, err
	}
	if len(hosts) > 1 && env.Spec.SingleHost {
		err := env.Usagef("it works on one host, and --on names %d", len(hosts))
		if env.Spec.Name == "try" || env.Spec.Name == "console" {
			return nil, phrases.WrapWithHint(err, "to run a command on all of them: golem "+env.HostFlagsText()+" exec -- COMMAND")
		}
		return nil, err
	}
	f := &fleet.Fleet{
		Hosts: hosts, Command: env.RemoteCommand(), Version: env.Version, Screen: NewScreen(env.UI),
		StatePath: env.Global.State, Root: env.Global.Root, HostFlags: env.HostFlagsText(), ConnectionFlags: env.AccessFlags(),
		Parallel: env.Global.Parallel, MaxFailures: -1, // no limit
	}
	f.Dir = "."
	if loader.Inventory != nil {
		f.Inventory, f.Dir = loader.Inventory, filepath.Dir(loader.Inventory.Path)
	}
	if need == NoScroll || need == ScrollInPlan {
		return f, nil
	}
	if err := loader.BufferPipes(); err != nil {
		return f, err
	}
	kept, err := loader.AssignScrolls(ctx, hosts, need == ScrollOnHost || (need == OptionalScroll && env.Global.Name != ""))
	if err != nil {
		return f, err
	}
	if f.KeepOnly(kept); need == ScrollOnHost {
		return f, nil
	}
	source := scrollSource{loader: loader, need: need, commandName: env.Spec.Name}
	f.LoadScroll = source.load
	return f, source.check(ctx, kept)
}

// UseLists lets a fleet load each host's scrolls together, for a plan or an apply.
func UseLists(f *fleet.Fleet, loader *load.Loader) {
	f.OpenList = func(ctx context.Context, h *fleet.Host) *hostlist.List {
		paths, _ := loader.ScrollPaths(h) // NewFleet has already made this call successfully
		if o, isListed := loader.ListOptions(ctx, h.InventoryEntry, paths); isListed {
			return hostlist.New(o)
		}
		return nil
	}
	f.FindLeavers = func(ctx context.Context, h *fleet.Host, r fleet.RemoteSource, held []hostlist.Held) ([]string, error) {
		o := loader.RemoteOptions(ctx, h, r)
		o.Read = r.ReadData
		return h.List.FindLeavers(held, o)
	}
}

// NewScreen returns the Screen that prints through u.
func NewScreen(u *ui.UI) fleet.Screen {
	return fleet.Screen{
		Stdin: u.Stdin, Out: u.Stdout, Err: u.Stderr, Color: u.UsesColor(u.Stdout), Columns: ui.TerminalWidth(u.Stdout),
		Printer: u.Printer, PrintMessage: func(text string) { u.Warn("golem: ", text) }, PrintError: u.PrintError, Secrets: u.Secrets,
		Ask: func(ctx context.Context, question string) (bool, error) {
			if !u.CanAsk() {
				return false, ui.ErrNoTerminal
			}
			return u.Ask(ctx, question)
		},
	}
}

// reachableHosts returns the hosts of --on, without the local machine, which Ansible inventories often list. The local
// machine is kept if the user named it or if it is the only host selected.
func reachableHosts(ctx context.Context, env *command.Env, loader *load.Loader) ([]*fleet.Host, error) {
	hosts, err := loader.SelectedHosts(ctx)
	others := slices.DeleteFunc(slices.Clone(hosts), func(h *fleet.Host) bool { return h.IsImplicitLocal })
	if len(others) == 0 {
		return hosts, err
	}
	for _, h := range hosts {
		if h.IsImplicitLocal && !env.UI.Quiet {
			env.UI.Warn("golem: ", h.Name+" is left out: "+h.InventoryEntry.Unsupported)
		}
	}
	return others, nil
}

type scrollSource struct {
	loader      *load.Loader
	need        ScrollNeed
	commandName string
}

// check reports the scroll errors that can be found before connecting, like a wrong path or a missing age key.
func (s scrollSource) check(ctx context.Context, hosts []*fleet.Host) error {
	checked := map[string]bool{}
	for _, h := range hosts {
		if len(h.Scrolls) > 1 && s.loader.Choice != nil {
			return load.SeveralScrollsError("a run with --target or --exclude", h.Name, h.Scrolls)
		}
		if len(h.Scrolls) > 0 { // AssignScrolls has checked them
			continue
		}
		path, err := s.loader.ScrollPathFor(h.InventoryEntry)
		if err != nil {
			return err
		}
		if !checked[path] && s.need != OptionalScroll {
			checked[path], err = true, scrolls.CheckPath(path)
		}
		isUnlisted := h.InventoryEntry == nil && s.loader.Inventory != nil
		if errors.Is(err, scrolls.ErrNoScroll) && isUnlisted && len(s.loader.Paths) == 0 {
			return notInInventoryError(h, s.loader.Inventory)
		}
		if err != nil {
			return s.addHint(err)
		}
	}
	if err := s.loader.CheckAgeKey(ctx, hosts); err != nil && s.need != OptionalScroll {
		return s.addHint(err)
	}
	return nil
}

func (s scrollSource) load(ctx context.Context, h *fleet.Host, r fleet.RemoteSource) (*scrolls.Scroll, error) {
	paths, _ := s.loader.ScrollPaths(h) // s.check has already made this call successfully
	o := s.loader.RemoteOptions(ctx, h, r)
	loadScroll := load.ForName
	if s.need != ScrollName {
		o.Read, loadScroll = r.ReadData, scrolls.Load
	}
	if r.Leaver != "" {
		return h.List.LoadLeaver(r.Leaver, o)
	}
	if h.List != nil {
		loadScroll = h.List.Load
	}
	scroll, err := loadScroll(cmp.Or(r.ScrollPath, paths[0]), o)
	switch {
	case s.need == OptionalScroll && errors.Is(err, scrolls.ErrNoScroll):
		return nil, nil
	case err != nil:
		return nil, s.addHint(err)
	case s.need == ScrollName:
		scroll.Leaves, scroll.Data = nil, nil
	}
	return scroll, nil
}

func (s scrollSource) addHint(err error) error {
	if s.need == ScrollName {
		return load.WithNameHint(err, s.commandName)
	}
	return s.loader.AddHint(err)
}

func notInInventoryError(h *fleet.Host, inventory *scrolls.Inventory) error {
	hint := "add it there, or name a scroll"
	if h.SuggestedName != "" {
		hint = "did you mean " + h.SuggestedName + "? If not, " + hint
	}
	return phrases.WithHint(fmt.Sprintf("--on %s: %s has no such host, and the current directory has no scroll", h.Name, inventory.Path), hint)
}

// RunSavedPlan opens the plan file, checks that it has a plan for each host, sets f.SavedPlan, and calls run.
func RunSavedPlan(ctx context.Context, f *fleet.Fleet, file string, run func(context.Context) (int, error)) error {
	saved, err := fleet.OpenPlanFile(file)
	if err != nil {
		return err
	}
	defer saved.Close()
	for _, h := range f.Hosts {
		if !saved.Has(h.Name) {
			return phrases.WithHint(fmt.Sprintf("read the plan file %s: it has no plan for %s", file, h.Name), "it has plans for "+saved.Hosts())
		}
	}
	f.SavedPlan, f.Command.Args, f.Command.Unattended = saved, nil, true // a saved plan counts as approved
	return ExitError(run(ctx))
}
