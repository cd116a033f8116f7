package dpkg

import (
	"strings"

	"golem/reconcilers/host"
)

// The package statuses that golem distinguishes. An interrupted dpkg can leave others.
const (
	Installed    = "installed"
	ConfigFiles  = "config-files" // removed, but its configuration is still there
	NotInstalled = "not-installed"
	// Leaving is golem's own status for a package that is installed, but selected for removal in dpkg.
	Leaving = "to be removed"
	// HalfInstalled means that dpkg was interrupted while unpacking or removing the package.
	HalfInstalled = "half-installed"
)

// A State is a package's dpkg status and apt marks. The journal stores it.
type State struct {
	Status string `json:"status"`
	// Triple is dpkg's Status field: the selection, the error flag, and the status.
	Triple  string `json:"triple,omitempty"`
	Version string `json:"version,omitempty"`
	// Auto means that apt installed the package only because another needs it.
	Auto bool `json:"auto,omitempty"`
	Hold bool `json:"hold,omitempty"`
}

// AbsentState is the state of a package that is not installed and left no configuration.
func AbsentState() State { return State{Status: NotInstalled} }

// InstalledState is the state that golem installs a package in.
func InstalledState(version string) State {
	return State{Status: Installed, Triple: "install ok installed", Version: version}
}

// RemovedState is the state of a package that was removed and left its configuration.
func RemovedState(version string) State { return State{Status: ConfigFiles, Version: version} }

// parseState parses dpkg's Status field.
func parseState(triple, version string) State {
	s := State{Triple: triple, Version: version}
	words := strings.Fields(triple)
	if len(words) != 3 {
		return s
	}
	selection, flag := words[0], words[1]
	s.Status, s.Hold = words[2], selection == "hold"
	if s.Status == "triggers-awaited" || s.Status == "triggers-pending" {
		s.Status = Installed // only triggers are still to run
	}
	switch {
	case s.Status == Installed && flag != "ok":
		s.Status = flag // the package has to be reinstalled
	case s.Status == Installed && selection != "install" && selection != "hold":
		s.Status = Leaving
	case s.Status == NotInstalled:
		s.Version = ""
	}
	return s
}

// Installed reports whether the package is installed completely, and is not selected for removal.
func (s State) Installed() bool { return s.Status == Installed }

// Unfinished reports whether an interrupted or failed dpkg left the package half done.
func (s State) Unfinished() bool { return s.HasFiles() && s.Status != Installed && s.Status != Leaving }

// HasFiles reports whether the package's files are on the host, or some of them.
func (s State) HasFiles() bool { return s.Status != NotInstalled && s.Status != ConfigFiles }

// InstalledVersion returns the version of an installed package; "" for any other.
func (s State) InstalledVersion() string {
	if s.Installed() {
		return s.Version
	}
	return ""
}

// Equal reports whether two states are the same. It ignores Triple, the raw text of dpkg's Status field.
func (s State) Equal(other State) bool {
	s.Triple, other.Triple = "", ""
	return s == other
}

// Same implements port.Sight.
func (s State) Same(other any) bool {
	was, ok := other.(State)
	return !ok || s.Equal(was)
}

// Print returns the state's fingerprint for a saved plan.
func (s State) Print() string {
	s.Triple = ""
	return string(host.Encode(s))
}

// Reached reports whether a package has the wanted state.
func (s State) Reached(want State) bool {
	if want.Status == ConfigFiles && s.Status == NotInstalled {
		return true // the package had no configuration to leave behind
	}
	if s.Status != want.Status || s.Hold != want.Hold {
		return false
	}
	return !want.Installed() || (s.Version == want.Version && s.Auto == want.Auto)
}
