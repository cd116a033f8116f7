package plan

import "strings"

// Reboots says that a run with --reboot will or may reboot the host.
type Reboots struct {
	Certain bool     `json:"certain"`
	Why     []string `json:"why"` // none unless it is certain
}

// Sentence tells a person.
func (r *Reboots) Sentence() string {
	if !r.Certain {
		return "golem may reboot this host: it does if the host wants a reboot after the run."
	}
	return "golem will reboot this host: " + strings.Join(r.Why, "; ") + "."
}
