package packages

import (
	"golem/reconcilers/host"
	"golem/reconcilers/internal/dpkg"
)

// These names are released, and stay for other programs. golem itself uses package dpkg.
type (
	// A Package is one version of a package, as dpkg or apt's lists describe it.
	Package = dpkg.Package
	// A Database has all packages that dpkg knows. Read makes one.
	Database = dpkg.Database
	// A State is the state of one package, as dpkg and apt have it.
	State = dpkg.State
	// A Relation is one alternative of a dependency, or one name that a package provides.
	Relation = dpkg.Relation
	// A Conffile is a configuration file that dpkg watches, with the MD5 sum that the package shipped it with.
	Conffile = dpkg.Conffile
)

// ForeignArchitectures lists the architectures that dpkg accepts besides the host's own.
func ForeignArchitectures(h *host.Host) ([]string, error) { return dpkg.ForeignArchitectures(h) }

// MD5 returns the checksum of a file, as dpkg writes it.
func MD5(h *host.Host, path string) (string, error) { return dpkg.MD5(h, path) }
