package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// This file runs the checks of all scrolls on a host, outside a run.

// A checkJournal is what AppliedChecks reads of the journal.
type checkJournal interface {
	history
	Meta(name string) (string, error)
}

// checksMeta begins the name under which the journal has a scroll's checks as its last apply found them. A revision lacks a check
// that was edited alone.
const checksMeta = state.ChecksMeta

type notedChecks struct {
	Revision int         `json:"revision"` // a later one outdates them
	Leaves   []notedLeaf `json:"leaves"`
}

type notedLeaf struct {
	Path   string            `json:"path"`
	Policy scrolls.Policy    `json:"policy"`
	Checks []json.RawMessage `json:"checks"`
}

// checksToNote returns the journal's new text for the checks of a plan whose run is done, as the revision of that number. isNew is
// false if the journal has that text.
func checksToNote(j checkJournal, p *plan.Plan, revision int) (text string, isNew bool, err error) {
	was, err := j.Meta(checksMeta + p.Name)
	hasNone := was == "" && len(p.AllChecks) == 0
	if err != nil || hasNone || revision == 0 || p.LeftOut != nil || len(p.Unplanned) > 0 {
		return "", false, err
	}
	noted := notedChecks{Revision: revision}
	for _, c := range p.AllChecks {
		stored, err := c.Glyph.MarshalStored()
		if err != nil {
			return "", false, err
		}
		if n := len(noted.Leaves); n == 0 || noted.Leaves[n-1].Path != c.Leaf {
			noted.Leaves = append(noted.Leaves, notedLeaf{Path: c.Leaf, Policy: p.PolicyAt(c.Leaf)})
		}
		leaf := &noted.Leaves[len(noted.Leaves)-1]
		leaf.Checks = append(leaf.Checks, stored)
	}
	body, err := json.Marshal(noted)
	return string(body), err == nil && string(body) != was, err
}

// AppliedChecks returns each applied scroll with only its checks, by name. name selects one; "" is all.
func AppliedChecks(j checkJournal, snap *state.Snapshot, name string) (all []*scrolls.Scroll, err error) {
	for _, lineage := range slices.Sorted(maps.Keys(snap.Lineages)) {
		isWanted := name == "" || name == lineage
		if !isWanted || snap.Revision(lineage) == 0 {
			continue
		}
		leaves, err := checkedLeaves(j, lineage, snap.Revision(lineage))
		if err != nil {
			return nil, fmt.Errorf("read the checks of %s: %w", lineage, err)
		}
		all = append(all, &scrolls.Scroll{Name: lineage, Leaves: leaves})
	}
	return all, nil
}

func checkedLeaves(j checkJournal, lineage string, revision int) (leaves []*scrolls.Leaf, err error) {
	var noted notedChecks
	text, err := j.Meta(checksMeta + lineage)
	if err == nil && text != "" {
		err = json.Unmarshal([]byte(text), &noted)
	}
	if err != nil {
		return nil, err
	}
	if noted.Revision != revision {
		rev, err := j.Revision(lineage, revision)
		if err != nil {
			return nil, err
		}
		for _, d := range rev.Declared {
			leaves = append(leaves, &scrolls.Leaf{Path: d.Leaf, Checks: d.Checks, Policy: *cmp.Or(d.Policy, &scrolls.BuiltinPolicy)})
		}
		return leaves, nil
	}
	for _, l := range noted.Leaves {
		leaf := &scrolls.Leaf{Path: l.Path, Policy: l.Policy}
		for _, stored := range l.Checks {
			g, err := scrolls.UnmarshalStored(stored)
			if err != nil {
				return nil, err
			}
			leaf.Checks = append(leaf.Checks, g)
		}
		leaves = append(leaves, leaf)
	}
	return leaves, nil
}

// A health is how well a host is before a change, to compare with afterwards.
type health struct {
	Failing  []string         `json:"failing,omitempty"` // the names of the checks that fail
	Services []checks.Service `json:"services,omitempty"`
}

// An appliedCheck is a check of any scroll on the host.
type appliedCheck struct {
	lineage string
	leaf    *scrolls.Leaf
	glyph   *scrolls.Glyph
}

func (c appliedCheck) name() string {
	return fmt.Sprintf("%s %s %s %s", c.lineage, c.leaf.Path, c.glyph.Key, checks.Text(c.glyph))
}

// place names the check's scroll and leaf, for people.
func (c appliedCheck) place() string {
	if c.leaf.Path == c.lineage {
		return "scroll " + c.lineage
	}
	return fmt.Sprintf("scroll %s, leaf %s", c.lineage, c.leaf.Path)
}

// A checkup runs the checks of all scrolls, and golem's own.
type checkup struct {
	w      *port.World
	checks []appliedCheck
}

func newCheckup(j *state.Journal, h *host.Host) (*checkup, error) {
	snap, err := j.Snapshot()
	if err != nil {
		return nil, err
	}
	applied, err := AppliedChecks(j, snap, "")
	if err != nil {
		return nil, err
	}
	plan.LearnSecrets(&h.Secrets, nil, snap, nil)
	c := &checkup{w: port.NewWorld(h, nil)}
	for _, scroll := range applied {
		plan.LearnSecrets(&h.Secrets, scroll, nil, nil)
		for _, leaf := range scroll.Leaves {
			for _, g := range leaf.Checks {
				c.checks = append(c.checks, appliedCheck{scroll.Name, leaf, g})
			}
		}
	}
	return c, nil
}

func (c *checkup) try(ctx context.Context, check appliedCheck) error {
	c.w.Timeout = cmp.Or(check.leaf.Policy.Timeout, scrolls.BuiltinPolicy.Timeout)
	return checks.Run(ctx, c.w, check.glyph)
}

// readHealth tries each check once, and lists the services that run.
func readHealth(ctx context.Context, j *state.Journal, h *host.Host) (now health, err error) {
	c, err := newCheckup(j, h)
	if err != nil {
		return now, err
	}
	defer c.w.Close()
	for _, check := range c.checks {
		if c.try(ctx, check) != nil {
			now.Failing = append(now.Failing, check.name())
		}
	}
	now.Services, err = checks.RunningServices(ctx, c.w)
	return now, cmp.Or(ctx.Err(), err)
}

// warmUpTime is the least time in which a check may still fail after a boot: caches are cold, and all services start at once.
const warmUpTime = 15 * time.Second

// worse says what fails now and did not before, and counts the scrolls' checks that pass. A check is tried for at least warmUp.
func (before health) worse(ctx context.Context, j *state.Journal, h *host.Host, warmUp time.Duration) (failures []string, passed int, err error) {
	c, err := newCheckup(j, h)
	if err != nil {
		return nil, 0, err
	}
	defer c.w.Close()
	began := checks.Uptime(h)
	down, err := checks.DownServices(ctx, c.w, before.Services)
	if err != nil {
		return nil, 0, err
	}
	for _, service := range down {
		failures = append(failures, service.Err.Error())
	}
	for _, check := range c.checks {
		if slices.Contains(before.Failing, check.name()) {
			continue
		}
		if err := c.retry(ctx, check, began+warmUp); err != nil {
			failures = append(failures, fmt.Sprintf("%s: %v", check.place(), err))
		} else {
			passed++
		}
	}
	for i, failure := range failures {
		failures[i] = h.Secrets.RedactMessage(failure)
	}
	return failures, passed, ctx.Err()
}

// retry tries a check as often as its leaf's policy allows, and at least until an uptime.
func (c *checkup) retry(ctx context.Context, check appliedCheck, until time.Duration) error {
	h, policy := c.w.Host, cmp.Or(check.leaf.Policy.Retry, scrolls.BuiltinPolicy.Retry)
	began, delay := checks.Uptime(h), min(policy.BaseDelay, policy.MaxDelay)
	for attempt := 1; ; attempt++ {
		err := c.try(ctx, check)
		now, pause := checks.Uptime(h), delay
		if attempt >= policy.MaxAttempts || now+delay-began > policy.MaxElapsed {
			if pause = time.Second; now >= until {
				return err
			}
		}
		if err == nil || h.Wait(ctx, pause) != nil {
			return err
		}
		delay = time.Duration(min(float64(delay)*policy.BackoffMultiplier, float64(policy.MaxDelay)))
	}
}
