package effect

import (
	"testing"

	"golem/reconcilers/host"
)

func TestPermissionsFollowTheKernelsOrderOfOwnerUserGroupsAndOthers(t *testing.T) {
	const owner, group, guest, guests = 1, 10, 2, 20
	forGuest, forGuests := host.ModeACL(0o600).Put(host.ACLUser, guest, mayRead), host.ModeACL(0o600).Put(host.ACLGroup, guests, mayRead)
	for name, c := range map[string]struct {
		acl  host.ACL
		id   identity
		want bool
	}{
		"the owner":                     {host.ModeACL(0o400), identity{uid: owner}, true},
		"an owner below the others":     {host.ModeACL(0o044), identity{uid: owner, groups: []int{group}}, false},
		"a supplementary group":         {host.ModeACL(0o640), identity{uid: guest, groups: []int{guests, group}}, true},
		"a group below the others":      {host.ModeACL(0o604), identity{uid: guest, groups: []int{group}}, false},
		"others":                        {host.ModeACL(0o644), identity{uid: guest}, true},
		"root without its capabilities": {host.ModeACL(0o640), identity{groups: []int{0}}, false},
		"a capability":                  {host.ModeACL(0), identity{uid: guest, readsAll: true}, true},
		"a user's entry":                {forGuest, identity{uid: guest}, true},
		"a masked entry":                {forGuest.Set(host.ACLMask, host.NoID, 0), identity{uid: guest}, false},
		"a group's entry":               {forGuests, identity{uid: guest, groups: []int{group, guests}}, true},
		"the group beside an entry":     {forGuests, identity{uid: guest, groups: []int{group}}, false},
	} {
		if got := (permissions{uid: owner, gid: group, acl: c.acl}).allow(c.id, mayRead); got != c.want {
			t.Errorf("%s may read: %t", name, got)
		}
	}
}
