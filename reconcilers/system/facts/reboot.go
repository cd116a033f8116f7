package facts

import (
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// rebootFile is created by Debian packages that require a reboot. They add their names to rebootFile + ".pkgs".
const rebootFile = "/run/reboot-required"

// A Reboot is a pending reboot, with the packages that require it.
type Reboot struct {
	Packages []string `json:"packages"`
}

// WantsReboot returns the host's pending reboot, or nil if none is required.
func WantsReboot(h *host.Host) *Reboot {
	if !h.IsUp() {
		return nil
	}
	f, err := h.OpenAt(rebootFile)
	if err != nil {
		return nil
	}
	_ = f.Close()
	names := strings.Fields(port.ReadOrEmpty(h, rebootFile+".pkgs"))
	slices.Sort(names)
	return &Reboot{Packages: append([]string{}, slices.Compact(names)...)}
}

// Sentence returns a message about the pending reboot, or "" if r is nil.
func (r *Reboot) Sentence() string {
	switch {
	case r == nil:
		return ""
	case len(r.Packages) == 0:
		return "This host wants a reboot."
	}
	return "This host wants a reboot, for " + phrases.AndList(r.Packages) + "."
}
