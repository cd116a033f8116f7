// Package adoptcmd implements golem adopt, which writes a scroll for things that already exist on a host.
package adoptcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/apply/admin"
	"golem/commands/command"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/internal/phrases"
	"golem/reconcilers"
	"golem/reconcilers/adopt"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

type options struct {
	printOnly, scan    bool
	out                command.Optional[string]
	excludes, includes []string
}

// Command defines golem adopt.
func Command() *command.Spec {
	var opts options
	return &command.Spec{
		Name: "adopt", Usage: "let golem manage existing things, and print the scroll for them", ArgsUsage: "KIND ID…",
		Description: "Adopting changes nothing on the host. golem then manages these things under the\nscroll name that --name gives; " +
			"put the printed text into that scroll. If you\nremove it there later, they stay as they are. --scan proposes a " +
			"scroll for\neverything that differs from the host's packages, and records nothing.\n" +
			"With --out, long texts and secrets go into files beside that scroll.",
		Flags: []cli.Flag{
			command.BoolFlag(&opts.printOnly, "print-only", "print the scroll, but record nothing"),
			command.BoolFlag(&opts.scan, "scan", "print a scroll for all that differs from the host's packages"),
			command.OptionalFlag(&opts.out, "out", "with --scan, write the scroll and its files into `DIR`"),
			command.StringsFlag(&opts.excludes, "exclude", "with --scan, leave out `PATH`, which may be a pattern"),
			command.StringsFlag(&opts.includes, "include", "with --scan, also declare `PATH`; both flags may be repeated"),
		},
		Prepare: func(env *command.Env) error {
			env.Spec.ReadOnly, env.Spec.SingleHost = opts.printOnly || opts.scan, opts.out.IsSet
			return nil
		},
		Run: opts.run, RunRemote: opts.runRemote,
	}
}

// run prints a glyph for each named object, and records the glyphs as managed unless --print-only is given.
func (opts *options) run(ctx context.Context, env *command.Env) error {
	record := !opts.printOnly
	kind := env.Args.First()
	switch {
	case opts.scan && env.Args.Present():
		return env.Usagef("--scan takes no arguments")
	case opts.scan:
		return opts.scanHost(ctx, env)
	case opts.out.IsSet:
		return env.Usagef("--out goes with --scan")
	case len(opts.excludes) > 0, len(opts.includes) > 0:
		return env.Usagef("--exclude and --include go with --scan")
	case env.Args.Len() < 2:
		return env.Usagef("it needs a kind and an ID: `golem adopt file /etc/hosts`")
	case port.KindOf(kind) == nil:
		return phrases.WithHint(fmt.Sprintf("adopt: there is no kind %q", kind),
			command.DidYouMean(kind, command.KindNames(), "golem explain lists the kinds there are"))
	case record && env.Global.Name == "":
		return env.Usagef("it needs --name, the name of the scroll to add it to; or --print-only, which records nothing")
	}
	world := port.NewWorld(env.Host, nil)
	defer world.Close()
	var texts []string
	for _, id := range env.Args.Tail() {
		adopted, err := adopt.Adopt(ctx, world, kind, id)
		if err != nil {
			return err
		}
		texts = append(texts, string(adopted.Text()))
	}
	found := strings.Join(texts, "\n")
	if record {
		if err := recordGlyphs(ctx, env, found); err != nil {
			return err
		}
	}
	_, err := env.UI.Stdout.WriteString(found)
	return err
}

// runRemote adopts on the hosts of --on. With --out, the host's scan is written on this machine.
func (opts *options) runRemote(ctx context.Context, env *command.Env) error {
	if !opts.out.IsSet {
		return remote.Forward(ctx, env)
	}
	if opts.out.Value == "" {
		return env.Usagef("--out is empty; perhaps a variable in it is not set")
	}
	f, err := remote.NewFleet(ctx, env, load.New(env), remote.NoScroll)
	if err := cmp.Or(err, opts.checkOutDir(env)); err != nil {
		return err
	}
	return remote.ExitError(f.CaptureOutput(ctx, func(text string) error {
		var result scanResult
		if err := json.Unmarshal([]byte(text), &result); err != nil {
			return fmt.Errorf("read the host's scan: %w", err)
		}
		return opts.writeScan(env, result)
	}))
}

// recordGlyphs parses text as HCL, and journals its glyphs as managed by the scroll given with --name.
func recordGlyphs(ctx context.Context, env *command.Env, text string) error {
	adopted, err := scrolls.LoadText(text, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Facts: facts.Of(env.Host), Name: env.Global.Name})
	if err != nil {
		return fmt.Errorf("check the scroll to print: %w", err)
	}
	journal, err := env.OpenJournal(ctx)
	if err != nil {
		return err
	}
	err = admin.Adopt(ctx, apply.Options{Journal: journal, Host: env.Host, HostName: facts.Hostname(env.Host), Run: env.NewRun("adopt", nil)}, adopted)
	return errors.Join(err, journal.Close())
}
