package scripts

import (
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// removeDeadAlternatives unregisters the alternatives whose files were removed with the packages, if their scripts did not.
func (r *reversal) removeDeadAlternatives() error {
	all, err := dpkg.ReadAlternatives(r.w.Host)
	if err != nil {
		return err
	}
	for _, a := range all {
		for _, choice := range a.Choices {
			at := dpkg.RealPath(r.w.Host, choice)
			wasShipped := r.shipped.Has(at) && !r.shipped.ByOthers(at, r.group)
			if !r.inMade(at) && !r.changed[at] && !wasShipped {
				continue
			}
			n, err := r.w.Lstat(at)
			if err == nil && n.Type == host.Absent {
				argv := []string{"update-alternatives", "--quiet", "--remove", a.Name, choice}
				_, err = r.watcher.Run(host.Command{Argv: argv, Changes: true, Timeout: r.w.Timeout})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// deadAlternatives returns the update-alternatives symlinks, like /usr/bin/editor, that will have no file left to
// point to once the given packages are removed.
func (s *survey) deadAlternatives(gone map[string]bool) (links []string, err error) {
	stays := func(choice string) bool {
		at := dpkg.RealPath(s.w.Host, choice)
		return s.shipped.ByOthers(at, gone) || (!s.shipped.Has(at) && !s.inMade(at))
	}
	all, err := dpkg.ReadAlternatives(s.w.Host)
	for _, a := range all {
		if !slices.ContainsFunc(a.Choices, stays) {
			links = append(links, a.Links...)
		}
	}
	return links, err
}
