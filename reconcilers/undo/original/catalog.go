package original

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// unpackaged are the trees in which no package ships a file.
var unpackaged = []string{"/home", "/root", "/run", "/tmp", "/mnt", "/media"}

// An origin is the package that ships a path. The zero value means that no package does.
type origin struct {
	Package, Version string
	// Sum is the checksum of the shipped file, in hex; "" for a link, a directory, and a conffile that is not configured yet.
	Sum string
	// Conffile means that an upgrade keeps edits. Obsolete means that dpkg only remembers it from an older version.
	Conffile, Obsolete bool
}

// A catalog answers which package ships a path. dpkg and rpm each have one. The goroutines that build a plan share it.
type catalog interface {
	// refresh rereads the database if it has changed, and reports whether the host has that database.
	refresh(w *port.World) (bool, error)
	// origin returns the package that ships a real path. With onlyConffiles, it finds only configuration files.
	origin(at string, onlyConffiles bool) (origin, error)
	// whereabouts returns the named package's installation state. If dpkg-divert redirects the package's file from the
	// given path, it also returns the new location.
	whereabouts(at, name string) (state dpkg.State, divertedTo string, err error)
	// paths returns a function that reports whether any package ships a real path.
	paths(h *host.Host) (func(at string) bool, error)
	// habits returns how the package manager treats configuration files.
	habits() habits
}

// habits are a package manager's ways with a configuration file that somebody has edited.
type habits struct {
	// newSuffixes name the package's new version beside the file, and copySuffixes all copies that may be left there.
	newSuffixes, copySuffixes []string
	// keepsMetadata is true if the new version gets the mode and owner of the file that was there.
	keepsMetadata bool
	// reinstall and reinstallConffile say how to restore a file and a configuration file. The package's name follows.
	reinstall, reinstallConffile string
}

// catalogOf returns the host's catalog, or nil if the host has none or this user cannot read its files. After each
// change to the host, the first call refreshes the catalog.
func catalogOf(w *port.World) (catalog, error) {
	all := host.Remember(&w.Host.Cache, "catalog of packages' paths", func() []catalog { return []catalog{&dpkgCatalog{}, &rpmCatalog{}} })
	current := port.Remember(w, "catalog of packages' paths", func() func() (catalog, error) {
		return sync.OnceValues(func() (catalog, error) {
			for _, c := range all {
				if exists, err := c.refresh(w); err != nil {
					return nil, unlessForbidden(err)
				} else if exists {
					return c, nil
				}
			}
			return nil, nil
		})
	})
	return current()
}

// Shipped returns a function that reports whether an installed package ships a real path. It reads all packages' lists.
func Shipped(w *port.World) (func(at string) bool, error) {
	c, err := catalogOf(w)
	if c == nil {
		return func(string) bool { return false }, err
	}
	return c.paths(w.Host)
}

// unlessForbidden returns nil for a permission error on the database's files. The undo then restores the file that golem
// saved, without checking for package upgrades.
func unlessForbidden(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}

// mayBeShipped reports whether a path is in a directory where packages ship files. With onlyConffiles, that is only /etc.
func mayBeShipped(at string, onlyConffiles bool) bool {
	if onlyConffiles {
		return host.Beneath(at, "/etc")
	}
	return !slices.ContainsFunc(unpackaged, func(dir string) bool { return host.Beneath(at, dir) })
}
