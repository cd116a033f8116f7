package command

import (
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkgdb"
)

// shippedFiles returns a function that reports whether an installed package ships a path. It reads dpkg's lists when it
// is first asked. If they cannot be read, no path is a package's, so that golem errs towards data.
func shippedFiles(h *host.Host) func(string) bool {
	owners := sync.OnceValues(func() (map[string]string, error) { return dpkgdb.Owners(h, nil) })
	return func(at string) bool {
		all, err := owners()
		return err == nil && all[at] != ""
	}
}
