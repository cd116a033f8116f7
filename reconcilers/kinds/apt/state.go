package apt

import (
	"encoding/json"
	"strings"

	"golem/reconcilers/system/dpkg"
)

// stateText formats a package state for an error message.
func stateText(s dpkg.State) string {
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

// stateView returns a state as JSON output shows it.
func stateView(resource string, s dpkg.State) map[string]any {
	v := map[string]any{"package": resource, "status": s.Status}
	if s.Installed() {
		v["auto"], v["hold"] = s.Auto, s.Hold
	}
	if s.Installed() && s.Version != "" { // a plan may not know the version yet
		v["version"] = s.Version
	}
	return v
}

// TellFound is a part of the port.ResourceType.
func (Reconciler) TellFound(found json.RawMessage) string {
	var s dpkg.State
	if json.Unmarshal(found, &s) != nil {
		return "something this golem cannot read"
	}
	switch {
	case s.Status == dpkg.ConfigFiles:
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
