package runcmd

import (
	"context"
	"errors"
	"strings"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/commands/command"
	"golem/commands/fleet"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// CompareChecksCommand defines the hidden command with which the controller checks a host that needs a changed host.
func CompareChecksCommand() *command.Spec {
	return &command.Spec{
		Name: "compare-checks", Hidden: true, Usage: "check a host before and after a rollout; golem --on runs this",
		Flags: []cli.Flag{command.JSONFlag()}, RunRemote: command.LocalOnly,
		Run: func(ctx context.Context, env *command.Env) (err error) {
			if env.Job == nil || env.Job.Health == nil {
				return env.Usagef("only golem --on starts this")
			}
			env.Job.Outcome.Health, err = compareChecks(ctx, env, env.Job.Health)
			return errors.Join(err, ctx.Err())
		},
	}
}

func compareChecks(ctx context.Context, env *command.Env, request *fleet.HealthRequest) (result fleet.HealthResult, err error) {
	if !env.Host.Booted {
		return result, nil
	}
	if env.CurrentPause() != nil {
		return fleet.HealthResult{NotChecked: fleet.PausedReason}, nil
	}
	hostChecks, err := readHostChecks(env, request.Policy)
	if err != nil {
		return result, err
	}
	_, stoppedBefore := stopped.ByBackup(env.Host)
	if stoppedBefore != "" {
		return fleet.HealthResult{NotChecked: "a backup has stopped " + stoppedBefore}, nil
	}
	if request.Before == nil {
		return fleet.HealthResult{Record: hostChecks.Record(ctx)}, nil
	}
	result.Comparison = hostChecks.Compare(ctx, request.Before, request.Options)
	if len(result.Comparison.Worse) == 0 || ctx.Err() != nil {
		return result, nil
	}
	if _, stoppedSince := stopped.ByBackup(env.Host); stoppedSince != "" {
		return fleet.HealthResult{NotChecked: "a backup has stopped " + stoppedSince}, nil
	}
	if request.NotifiesHook && !env.Job.IsAttended {
		runFailureHook(ctx, env, nil, worseThroughNeedsError(result.Comparison.Worse))
	}
	return result, nil
}

// readHostChecks reads the applied checks. policy is that of the host's scroll, or nil if the controller loaded none.
func readHostChecks(env *command.Env, policy *scrolls.Policy) (*apply.HostChecks, error) {
	policies, err := env.HostPolicies()
	if err != nil {
		return nil, err
	}
	hostChecks, err := command.QueryJournal(env, func(journal *state.Reader) (*apply.HostChecks, error) {
		return apply.ReadHostChecks(journal, env.Host, scrolls.PolicyAt(policies, ""))
	})
	if err == nil && policy != nil {
		hostChecks.Policy.OnWorse = policy.OnWorse
		hostChecks.Policy.IgnoreChecks += "\n" + policy.IgnoreChecks
	}
	return hostChecks, err
}

func worseThroughNeedsError(worse []checks.Failure) error {
	lines := []string{"this host is worse than before a rollout changed a host that it needs"}
	for _, f := range worse {
		lines = append(lines, f.Check+": "+f.Cause)
	}
	return errors.New(strings.Join(lines, "\n"))
}
