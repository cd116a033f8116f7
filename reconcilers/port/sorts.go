package port

import (
	"golem/reconcilers/host"
	"golem/state"
)

// A sort is a type of resource in the journal. These sorts are defined here because several packages refer to them.
// All others are defined by their own kind.
const (
	PathSort     = "path"            // identified by the path, with symbolic links resolved
	ArchiveSort  = "archive"         // identified by the resolved path of the directory that archives are unpacked into
	PackageSort  = "package"         // identified by the package's name, plus its architecture if that is not the host's
	UpgradeSort  = state.UpgradeSort // all packages as one resource; the journal lists each upgrade that can be rolled back
	ComposeSort  = "compose"         // identified by the project's name
	ProcessSort  = "process"         // identified by the name of its units, without a suffix
	GitSort      = "git"             // identified by the path of the checkout
	MountSort    = "mount"           // identified by the mount point
	UnitSort     = "unit"            // identified by the systemd unit's primary name, not an alias
	UserUnitSort = "user unit"       // identified by USER/UNIT
	UserSort     = "user"            // identified by the login name
	LingerSort   = "linger"          // a user's `loginctl enable-linger` setting, identified by the login name
	GroupSort    = "group"           // identified by the group's name
)

// ResourceName returns a resource's name for mixed lists: the bare path for a path, and "sort:resource" otherwise.
func ResourceName(sort, resource string) string {
	if sort == PathSort {
		return resource
	}
	return host.RecordKey(sort, resource)
}
