// Package testcmd implements golem test, which tries a scroll in a container of package sandbox (docs/design/command-line.md).
//
//   - test.go defines the command, and selects the hosts.
//   - steps.go orders the steps of one test, runs.go has those that run golem, and report.go prints them.
//   - version.go loads the scroll as it is now, or as it was in the commit of --from.
//   - skip.go removes the parts that a container cannot hold, and modules.go knows the modules that talk to other servers.
//   - selection.go applies --target and --exclude, and addresses.go finds the inventory's addresses.
//   - advice.go tells whether a step has failed for lack of a network, another host or a secret.
package testcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/testcmd/sandbox"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

type options struct {
	host, from, image command.Optional[string]
	network, keep     bool
	selection         selection
}

// Command defines golem test.
func Command() *command.Spec {
	var opts options
	return &command.Spec{
		Name: "test", Usage: "try a scroll on a throw-away Debian, in podman", ArgsUsage: "[PATH]",
		Description: "Applies the scroll in a container, restarts that, runs the checks, and destroys.\nThe plan must be empty before and " +
			"after the restart. No real host is contacted.\nWith an inventory, it tests a host's scrolls together, once for equal hosts.\n" +
			"Exit codes: 0 passed, 1 the test could not run, 3 a step failed.",
		Flags: []cli.Flag{
			command.OptionalFlag(&opts.host, "host", "take scroll and variables of the inventory's host `NAME`"),
			command.OptionalFlag(&opts.from, "from", "apply `COMMIT` first, and test the rollback to it"),
			command.OptionalFlag(&opts.image, "image", "start from podman's `IMAGE`, not from Debian 12"),
			command.StringsFlag(&opts.selection.targets, "target", "include only `WHAT`: a key, a pattern of keys, or a leaf"),
			command.StringsFlag(&opts.selection.excludes, "exclude", "leave out `WHAT`; both flags may be repeated"),
			command.BoolFlag(&opts.network, "network", "give the container a network"),
			command.BoolFlag(&opts.keep, "keep", "keep the container, and print how to enter it"),
			command.JSONFlag(),
		},
		TakesScroll: true, NoHost: true, Prepare: opts.checkFlags, Run: opts.run,
	}
}

func (opts *options) checkFlags(env *command.Env) error {
	for name, flag := range map[string]command.Optional[string]{"host": opts.host, "from": opts.from, "image": opts.image} {
		if flag.IsSet && flag.Value == "" {
			return env.Usagef("--%s is empty; perhaps a variable in it is not set", name)
		}
	}
	return cmp.Or(
		command.CheckGlobalFlags(env),
		env.RejectFlags("it contacts no host, so it does not go with --%s; --host NAME takes a host's scroll and variables", "on", "sudo"),
		env.RejectFlags("it works in a container, so it does not go with --%s", "root"),
	)
}

func (opts *options) run(ctx context.Context, env *command.Env) (err error) {
	if opts.network {
		env.Global.Identity = "" // production's secrets must not meet a network
	}
	tests, err := opts.planTests(ctx, env)
	if err != nil {
		return err
	}
	local, err := host.OpenHost("")
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, local.Close()) }()
	podman, err := sandbox.Open(ctx, local)
	if err != nil {
		return err
	}
	if opts.network {
		env.UI.Warn("warning: ", "with --network, the scroll's own commands and services can reach every server that this machine can. "+
			"Encrypted variables are not loaded.")
	}
	// A second Ctrl-C would kill golem before it has removed the container.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, syscall.SIGINT, syscall.SIGTERM)
	defer signal.Stop(interrupts)
	var reports []*report
	for _, t := range tests {
		t.report = newReport(env.UI, t.current)
		if t.err == nil {
			if err := t.run(ctx, podman); err != nil {
				return err
			}
		}
		if t.err != nil && len(tests) == 1 {
			return t.err
		}
		if t.err != nil {
			t.report.abandon(t.err)
		}
		reports = append(reports, t.report)
	}
	if !slices.ContainsFunc(reports, func(r *report) bool { return !r.LeftOut }) {
		return errNothingSelected
	}
	return conclude(env.UI, reports)
}

// planTests returns a test for each distinct list of scrolls. A test has the mistakes in its scroll that can be found without
// podman. If all tests have such mistakes, planTests returns them.
func (opts *options) planTests(ctx context.Context, env *command.Env) ([]*test, error) {
	loader := load.New(env)
	loader.Choice = plan.MakeChoice(opts.selection.targets, opts.selection.excludes)
	members, err := opts.selectHosts(ctx, loader)
	if err == nil {
		err = loader.BufferPipes()
	}
	if err != nil {
		return nil, err
	}
	var hosts []*fleet.Host
	for _, member := range members {
		hosts = append(hosts, &fleet.Host{InventoryEntry: member})
	}
	if hosts, err = loader.AssignScrolls(ctx, hosts, false); err != nil {
		return nil, err
	}
	var tests []*test
	for _, h := range hosts {
		paths, err := loader.ScrollPaths(h)
		hasSameScrolls := func(t *test) bool {
			return slices.EqualFunc(t.current, paths, func(v *version, path string) bool { return v.path == path })
		}
		if i := slices.IndexFunc(tests, hasSameScrolls); i >= 0 && err == nil {
			tests[i].untested = append(tests[i].untested, skipped{"host " + h.InventoryEntry.Name, "other hosts of the scroll are tested only with --host"})
			continue
		}
		t := &test{env: env, opts: opts, err: err}
		for _, path := range paths {
			t.current = append(t.current, newVersion(loader, h.InventoryEntry, path, opts.network, &opts.selection))
		}
		tests, opts.selection.unloaded = append(tests, t), opts.selection.unloaded+len(paths)
	}
	return tests, opts.validate(ctx, tests)
}

// validate sets the error of each test whose scrolls have a mistake. It fails if no test is left, or for a mistake in a flag.
func (opts *options) validate(ctx context.Context, tests []*test) error {
	var scroll *scrolls.Scroll
	var mistakes []error
	for _, t := range tests {
		for _, v := range t.current {
			if t.err == nil {
				scroll, t.err = v.validate(ctx)
			}
		}
		if t.err == nil && opts.from.IsSet {
			t.commit, t.err = fleet.FindCommit(ctx, fleet.ScrollDir(t.current[0].path), opts.from.Value)
		}
		if t.err != nil {
			mistakes = append(mistakes, t.err)
		}
	}
	switch len(mistakes) {
	case 0:
		return opts.selection.checkLeaves(scroll)
	case len(tests):
		mistakes = slices.CompactFunc(mistakes, func(a, b error) bool { return a.Error() == b.Error() })
		if len(mistakes) == 1 {
			return mistakes[0]
		}
		return errors.Join(mistakes...)
	}
	return ctx.Err()
}

// selectHosts returns the host of --host, or else the inventory's hosts that may use the scroll. If there are none, the
// only element is nil.
func (opts *options) selectHosts(ctx context.Context, loader *load.Loader) ([]*scrolls.Member, error) {
	members, err := loader.HostsForScroll(ctx, cmp.Or(loader.Paths...))
	switch {
	case err != nil:
		return nil, err
	case opts.host.IsSet:
		member, err := findMember(loader.Inventory, opts.host.Value)
		return []*scrolls.Member{member}, err
	}
	if len(loader.Paths) == 0 && errors.Is(scrolls.CheckPath("."), scrolls.ErrNoScroll) {
		members = slices.DeleteFunc(members, func(m *scrolls.Member) bool { return len(m.AllScrolls()) == 0 })
	}
	if len(members) == 0 {
		return []*scrolls.Member{nil}, nil
	}
	return members, nil
}

func findMember(inventory *scrolls.Inventory, name string) (*scrolls.Member, error) {
	if inventory == nil {
		return nil, phrases.WithHint(fmt.Sprintf("--host %s: there is no inventory", name), "leave out --host, or name the inventory with --inventory")
	}
	if member := inventory.Member(name); member != nil {
		return member, nil
	}
	hint := "name one of its hosts"
	var names []string
	for _, member := range inventory.Hosts {
		names = append(names, member.Name)
	}
	if like := scrolls.Likeliest(name, names); like != "" {
		hint = "did you mean " + like + "?"
	}
	return nil, phrases.WithHint(fmt.Sprintf("--host %s: %s has no such host", name, inventory.Path), hint)
}
