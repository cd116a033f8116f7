package packages

import (
	"encoding/json"
	"strings"

	"golem/reconcilers/host"
)

// The statuses that golem tells apart. Any other is what an interrupted dpkg left.
const (
	installed    = "installed"
	configFiles  = "config-files" // removed, but its configuration is still there
	notInstalled = "not-installed"
	// leaving is golem's own word: the package is installed, and dpkg was told to remove it the
	// next time.
	leaving = "to be removed"
	// halfInstalled is what dpkg leaves if it ends while it unpacks or removes a package.
	halfInstalled = "half-installed"
)

// A State is the state of one package, as dpkg and apt have it. It is recorded in the journal.
type State struct {
	Status string `json:"status"`
	// Triple is dpkg's whole status: what is wanted, the error flag, and the status.
	Triple  string `json:"triple,omitempty"`
	Version string `json:"version,omitempty"`
	// Auto says that apt installed the package only because another needs it.
	Auto bool `json:"auto,omitempty"`
	Hold bool `json:"hold,omitempty"`
}

// absentState is the state of a package that is not installed and left no configuration.
func absentState() State { return State{Status: notInstalled} }

// installedState is the state that golem installs a package in.
func installedState(version string) State {
	return State{Status: installed, Triple: "install ok installed", Version: version}
}

// removedState is the state of a package that was removed and left its configuration.
func removedState(version string) State { return State{Status: configFiles, Version: version} }

// Installed says that the package is installed completely, and is not marked to be removed.
func (s State) Installed() bool { return s.Status == installed }

// unfinished says that an interrupted or failed dpkg left the package half done.
func (s State) unfinished() bool { return s.hasFiles() && s.Status != installed && s.Status != leaving }

// hasFiles says that the package's files are on the host, or a part of them.
func (s State) hasFiles() bool { return s.Status != notInstalled && s.Status != configFiles }

// installedVersion returns the version of an installed package; "" of any other.
func (s State) installedVersion() string {
	if s.Installed() {
		return s.Version
	}
	return ""
}

// Same implements port.Sight.
func (s State) Same(other any) bool {
	was, ok := other.(State)
	return !ok || s.same(was)
}

func (s State) same(o State) bool {
	s.Triple, o.Triple = "", ""
	return s == o
}

// Print returns what a saved plan keeps of the state.
func (s State) Print() string {
	s.Triple = ""
	return string(host.Encode(s))
}

// reached says whether a package has the state that it was to get. A package without
// configuration files leaves none behind, and that is fine.
func (s State) reached(want State) bool {
	if want.Status == configFiles && s.Status == notInstalled {
		return true
	}
	if s.Status != want.Status || s.Hold != want.Hold {
		return false
	}
	return !want.Installed() || s.Version == want.Version && s.Auto == want.Auto
}

// text describes the state in an error.
func (s State) text() string {
	parts := []string{s.Status}
	if s.Version != "" {
		parts = append(parts, "version "+s.Version)
	}
	if s.Installed() {
		parts = append(parts, markText(s.Auto))
	}
	if s.Hold {
		parts = append(parts, "on hold")
	}
	return strings.Join(parts, ", ")
}

func markText(auto bool) string {
	if auto {
		return "marked as automatically installed"
	}
	return "marked as manually installed"
}

// view returns the state as JSON output shows it.
func (s State) view(resource string) map[string]any {
	v := map[string]any{"package": resource, "status": s.Status}
	if s.Installed() {
		v["auto"], v["hold"] = s.Auto, s.Hold
	}
	if s.Installed() && s.Version != "" { // a plan may not know it yet
		v["version"] = s.Version
	}
	return v
}

// TellFound implements port.Teller.
func (Reconciler) TellFound(found json.RawMessage) string {
	var s State
	if json.Unmarshal(found, &s) != nil {
		return "something this golem cannot read"
	}
	switch {
	case s.Status == configFiles:
		return "not installed; its configuration was there"
	case !s.Installed():
		return "not installed"
	}
	text := "version " + s.Version
	if s.Auto {
		text += ", automatically installed"
	}
	if s.Hold {
		text += ", on hold"
	}
	return text
}
