// Package statuscmd implements golem status and golem report. Package status evaluates and prints the collected facts.
package statuscmd

import (
	"context"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/remote"
	"golem/commands/status"
	"golem/plan"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/effect"
	"golem/scrolls"
	"golem/state"
)

type statusOptions struct {
	prometheus bool
	expect     command.Optional[string]
	out        command.Optional[string]
}

// StatusCommand defines golem status.
func StatusCommand() *command.Spec {
	var opts statusOptions
	return &command.Spec{
		Name: "status", Usage: "show how each scroll and the host are, the worst first",
		Description: "Needs no scroll, takes no lock and changes nothing. Exits 3 for a failed last\nrun, drift, a failing check, " +
			"a failed unit of a scroll, a pending undo, an image\nthat awaits its first apply, a drained host, or one that does not answer. With\n" +
			"--on, it also shows the hosts that are behind.",
		Flags: []cli.Flag{
			command.JSONFlag(), command.BoolFlag(&opts.prometheus, "prometheus", "print metrics, and exit 0"),
			command.OptionalFlag(&opts.expect, "expect", "exit 3 unless each host matches `COMMIT`, like HEAD"),
			command.OptionalFlag(&opts.out, "out", "replace `FILE` with the output, in one step"),
		},
		CheckArgs: command.NoArgs, ReadOnly: true, OnForgottenSudo: command.Refuse,
		Prepare: opts.checkFlags, Run: opts.withOut(opts.run), RunRemote: opts.withOut(opts.runRemote),
	}
}

func (opts *statusOptions) checkFlags(env *command.Env) error {
	if env.UI.JSON && opts.prometheus {
		return env.Usagef("--prometheus does not go with --json")
	}
	if opts.expect.IsSet && opts.expect.Value == "" {
		return env.Usagef("--expect needs a commit, like HEAD")
	}
	return nil
}

func (opts *statusOptions) runRemote(ctx context.Context, env *command.Env) error {
	loader := load.New(env)
	need := remote.NoScroll
	if env.Global.Name != "" {
		need = remote.ScrollOnHost
	}
	f, err := remote.NewFleet(ctx, env, loader, need)
	if err != nil {
		return err
	}
	if opts.prometheus {
		f.Command.Format = fleet.Prometheus
	}
	expected, err := fleet.ResolveCommit(ctx, opts.expect.Value, f.Dir, ".")
	if err != nil {
		return err
	}
	return remote.ExitError(f.Status(ctx, expected, func(m *scrolls.Member, path string) (*scrolls.Scroll, error) {
		return scrolls.Load(path, loader.OfflineOptions(ctx, m))
	}))
}

func (opts *statusOptions) run(ctx context.Context, env *command.Env) error {
	expected, err := fleet.ResolveCommit(ctx, opts.expect.Value, ".")
	if err != nil {
		return err
	}
	h := &status.Host{
		FormatVersion: plan.FormatVersion, Name: facts.Hostname(env.Host), Paused: env.CurrentPause(),
		Problems: []status.Problem{}, Scrolls: []status.Scroll{}, FailedUnits: []status.Finding{}, Reboot: []string{},
		NotInEffect: []effect.Finding{},
	}
	err = env.WithReader(func(r *state.Reader) error { return (&collector{env: env, journal: r, Host: h}).collect(ctx) })
	h.Time = status.NormalizeTime(command.Now())
	h.DeriveProblems()
	status.MarkRollbacks([]*status.Host{h})
	if err == nil && env.Global.Name == "" {
		markListed(ctx, env, h, expected != "")
	}
	if expected != "" {
		h.Expect(expected, func(older, newer string) bool { return fleet.IsAncestor(ctx, ".", older, newer) })
	}
	if env.Job != nil {
		env.Job.RecordOrigins(h)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case opts.prometheus:
		if err != nil { // monitoring needs metrics even if the journal is damaged
			env.UI.PrintError(err)
			h = &status.Host{}
		}
		return status.WriteMetrics(env.UI.Stdout, []*status.Host{h}, false)
	case err != nil:
	case env.UI.JSON:
		err = plan.WriteJSON(env.UI.Stdout, h)
	default:
		err = h.PrintText(env.UI.Printer())
	}
	if err == nil && !h.OK {
		return command.ExitPartial
	}
	return err
}

// markListed marks the scrolls that the inventory in the current directory lists for this host, and names the others.
// With wantsAll, it adds a problem for each one that the host lacks.
func markListed(ctx context.Context, env *command.Env, h *status.Host, wantsAll bool) {
	listed, err := load.New(env).LocalScrolls(ctx)
	if err != nil && wantsAll {
		h.AddProblem(status.Note, "", "golem cannot tell which scrolls the host should have: "+env.UI.OneLine(err.Error()), "golem validate")
	}
	lacksScroll := false
	for _, s := range listed {
		at := slices.IndexFunc(h.Scrolls, func(applied status.Scroll) bool { return applied.Name == s.Name })
		switch lacksScroll = lacksScroll || at < 0; {
		case at >= 0:
			h.Scrolls[at].IsAssigned = true
		case !wantsAll:
		case s.Name == "":
			h.AddUnknownScroll(s.Path)
		default:
			h.AddMissingScroll(s.Path)
		}
	}
	if knowsAll := !slices.ContainsFunc(listed, func(s fleet.Scroll) bool { return s.Name == "" }); len(listed) > 0 && knowsAll {
		h.NameStrays(true, lacksScroll)
	}
}
