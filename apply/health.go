package apply

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A health is what worked on a host before a change: checks of the applied scrolls, and built-in checks. The journal stores it.
type health struct {
	Checks  []appliedCheck `json:"checks,omitempty"`
	BuiltIn *checks.Health `json:"built_in,omitempty"`
}

// after returns the health without the checks that a run has replaced. leaves are the outcomes of the run.
func (h health) after(leaves []state.LeafOutcome) health {
	isAsBefore := func(leaf string) bool {
		return !slices.ContainsFunc(leaves, func(l state.LeafOutcome) bool { return l.Leaf == leaf && (l.Outcome == Settled || l.Outcome == Kept) })
	}
	h.Checks = slices.DeleteFunc(slices.Clone(h.Checks), func(c appliedCheck) bool {
		return len(c.ReplacedBy) > 0 && !slices.ContainsFunc(c.ReplacedBy, isAsBefore)
	})
	return h
}

// An appliedCheck is a check of any scroll on the host.
type appliedCheck struct {
	Lineage string         `json:"lineage"`
	Leaf    string         `json:"leaf"`
	Policy  scrolls.Policy `json:"policy"`
	Glyph   storedGlyph    `json:"glyph"`
	// ReplacedBy has the leaves that change or remove the check in this run. It counts only if one of them does not get through.
	ReplacedBy []string `json:"replaced_by,omitempty"`
}

// A storedGlyph is a glyph whose JSON is that of the journal.
type storedGlyph struct{ *scrolls.Glyph }

// MarshalJSON implements json.Marshaler.
func (g storedGlyph) MarshalJSON() ([]byte, error) { return g.MarshalStored() }

// UnmarshalJSON implements json.Unmarshaler.
func (g *storedGlyph) UnmarshalJSON(text []byte) (err error) {
	g.Glyph, err = scrolls.UnmarshalStored(slices.Clone(text))
	return err
}

// name is how reports call the check.
func (c appliedCheck) name() string {
	if c.Leaf == c.Lineage {
		return fmt.Sprintf("scroll %s: check %s", c.Lineage, c.Glyph.Kind)
	}
	return fmt.Sprintf("scroll %s, leaf %s: check %s", c.Lineage, c.Leaf, c.Glyph.Kind)
}

// is reports whether a declared check asks the same. Its key alone lacks the expected answer.
func (c appliedCheck) is(g *scrolls.Glyph) bool {
	return c.Glyph.Key == g.Key && bytes.Equal(host.Encode(c.Glyph.Attrs), host.Encode(g.Attrs))
}

// listChecks returns the checks of the applied scrolls, except for one scroll; "" excepts none.
func listChecks(j *state.Journal, h *host.Host, except string) (all []appliedCheck, err error) {
	snap, err := j.Outline()
	if err != nil {
		return nil, err
	}
	delete(snap.Lineages, except)
	applied, err := AppliedChecks(j, snap, "")
	for _, scroll := range applied {
		plan.LearnSecrets(&h.Secrets, scroll, nil, nil)
		for _, leaf := range scroll.Leaves {
			for _, g := range leaf.Checks {
				all = append(all, appliedCheck{Lineage: scroll.Name, Leaf: leaf.Path, Policy: leaf.Policy, Glyph: storedGlyph{g}})
			}
		}
	}
	return all, err
}

// A checkup looks at the health of a host.
type checkup struct {
	host   *host.Host
	plan   *plan.Plan    // says whose logs may be quoted; nil outside a run
	upTime time.Duration // how long a restarted unit must stay up
	// warmUp is the least time in which a scroll's check may still fail. Without one, check "unit" takes a single look.
	warmUp time.Duration
}

// warmUpTime is the warm-up after a boot or an upgrade: caches are cold, and many services start at once.
const warmUpTime = 15 * time.Second

// checksAtOnce limits how many checks of scrolls run side by side.
const checksAtOnce = 8

// world returns a new view of the host. The caller closes it.
func (c checkup) world() *port.World {
	w := port.NewWorld(c.host, nil)
	w.UpTime = c.upTime
	if c.plan != nil {
		w.InForce = c.plan.InForce
	}
	return w
}

// look tries each check once, and returns those that pass.
func (c checkup) look(ctx context.Context, all []appliedCheck, scope checks.Scope) (now health) {
	w := c.world()
	defer w.Close()
	now.BuiltIn = checks.Look(ctx, w, scope)
	for i, err := range sideBySide(all, func(check appliedCheck) error { return c.try(ctx, check) }) {
		if err == nil {
			now.Checks = append(now.Checks, all[i])
		}
	}
	return now
}

// worse returns the checks of an earlier look that fail now and on a second look, and notes for people.
func (c checkup) worse(ctx context.Context, before health, expected checks.Expected) (worse []checks.Failure, notes []string) {
	w, until := c.world(), checks.Uptime(c.host)+c.warmUp
	defer w.Close()
	worse, notes = before.BuiltIn.Worse(ctx, w, expected)
	for i, err := range sideBySide(before.Checks, func(check appliedCheck) error { return c.retry(ctx, check, until) }) {
		if err != nil { // the second look is taken alone: two commands may have got in each other's way
			err = c.try(ctx, before.Checks[i])
		}
		if failed, ok := errors.AsType[*checks.Error](err); ok {
			worse = append(worse, checks.Failure{Check: before.Checks[i].name(), Cause: c.host.Secrets.RedactMessage(failed.Err.Error())})
		}
	}
	return worse, notes
}

// startFailed starts once each unit that ran before and has failed since, and returns a note on them.
func (c checkup) startFailed(ctx context.Context, before health, expected checks.Expected) (notes []string) {
	w := c.world()
	defer w.Close()
	if started := before.BuiltIn.StartFailed(ctx, w, expected); len(started) > 0 {
		return []string{"Started again after the rollback: " + port.AndList(started) + "."}
	}
	return nil
}

// sideBySide calls run for each check, and returns the errors by index.
func sideBySide(all []appliedCheck, run func(appliedCheck) error) []error {
	errs, slots := make([]error, len(all)), make(chan struct{}, checksAtOnce)
	var group sync.WaitGroup
	for i, check := range all {
		slots <- struct{}{}
		group.Go(func() {
			errs[i] = run(check)
			<-slots
		})
	}
	group.Wait()
	return errs
}

func (c checkup) try(ctx context.Context, check appliedCheck) error {
	w, g := c.world(), check.Glyph.Glyph
	defer w.Close()
	w.Timeout = cmp.Or(check.Policy.Timeout, w.Timeout)
	if g.Kind == "unit" && c.warmUp == 0 {
		g = &scrolls.Glyph{Kind: g.Kind, Key: g.Key, Secret: g.Secret, Attrs: maps.Clone(g.Attrs)}
		g.Attrs["for"] = "0s"
	}
	return checks.Run(ctx, w, g)
}

// retry tries a check as often as its leaf's policy allows, and at least until an uptime.
func (c checkup) retry(ctx context.Context, check appliedCheck, until time.Duration) error {
	h, policy := c.host, cmp.Or(check.Policy.Retry, scrolls.BuiltinPolicy.Retry)
	began, delay := checks.Uptime(h), min(policy.BaseDelay, policy.MaxDelay)
	for attempt := 1; ; attempt++ {
		err := c.try(ctx, check)
		now, pause := checks.Uptime(h), delay
		if attempt >= policy.MaxAttempts || now+delay-began > policy.MaxElapsed {
			if now >= until {
				return err
			}
			pause = time.Second
		}
		if err == nil || h.Wait(ctx, pause) != nil {
			return err
		}
		delay = time.Duration(min(float64(delay)*policy.BackoffMultiplier, float64(policy.MaxDelay)))
	}
}

// failureLines returns a line for each failure: its check, then its cause.
func failureLines(failures []checks.Failure) (lines []string) {
	for _, f := range failures {
		lines = append(lines, f.Check+": "+f.Cause)
	}
	return lines
}

// checkNames returns the check of each failure.
func checkNames(failures []checks.Failure) (names []string) {
	for _, f := range failures {
		names = append(names, f.Check)
	}
	return names
}
