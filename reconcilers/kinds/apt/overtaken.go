package apt

import (
	"cmp"
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// This file handles preexisting packages whose version from before golem is outdated by the time golem would restore it.

// newerVersion returns apt's candidate version if it is newer than original, and otherwise "".
func (t *turn) newerVersion(original string) (string, error) {
	o, err := t.apt().Offer(t.Resource)
	if err != nil || o == nil || o.Candidate == "" {
		return "", err
	}
	if dpkg.CompareVersions(o.Candidate, original) <= 0 {
		return "", nil
	}
	return o.Candidate, nil
}

// takeNewer plans to reinstall a removed package in the archive's newer version, because its old version cannot be
// installed. It returns false if there is no newer version, or if that was already tried.
func (t *turn) takeNewer(why string) (bool, error) {
	original := t.record.found.Version
	if t.now.Installed() || t.want.Version != original {
		return false, nil
	}
	newer, err := t.newerVersion(original)
	if newer == "" {
		return false, err
	}
	t.want.Version, t.effect = newer, port.EffectRestore
	t.reason = fmt.Sprintf("it was there before golem; its original version %s %s, so the archive's version %s comes back", original, why, newer)
	return true, nil
}

// The reasons why an original version cannot be restored.
const (
	unavailableOriginal = "is no longer available"
	unfitOriginal       = "no longer fits the other packages"
)

// warnOfOld warns when the batch reinstalls an original version that the archive has superseded, perhaps by a security update.
func (b *batch) warnOfOld(lead *port.Turn) error {
	for _, e := range b.tx.Effects {
		t := cmp.Or(turnOn(b.turns, e.Resource), turnOn(b.returning, e.Resource))
		isOriginal := t != nil && len(t.Set) == 0 && e.To.Installed()
		if e.From.Installed() || !isOriginal {
			continue
		}
		newer, err := t.newerVersion(e.To.Version)
		if err != nil {
			return err
		}
		out := lead
		if i := slices.Index(b.turns, t); i >= 0 {
			out = b.out[i]
		}
		if newer != "" {
			out.Warnings = append(out.Warnings, port.Warning{Message: fmt.Sprintf(
				"%s comes back in its original version %s, and the archive has %s by now. Upgrade it afterwards: apt-get install %[1]s",
				e.Resource, e.To.Version, newer)})
		}
	}
	return nil
}

// followUpgrade updates the version to restore when somebody upgraded a preexisting package outside golem. Otherwise
// removing the glyph would downgrade the package.
func (t *turn) followUpgrade() {
	if t.isChangedByOthers() && t.now.Installed() {
		t.record.Followed, t.record.found.Version = t.now.Version, t.now.Version
	}
}

// followReinstall updates the version to restore when golem reinstalls a preexisting package that somebody removed.
// If golem had changed the version before, it keeps the version from before that change.
func (t *turn) followReinstall() {
	if t.isChangedByOthers() && !t.now.Installed() && t.record.Left.Version == t.record.found.Version {
		t.record.Followed = cmp.Or(t.want.Version, t.record.Followed)
	}
}

// isChangedByOthers reports whether a preexisting package was removed or changed its version outside golem, since
// golem last changed it.
func (t *turn) isChangedByOthers() bool {
	found, left := t.record.found, t.record.Left
	wasThere := found != nil && found.Installed() && left.Installed()
	if !wasThere || t.now.InstalledVersion() == left.Version {
		return false
	}
	return t.db.State(t.Resource).Version == t.now.Version && !journaledOf(t.w, t.Resource).isByProduct
}
