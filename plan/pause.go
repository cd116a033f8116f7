package plan

import (
	"fmt"
	"time"
)

// A Pause stops the unattended runs of a host.
type Pause struct {
	Reason string    `json:"reason"`
	By     string    `json:"by"`
	At     time.Time `json:"at"`
	Until  time.Time `json:"until,omitzero"` // if zero, the pause lasts until golem resume
}

// Sentence describes who paused the host, when and why. Pass the result through Printable before printing it.
func (p *Pause) Sentence() string {
	until := ""
	if !p.Until.IsZero() {
		until = ", until " + Minute(p.Until)
	}
	return fmt.Sprintf("%s paused unattended runs at %s%s: %s", p.By, Minute(p.At), until, p.Reason)
}

// Minute formats a time in UTC, to the minute.
func Minute(at time.Time) string { return at.UTC().Format("2006-01-02 15:04 MST") }
