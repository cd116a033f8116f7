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
	defer f.begin()()
	f.each(ctx, f.parts, nil, func(p *part) {
		p.command.Flags = []string{"--json"}
		p.first, p.err = f.order(ctx, p, p.command, Order{}, "looking")
	})
	if err := f.settleFirst(ctx); err != nil {
		return 0, err
	}
	hosts := make([]*status.Host, len(f.parts))
	for i, p := range f.parts {
		hosts[i] = f.statusOf(p)
		hosts[i].Name = p.Name
	}
	code := codeDone
	if slices.ContainsFunc(hosts, func(h *status.Host) bool { return !h.OK }) {
		code = codePartial
	}
	switch f.Command.Format {
	case Prometheus:
		f.sayErrors(f.parts, names)
		return codeDone, status.Metrics(f.Screen.Out, hosts, true)
	case JSON:
		_, err := f.showPassed(ctx)
		return code, err
	}
	f.sayWarnings(f.parts)
	return code, status.PrintFleet(f.Screen.Printer(), hosts, f.nextStep)
}

func (f *Fleet) statusOf(p *part) *status.Host {
	if failures := f.failures(p, true); len(failures) > 0 {
		return status.UnreachableHost(failures[0].Cause, cmp.Or(failures[0].Hint, "golem status"))
	}
	var h status.Host
	if err := json.Unmarshal(p.first.output(), &h); err != nil || h.Time.IsZero() {
		p.err = errNonsense
		return status.UnreachableHost(p.err.Error(), "")
	}
	return &h
}

// nextStep words the next step of some hosts for this machine. Of many hosts, it takes the first ones.
func (f *Fleet) nextStep(next string, hosts []int) string {
	if rest, isGolem := strings.CutPrefix(next, "golem "); isGolem && len(hosts) == len(f.parts) {
		return "golem " + f.Naming + " " + rest
	}
	var parts []*part
	for _, i := range hosts[:min(len(hosts), status.MaxHostNames)] {
		parts = append(parts, f.parts[i])
	}
	switch program, rest, _ := strings.Cut(next, " "); program {
	case "golem":
		return "golem " + f.onFlags(parts) + " " + rest
	case "journalctl", "timedatectl":
		return "there: " + next
	}
	return f.withOn(next, parts...)
}
