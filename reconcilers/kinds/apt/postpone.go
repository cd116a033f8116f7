package apt

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
)

// postpone skips restoring old versions that conflict with other packages, and reports whether it found any. If golem
// installed or manages the conflicting package, a later run tries the restore again.
func (b *batch) postpone() (bool, error) {
	found := false
	for _, t := range b.turns {
		if !t.installs() || len(t.Set) > 0 || t.cleanup {
			continue
		}
		blockers, said, err := b.blockers(t)
		if err != nil {
			return found, err
		}
		if len(blockers) == 0 && said == "" {
			continue
		}
		found = true
		isForGood := len(b.avoided) == 0 && !slices.ContainsFunc(blockers, b.isGolems)
		if isForGood {
			if takes, err := t.takeNewer(unfitOriginal); err != nil {
				return found, err
			} else if takes {
				continue
			}
		}
		t.want.Version = t.record.found.Version
		b.keepVersion(t, blockers, said)
	}
	return found, nil
}

// blockers lists the packages that apt would remove, or change despite a hold, to restore the version that t's package had
// before golem. If apt refuses entirely, the second result is its message.
func (b *batch) blockers(t *turn) (who []string, said string, err error) {
	actions, err := b.askAlone(t)
	var refused *aptget.Error
	if errors.As(err, &refused) {
		return nil, refused.Said, nil
	}
	if err != nil {
		return nil, "", err
	}
	for _, a := range actions {
		removed := a.Version == "" && !slices.Contains(b.dependents, a.Resource)
		if own := turnOn(b.turns, a.Resource); own != nil && own.removes() {
			removed = false
		}
		if a.Resource != t.Resource && (removed || b.state(a.Resource).Hold) {
			who = append(who, a.Resource)
		}
	}
	slices.Sort(who)
	return who, "", nil
}

// keepVersion cancels the restore of a package's original version, and sets the reason for the plan.
func (b *batch) keepVersion(t *turn, blockers []string, said string) {
	found, now := t.want.Version, "at "+t.now.Version
	t.want.Version = t.now.Version
	if !t.now.Installed() {
		t.want, now = t.now, "removed"
	}
	if !t.acts() {
		t.effect = port.EffectForget
	}
	if len(blockers) == 0 && len(b.avoided) > 0 && len(t.remaining()) == 0 {
		t.reason = fmt.Sprintf("it was there before golem; version %s comes back when %s is no longer declared absent", found, phrases.AndList(b.avoided))
		t.becomes = &byProduct{trace: t.record.trace, Found: *t.record.found}
		t.becomes.Left = t.want
		for _, needed := range b.avoided {
			t.becomes.For = append(t.becomes.For, blocker{resource: needed})
		}
		return
	}
	if len(blockers) == 0 {
		t.reason = fmt.Sprintf("it was there before golem; its original version %s cannot be restored, so it stays %s: %s", found, now, said)
		t.irreversible = append(t.irreversible, fmt.Sprintf("its original version %s cannot be restored", found))
		return
	}
	t.reason = fmt.Sprintf("it was there before golem; %s would have to go to restore version %s, so it stays %s", strings.Join(blockers, ", "), found, now)
	if len(t.remaining()) > 0 || !slices.ContainsFunc(blockers, b.isGolems) {
		t.irreversible = append(t.irreversible, fmt.Sprintf("its original version %s is not restored", found))
		return
	}
	t.reason += " until then"
	t.becomes = &byProduct{trace: t.record.trace, Found: *t.record.found}
	t.becomes.Left = t.want
	for _, other := range blockers {
		t.becomes.For = append(t.becomes.For, blocker{other, b.state(other).Version})
	}
}
