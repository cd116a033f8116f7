package packages

import (
	"slices"
	"strings"
)

// repair finishes what dpkg left half done. It removes the packages that were not there before, and
// configures the rest. It returns true if this round can do no more. What was there before and is
// still broken is best reinstalled, which is not for repair.
func (r *restorer) repair() (done bool, err error) {
	if !r.interrupted() {
		return false, nil
	}
	remove, purge := r.halfDone()
	for _, call := range []struct {
		verb  string
		names []string
	}{{"--remove", remove}, {"--purge", purge}} {
		if len(call.names) > 0 {
			if err := r.try(r.dpkg(append([]string{"--force-remove-reinstreq", call.verb}, call.names...)...)); err != nil {
				return false, err
			}
		}
	}
	for _, next := range []func() error{
		func() error { return r.dpkg("--force-confdef", "--force-confold", "--configure", "-a") },
		func() error { return r.apt("--fix-broken", "install") },
	} {
		if err := r.read(); err != nil {
			return false, err
		}
		if !r.interrupted() {
			return len(remove)+len(purge) > 0, nil
		}
		if !r.hasUpdates() && r.canReinstall() {
			return false, nil
		}
		if err := r.try(next()); err != nil {
			return false, err
		}
	}
	return true, nil
}

// interrupted says that dpkg was killed or failed on the way.
func (r *restorer) interrupted() bool { return len(r.db.unfinished()) > 0 || r.hasUpdates() }

// hasUpdates says that dpkg was killed before it had written its work into its status file.
func (r *restorer) hasUpdates() bool {
	names, err := r.w.Host.ReadDir("/var/lib/dpkg/updates")
	return err == nil && slices.ContainsFunc(names, func(n string) bool { return strings.Trim(n, "0123456789") == "" })
}

// canReinstall says that all packages that are broken were there before, and can be reinstalled.
func (r *restorer) canReinstall() bool {
	for resource, p := range r.db.Packages {
		if t := r.targets[resource]; p.unfinished() && (t == nil || !t.Installed() || p.Status != halfInstalled) {
			return false
		}
	}
	return true
}

// halfDone lists the half done packages that were not there before: those that are only removed,
// and those that are purged.
func (r *restorer) halfDone() (remove, purge []string) {
	for resource, t := range r.targets {
		p := r.db.Packages[resource]
		switch {
		case t.Installed() || p == nil || !p.unfinished():
		case t.Status == notInstalled && p.whyKeptUnwatched(r.w, t.purge) == "":
			purge = append(purge, resource)
		default:
			remove = append(remove, resource)
		}
	}
	slices.Sort(remove)
	slices.Sort(purge)
	return remove, purge
}

// dpkg runs dpkg.
func (r *restorer) dpkg(args ...string) error {
	out, err := r.change(append([]string{"dpkg"}, args...)...)
	return r.whyFailed(out, err)
}
