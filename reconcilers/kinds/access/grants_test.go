package access

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
)

// Putting grants on a list and taking them off again, in any order, is nothing; and a mask
// that somebody set in between is respected.
func TestGrantsCanBeRemovedFromAnACLInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		was := drawACL(t, "found")
		var all []host.Grant
		a := was
		for _, id := range []uint32{1001, 1002, 1003} {
			for _, tag := range []uint16{host.ACLUser, host.ACLGroup} {
				if rapid.Bool().Draw(t, fmt.Sprint("grant ", tag, id)) {
					g := host.Grant{Tag: tag, ID: id, Perm: rapid.IntRange(1, 7).Draw(t, "perm"), Found: was.Perm(tag, id), Mask: was.Mask(), By: ""}
					all = append(all, g)
					if a = a.Put(tag, id, g.Perm); a.Perm(tag, id) != g.Perm || g.Perm&^a.Mask() != 0 {
						t.Fatalf("it has no full effect: %s", a.Text(nil))
					}
				}
			}
		}
		if len(all) > 0 {
			all = rapid.Permutation(all).Draw(t, "order")
		}
		for ; len(all) > 0; all = all[1:] {
			a = a.Strip(all, all[:1], was.Mask())
		}
		if !slices.Equal(a, was) {
			t.Fatalf("was %s\nis  %s", was.Text(nil), a.Text(nil))
		}
	})
}

func TestRemovingAnACLEntryKeepsAManualChmod(t *testing.T) {
	for _, c := range []struct{ found, chmod, want int }{
		{0o750, 0o770, 0o770}, {0o750, 0o700, 0o700}, {0o755, 0o711, 0o711}, {0o700, 0o700, 0o700},
	} {
		g := host.Grant{Tag: host.ACLUser, ID: 1001, Perm: 5, Found: -1, Mask: -1, By: ""}
		a := host.ModeACL(c.found).Put(g.Tag, g.ID, g.Perm)
		a, err := host.ParseACL(host.WithMode(map[string][]byte{host.ACLAccess: a.Bytes()}, c.chmod)[host.ACLAccess])
		if err != nil {
			t.Fatal(err)
		}
		if is := a.Strip([]host.Grant{g}, []host.Grant{g}, -1); len(is) != 3 || is.Mode(0) != c.want {
			t.Errorf("found %04o, set to %04o: it is %s, want %04o", c.found, c.chmod, is.Text(nil), c.want)
		}
	}
}

// A mask that is what golem's entries need, as they say by now, is golem's: another's entry
// gains nothing by it when they go.
func TestRemovingAHandEditedGrantRestoresTheOriginalMask(t *testing.T) {
	g := host.Grant{Tag: host.ACLUser, ID: 1001, Perm: 4, Found: -1, Mask: 0, By: ""}
	beneath := host.ModeACL(0o700).Set(host.ACLUser, 1003, 1).Set(host.ACLMask, host.NoID, 0)
	changed := beneath.Put(g.Tag, g.ID, 1) // golem wrote 4
	if is := changed.Strip([]host.Grant{g}, []host.Grant{g}, 0); !slices.Equal(is, beneath) {
		t.Errorf("it is %s, want %s", is.Text(nil), beneath.Text(nil))
	}
}
