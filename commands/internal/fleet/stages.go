package fleet

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// This file orders a rollout: into stages by the inventory's needs, and each stage into batches.

// A BatchSize is the number or percentage of hosts that are applied together. The zero value means no batching.
type BatchSize struct {
	hosts, percent int
}

// ParseBatch parses the value of --batch: a number of hosts, or a percentage like 25%.
func ParseBatch(text string) (BatchSize, error) {
	digits, isShare := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(digits)
	isInRange := n >= 1 && (!isShare || n <= 100)
	switch {
	case err != nil || !isInRange:
		return BatchSize{}, errors.New("--batch is how many hosts are applied at a time, 1 or more, or a share like 25%")
	case isShare:
		return BatchSize{percent: n}, nil
	}
	return BatchSize{hosts: n}, nil
}

// IsSet reports whether batching is enabled.
func (b BatchSize) IsSet() bool { return b != BatchSize{} }

// sizeFor returns the batch size for a number of hosts. A percentage is rounded down, but gives at least one host.
func (b BatchSize) sizeFor(hosts int) int {
	switch {
	case b.hosts > 0:
		return b.hosts
	case b.percent > 0:
		return max(hosts*b.percent/100, 1)
	}
	return max(hosts, 1)
}

// A hostClass is the set of hosts that have the same inventory groups, and therefore the same dependencies.
type hostClass struct {
	groups, needs []string
	// waitsFor lists the classes that must finish first.
	waitsFor []*hostClass
	stage    int
}

// assignStages groups the hosts into classes, and puts each class in a later stage than the classes it needs (earlier,
// for an undo). Classes that need each other, because their hosts are in several groups, share a stage.
func assignStages(targets []*target, undoes bool) {
	var classes []*hostClass
	byGroups := map[string]*hostClass{}
	for _, t := range targets {
		own := &hostClass{}
		if t.InventoryEntry != nil {
			own.groups, own.needs = t.InventoryEntry.Groups, t.InventoryEntry.Rollout.Needs
		}
		key := strings.Join(append([]string{strconv.FormatBool(t.InventoryEntry != nil)}, own.groups...), ",")
		if byGroups[key] == nil {
			byGroups[key], classes = own, append(classes, own)
		}
		t.class = byGroups[key]
	}
	needs := map[*hostClass]map[*hostClass]bool{}
	for _, c := range classes {
		needs[c] = c.dependencies(classes)
	}
	for _, c := range classes {
		for _, other := range classes {
			first, then := other, c
			if undoes {
				first, then = c, other
			}
			if needs[then][first] && !needs[first][then] {
				c.waitsFor = append(c.waitsFor, other)
			}
		}
	}
	// waitsFor is transitive, so sorting by its length gives a topological order.
	slices.SortStableFunc(classes, func(a, b *hostClass) int { return len(a.waitsFor) - len(b.waitsFor) })
	for _, c := range classes {
		for _, first := range c.waitsFor {
			c.stage = max(c.stage, first.stage+1)
		}
	}
}

// dependencies returns the classes that c needs, directly or transitively.
func (c *hostClass) dependencies(classes []*hostClass) map[*hostClass]bool {
	found := map[*hostClass]bool{}
	for open := []*hostClass{c}; len(open) > 0; open = open[1:] {
		for _, group := range open[0].needs {
			for _, other := range classes {
				if !found[other] && slices.Contains(other.groups, group) {
					found[other], open = true, append(open, other)
				}
			}
		}
	}
	return found
}

// stages groups the hosts by stage. Within a stage they are in --on order, reversed for a rollback.
func (f *Fleet) stages() [][]*target {
	var all [][]*target
	for _, t := range f.targets {
		for len(all) <= t.class.stage {
			all = append(all, nil)
		}
		all[t.class.stage] = append(all[t.class.stage], t)
	}
	if f.Command.Words[0] == "rollback" {
		for _, stage := range all {
			slices.Reverse(stage)
		}
	}
	return all
}

// batches returns the hosts that have changes or have failed, in the order of the rollout.
func (f *Fleet) batches() [][]*target {
	var all [][]*target
	for _, stage := range f.stages() {
		size := f.Batch.sizeFor(len(stage))
		queue := slices.DeleteFunc(stage, func(t *target) bool { return !t.hasPendingPlan() && !t.hasFailed() })
		all = slices.AppendSeq(all, slices.Chunk(queue, size))
	}
	return all
}
