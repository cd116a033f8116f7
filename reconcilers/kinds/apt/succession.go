package apt

import (
	"errors"
	"maps"
	"slices"

	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// An upgrade may replace a package that golem installed. The replacement, called its successor, keeps the files and
// accounts that it uses. golem removes a successor only while it is marked automatic, and only with the declared package
// that pulled it in.

// successors returns the packages that replaced resource and are still installed after the changes planned so far.
func (v view) successors(resource string) ([]string, error) {
	all, err := scripts.Successors(v.w, v.db, resource, v.db.State(resource).Version)
	return slices.DeleteFunc(all, func(other string) bool { return !v.state(other).Installed() }), err
}

// stayingSuccessor returns the first package that has replaced resource and stays installed, or the zero value.
func (v view) stayingSuccessor(resource string) purge.Successor {
	all, err := v.successors(resource)
	for _, other := range all {
		if !v.isFollower(other) {
			p := v.db.Packages[other]
			name, _ := v.db.Split(resource)
			replaced, err := scripts.Replaced(v.w, p)
			takesOver := slices.Contains(replaced, name) || p.Satisfies(dpkg.Relation{Name: name})
			return purge.Successor{Name: other, OnlySharesFiles: !takesOver && v.db.State(resource).Installed(), Err: err}
		}
	}
	return purge.Successor{Err: err}
}

// whyGone returns the plan's explanation for a missing package. Unless it was replaced, a declared package must have been
// removed by hand, whereas a dependency may have been dropped by an upgrade.
func (t *turn) whyGone() string {
	switch successors, err := t.successors(t.Resource); {
	case len(successors) > 0:
		return "replaced by " + successors[0] + " " + t.state(successors[0]).Version
	case err != nil || t.cleanup:
		return "already gone"
	}
	return "removed by hand"
}

// forgetIfReplaced reports whether the package is gone, and was replaced by one that stays installed. If so, it plans to
// only drop the package from the journal.
func (t *turn) forgetIfReplaced() bool {
	if t.now.Installed() {
		return false
	}
	successor := t.stayingSuccessor(t.Resource)
	if successor == (purge.Successor{}) {
		return false
	}
	_, why := purge.Decide(purge.Package{Successor: successor})
	t.want, t.effect, t.reason, t.succeeded = t.now, port.EffectForget, "already gone; what it left stays: "+string(why), true
	return true
}

// isWaiting reports whether a dependency was removed outside golem while a package that pulled it in is still managed.
// That package may have taken over the dependency's files, so they are kept until it is removed too.
func (v view) isWaiting(resource string, j journaled) bool {
	return !v.state(resource).Installed() && slices.ContainsFunc(j.With, func(other string) bool {
		return v.state(other).Installed() && journaledOf(v.w, other).record != nil
	})
}

// pulledByUpgrades returns the package's automatic dependencies that were installed or upgraded later, outside golem.
func (t *turn) pulledByUpgrades() []string {
	later := scripts.CameAfter(t.w, t.db, t.Resource)
	isForeign := func(other string) bool {
		is, j := t.state(other), journaledOf(t.w, other)
		isAutomatic, isGolems := is.Installed() && is.Auto && !is.Hold, j.record != nil || j.isByProduct || isDeclared(t.w, other)
		return isAutomatic && !isGolems && slices.Contains(later, other)
	}
	if len(later) == 0 {
		return nil
	}
	reached := t.graph().Reach([]string{t.Resource}, scripts.Wants, func(_, other string, _ dpkg.Relation) bool {
		return isForeign(other) || isIdle(t.w, other, t.state(other))
	})
	return slices.DeleteFunc(slices.Sorted(maps.Keys(reached)), func(other string) bool { return !isForeign(other) })
}

// findFollowers finds the packages that an upgrade installed in place of t's package or its dependencies, and plans to
// remove them too. It warns of other dependencies that upgrades added, which become unneeded but stay installed.
func (t *turn) findFollowers() error {
	pulled := t.pulledByUpgrades()
	if len(pulled) == 0 {
		return nil
	}
	heirs, err := t.successors(t.Resource)
	for resource, j := range byProducts(t.w) {
		if slices.Contains(j.With, t.Resource) {
			more, failed := t.successors(resource)
			heirs, err = append(heirs, more...), errors.Join(err, failed)
		}
	}
	heirs = slices.DeleteFunc(heirs, func(other string) bool { return !slices.Contains(pulled, other) })
	gone := map[string]bool{t.Resource: true}
	following, failed := t.unneededWithout(gone, heirs...)
	unneeded, again := t.unneededWithout(gone, pulled...)
	if err := errors.Join(err, failed, again); err != nil {
		return err
	}
	for _, other := range pulled {
		if following[other] {
			err = errors.Join(err, t.follow(other))
		} else if unneeded[other] {
			t.irreversible = append(t.irreversible, other+" stays, because golem did not install it; apt autoremove removes it")
		}
	}
	return err
}

// follow plans to remove the given package along with t's package. An upgrade had installed it as a replacement. follow
// warns of configuration that remains from it, or from the packages that it replaced.
func (t *turn) follow(successor string) error {
	t.followers = append(t.followers, successor)
	mode := t.mode()
	t.mu.Lock()
	t.following[successor] = mode
	t.mu.Unlock()
	p := t.db.Packages[successor]
	staying, err := scripts.Replaced(t.w, p)
	staying = slices.DeleteFunc(staying, func(other string) bool {
		return t.state(other).Status != dpkg.ConfigFiles || journaledOf(t.w, other).isByProduct
	})
	if leavesTrace(t.w, p) && !t.followerFacts(p).Purges() {
		staying = append(staying, successor)
	}
	for _, other := range staying {
		t.irreversible = append(t.irreversible, "the configuration of "+other+" stays; apt purge removes it")
	}
	return err
}

// isFollower reports whether resource replaced another package in an upgrade, and is now removed along with a declared one.
func (c *cache) isFollower(resource string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, follows := c.following[resource]
	return follows
}

// followerFacts returns the inputs of purge.Decide for a replacement package. golem did not record its scripts, so it cannot
// search for its data.
func (v view) followerFacts(p *dpkg.Package) purge.Package {
	v.mu.Lock()
	defer v.mu.Unlock()
	mode := v.following[v.db.Resource(p.Name, p.Arch)]
	return purge.Package{Mode: purge.OfAbsent(true, []purge.Mode{mode}), Script: scripts.ReadRemovalScript(v.w.Host, p)}
}
