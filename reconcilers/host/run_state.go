package host

import (
	"time"

	"golem/scrolls"
)

// This file has the values that the commands, the engine and the kinds hand to each other while a host is open.
// A value that only saves work belongs in Host.Cache instead.

// A RunState belongs to one Host. Its zero value is that of a run which has set nothing. It has no lock: each field is
// written only while no other goroutine reads it.
type RunState struct {
	// The command sets these fields when it opens the host.

	// ConvertsData, if set, returns the patterns of the packages that the host's golem.hcl names in converts_data.
	ConvertsData func() []string
	// Pins has the commits that git checkouts must get. It is nil unless the run is on several hosts.
	Pins *PinRecorder
	// SharedMigrations has the record keys of the approved migrations that other hosts of the run have, too.
	SharedMigrations []string
	// RebootProgram is the golem whose copy will run the checks after a reboot. It is "" without --reboot.
	RebootProgram string

	// Each plan sets this field, for itself and for its run.

	// MovedData has the glyphs whose data a rollback restores. For a checkpoint of an upgrade, the value is the package's
	// version that belongs to the data.
	MovedData map[scrolls.Key]string

	// The run changes these fields.

	// MigratingUnits names the services whose packages the run has upgraded to a version that may migrate data.
	MigratingUnits []string
	// PendingStops has the stops that the running leaf has yet to watch. A reconciler adds one only while World.Started is
	// set, and otherwise watches the unit itself.
	PendingStops []PendingStop
	// Profiles is for apparmor.Tracker.
	Profiles Profiles
	// Unlabelled names the paths that did not get their SELinux labels, although their leaves went on. It has a hint.
	Unlabelled error
}

// A PendingStop is the stop of a unit that is declared stopped, and that must now stay down.
type PendingStop struct {
	Key  scrolls.Key // the glyph to blame if something starts the unit again
	Unit string
}

// Profiles has a host's AppArmor profiles, as earlier looks have found them.
type Profiles struct {
	Files map[string]ProfileFile // by path; nil before the first look
	// Foreign has the profiles that were loaded without a file at the first look, like Docker's. golem never unloads them.
	Foreign map[string]bool
	// WasLoaded tells of each profile whose file has gone whether the kernel had the profile then.
	WasLoaded map[string]bool
	Unloaded  []string
}

// A ProfileFile is one version of a file, with the names of the profiles that it defines.
type ProfileFile struct {
	Modified time.Time
	Size     int64
	Names    []string
}
