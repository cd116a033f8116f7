package user

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// memberships plans the user's supplementary groups.
func (t *turn) memberships() error {
	args := t.args()
	names, exclusive := args.groups, args.exclusive
	for _, group := range names {
		if _, err := passwd.GroupID(t.w, t.v.Glyph, "groups", group); err != nil {
			return err
		}
	}
	declared := func(group string) bool { return slices.Contains(names, group) }
	t.leaveGroups(slices.DeleteFunc(slices.Clone(t.to.Joined), declared))
	t.rejoin(slices.DeleteFunc(slices.Clone(t.to.Left), func(group string) bool { return exclusive && !declared(group) }))
	for _, group := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if t.to.in(group) {
			continue
		}
		if former, wasMember := placesIn(t.v.Left)[group]; wasMember && slices.Contains(t.oldArgs().groups, group) {
			t.join(former) // a repair, which leaves the undo as it is
		} else {
			t.join(membership{Group: group, At: lastPlace, AtShadow: lastPlace})
			t.to.Joined = append(t.to.Joined, group)
		}
		t.say("joins %s", t.w.Host.MarkPlanned(group, t.groupID(group)))
	}
	if !exclusive {
		return nil
	}
	var later []string // a later part of the scroll may declare more groups for the same user
	if whole := t.w.InForce(t.v.Glyph.Key); whole != nil {
		later = userArgumentsOf(whole.Attrs).groups
	}
	for _, m := range slices.Clone(t.to.In) {
		if declared(m.Group) || slices.Contains(later, m.Group) {
			continue
		}
		t.leave(m.Group)
		t.say("leaves %s", m.Group)
		if isRepair := t.oldArgs().exclusive && !t.v.Left.in(m.Group); isRepair {
			continue // somebody added the user by hand, which an undo must not repeat
		}
		t.to.Left = append(t.to.Left, m.Group)
		t.to.LeftAt = maps.Clone(t.to.LeftAt)
		if t.to.LeftAt == nil {
			t.to.LeftAt = map[string]membership{}
		}
		t.to.LeftAt[m.Group] = memberBeforeGolem(t.w, t.v.Resource, m)
	}
	return nil
}

// groupID returns a group's gid, or a placeholder if the group does not exist yet.
func (t *turn) groupID(name string) int {
	if id, ok := t.w.Host.Names().Groups[name]; ok {
		return id
	}
	return t.w.Host.PlaceholderID(GroupSort, name)
}

func (t *turn) join(m membership) {
	t.to.In = append(slices.Clone(t.to.In), m)
	slices.SortFunc(t.to.In, func(a, b membership) int { return strings.Compare(a.Group, b.Group) })
}

func (t *turn) leave(group string) {
	t.to.In = slices.DeleteFunc(slices.Clone(t.to.In), func(m membership) bool { return m.Group == group })
}

// leaveGroups plans to remove the user from the given groups, and forgets that golem had added the user to them.
func (t *turn) leaveGroups(groups []string) {
	for _, group := range slices.Clone(groups) {
		if t.to.in(group) {
			t.leave(group)
			t.say("leaves %s", group)
		}
		t.to.Joined = slices.DeleteFunc(t.to.Joined, func(g string) bool { return g == group })
	}
}

// memberBeforeGolem returns the position that a user would have in a group if golem had removed no other member.
// This lets an undo restore the order of several members that were removed one after another.
func memberBeforeGolem(w *port.World, name string, m membership) membership {
	for _, key := range slices.Sorted(maps.Keys(w.Records)) {
		rec := w.Records[key]
		var other, found userState
		if !isOtherUser(rec, name) || json.Unmarshal(rec.After, &other) != nil {
			continue
		}
		former, left := other.LeftAt[m.Group]
		if !other.There && json.Unmarshal(rec.Found, &found) == nil && found.in(m.Group) { // golem removed that user
			former, left = placesIn(found)[m.Group], true
		}
		if left {
			m.At, m.Among = withNeighbour(m.At, m.Among, name, rec.Resource, former.Among)
			m.AtShadow, m.AmongShadow = withNeighbour(m.AtShadow, m.AmongShadow, name, rec.Resource, former.AmongShadow)
		}
	}
	return m
}

// withNeighbour puts a removed member (other) back into a group's member list, at its place in the former list. It returns
// the named user's new index, and the new list. Nothing changes unless the former list has both users.
func withNeighbour(at int, list []string, name, other string, former []string) (int, []string) {
	i := slices.Index(former, other)
	if i < 0 || !slices.Contains(former, name) || slices.Contains(list, other) {
		return at, list
	}
	list = slices.Insert(slices.Clone(list), placeAmong(list, other, former, i), other)
	return slices.Index(list, name), list
}

// rejoin plans to add the user again to groups from which golem removed it, if they still exist.
func (t *turn) rejoin(groups []string) {
	for _, group := range slices.Clone(groups) {
		t.to.Left = slices.DeleteFunc(t.to.Left, func(g string) bool { return g == group })
		former, known := t.to.LeftAt[group]
		t.to.LeftAt = maps.Clone(t.to.LeftAt)
		delete(t.to.LeftAt, group)
		if _, there := t.w.Host.Names().Groups[group]; !there || t.to.in(group) {
			continue
		}
		if !known {
			former = membership{Group: group, At: lastPlace, AtShadow: lastPlace}
			if i := slices.IndexFunc(t.v.Found.In, func(m membership) bool { return m.Group == group }); i >= 0 {
				former = t.v.Found.In[i]
			}
		}
		t.join(former)
		t.say("joins %s again", group)
	}
}
