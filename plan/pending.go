package plan

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"golem/state"
)

// Pending is the journal's record of a run that awaits golem confirm or an automatic rollback.
type Pending struct {
	Lineage  string        `json:"lineage"`
	Command  string        `json:"command"`
	Revision int           `json:"revision"` // the revision that the run has created or will create
	Within   time.Duration `json:"within"`   // the time allowed for confirming
	Unit     string        `json:"unit"`     // name of the systemd units that roll the run back
	Boot     string        `json:"boot"`     // ID of the boot in which the run started
	Due      time.Duration `json:"due"`      // the deadline, as uptime of the boot named by Boot
	Until    time.Time     `json:"until"`    // the deadline, as wall-clock time
	// Failed lists the failed checks, one per line. If it is set, the run is only waiting to be rolled back.
	Failed string `json:"failed,omitempty"`
	// Worse is true if the checks in Failed failed at the end of the run, rather than after a reboot. No systemd unit
	// is set up to roll back such a run.
	Worse bool `json:"worse,omitempty"`
}

// Lasting formats a duration without trailing zero units: 5m instead of 5m0s.
func Lasting(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// ReadPending decodes the journal's record of an unconfirmed run. It returns nil if p is nil.
func ReadPending(p *state.Pending) (*Pending, error) {
	if p == nil {
		return nil, nil
	}
	var body Pending
	if err := json.Unmarshal(p.Body, &body); err != nil {
		return nil, fmt.Errorf("read what waits to be confirmed: %w", err)
	}
	return &body, nil
}

// Sentence describes the run, and its deadline or the reason for its rollback.
func (p *Pending) Sentence() string {
	if p.Worse {
		return fmt.Sprintf("the %s of %s (revision %d) left the host worse, and is rolled back before any other run", p.Command, p.Lineage, p.Revision)
	}
	if p.Failed != "" {
		return fmt.Sprintf("the %s of %s (revision %d) failed a check after its reboot, and is being rolled back", p.Command, p.Lineage, p.Revision)
	}
	says := "waits to be confirmed until %s"
	if time.Now().After(p.Until) {
		says = "was not confirmed by %s, and is being rolled back"
	}
	return fmt.Sprintf("the %s of %s (revision %d) "+says, p.Command, p.Lineage, p.Revision, formatClock(p.Until))
}

// PendingJSON is the JSON form of a Pending.
type PendingJSON struct {
	Lineage  string `json:"lineage"`
	Revision int    `json:"revision"`
	Within   string `json:"within"`
	Until    string `json:"until"`
}

// Clock formats Until in the local time zone.
func (p *PendingJSON) Clock() string { return formatLocalTime(p.Until) }

// formatLocalTime formats an RFC 3339 timestamp in the local time zone. It returns any other text unchanged.
func formatLocalTime(written string) string {
	at, err := time.Parse(time.RFC3339, written)
	if err != nil {
		return written
	}
	return formatClock(at.Local())
}

// formatClock formats a time, omitting the date if it is within 12 hours of now.
func formatClock(at time.Time) string {
	if now := time.Now(); at.Sub(now).Abs() < 12*time.Hour {
		return at.Format("15:04:05")
	}
	return at.Format("2006-01-02 15:04:05")
}

// JSON returns the JSON form of p, or nil if p is nil.
func (p *Pending) JSON() *PendingJSON {
	if p == nil {
		return nil
	}
	return &PendingJSON{p.Lineage, p.Revision, Lasting(p.Within), p.Until.UTC().Format(time.RFC3339)}
}
