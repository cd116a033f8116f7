package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"golem/commands/status"
	"golem/plan"
	"golem/scrolls"
)

// An OfflineLoader loads a scroll for an inventory host without connecting to it.
type OfflineLoader func(m *scrolls.Member, path string) (*scrolls.Scroll, error)

// Status asks each host for its status, and prints the results as a table, JSON or Prometheus metrics. It compares each
// host's commit with the expected commit or, if none is given, with the other hosts' commits.
func (f *Fleet) Status(ctx context.Context, expected string, load OfflineLoader) (int, error) {
	defer f.setUp()()
	f.forEachParallel(ctx, f.targets, nil, func(t *target) {
		t.command.Flags = []string{"--json"}
		t.firstOutcome, t.err = f.runRemote(ctx, t, t.command, JobOptions{}, "looking")
	})
	if err := f.finishFirstPhase(ctx); err != nil {
		return 0, err
	}
	hosts := convertEach(f.targets, f.statusOf)
	if err := f.compareCommits(ctx, hosts, expected, load); err != nil {
		return 0, err
	}
	for i, t := range f.targets {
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
		_, err := f.printHostResults(ctx)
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
	for i, s := range h.Scrolls {
		h.Scrolls[i].Origin = t.firstOutcome.Origins[s.Name]
	}
	return &h
}

// RecordOrigins copies each scroll's Origin into the job's outcome, because the status JSON omits it.
func (j *Job) RecordOrigins(h *status.Host) {
	j.Outcome.Origins = map[string]status.Origin{}
	for _, s := range h.Scrolls {
		j.Outcome.Origins[s.Name] = s.Origin
	}
}

// compareCommits adds problems for missing scrolls and outdated commits to each host's status, JSON and exit code.
func (f *Fleet) compareCommits(ctx context.Context, hosts []*status.Host, expected string, load OfflineLoader) (err error) {
	isAncestor := func(older, newer string) bool { return f.isAncestor(ctx, older, newer) }
	for i, t := range f.targets {
		if t.InventoryEntry != nil && f.Command.Name == "" && !hosts[i].Time.IsZero() {
			f.markAssigned(ctx, hosts[i], t.InventoryEntry, load)
		}
	}
	status.MarkRollbacks(hosts)
	if expected == "" {
		status.MarkBehind(hosts, isAncestor)
	}
	for i, h := range hosts {
		if h.Time.IsZero() { // the host reported no status
			continue
		}
		if expected != "" {
			h.Expect(expected, isAncestor)
		}
		o := f.targets[i].firstOutcome
		if !h.OK {
			o.Code = exitPartial
		}
		var doc bytes.Buffer
		err = errors.Join(err, plan.WriteJSON(&doc, h))
		o.Stdout = doc.Bytes()
	}
	return err
}

// markAssigned sets IsAssigned on the scrolls that the inventory lists for a host, and adds a problem for each one that
// the host lacks. It matches scrolls by path first, and then by name. Finding the name means loading the scroll, which
// needs files and keys that may be unavailable.
func (f *Fleet) markAssigned(ctx context.Context, h *status.Host, m *scrolls.Member, load OfflineLoader) {
	knowsAll, lacksScroll := len(m.AllScrolls()) > 0, false
	for _, path := range m.AllScrolls() {
		at := slices.IndexFunc(h.Scrolls, func(s status.Scroll) bool { return f.isAppliedFrom(ctx, s.Origin, path) })
		if at < 0 && len(h.Scrolls) > 0 {
			scroll, err := load(m, path)
			if err != nil {
				h.AddUnknownScroll(path)
				knowsAll = false
				continue
			}
			at = slices.IndexFunc(h.Scrolls, func(s status.Scroll) bool { return s.Name == scroll.Name })
		}
		if at >= 0 {
			h.Scrolls[at].IsAssigned = true
		} else {
			h.AddMissingScroll(path)
			lacksScroll = true
		}
	}
	if knowsAll {
		h.NameStrays(len(m.ListedScrolls) > 0, lacksScroll)
	}
}

// isAppliedFrom reports whether a scroll was applied from a local path, or from that path in another clone.
func (f *Fleet) isAppliedFrom(ctx context.Context, applied status.Origin, path string) bool {
	if full, err := scrolls.Abs(path); err == nil && applied.Source == machineName()+":"+full {
		return true
	}
	isFile := strings.HasSuffix(path, ".hcl") || strings.HasSuffix(applied.Source, ".hcl")
	if isFile && filepath.Base(path) != filepath.Base(applied.Source) {
		return false
	}
	dir := ScrollDir(path)
	return memoize(&f.clones, dir, func() Clone { return ReadClone(ctx, dir) }).IsSameScroll(applied.Checkout)
}

// adaptNextStep rewrites a problem's suggested command so that it works from the local machine. If the problem affects
// only some hosts, the added --on lists at most status.MaxHostNames of them.
func (f *Fleet) adaptNextStep(next string, hosts []int) string {
	if rest, isGolem := strings.CutPrefix(next, "golem "); isGolem && len(hosts) == len(f.targets) {
		return "golem " + f.HostFlags + " " + rest
	}
	targets := convertEach(hosts[:min(len(hosts), status.MaxHostNames)], func(i int) *target { return f.targets[i] })
	switch program, rest, _ := strings.Cut(next, " "); program {
	case "golem":
		return "golem " + f.hostFlagsFor(targets) + " " + rest
	case "journalctl", "timedatectl":
		return "there: " + next
	}
	return f.addOnFlag(next, targets...)
}
