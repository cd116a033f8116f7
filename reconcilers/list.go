// Package reconcilers lists the types of resource that golem knows. A program that imports it can look them up in package port.
//
// docs/architecture.md says which folder has which job. Read port first, and then kinds/hostname, the smallest kind.
package reconcilers

import (
	"golem/reconcilers/backup"
	"golem/reconcilers/backup/sqlitecopy"
	"golem/reconcilers/kinds/access"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/kinds/archive"
	"golem/reconcilers/kinds/command"
	"golem/reconcilers/kinds/compose"
	"golem/reconcilers/kinds/container"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/kinds/dataset"
	"golem/reconcilers/kinds/debconf"
	"golem/reconcilers/kinds/dnf"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kinds/file/recursive"
	"golem/reconcilers/kinds/git"
	"golem/reconcilers/kinds/hostname"
	"golem/reconcilers/kinds/kernel"
	"golem/reconcilers/kinds/locale"
	"golem/reconcilers/kinds/mount"
	"golem/reconcilers/kinds/process"
	"golem/reconcilers/kinds/repository"
	"golem/reconcilers/kinds/service"
	"golem/reconcilers/kinds/user"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/watch"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
)

// This list has all resource types, in the order in which users see their kinds. Add a new kind's type here.
func init() {
	port.Register(
		file.Type,
		recursive.Type,
		apt.Type,
		func() *port.ResourceType { return upgrade.Type(backup.Checkpoints) },
		repository.Type,
		dnf.Type,
		service.Type,
		service.UserType,
		process.Type,
		command.Type,
		command.GeneratedType,
		git.Type,
		compose.Type,
		container.Type,
		container.NetworkType,
		container.ImageType,
		user.UserType,
		user.LingerType,
		user.GroupType,
		access.Type,
		hostname.Type,
		locale.Type,
		kernel.ParameterType,
		kernel.ModuleType,
		mount.MountType,
		mount.SwapType,
		debconf.Type,
		database.DatabaseType,
		database.UserType,
		database.AsideType,
		archive.Type,
		dataset.Type,
	)
}

// Kinds returns the syntax of every kind, for loading scrolls.
func Kinds() []scrolls.Kind {
	kinds := make([]scrolls.Kind, len(port.Kinds()))
	for i, k := range port.Kinds() {
		kinds[i] = k.Kind
	}
	return kinds
}

// Inside checks whether golem started this process as a helper. If so, it does the helper's work, and returns the exit
// code and true. main must call Inside first, or golem cannot record the changes of commands and packages.
func Inside(args []string) (code int, did bool) {
	if code, did := watch.Inside(args); did {
		return code, true
	}
	if code, did := sqlitecopy.Inside(args); did {
		return code, true
	}
	return capture.Inside(args)
}
