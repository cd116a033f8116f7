package rollout

import "slices"

// This file paces the groups of a rollout without --batch.

// A Pace says how the hosts of one group take turns. The zero value lets all of them change at once.
type Pace struct {
	// OneFirst lets one host change ahead of its group. If that host fails, the rest of the group is skipped.
	OneFirst bool
	// OneByOne lets only one host change at a time. With OneFirst, each failure stops the group.
	OneByOne bool
}

// groupsOf returns the groups in which a host takes turns. The hosts that are in no group count as one group.
func (o *Order[H]) groupsOf(h H) []string {
	const all = "all"
	if groups := filter(o.classOf[h].Groups, func(name string) bool { return name != all }); len(groups) > 0 {
		return groups
	}
	return []string{all}
}

// FirstHosts returns the changing hosts that go ahead of others under Pace.OneFirst, if all of them succeed.
func (o *Order[H]) FirstHosts(isChanging func(H) bool) (first []H) {
	firstOf := map[string]H{}
	for _, h := range filter(slices.Concat(o.Stages()...), isChanging) {
		for _, group := range o.groupsOf(h) {
			if earlier, exists := firstOf[group]; !exists {
				firstOf[group] = h
			} else if !slices.Contains(first, earlier) {
				first = append(first, earlier)
			}
		}
	}
	return first
}

// A pacer holds hosts back for the sake of their groups, during one pass.
type pacer[H comparable] struct {
	Pace
	order               *Order[H]
	isProven, isStopped map[string]bool // by group
}

func newPacer[H comparable](order *Order[H], pace Pace) *pacer[H] {
	return &pacer[H]{Pace: pace, order: order, isProven: map[string]bool{}, isStopped: map[string]bool{}}
}

// takesTurns reports whether only one host of a group may change at present.
func (p *pacer[H]) takesTurns(group string) bool {
	return p.OneByOne || (p.OneFirst && !p.isProven[group])
}

// waiting returns the ready hosts that must wait for a later round. The first ready host never waits.
func (p *pacer[H]) waiting(ready []H) map[H]bool {
	waits, isTaken := map[H]bool{}, map[string]bool{}
	for _, h := range ready {
		groups := filter(p.order.groupsOf(h), p.takesTurns)
		if slices.ContainsFunc(groups, func(group string) bool { return isTaken[group] }) {
			waits[h] = true
			continue
		}
		for _, group := range groups {
			isTaken[group] = true
		}
	}
	return waits
}

// record notes the result of a host whose change has begun.
func (p *pacer[H]) record(h H, hasFailed bool) {
	for _, group := range p.order.groupsOf(h) {
		switch {
		case !hasFailed:
			p.isProven[group] = true
		case p.OneFirst && p.takesTurns(group):
			p.isStopped[group] = true
		}
	}
}

func (p *pacer[H]) stops(h H) bool {
	return slices.ContainsFunc(p.order.groupsOf(h), func(group string) bool { return p.isStopped[group] })
}
