package health

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/system/configtest"
)

const (
	recheckDelay = 500 * time.Millisecond // the pause before a failed check is made again
	probeTime    = 20 * time.Second       // limits all probes together, since a dead network mount never answers
)

// A probe is a one-shot check, or one item of it, like a database cluster or a login shell. Items are compared
// separately, so that an item that failed before the run does not hide new failures.
type probe struct {
	check, item string
	unit        string // the probe is skipped if the plan stops this unit
	// countsIfNew reports a failure even if the check did not exist before the run, as for a newly installed program.
	countsIfNew bool
	isAffected  func() bool
	// run returns "" if the probe passes, and an error if the probe could not run.
	run func(context.Context) (fault string, err error)
}

func (p probe) key() string {
	if p.item == "" {
		return p.check
	}
	return p.check + " " + p.item
}

type result struct {
	probe
	ran   bool
	fault string
	err   error
}

func (r result) passed() bool { return r.ran && r.err == nil && r.fault == "" }

func (r result) failed() bool { return r.err == nil && r.fault != "" }

// hostProbes returns the probes that need no systemd.
func hostProbes(h *host.Host, s Scope) []probe {
	all := systemProbes(h, s)
	for _, t := range configtest.Installed(h) {
		all = append(all, probe{
			check: t.Check, item: t.ID(), unit: t.Unit, countsIfNew: true,
			isAffected: func() bool { return t.AffectedBy(h, s.Paths) },
			run:        func(ctx context.Context) (string, error) { return t.Run(ctx, h) },
		})
	}
	return slices.DeleteFunc(all, func(p probe) bool { return s.ignores(p.check) })
}

// runAll concurrently runs the probes that isWanted selects, or all probes if isWanted is nil.
func runAll(ctx context.Context, probes []probe, isWanted func(probe) bool) []result {
	answers := make([]chan result, len(probes))
	for i, p := range probes {
		answers[i] = make(chan result, 1)
		go func() {
			r := result{probe: p, ran: isWanted == nil || isWanted(p)}
			if r.ran {
				r.fault, r.err = p.run(ctx)
			}
			answers[i] <- r
		}()
	}
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTime) // an interrupted test still cleans up
	defer cancel()
	results := make([]result, len(probes))
	for i, p := range probes {
		select {
		case results[i] = <-answers[i]:
		case <-limit.Done():
			results[i] = result{probe: p, err: fmt.Errorf("no answer came in %s", probeTime)}
			if len(answers[i]) > 0 {
				results[i] = <-answers[i]
			}
		}
	}
	return results
}

func failures(h *host.Host, results []result) (all []Failure) {
	for _, r := range results {
		if r.failed() {
			all = append(all, Failure{Check: r.check, Cause: h.Secrets.RedactMessage(r.fault)})
		}
	}
	return all
}

// unseen returns a message for each reason why checks could not run. ofUnits is the error from listing the units.
func unseen(h *host.Host, results []result, ofUnits error) (sentences []string) {
	checks := map[string][]string{}
	for _, r := range append([]result{{probe: probe{check: "units"}, err: ofUnits}}, results...) {
		if r.err == nil || errors.Is(r.err, context.Canceled) {
			continue
		}
		if why := firstLine(h, r.err.Error()); !slices.Contains(checks[why], r.check) {
			checks[why] = append(checks[why], r.check)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(checks)) {
		sentences = append(sentences, fmt.Sprintf("golem could not check %s: %s.", phrases.AndList(checks[why]), why))
	}
	return sentences
}
