package port

// UpgradeLineage has the host's upgrades as its revisions. No scroll can have this name.
const UpgradeLineage = "_upgrades"

// An Upgrade is what a plan tells of an upgrade of the host, or of its way back, beside the packages that change.
type Upgrade struct {
	// Back reports that the run takes an upgrade back.
	Back bool `json:"back"`
	// KeptBack are the packages that have a newer version and do not get it.
	KeptBack []KeptBack `json:"kept_back"`
	// RebootLikely reports that the host will probably want a reboot, because of the packages in RebootFor.
	RebootLikely bool     `json:"reboot_likely"`
	RebootFor    []string `json:"reboot_for"`
	// Notes are sentences for the person who approves it.
	Notes []string `json:"notes"`
}

// A KeptBack is a package that an upgrade leaves in its version.
type KeptBack struct {
	Name      string `json:"name"`
	Version   string `json:"version"`
	Available string `json:"available"`
	Reason    string `json:"reason"`
}
