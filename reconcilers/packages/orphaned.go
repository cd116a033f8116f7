package packages

import (
	"maps"
	"slices"

	"golem/reconcilers/internal/system/dpkg"
	"golem/reconcilers/packages/internal/scripts"
	"golem/reconcilers/port"
)

// nameOrphans adds to t's reason the dependencies that only the removed package needs, and that stay because golem did not
// install them. One of them may have the program that was meant, as inetutils-telnet has telnet.
func (t *turn) nameOrphans() error {
	reached := t.graph().Reach([]string{t.Resource}, scripts.Wants, func(_, other string, _ dpkg.Relation) bool {
		is := t.state(other)
		return is.Installed() && is.Auto && !isDeclared(t.w, other) && !journaledOf(t.w, other).isByProduct
	})
	delete(reached, t.Resource)
	if len(reached) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(reached))
	unneeded, err := t.unneededWithout(map[string]bool{t.Resource: true}, names...)
	if names = slices.DeleteFunc(names, func(name string) bool { return !unneeded[name] }); len(names) > 0 {
		t.reason += "; leaves " + port.SomeNames(names) + " installed, which nothing else needs"
	}
	return err
}
