package commands

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/plan"
)

func (a *app) reportCommand() *cli.Command {
	return &cli.Command{
		Name: "report", Usage: "merge the reports of several hosts into one table", ArgsUsage: "FILE...",
		Description: "Each FILE holds what golem apply --json, or plan --json, printed on a host; - is\nstandard input. " +
			"Exits with 3 if a host is not done, or has no whole report.",
		Flags: []cli.Flag{jsonFlag()},
		Action: func(_ context.Context, c *cli.Command) error {
			if !c.Args().Present() {
				return misuse(c, "it needs the files that golem apply --json wrote, or - for standard input")
			}
			runs := make([]apply.HostRun, 0, c.Args().Len())
			for _, file := range c.Args().Slice() {
				runs = append(runs, a.readHostRun(file))
			}
			if err := a.tell(c.Bool("json"), "hosts", runs, func(out *plan.Printer) error { return apply.HostTable(out, runs) }); err != nil {
				return err
			}
			if !apply.AllSettled(runs) {
				return exitCode(exitPartial)
			}
			return nil
		},
	}
}

// readHostRun reads a host's file. One that cannot be read is told like a host that was not reached, and the others go on.
func (a *app) readHostRun(file string) apply.HostRun {
	if file == "-" {
		return apply.ReadHostRun("standard input", a.stdin)
	}
	f, err := os.Open(file)
	if err != nil {
		return apply.MissingHostRun(file, fmt.Errorf("read report: %w", err))
	}
	defer f.Close()
	return apply.ReadHostRun(file, io.Reader(f))
}
