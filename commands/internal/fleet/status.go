package fleet

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"golem/commands/internal/status"
)

// Status asks each host for its status, and prints them as one table, one document, or metrics.
func (f *Fleet) Status(ctx context.Context) (int, error) {
	defer f.setUp()()
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		t.command.Flags = []string{"--json"}
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, Order{}, "looking")
	})
	if err := f.finishFirstPhase(ctx); err != nil {
		return 0, err
	}
	hosts := make([]*status.Host, len(f.targets))
	for i, t := range f.targets {
		hosts[i] = f.statusOf(t)
		hosts[i].Name = t.Name
	}
	code := exitOK
	if slices.ContainsFunc(hosts, func(h *status.Host) bool { return !h.OK }) {
		code = exitPartial
	}
	switch f.Command.Format {
	case Prometheus:
		f.showErrors(f.targets, joinNames)
		return exitOK, status.WriteMetrics(f.Screen.Out, hosts, true)
	case JSON:
		_, err := f.showOutputs(ctx)
		return code, err
	}
	f.showWarnings(f.targets)
	return code, status.PrintFleet(f.Screen.Printer(), hosts, f.adaptNextStep)
}

func (f *Fleet) statusOf(t *target) *status.Host {
	if failures := f.failures(t, true); len(failures) > 0 {
		return status.UnreachableHost(failures[0].Cause, cmp.Or(failures[0].Hint, "golem status"))
	}
	var h status.Host
	if err := json.Unmarshal(t.firstOutcome.output(), &h); err != nil || h.Time.IsZero() {
		t.err = errProtocol
		return status.UnreachableHost(t.err.Error(), "")
	}
	return &h
}

// adaptNextStep rewrites the hosts' suggested command so that it works from the local machine. If only some hosts are
// affected, it names the first few.
func (f *Fleet) adaptNextStep(next string, hosts []int) string {
	if rest, isGolem := strings.CutPrefix(next, "golem "); isGolem && len(hosts) == len(f.targets) {
		return "golem " + f.HostFlags + " " + rest
	}
	var targets []*target
	for _, i := range hosts[:min(len(hosts), status.MaxHostNames)] {
		targets = append(targets, f.targets[i])
	}
	switch program, rest, _ := strings.Cut(next, " "); program {
	case "golem":
		return "golem " + f.hostFlagsFor(targets) + " " + rest
	case "journalctl", "timedatectl":
		return "there: " + next
	}
	return f.addOnFlag(next, targets...)
}
