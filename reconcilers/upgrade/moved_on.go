package upgrade

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// This file lets a rollback skip the packages whose version has changed again since the upgrade.

// leaveMovedOn excludes from the rollback a package whose version changed again. It also keeps the files that its
// scripts wrote, because the current version may depend on them.
func (r *restorer) leaveMovedOn(p Package) error {
	r.leave(p.Name)
	r.movedOn = append(r.movedOn, p)
	for _, c := range r.log.Changes {
		if c.Ahead && slices.Contains(r.shipment.Shippers[c.Path], p.Name) { // the old version of another package may have had the file
			r.taken[c.Path] = p.Name
		}
	}
	script, err := r.db.Packages[p.Name].Info().Script(r.w.Host, "postinst")
	r.log.Changes = slices.DeleteFunc(r.log.Changes, func(c watch.Change) bool {
		isShipped := c.Ahead || r.shipment.Has(c.Path)
		isGenerated := !isShipped && !isRemade(c.Path) && !isProgram(c.Path)
		return isGenerated && (r.isNamedAfter(p.Name, c.Path) || changeset.ScriptWrites(script, c.Path))
	})
	return err
}

// isNamedAfter reports whether a path or its directory is named after a package. This guesses the owner, because the log
// does not record which script wrote a file. Unlike changeset.GeneratedFor, it also matches directories from before the
// upgrade.
func (r *restorer) isNamedAfter(resource, at string) bool {
	name, _ := r.db.Split(resource)
	for ; at != "/" && !r.shipment.Has(at); at = path.Dir(at) {
		if strings.HasPrefix(path.Base(at)+".", name+".") {
			return true
		}
	}
	return path.Base(at) == name && slices.Equal(r.shipment.Shippers[at], []string{resource})
}

// checkMovedOn refuses a rollback if all its packages have changed again, or if it would break the dependencies of such
// a package.
func (r *restorer) checkMovedOn() error {
	if len(r.movedOn) == 0 {
		return nil
	}
	if len(r.back) == 0 {
		return r.whyMovedOn(r.movedOn[0])
	}
	today := r.db.Faults()
	for _, f := range r.status.merged(r.back, r.stay).Database(r.Native).Faults() {
		at := slices.IndexFunc(r.movedOn, func(p Package) bool { return p.Name == f.Package || p.Name == f.Other.Name })
		if at < 0 || slices.Contains(today, f) {
			continue
		}
		why, relation := r.whyMovedOn(r.movedOn[at]), "needs"
		if f.Clashes {
			relation = "conflicts with"
		}
		return phrases.WithHint(fmt.Sprintf("%v, and the others cannot be rolled back without it: %s %s %s", why, f.Package, relation, f.Other), phrases.HintOf(why))
	}
	return nil
}

func (r *restorer) whyMovedOn(p Package) error { return otherVersion(p, r.db.State(p.Name).Version) }

// describeMovedOn lists in the plan the packages that are skipped because their version changed again.
func (k *work) describeMovedOn(r *restorer) {
	for _, p := range r.movedOn {
		k.turn.Upgrade.KeptBack = append(k.turn.Upgrade.KeptBack, port.KeptBack{
			Name: p.Name, Version: r.db.State(p.Name).Version, Available: cmp.Or(p.From, "removed"), Reason: r.whyMovedOn(p).Error(),
		})
	}
}
