// Package purge decides whether a package is only removed, or purged with its configuration and users. It does not
// access the host.
package purge

import "slices"

// A Mode says when to purge a package. It comes from the "purge" argument of an apt glyph, and is stored in the journal.
type Mode string

const (
	// Unset is stored where all glyphs leave the decision to golem. It means Auto.
	Unset  Mode = ""
	Auto   Mode = "auto"
	Always Mode = "true"
	Never  Mode = "false"
)

// An Action is a way to remove a package.
type Action int

const (
	// Remove keeps the package's configuration, users and data.
	Remove Action = iota
	Purge
	// PurgeWithBackup moves the package's data to the backups before the purge.
	PurgeWithBackup
)

// A Reason explains why a package is removed without a purge.
type Reason string

const (
	HadConfiguration Reason = "its configuration was there before"
	Forbidden        Reason = "purge = false"
	HoldsData        Reason = "it holds data"
	RiskyScript      Reason = "its removal script might delete data; purge = true runs it"
	UnknownSuccessor Reason = "golem cannot tell whether another package uses its files"
	UnreadableScript Reason = "its removal script cannot be read"
)

// A Package holds the facts that determine whether it is safe to purge a package.
type Package struct {
	// Mode is the "purge" setting of the glyphs that the package was installed for, combined into one value.
	Mode Mode
	// HadConfiguration is set if the package was in dpkg's config-files state before golem installed it.
	HadConfiguration bool
	// Recorded is set if golem recorded all changes of the package's scripts, and can also record the purge.
	Recorded bool
	// HoldsData is set if golem found data of the package, or of a dependency that it pulled in.
	HoldsData bool
	// Successor is a package that replaced this one and remains installed.
	Successor Successor
	// Script is the result of inspecting the package's postrm.
	Script Script
}

// A Successor is a package that replaced another one, and keeps using its files and accounts.
type Successor struct {
	// Name is "" if there is no successor.
	Name string
	// OnlySharesFiles is set if the other package is no true replacement: it is installed beside this one, neither
	// replaces nor provides it, and merely may use its files.
	OnlySharesFiles bool
	// Err is set if the search for a successor failed.
	Err error
}

// A Script describes a package's postrm. Decide ignores it if Package.Recorded is set.
type Script struct {
	// Handwritten is set if the script has commands that debhelper did not generate.
	Handwritten bool
	// Err is set if the script cannot be read.
	Err error
}

// Decide returns how to remove a package. With Remove, it also returns the reason against a purge.
func Decide(p Package) (Action, Reason) {
	switch {
	case p.HadConfiguration:
		return Remove, HadConfiguration
	case p.Mode == Never:
		return Remove, Forbidden
	case p.Successor.Err != nil:
		return Remove, UnknownSuccessor + ": " + Reason(p.Successor.Err.Error())
	case p.Successor.OnlySharesFiles:
		return Remove, Reason(p.Successor.Name + " may use its files")
	case p.Successor.Name != "":
		return Remove, Reason(p.Successor.Name + " took its place, and keeps its files")
	case p.HoldsData && p.Mode == Always:
		return PurgeWithBackup, ""
	case p.HoldsData:
		return Remove, HoldsData
	case p.Recorded, p.Mode == Always:
		return Purge, ""
	case p.Script.Err != nil:
		return Remove, UnreadableScript + ": " + Reason(p.Script.Err.Error())
	case p.Script.Handwritten:
		return Remove, RiskyScript
	}
	return Purge, ""
}

// Purges reports whether Decide purges the package, with a backup or without.
func (p Package) Purges() bool {
	action, _ := Decide(p)
	return action != Remove
}

// Purges reports whether this mode purges a package that has no data, and whose script changes golem fully recorded.
func (m Mode) Purges() bool { return Package{Mode: m, Recorded: true}.Purges() }

// TakesData reports whether Decide moves the data of a package with this mode to the backups.
func (m Mode) TakesData() bool { return Package{Mode: m, HoldsData: true}.Purges() }

// OfInstalled combines the modes of the glyphs for which a package is installed. Always takes precedence over Never.
func OfInstalled(glyphs []Mode) Mode {
	switch {
	case slices.Contains(glyphs, Always):
		return Always
	case slices.Contains(glyphs, Never):
		return Never
	}
	return Unset
}

// OfUndeclared combines the modes of glyphs that were removed from the scroll, sorted by key. The last Always or Never wins.
func OfUndeclared(glyphs []Mode) Mode {
	for _, mode := range slices.Backward(glyphs) {
		if mode == Always || mode == Never {
			return mode
		}
	}
	return Auto
}

// OfDependency returns the purge mode of a package that golem installed only because declared packages needed it.
// If its script changes were not recorded, the result is the mode that those packages had at installation.
// Otherwise their modes at removal decide: a single Never wins, and Always must be unanimous.
func OfDependency(recorded bool, installed Mode, undeclared []Mode) Mode {
	switch {
	case !recorded:
		return installed
	case slices.Contains(undeclared, Never), len(undeclared) == 0 && installed == Never:
		return Never
	case len(undeclared) == 0, slices.Contains(undeclared, Auto):
		return Auto
	}
	return Always
}

// OfAbsent returns the mode of a package that is declared absent with Auto, given the modes with which golem installed
// it. The result is never Always, so the package's data is kept.
func OfAbsent(installedByGolem bool, earlier []Mode) Mode {
	if !installedByGolem || slices.Contains(earlier, Never) {
		return Never
	}
	return Auto
}

// OfFailedInstall returns the purge mode for undoing a new installation. The package has no data yet, so it is purged by
// default if harmless is set: all script changes were recorded, or the postrm deletes nothing that existed before.
func OfFailedInstall(installed Mode, harmless bool) Mode {
	if installed == Unset && harmless {
		return Always
	}
	return installed
}
