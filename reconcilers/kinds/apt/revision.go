package apt

import (
	"fmt"
	"slices"

	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

// revisionVersion returns the version that a rollback restores, or "" if the normal rules apply. A rollback
// reverts only the version changes that golem made.
func (t *turn) revisionVersion(wish string) (string, error) {
	if !t.w.RollsBack {
		return "", nil
	}
	had, err := t.replacedSince()
	switch {
	case err != nil:
		return "", err
	case had == "" && wish == latest && t.now.Installed():
		return t.now.Version, nil
	case had == "" || (wish != latest && !dpkg.Fits(wish, had)):
		return "", nil
	case t.now.Installed() && t.now.Version == had:
		return had, nil
	}
	switch there, err := t.available(had); {
	case err != nil:
		return "", err
	case there:
		t.allowDowngrade = true
		return had, t.checkChange(had)
	case wish == latest && t.now.Installed():
		return "", unavailable(&port.AttrError{Attr: "version", Summary: "Version is not available", Err: fmt.Errorf(
			"the revision had %s %s, which neither an archive nor the journal has; %s is installed. Roll back the rest with --exclude %s",
			t.Resource, had, t.now.Version, t.key())}, t.Set)
	}
	return "", nil
}

// replacedSince returns the first version that golem replaced or removed after the rollback's target revision, or "".
func (t *turn) replacedSince() (string, error) {
	for _, s := range t.w.StepsSince(port.PackageSort, t.Resource) {
		if s.Status != state.Done || len(s.Inverse) == 0 {
			continue
		}
		before, after, err := decode(s)
		if err != nil {
			return "", err
		}
		if !after.Want.Installed() && slices.ContainsFunc(t.Set, (*scrolls.Glyph).HasForeignShare) {
			return "", nil // another scroll has installed the package since, and its version stays
		}
		if before.Now.Installed() && (!after.Want.Installed() || after.Want.Version != before.Now.Version) {
			return before.Now.Version, nil
		}
	}
	return "", nil
}
