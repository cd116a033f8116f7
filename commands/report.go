package commands

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/urfave/cli/v3"

	"golem/apply"
	"golem/plan"
	"golem/scrolls"
)

func (a *app) reportCommand() *cli.Command {
	return &cli.Command{
		Name: "report", Usage: "merge the reports of several hosts into one table", ArgsUsage: "FILE...",
		Description: "Each FILE holds what golem apply --json, or plan --json, printed on a host or\nwith --on; - is standard input. " +
			"Exits with 3 if a host is not done, or has no\nwhole report.",
		Flags: []cli.Flag{jsonFlag()},
		Action: func(_ context.Context, c *cli.Command) error {
			if !c.Args().Present() {
				return misuse(c, "it needs the files that golem apply --json wrote, or - for standard input")
			}
			runs := make([]apply.HostRun, 0, c.Args().Len())
			for _, file := range c.Args().Slice() {
				runs = append(runs, a.readHostRuns(file)...)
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

// readHostRuns reads the file of a host, or of a run with --on. One that cannot be read is told like a host that was not
// reached, and the others go on.
func (a *app) readHostRuns(file string) []apply.HostRun {
	data, err := a.readReport(file)
	if file == "-" {
		file = "standard input"
	}
	if err != nil {
		return []apply.HostRun{apply.MissingHostRun(file, fmt.Errorf("read report: %w", err))}
	}
	if runs := fleetRuns(data); len(runs) > 0 {
		return runs
	}
	return []apply.HostRun{apply.ReadHostRun(file, bytes.NewReader(data))}
}

// maxReport bounds the output of one run that is read into memory.
const maxReport = 256 << 20

func (a *app) readReport(file string) ([]byte, error) {
	in := a.stdin
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, maxReport+1))
	if len(data) > maxReport {
		return nil, fmt.Errorf("it is larger than %d MiB; give golem report what one run wrote with --json", maxReport>>20)
	}
	return data, err
}

// fleetRuns returns the hosts in the JSON of a plan or run with --on; none for any other text. Messages may stand around it.
func fleetRuns(data []byte) []apply.HostRun {
	data, err := scrolls.Decoded(data)
	if !bytes.HasPrefix(data, []byte("{")) {
		data = data[bytes.Index(data, []byte("\n{"))+1:]
	}
	var doc struct{ Hosts []apply.HostRun }
	if err != nil || json.NewDecoder(bytes.NewReader(data)).Decode(&doc) != nil {
		return nil
	}
	return slices.DeleteFunc(doc.Hosts, func(run apply.HostRun) bool { return run.Outcome == "" })
}
