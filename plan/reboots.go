package plan

import "strings"

// Reboots announces that a run with --reboot will or may reboot the host.
type Reboots struct {
	Certain bool     `json:"certain"`
	Why     []string `json:"why"` // empty unless Certain is set
	// Notes explains, in whole sentences, the consequences of a failed boot.
	Notes []string `json:"notes,omitempty"`
}

// Sentence describes the reboot for the user.
func (r *Reboots) Sentence() string {
	first := "golem may reboot this host: it does if the host wants a reboot after the run."
	if r.Certain {
		first = "golem will reboot this host: " + strings.Join(r.Why, "; ") + "."
	}
	return strings.Join(append([]string{first}, r.Notes...), " ")
}
