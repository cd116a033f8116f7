package statuscmd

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
	"golem/commands/command"
	"golem/plan"
	"golem/scrolls"
)

// ReportCommand defines golem report.
func ReportCommand() *command.Spec {
	var opts struct{ chat bool }
	return &command.Spec{
		Name: "report", Usage: "merge the reports of several hosts into one table", ArgsUsage: "FILE...",
		Description: "Each FILE holds what golem apply --json, or plan --json, printed on a host or\nwith --on; - is standard input. " +
			"Exits with 3 if a host is not done, or has no\nwhole report.",
		Flags:  []cli.Flag{command.JSONFlag(), command.BoolFlag(&opts.chat, "chat", "print a message for a chat's web hook, as JSON")},
		NoHost: true,
		Run: func(_ context.Context, env *command.Env) error {
			if !env.Args.Present() {
				return env.Usagef("it needs the files that golem apply --json wrote, or - for standard input")
			}
			if opts.chat && env.UI.JSON {
				return env.Usagef("--chat does not go with --json")
			}
			runs := make([]apply.HostRun, 0, env.Args.Len())
			for _, file := range env.Args.Slice() {
				runs = append(runs, readHostRuns(env, file)...)
			}
			text := func(out *plan.Printer) error { return apply.HostTable(out, runs) }
			if opts.chat {
				text = func(*plan.Printer) error { return writeChatMessage(env.UI.Stdout, runs) }
			}
			if err := env.UI.PrintResult("hosts", runs, text); err != nil {
				return err
			}
			if !apply.AllSettled(runs) {
				return command.ExitPartial
			}
			return nil
		},
	}
}

// readHostRuns reads the report of one host, or of a run with --on. An unreadable file is listed like an unreachable
// host, so that the other files are still shown.
func readHostRuns(env *command.Env, file string) []apply.HostRun {
	data, err := readReport(env, file)
	if file == "-" {
		file = "standard input"
	}
	if err != nil {
		return []apply.HostRun{apply.MissingHostRun(file, fmt.Errorf("read report: %w", err))}
	}
	if runs := parseFleetReport(data); len(runs) > 0 {
		return runs
	}
	if runs := parseSeveralPlans(file, data); len(runs) > 0 {
		return runs
	}
	var runs []apply.HostRun
	for _, part := range splitByScroll(data) {
		runs = append(runs, apply.ReadHostRun(file, bytes.NewReader(part)))
	}
	return runs
}

const maxReportBytes = 256 << 20

func readReport(env *command.Env, file string) ([]byte, error) {
	in := env.UI.Stdin
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, maxReportBytes+1))
	if len(data) > maxReportBytes {
		return nil, fmt.Errorf("it is larger than %d MiB; give golem report what one run wrote with --json", maxReportBytes>>20)
	}
	return data, err
}

// decodeAmongMessages decodes the first JSON object in data into doc, and reports whether it could. It skips messages before
// and after the JSON.
func decodeAmongMessages(data []byte, doc any) bool {
	data, err := scrolls.Decoded(data)
	if !bytes.HasPrefix(data, []byte("{")) {
		data = data[bytes.Index(data, []byte("\n{"))+1:]
	}
	return err == nil && json.NewDecoder(bytes.NewReader(data)).Decode(doc) == nil
}

// parseFleetReport returns the per-host results in the output of golem --on … --json, or nil for any other text.
func parseFleetReport(data []byte) []apply.HostRun {
	var doc struct {
		Hosts []struct {
			apply.HostRun
			Scrolls []apply.HostRun `json:"scrolls"`
		} `json:"hosts"`
	}
	if !decodeAmongMessages(data, &doc) {
		return nil
	}
	var runs []apply.HostRun
	for _, h := range doc.Hosts {
		if runs = append(runs, h.Scrolls...); len(h.Scrolls) == 0 {
			runs = append(runs, h.HostRun)
		}
	}
	return slices.DeleteFunc(runs, func(run apply.HostRun) bool { return run.Outcome == "" })
}

// parseSeveralPlans returns the results in the output of plan --json for one host's several scrolls, or nil for any other text.
func parseSeveralPlans(file string, data []byte) (runs []apply.HostRun) {
	var doc struct {
		Host    string `json:"host"`
		Scrolls []struct {
			Name     string              `json:"name"`
			Failures []apply.HostFailure `json:"failures"`
			Plan     json.RawMessage     `json:"plan"`
		} `json:"scrolls"`
	}
	if !decodeAmongMessages(data, &doc) {
		return nil
	}
	for _, s := range doc.Scrolls {
		run := apply.HostRun{File: file, Host: doc.Host, Name: s.Name, Outcome: "planned", Failures: []apply.HostFailure{}} // it may be waiting
		if s.Plan != nil {
			run = apply.ReadHostRun(file, bytes.NewReader(s.Plan))
		}
		if len(s.Failures) > 0 {
			run.Outcome, run.Failures = apply.Failed, s.Failures
		}
		runs = append(runs, run)
	}
	return runs
}

// splitByScroll cuts the JSON lines of one host into a part for each of its several scrolls. The output of one scroll stays whole.
func splitByScroll(data []byte) (parts [][]byte) {
	start, end, names := 0, 0, map[string]bool{}
	for line := range bytes.Lines(data) {
		end += len(line)
		var message struct {
			Type string `json:"type"`
			Name string `json:"name"`
		}
		isJSON := json.Unmarshal(line, &message) == nil
		endsScroll := message.Type == "report" || (message.Type == "error" && message.Name != "")
		if isJSON && endsScroll {
			parts, start, names[message.Name] = append(parts, data[start:end]), end, true
		}
	}
	if len(names) < 2 {
		return [][]byte{data}
	}
	parts[len(parts)-1] = data[start-len(parts[len(parts)-1]):] // a further scroll may have failed or been cut short
	return parts
}
