package apt

import (
	"slices"

	"golem/reconcilers/system/dpkg"
)

// repair finishes an interrupted dpkg run: it removes the half installed new packages, and configures the rest. It
// returns true if the caller should reread dpkg's state before doing anything else. The caller has to reinstall any
// broken package that was on the host before.
func (r *restorer) repair() (done bool, err error) {
	if !r.interrupted() {
		return false, nil
	}
	remove, purged := r.halfDone()
	for _, call := range []struct {
		verb  string
		names []string
	}{{"--remove", remove}, {"--purge", purged}} {
		if len(call.names) > 0 {
			// --force-depends is safe, because the dependents are half installed too.
			if err := r.try(r.apt().Dpkg(append([]string{"--force-remove-reinstreq", "--force-depends", call.verb}, call.names...)...)); err != nil {
				return false, err
			}
		}
	}
	for tried, next := range []func() error{
		func() error { return r.apt().Dpkg("--force-confdef", "--force-confold", "--configure", "-a") },
		func() error { return r.apt().Get("--fix-broken", "install") },
	} {
		if err := r.read(); err != nil {
			return false, err
		}
		if !r.interrupted() {
			return len(remove)+len(purged) > 0, nil
		}
		if tried > 0 && r.isPulledBroken() {
			r.takePulledAlong()
		}
		if !dpkg.HasUpdates(r.w.Host) && r.canReinstall() {
			return false, nil
		}
		if err := r.try(next()); err != nil {
			return false, err
		}
	}
	return true, nil
}

// interrupted reports whether dpkg was killed or failed in the middle of a transaction.
func (r *restorer) interrupted() bool { return len(r.db.Unfinished()) > 0 || dpkg.HasUpdates(r.w.Host) }

// canReinstall reports whether reinstalling the versions from before the transaction can repair all broken packages.
// A new version may be impossible to configure, because its script fails or a dependency was removed.
func (r *restorer) canReinstall() (some bool) {
	for resource, p := range r.db.Packages {
		switch t := r.targets[resource]; {
		case !p.Unfinished():
		case t == nil || !t.Installed():
			return false
		case p.Status == dpkg.HalfInstalled:
			some = true
		case p.Version == t.Version: // apt configures it after the others
		case t.Back != nil || r.inArchive(resource, t.Version):
			some = true
		default:
			return false
		}
	}
	return some
}

// halfDone lists the new packages that the transaction left half installed, split into those to remove and those to purge.
func (r *restorer) halfDone() (remove, purged []string) {
	for resource, t := range r.targets {
		p := r.db.Packages[resource]
		switch {
		case t.Installed() || p == nil || !p.Unfinished():
		case r.purges(p, t):
			purged = append(purged, resource)
		default:
			remove = append(remove, resource)
		}
	}
	slices.Sort(remove)
	slices.Sort(purged)
	return remove, purged
}
