package fleet

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// This file has the order of a rollout: stages by the inventory's needs, and batches within a stage.

// A Batch is the number of hosts that are applied together. The zero value is no batches.
type Batch struct {
	hosts, percent int
}

// ParseBatch reads the value of --batch: a number of hosts, or a share like 25%.
func ParseBatch(text string) (Batch, error) {
	digits, isShare := strings.CutSuffix(text, "%")
	n, err := strconv.Atoi(digits)
	isInRange := n >= 1 && (!isShare || n <= 100)
	switch {
	case err != nil || !isInRange:
		return Batch{}, errors.New("--batch is how many hosts are applied at a time, 1 or more, or a share like 25%")
	case isShare:
		return Batch{percent: n}, nil
	}
	return Batch{hosts: n}, nil
}

// IsSet reports whether there are batches.
func (b Batch) IsSet() bool { return b != Batch{} }

// of returns the size of a batch among some hosts. A share is rounded down, to one host at least.
func (b Batch) of(hosts int) int {
	switch {
	case b.hosts > 0:
		return b.hosts
	case b.percent > 0:
		return max(hosts*b.percent/100, 1)
	}
	return max(hosts, 1)
}

// A class is the hosts that have the same groups, and so the same needs.
type class struct {
	groups, needs []string
	// waitsFor are the classes that are done first.
	waitsFor []*class
	stage    int
}

// arrange gives each host its class. Hosts that need each other, because they are in several groups, go together.
// An undo goes the other way round.
func arrange(parts []*part, undoes bool) {
	var classes []*class
	byGroups := map[string]*class{}
	for _, p := range parts {
		own := &class{}
		if p.Member != nil {
			own.groups, own.needs = p.Member.Groups, p.Member.Rollout.Needs
		}
		key := strings.Join(append([]string{strconv.FormatBool(p.Member != nil)}, own.groups...), ",")
		if byGroups[key] == nil {
			byGroups[key], classes = own, append(classes, own)
		}
		p.class = byGroups[key]
	}
	needs := map[*class]map[*class]bool{}
	for _, c := range classes {
		needs[c] = c.needed(classes)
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
	// A class waits for more than any that it waits for, so those have their stages by then.
	slices.SortStableFunc(classes, func(a, b *class) int { return len(a.waitsFor) - len(b.waitsFor) })
	for _, c := range classes {
		for _, first := range c.waitsFor {
			c.stage = max(c.stage, first.stage+1)
		}
	}
}

// needed returns the classes that this one needs, directly or not.
func (c *class) needed(classes []*class) map[*class]bool {
	found := map[*class]bool{}
	for open := []*class{c}; len(open) > 0; open = open[1:] {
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

// stages returns the hosts by stage, each in the order given. A rollback takes the last host first.
func (f *Fleet) stages() [][]*part {
	var all [][]*part
	for _, p := range f.parts {
		for len(all) <= p.class.stage {
			all = append(all, nil)
		}
		all[p.class.stage] = append(all[p.class.stage], p)
	}
	if f.Command.Words[0] == "rollback" {
		for _, stage := range all {
			slices.Reverse(stage)
		}
	}
	return all
}

// batches returns the hosts that have changes or have failed, in the order of the rollout.
func (f *Fleet) batches() [][]*part {
	var all [][]*part
	for _, stage := range f.stages() {
		size := f.Batch.of(len(stage))
		queue := slices.DeleteFunc(stage, func(p *part) bool { return !p.held() && !p.failed() })
		all = slices.AppendSeq(all, slices.Chunk(queue, size))
	}
	return all
}
