package command

import (
	"github.com/urfave/cli/v3"

	"golem/commands/fleet/rollout"
)

// BatchOptions holds --batch and --max-failures.
type BatchOptions struct {
	batch       Optional[string]
	maxFailures Optional[int]
}

// Flags returns both flags. verb says what happens to a batch's hosts, like "apply to".
func (opts *BatchOptions) Flags(verb string) []cli.Flag {
	return []cli.Flag{
		OptionalFlag(&opts.batch, "batch", "with --on, "+verb+" `N` hosts, or 25%, at a time"),
		&cli.IntFlag{Name: "max-failures", Usage: "with --on, stop after more than `N` failed hosts", HideDefault: true, Action: opts.maxFailures.Set},
	}
}

// IsSet reports whether the command line has one of the flags.
func (opts *BatchOptions) IsSet() bool { return opts.batch.IsSet || opts.maxFailures.IsSet }

// Values returns the Batch and MaxFailures of a fleet.Fleet. With --batch, --max-failures defaults to 0, and otherwise to no limit.
func (opts *BatchOptions) Values(env *Env) (size rollout.BatchSize, maxFailures int, err error) {
	switch {
	case !opts.IsSet():
		return size, -1, nil
	case opts.maxFailures.Value < 0:
		return size, 0, env.Usagef("--max-failures is how many hosts may fail, 0 or more")
	case opts.batch.IsSet:
		if size, err = rollout.ParseBatch(opts.batch.Value); err != nil {
			return size, 0, env.Usagef("%v", err)
		}
	}
	return size, opts.maxFailures.Value, nil
}
