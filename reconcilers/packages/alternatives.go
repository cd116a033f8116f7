package packages

import (
	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
)

// removeDeadAlternatives has update-alternatives forget the choices that went with the group, and that a script or a service
// of it left registered.
func (r *reversal) removeDeadAlternatives() error {
	all, err := dpkg.ReadAlternatives(r.w.Host)
	if err != nil {
		return err
	}
	for _, a := range all {
		for _, choice := range a.Choices {
			at := dpkg.RealPath(r.w.Host, choice)
			if !r.inMade(at) && !r.changed[at] && (!r.shipped.Has(at) || r.shipped.ByOthers(at, r.group)) {
				continue
			}
			if n, err := r.w.Lstat(at); err != nil {
				return err
			} else if n.Type != host.Absent {
				continue
			}
			if _, err := r.apt().Change("update-alternatives", "--quiet", "--remove", a.Name, choice); err != nil {
				return err
			}
		}
	}
	return nil
}
