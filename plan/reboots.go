package plan

import "strings"

// Reboots says that a run with --reboot will or may reboot the host.
type Reboots struct {
	Certain bool     `json:"certain"`
	Why     []string `json:"why"` // none unless it is certain
	// Notes say in whole sentences what happens if the boot fails.
	Notes []string `json:"notes,omitempty"`
}

// Sentence tells a person.
func (r *Reboots) Sentence() string {
	first := "golem may reboot this host: it does if the host wants a reboot after the run."
	if r.Certain {
		first = "golem will reboot this host: " + strings.Join(r.Why, "; ") + "."
	}
	return strings.Join(append([]string{first}, r.Notes...), " ")
}
