// Package rollout makes the decisions of a run on many hosts: which host is next, which is skipped, which is checked,
// and which is rolled back (docs/design/rollouts.md). It does no I/O. Package fleet does the work on the hosts, and prints the results.
//
// order.go sorts the hosts into stages and batches. rollout.go has the steps of a rollout, and pass.go the loop that both
// the changes and their undo go through. drain.go orders the hooks around a host's run, and serving.go keeps a fit host of
// each group in service. migration.go gives a migration to one host first. retry.go decides whether a new commit may repeat an undone change.
// first_host.go lets one host of each group change first. batches.go uses the same loop for golem exec.
// sequence.go takes one host through its scrolls, also in a run without --on, and release.go finds the scrolls that a rollback undoes.
package rollout

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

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

// String returns the value of --batch.
func (b BatchSize) String() string {
	if b.percent > 0 {
		return strconv.Itoa(b.percent) + "%"
	}
	return strconv.Itoa(b.hosts)
}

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

// A Direction says in which order a command visits the hosts.
type Direction int

// The directions.
const (
	Forward  Direction = iota // a host comes after the hosts that it needs
	Destroy                   // a host comes before the hosts that it needs
	Rollback                  // like Destroy, and within a stage the last host comes first
)

// A Member is a host's place in the inventory.
type Member struct {
	Groups []string // the groups that the host is in
	Needs  []string // the groups that the host needs
}

// An Order sorts the hosts of one command by their needs. H is the caller's type for a host.
type Order[H comparable] struct {
	hosts     []H
	direction Direction
	classOf   map[H]*class
	isEarly   map[H]bool // see PutFirst
}

// A class is the set of hosts that have the same groups and needs.
type class struct {
	Member
	dependencies map[*class]bool // the classes that this class needs, directly or transitively
	waitsFor     []*class        // the classes of earlier stages that must finish first
	stage        int
}

// NewOrder puts each host in a later stage than the hosts that it needs, or in an earlier one unless the direction is
// Forward. Hosts that need each other, because they are in several groups, share a stage.
func NewOrder[H comparable](hosts []H, memberOf func(H) Member, direction Direction) *Order[H] {
	o := &Order[H]{hosts: hosts, direction: direction, classOf: map[H]*class{}}
	var classes []*class
	byKey := map[string]*class{}
	for _, h := range hosts {
		m := memberOf(h)
		key := strings.Join(m.Groups, ",") + "\x00" + strings.Join(m.Needs, ",")
		if byKey[key] == nil {
			byKey[key] = &class{Member: m}
			classes = append(classes, byKey[key])
		}
		o.classOf[h] = byKey[key]
	}
	for _, c := range classes {
		c.findDependencies(classes)
	}
	assignStages(classes, direction)
	return o
}

func (c *class) findDependencies(classes []*class) {
	c.dependencies = map[*class]bool{}
	for open := []*class{c}; len(open) > 0; open = open[1:] {
		for _, group := range open[0].Needs {
			for _, other := range classes {
				if !c.dependencies[other] && slices.Contains(other.Groups, group) {
					c.dependencies[other], open = true, append(open, other)
				}
			}
		}
	}
}

func assignStages(classes []*class, direction Direction) {
	for _, c := range classes {
		for _, other := range classes {
			needed, dependent := other, c
			if direction != Forward {
				needed, dependent = c, other
			}
			if dependent.dependencies[needed] && !needed.dependencies[dependent] {
				c.waitsFor = append(c.waitsFor, other)
			}
		}
	}
	// waitsFor is transitive, so sorting by its length gives a topological order.
	slices.SortStableFunc(classes, func(a, b *class) int { return len(a.waitsFor) - len(b.waitsFor) })
	for _, c := range classes {
		for _, first := range c.waitsFor {
			c.stage = max(c.stage, first.stage+1)
		}
	}
}

// Needs reports whether a host needs another host, directly or transitively.
func (o *Order[H]) Needs(dependent, needed H) bool {
	return dependent != needed && o.classOf[dependent].dependencies[o.classOf[needed]]
}

// Dependents returns the hosts that need one of the given hosts.
func (o *Order[H]) Dependents(needed []H) []H {
	// Two hosts stand for their whole class. One would not do, because a host does not need itself.
	var samples []H
	count := map[*class]int{}
	for _, h := range needed {
		count[o.classOf[h]]++
		if count[o.classOf[h]] <= 2 {
			samples = append(samples, h)
		}
	}
	return filter(o.hosts, func(h H) bool {
		return slices.ContainsFunc(samples, func(sample H) bool { return o.Needs(h, sample) })
	})
}

// PutFirst moves some hosts to the front of their stages.
func (o *Order[H]) PutFirst(goesFirst func(H) bool) {
	o.isEarly = map[H]bool{}
	for _, h := range o.hosts {
		o.isEarly[h] = goesFirst(h)
	}
}

// Stages groups the hosts by stage. Within a stage they are in the given order, which a Rollback inverts, and PutFirst overrides.
func (o *Order[H]) Stages() [][]H {
	var all [][]H
	for _, h := range o.hosts {
		stage := o.classOf[h].stage
		for len(all) <= stage {
			all = append(all, nil)
		}
		all[stage] = append(all[stage], h)
	}
	for i, stage := range all {
		if o.direction == Rollback {
			slices.Reverse(stage)
		}
		early := filter(stage, func(h H) bool { return o.isEarly[h] })
		all[i] = append(early, filter(stage, func(h H) bool { return !o.isEarly[h] })...)
	}
	return all
}

// NeededFirst is like Stages, but a host comes after the hosts that it needs, whatever the direction.
func (o *Order[H]) NeededFirst() [][]H {
	return NewOrder(o.hosts, func(h H) Member { return o.classOf[h].Member }, Forward).Stages()
}

// Batches divides each stage into batches. It keeps only the hosts for which takesPart returns true, but a percentage
// refers to the whole stage.
func (o *Order[H]) Batches(size BatchSize, takesPart func(H) bool) [][]H {
	var all [][]H
	for _, stage := range o.Stages() {
		all = slices.AppendSeq(all, slices.Chunk(filter(stage, takesPart), size.sizeFor(len(stage))))
	}
	return all
}

func filter[H any](hosts []H, keep func(H) bool) []H {
	return slices.DeleteFunc(slices.Clone(hosts), func(h H) bool { return !keep(h) })
}
