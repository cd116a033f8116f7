package user

import (
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

// LingerType returns the resource type of a user's linger.
func LingerType() *port.ResourceType {
	r, t := LingerReconciler, LingerReconciler.Type()
	t.Reconciler = r
	t.Kinds = nil // the glyphs are a form of the kind user
	t.Undoing.Halt = r.Halt
	return t
}

// Hooks implements single.Resource.
func (l lingers) Hooks() single.Hooks[linger] {
	return single.Hooks[linger]{
		WhyNoTree: "linger needs a host that systemd runs. In an image, declare an empty file with the user's name in " + lingerDir + " instead.",
		LookFor:   l.LookFor,
		Compared:  l.Compared,
		Prepare:   l.Prepare,
	}
}

// UserType returns the resource type of the kind user.
func UserType() *port.ResourceType {
	r, t := UserReconciler, UserReconciler.Type()
	t.Reconciler = r
	t.Keeps = r.Keeps
	t.Expand = r.Expand
	t.Homes = r
	t.Health = port.Health{CheckHealth: r.CheckHealth, DescribeCheck: describeCheck}
	return t
}

// Hooks implements single.Resource.
func (u users) Hooks() single.Hooks[userState] {
	return single.Hooks[userState]{
		WhyNoTree: "A user is made by the host's own tools, and this is a file tree, not a running host.",
		LookFor:   u.LookFor,
		Carry:     u.Carry,
		Compared:  u.Compared,
		Reads:     observedPaths,
		Settle:    u.Settle,
		Prepare:   u.Prepare,
		Capture:   u.Capture,
		Rank:      port.RankUser,
		Adopt:     u.Adopt,
	}
}

// GroupType returns the resource type of the kind group.
func GroupType() *port.ResourceType { return GroupReconciler.Type() }

// Hooks implements single.Resource.
func (gs groups) Hooks() single.Hooks[groupState] {
	return single.Hooks[groupState]{
		WhyNoTree: "A group is made by the host's own tools, and this is a file tree, not a running host.",
		Compared:  gs.Compared,
		Prepare:   gs.Prepare,
		Capture:   gs.Capture,
		Settle:    gs.Settle,
		Rank:      port.RankGroup,
		Adopt:     gs.Adopt,
	}
}
