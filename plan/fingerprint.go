package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/state"
)

// A Fingerprint holds hashes of one turn's inputs and actions. Comparing fingerprints detects a stale saved plan.
type Fingerprint struct {
	Leaf   string `json:"leaf"`
	What   string `json:"what"`   // label for messages: the keys, or the resource if there are none
	Name   string `json:"name"`   // the key of the journal record
	Seen   string `json:"seen"`   // hash of the state observed on the host
	Record string `json:"record"` // hash of the journal record, with the layers of every lineage
	Does   string `json:"does"`   // hash of the planned actions
}

// Prints returns the fingerprints of all turns in execution order, followed by one for the triggers, checks and
// updates.
func (p *Plan) Prints() ([]Fingerprint, error) {
	var all []Fingerprint
	for _, leaf := range p.leavesAndCleanup() {
		for _, t := range leaf.Turns {
			// Dropping a by-product's record changes nothing on the host, and depends on the host's other scrolls.
			if leaf.Path == WaveLeaf && t.ByProduct() && !t.Acts {
				continue
			}
			if p.jointKeys != nil && p.isJoint(t) {
				continue
			}
			one, err := fingerprintOf(leaf.Path, t)
			if err != nil {
				return nil, err
			}
			all = append(all, one)
		}
	}
	rest, err := p.globalFingerprint()
	return append(all, rest), err
}

func fingerprintOf(leaf string, t *port.Turn) (Fingerprint, error) {
	record, err1 := recordFingerprint(t.Record)
	does, err2 := hashOf(withoutSizes(t.Changes), t.Noops, t.Acts, t.Postpone, t.Makes(), t.Via, t.Units, port.Fingerprint(t.BatchPlan))
	seen, err3 := hashOf(port.Fingerprint(t.Seen))
	var keys []string
	for _, c := range t.Changes {
		keys = append(keys, string(c.Key))
	}
	for _, key := range t.Noops {
		keys = append(keys, string(key))
	}
	if len(keys) == 0 {
		keys = []string{t.Resource}
	}
	return Fingerprint{
		Leaf: leaf, What: validUTF8(strings.Join(slices.Compact(keys), ", ")), Name: validUTF8(host.RecordKey(t.Sort, t.Resource)),
		Seen: seen, Record: record, Does: does,
	}, errors.Join(err1, err2, err3)
}

// dataSizePattern matches the size that a plan prints after a data path, like "(32.6 kB)".
var dataSizePattern = pattern.Of(`\([^()]*\d (bytes?|[kMGTPE]B)\)`)

// withoutSizes returns a copy of changes with sizes like "(32.6 kB)" removed from the messages about data, so that a
// saved plan does not become stale whenever a running program writes more data. It also removes the lists of
// commits, which a slow source leaves out.
func withoutSizes(changes []port.Change) []port.Change {
	strip := func(text string) string {
		if !strings.Contains(text, "data") {
			return text
		}
		return dataSizePattern().ReplaceAllLiteralString(text, "")
	}
	all := slices.Clone(changes)
	for i := range all {
		c := &all[i]
		c.Commits = nil
		c.Reason, c.Irreversible, c.KeptData = strip(c.Reason), slices.Clone(c.Irreversible), slices.Clone(c.KeptData)
		for j, data := range c.KeptData {
			c.KeptData[j].Name = dataSizePattern().ReplaceAllLiteralString(data.Name, "")
		}
		for j, text := range c.Irreversible {
			c.Irreversible[j] = strip(text)
		}
	}
	return all
}

// globalFingerprint returns the fingerprint of the triggers, checks and updates.
func (p *Plan) globalFingerprint() (Fingerprint, error) {
	var checks, updates []string
	due := p.checkpointPrints()
	for _, d := range p.Due {
		due = append(due, fmt.Sprint(d.Leaf, d.Name(), d.Because, d.Late))
	}
	for _, c := range p.Checks {
		checks = append(checks, c.Leaf+c.Name())
	}
	for _, u := range p.Updates {
		if !p.jointKeys[u.Key] {
			updates = append(updates, string(u.Key)+u.Leaf)
		}
	}
	for _, h := range p.HandOvers {
		updates = append(updates, fmt.Sprint(h))
	}
	var summary Summary
	if p.jointKeys == nil { // otherwise it depends on whether the earlier scroll has run
		summary = p.Summary()
	}
	does, err := hashOf(due, checks, updates, p.Effects(), summary, p.LeftOut)
	return Fingerprint{What: "pending triggers, checks and records", Name: "(rest)", Does: does}, err
}

func recordFingerprint(r *state.Record) (string, error) {
	if r == nil {
		return "", nil
	}
	parts := []any{r.Found, r.After}
	for _, l := range r.Layers {
		body, err := l.Glyph.MarshalStored()
		if err != nil {
			return "", err
		}
		parts = append(parts, l.Key, l.Lineage, string(body), l.Changed, l.Inverse)
	}
	return hashOf(parts...)
}

func hashOf(parts ...any) (string, error) {
	h := sha256.New()
	for _, part := range parts {
		body, err := json.Marshal(part)
		if err != nil {
			return "", fmt.Errorf("take a plan's fingerprint: %w", err)
		}
		fmt.Fprintf(h, "%d:", len(body))
		h.Write(body)
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// Moved describes each fingerprint that was added, removed or changed between two plans. If only their order differs, it
// says so. It returns nil if the plans match.
func Moved(was, is []Fingerprint) []string {
	if slices.Equal(was, is) {
		return nil
	}
	key := func(p Fingerprint) string { return p.Leaf + "\x00" + p.Name }
	now := map[string][]Fingerprint{} // a leaf may have several turns on a resource
	for _, p := range is {
		now[key(p)] = append(now[key(p)], p)
	}
	take := func(like Fingerprint) (next Fingerprint, there bool) {
		turns := now[key(like)]
		if len(turns) == 0 {
			return next, false
		}
		now[key(like)] = turns[1:]
		return turns[0], true
	}
	var all []string
	add := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	for _, w := range was {
		i, there := take(w)
		switch {
		case !there:
			add("%s: there is nothing left to do", w.What)
		case w.Record != i.Record:
			add("%s: its record in the journal changed", w.What)
		case w.Seen != i.Seen:
			add("%s: it changed on the host", w.What)
		case w.Does != i.Does:
			add("%s: the run would do something else", w.What)
		}
	}
	for _, p := range is {
		if fresh, there := take(p); there {
			add("%s: the plan does not include it", fresh.What)
		}
	}
	if len(all) == 0 && !slices.EqualFunc(was, is, func(a, b Fingerprint) bool { return key(a) == key(b) }) {
		add("the order changed")
	}
	if n := len(all); n > 1 && strings.HasPrefix(all[n-1], "pending triggers") {
		all = all[:n-1] // drop the line about pending triggers: it follows from the other differences
	}
	return all
}

// MovedOnHost is like Moved, but lists only resources that changed on the host while their journal record did not.
func MovedOnHost(was, is []Fingerprint) []string {
	now, looked := map[string]Fingerprint{}, map[string]bool{}
	for _, p := range is {
		if _, again := now[p.Name]; !again { // only the first turn observes the real host; later ones see a prediction
			now[p.Name] = p
		}
	}
	var all []string
	for _, w := range was {
		i, there := now[w.Name]
		onlyHostChanged := i.Record == w.Record && i.Seen != w.Seen
		if there && !looked[w.Name] && onlyHostChanged {
			all = append(all, w.What+": it changed on the host")
		}
		looked[w.Name] = true
	}
	return all
}

// A StaleError reports that a plan no longer matches the host. Nothing was changed.
type StaleError struct {
	Why []string
	// Shown is true if the plan was approved interactively, rather than read from a file.
	Shown bool
}

func (e *StaleError) Error() string {
	if e.Shown {
		return "the plan that you approved is out of date, and nothing was changed:\n" + strings.Join(truncateList(e.Why), "\n")
	}
	return "the saved plan is stale, and nothing was changed:\n" + strings.Join(truncateList(e.Why), "\n")
}

// Hint suggests how to resolve the error.
func (e *StaleError) Hint() string {
	if e.Shown {
		return "run golem apply again; data that changes all the time, like a clock, is nothing to make a scroll of"
	}
	return "make a new one with golem plan --out"
}

// ExcuseSharedMigrations returns the approved fingerprints, without the differences from the present ones that another host's
// migration explains. A guard like `unless` may ask the shared database, and then answers differently on all later hosts.
func ExcuseSharedMigrations(h *host.Host, approved, present []Fingerprint) []Fingerprint {
	records := h.Run.SharedMigrations
	if len(records) == 0 || len(approved) != len(present) {
		return approved
	}
	excused := slices.Clone(approved)
	last := len(excused) - 1 // this fingerprint covers the triggers, which may follow the migration
	for i := range approved {
		was, now := approved[i], present[i]
		hasOtherAnswer := now.Name == was.Name && now.Record == was.Record && now.Seen != was.Seen
		if hasOtherAnswer && slices.Contains(records, was.Name) {
			excused[i], excused[last] = present[i], present[last]
		}
	}
	return excused
}
