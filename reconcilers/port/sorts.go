package port

import "golem/state"

import "golem/reconcilers/host"

// The journal sorts its records by what they are about. These sorts are named here because
// packages that do not import their kind ask for them; every other package names its own.
const (
	PathSort     = "path"            // a resource is a real path
	ArchiveSort  = "archive"         // what archives are unpacked into: the real path of a directory
	PackageSort  = "package"         // a resource is a package's name, with its architecture where that is another
	UpgradeSort  = state.UpgradeSort // one resource, the host's packages; the ledger has each upgrade that can be taken back
	MountSort    = "mount"           // a resource is a mount point
	UnitSort     = "unit"            // a resource is a systemd unit's own name
	UserUnitSort = "user unit"       // a resource is USER/UNIT
	UserSort     = "user"            // a resource is a login name
	LingerSort   = "linger"          // a resource is a login name
	GroupSort    = "group"           // a resource is a group's name
)

// ResourceName names a resource where resources of all sorts are listed together: a path by
// itself, anything else behind its sort.
func ResourceName(sort, resource string) string {
	if sort == PathSort {
		return resource
	}
	return host.RecordKey(sort, resource)
}
