package apt

import (
	"cmp"
	"fmt"
	"strings"

	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// undeclare computes the desired state of a package whose glyphs were removed from the scroll.
func (t *turn) undeclare() error {
	t.effect = port.EffectForget
	rest := t.remaining()
	switch found := t.record.found; {
	case len(rest) > 0:
		return t.handOver(rest)
	case found == nil:
		t.reason = "golem does not know its original state; left as it is"
		t.awaitReturn()
	case isDeclared(t.w, t.Resource):
		t.reason = "another glyph of this scroll is the same package"
		t.becomes = &byProduct{trace: t.record.trace, Found: *found}
	case !t.record.changed():
		t.reason = "it was like this before golem; left as it is"
		if t.now.Installed() && namedBy(t.db, t.Drop[t.key()]) != t.Resource {
			t.reason = t.Resource + " provides it, and stays: golem did not install it"
		}
		t.awaitReturn()
	case found.Installed():
		return t.restore(*found)
	case t.forgetIfReplaced():
	case found.Status == dpkg.NotInstalled && t.planLeftovers(t.mode()):
		t.effect = "remove"
	case t.now.Status == found.Status && !t.now.Installed(), t.now.Status == dpkg.NotInstalled:
		t.reason = "already gone"
	case t.now.Hold && !t.record.Left.Hold:
		t.reason = "somebody has put it on hold; left as it is"
	default:
		isNeeded, err := t.isNeededSudo()
		if err != nil {
			return err
		}
		if !isNeeded {
			return t.remove(*found)
		}
		// A failed removal would bring the leaf's users and their rules for sudo back.
		t.reason = "golem installed it, but it stays: " + sudoRefuses
	}
	return nil
}

// awaitReturn reports whether golem has removed the package for a conflict. If so, it keeps tracking the package, so that
// it is reinstalled once the conflict is gone.
func (t *turn) awaitReturn() bool {
	entry := journaledOf(t.w, t.Resource)
	if len(entry.For) == 0 || t.now.Installed() {
		return false
	}
	t.reason = fmt.Sprintf("it was removed for %s, and comes back when that is removed", strings.Join(entry.blockers(), ", "))
	t.becomes = &entry.byProduct
	return true
}

// handOver leaves a package to the glyphs that still declare it. It restores the original version and hold unless one of
// them sets those.
func (t *turn) handOver(rest []state.Layer) error {
	t.reason = fmt.Sprintf("%s is the same package", rest[0].Key)
	if t.record.found == nil || !t.now.Installed() {
		return nil
	}
	wish := ""
	t.want.Hold = t.foundHold()
	for _, l := range rest {
		args := argumentsOf(l.Glyph.Attrs)
		wish = cmp.Or(args.version, wish)
		if args.hold != nil {
			t.want.Hold = *args.hold
		}
	}
	if wish == "" && t.record.found.Installed() && t.unpinned() {
		var err error
		if t.want.Version, err = t.unpinnedVersion(); err != nil {
			return err
		}
	}
	if t.acts() {
		t.effect = port.EffectRestore
	}
	return nil
}

// restore plans to restore a preexisting package's version, mark and hold. It skips each that was changed outside golem.
func (t *turn) restore(found dpkg.State) error {
	left := t.record.Left
	if !t.now.Installed() && t.removedByGolem() {
		return t.bringBack(found)
	}
	if !t.now.Installed() {
		t.reason = t.whyGone() + "; stays removed"
		if t.awaitReturn() {
			t.becomes.Found = found
		}
		return nil
	}
	if t.cameBackAsDependency() {
		left = t.now
	}
	var what []string
	lost := ""
	if left.Version != found.Version && t.now.Version == left.Version {
		has, err := t.canGet(found.Version)
		if err != nil {
			return err
		}
		if has {
			t.want.Version = found.Version
			what = append(what, "version "+found.Version)
		} else {
			lost = fmt.Sprintf("version %s, the original, is no longer available; it stays at %s", found.Version, t.now.Version)
		}
	}
	if left.Auto != found.Auto && t.now.Auto == left.Auto {
		t.want.Auto = found.Auto
		what = append(what, markText(found.Auto))
	}
	if left.Hold != found.Hold && t.now.Hold == left.Hold {
		t.want.Hold = found.Hold
		what = append(what, map[bool]string{true: "on hold", false: "no hold"}[found.Hold])
	}
	t.reason = "it was there before golem; left as it is"
	if len(what) > 0 {
		t.effect, t.reason = port.EffectRestore, "it was there before golem, and stays; its original state comes back: "+strings.Join(what, ", ")
	}
	if lost != "" {
		t.reason += "; " + lost
		t.irreversible = append(t.irreversible, lost)
	}
	return nil
}

// remove plans the removal of a package that golem installed, with a purge if that is safe.
func (t *turn) remove(found dpkg.State) error {
	t.want = dpkg.AbsentState()
	t.liftHold = t.now.Hold // golem set this hold
	t.effect, t.reason = "remove", "golem installed it"
	for _, account := range t.record.Accounts {
		if !journaledOf(t.w, t.Resource).history.Recorded || !t.mode().Purges() {
			t.irreversible = append(t.irreversible, "the "+account+", which its install scripts created, stays unless its removal scripts remove it")
		}
	}
	if err := t.findFollowers(); err != nil {
		return err
	}
	if p := t.db.Packages[t.Resource]; p != nil && leavesTrace(t.w, p) {
		t.decidePurge(p, found)
	}
	return nil
}

// decidePurge chooses between removing and purging the package, and sets the reason for the plan.
func (t *turn) decidePurge(p *dpkg.Package, found dpkg.State) {
	action, why := purge.Decide(t.purgeFacts(p, t.mode(), found))
	switch stays := "its configuration stays: " + string(why); {
	case why == purge.HadConfiguration:
		t.want, t.reason = dpkg.RemovedState(t.now.Version), "golem installed it; "+string(why)+", and stays"
	case action != purge.Remove:
		t.effect, t.reason = "purge", t.reason+"; removes its configuration too"
		if !t.purgeFacts(p, purge.Auto, found).Purges() {
			t.irreversible = append(t.irreversible,
				"its own removal script decides whether its data goes; some ask first, and leave it where nobody answers")
		}
	case t.now.Status == dpkg.ConfigFiles:
		t.want, t.effect, t.reason = t.now, port.EffectForget, "already gone; "+stays
	default:
		t.want, t.reason = dpkg.RemovedState(t.now.Version), t.reason+"; "+stays
		t.irreversible = append(t.irreversible, stays)
	}
}
