package scripts

import (
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
)

// finishComebacks reverts the installation scripts' changes to restored files, for packages that were reinstalled in
// their old version.
func (t *transaction) finishComebacks() error {
	changed := map[string]bool{}
	for _, c := range t.returning {
		if c.effect.To.Version != c.Version {
			continue
		}
		fresh, err := t.freshConfiguration(c)
		if err != nil {
			return err
		}
		set, err := t.changedSince(slices.Concat(c.paths, c.absent, fresh))
		if err != nil {
			return err
		}
		author, _ := t.db.Split(c.effect.Resource)
		if err := t.revertAs(author, set); err != nil {
			return err
		}
		owners, err := t.lostOwners(c)
		if err == nil {
			err = t.revertAs(author, owners)
		}
		if err != nil {
			return err
		}
		if len(owners) > 0 || slices.ContainsFunc(changeset.Names(set), func(at string) bool { return !strings.HasSuffix(at, "-dist") }) {
			changed[c.effect.Resource] = true
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return t.restartServices(changed)
}

// restartServices restarts the services that scripts started before the files of the changed packages were restored. It
// includes the services of reinstalled dependencies and dependents.
func (t *transaction) restartServices(changed map[string]bool) error {
	now, err := t.again()
	if err != nil {
		return err
	}
	graph, group := dpkg.NewGraph(now.db.Packages), map[string]bool{}
	returns := func(_, other string, _ dpkg.Relation) bool {
		return slices.ContainsFunc(t.returning, func(c *comeback) bool { return c.effect.Resource == other })
	}
	for _, c := range t.returning {
		needs := graph.Reach([]string{c.effect.Resource}, depends, returns)
		for resource := range changed {
			if needs[resource] {
				maps.Copy(group, needs)
			}
		}
	}
	shipped, err := now.readShipment(slices.Collect(maps.Keys(group)))
	if err != nil {
		return err
	}
	services := slices.DeleteFunc(shipped.unitPatterns(group), func(unit string) bool { return systemd.Suffix(unit) != "service" })
	started, err := changeset.StartedUnits(t.ctx, t.w, services)
	if err == nil {
		err = changeset.ForgetFailures(t.ctx, t.w, services) // a unit may have hit its start limit
	}
	for _, id := range started {
		if failure := systemd.Restart(t.ctx, t.w, id); failure != nil { // not fatal: a later glyph may create a file that the service needs
			cause, _, _ := strings.Cut(failure.Error(), "\n")
			t.remains(id, "it did not restart with its restored files: "+cause)
		}
	}
	return err
}

// changedSince returns the entries whose file on disk differs from their Before field, and sets their After field to
// the current file. It omits state files, which a running service may have written.
func (t *transaction) changedSince(paths []changeset.Path) (set []changeset.Path, err error) {
	t.w.Forget()
	for _, p := range paths {
		if p.After, err = changeset.Look(t.w.Host, t.w.Dirs, string(p.Path)); err != nil {
			return nil, err
		}
		isInUse := changeset.IsState(string(p.Path)) && p.After.Type == host.File
		if !p.After.SameContent(p.Before) && !isInUse {
			p.Temp = replace.TempName()
			set = append(set, p)
		}
	}
	changeset.Sort(set)
	return set, nil
}

// lostOwners returns the paths that dpkg unpacked as root:root, with their earlier owner and mode in Before. A
// script may skip its chown when it finds a restored file, as bind9's does for its key.
func (t *transaction) lostOwners(c *comeback) (set []changeset.Path, err error) {
	t.w.Forget()
	paths := slices.Clone(c.paths)
	for _, f := range c.Conffiles {
		paths = append(paths, changeset.Path{Path: host.Bytes(f.Path), Before: c.withNewOwner(f.Node)})
	}
	for _, p := range paths {
		now, err := changeset.Look(t.w.Host, t.w.Dirs, string(p.Path))
		if err != nil {
			return nil, err
		}
		was := now
		was.UID, was.GID, was.Mode = p.Before.UID, p.Before.GID, p.Before.Mode
		isAsUnpacked := now.Type == p.Before.Type && now.UID == 0 && now.GID == 0
		if isAsUnpacked && !host.SameNode(was, now) && !t.w.HasPathRecord(string(p.Path)) {
			set = append(set, changeset.Path{Path: p.Path, Before: was, After: now, Temp: replace.TempName()})
		}
	}
	changeset.Sort(set)
	return set, nil
}
