// Package purge decides whether a package that goes is only removed, or purged with its configuration and users. It looks at no
// host.
package purge

import "slices"

// A Mode is a value of the argument purge. The journal stores it.
type Mode string

const (
	// Unset is stored where all glyphs leave the decision to golem. It means Auto.
	Unset  Mode = ""
	Auto   Mode = "auto"
	Always Mode = "true"
	Never  Mode = "false"
)

// An Action is what happens to a package that goes.
type Action int

const (
	// Remove leaves its configuration, its users and its data.
	Remove Action = iota
	Purge
	// PurgeWithBackup moves its data to the backups first.
	PurgeWithBackup
)

// A Reason says why a package is only removed.
type Reason string

const (
	HadConfiguration Reason = "its configuration was there before"
	Forbidden        Reason = "purge = false"
	HoldsData        Reason = "it holds data"
	RiskyScript      Reason = "its removal script might delete data; purge = true runs it"
	UnknownSuccessor Reason = "golem cannot tell whether another package uses its files"
	UnreadableScript Reason = "its removal script cannot be read"
)

// A Package has all that the decision depends on.
type Package struct {
	// Mode is the wish of its glyphs. The functions below give it where several have a say.
	Mode Mode
	// HadConfiguration reports that golem found the package removed, with its configuration.
	HadConfiguration bool
	// Recorded reports that golem knows all that its scripts changed, and can watch the purge.
	Recorded bool
	// HoldsData reports that golem found data of the package, or of one that it pulled in.
	HoldsData bool
	// Successor is a package that took its place, and that stays.
	Successor Successor
	// Script is what golem read in its removal script.
	Script Script
}

// A Successor keeps the files and accounts of the package that it replaced.
type Successor struct {
	// Name is "" for none.
	Name string
	// OnlySharesFiles reports that it neither replaces nor provides the package, which is still installed beside it.
	OnlySharesFiles bool
	// Err is why golem could not look for one.
	Err error
}

// A Script is the judgement of a removal script. It counts only for a package that is not recorded.
type Script struct {
	// Handwritten reports that debhelper did not generate all of it.
	Handwritten bool
	// Err is why it cannot be read.
	Err error
}

// Decide returns what happens to a package, and for Remove the reason.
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

// Purges reports whether Decide purges a recorded package with this mode that has no data.
func (m Mode) Purges() bool { return Package{Mode: m, Recorded: true}.Purges() }

// TakesData reports whether Decide moves the data of a package with this mode to the backups.
func (m Mode) TakesData() bool { return Package{Mode: m, HoldsData: true}.Purges() }

// OfInstalled returns the mode of a package that is installed for some glyphs: Always wins.
func OfInstalled(glyphs []Mode) Mode {
	switch {
	case slices.Contains(glyphs, Always):
		return Always
	case slices.Contains(glyphs, Never):
		return Never
	}
	return Unset
}

// OfUndeclared returns the mode of a package whose glyphs go, in the order of their keys: the last one that decides wins.
func OfUndeclared(glyphs []Mode) Mode {
	for _, mode := range slices.Backward(glyphs) {
		if mode == Always || mode == Never {
			return mode
		}
	}
	return Auto
}

// OfDependency returns the mode of a package that golem installed for others. installed is OfInstalled of their glyphs, and
// undeclared has the mode with which each of them went. For a recorded package Never wins, and Always needs all of them.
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

// OfAbsent returns the mode of a package that is declared absent. earlier has the modes for which golem installed it. Its data
// always stays.
func OfAbsent(installedByGolem bool, earlier []Mode) Mode {
	if !installedByGolem || slices.Contains(earlier, Never) {
		return Never
	}
	return Auto
}

// OfFailedInstall returns the mode with which the undo of a step removes a package that the step installed. It has no data yet,
// so a purge is safe if it is harmless: the step was recorded whole, or the removal script deletes nothing that was on the host.
func OfFailedInstall(installed Mode, harmless bool) Mode {
	if installed == Unset && harmless {
		return Always
	}
	return installed
}
