package due

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/lists"
)

// A Unit owns one systemd unit during a run. It knows the unit's triggers, whether the unit ran before golem acted on it,
// the units that go down with it, and how often golem has restarted and reloaded it.
type Unit struct {
	Name string
	Count
	// StartError is set if the unit went down with another one, and golem could not start it again.
	StartError error

	queue    *Queue
	triggers []*entry // in source order
	note     *Note    // nil unless the unit ran before an action
	isOpen   bool     // nobody has seen the unit stay up since the note's action
	isOwn    bool     // this queue's run has made the note
}

// A Count says how often golem restarts and reloads a unit. A start of a unit that ran before counts as a restart.
type Count struct {
	Restarts int `json:"restarts,omitempty"`
	Reloads  int `json:"reloads,omitempty"`
}

// Add counts one action. Any action but a restart or a reload counts nothing.
func (c *Count) Add(action string) {
	switch action {
	case Restart:
		c.Restarts++
	case Reload:
		c.Reloads++
	}
}

// Text describes the count for people. If all actions are the given one, it does not name them.
func (c Count) Text(action string) string {
	var parts []string
	for _, part := range []struct {
		action string
		n      int
	}{{Restart, c.Restarts}, {Reload, c.Reloads}} {
		switch {
		case part.action == action && part.n > 1 && part.n == c.Restarts+c.Reloads:
			return fmt.Sprintf("%d times", part.n)
		case part.n == 1:
			parts = append(parts, "1 "+part.action)
		case part.n > 1:
			parts = append(parts, fmt.Sprintf("%d %ss", part.n, part.action))
		}
	}
	return strings.Join(parts, " and ")
}

// A Note says that a unit ran before golem restarted or reloaded it. The journal keeps it until the unit has stayed up.
type Note struct {
	Unit string `json:"unit"`
	// Along lists the running units that go down with the unit. Followers has those of them that are part of the unit.
	Along     []string `json:"along,omitempty"`
	Followers []string `json:"followers,omitempty"`
	Run       int64    `json:"run"` // the run that acted last
	// Served lists the running services of a socket, which golem stops for the socket's restart.
	Served []string `json:"served,omitempty"`
	// IsOld reports that a boot or a person may have decided since whether the unit runs. golem then starts the unit only if
	// it has failed. The journal has no such note.
	IsOld bool `json:"-"`
	// IsRebound is true if golem has changed a file with the unit's BindsTo=, so that a daemon-reload may have stopped the unit.
	IsRebound bool `json:"rebound,omitempty"`
}

// Unit returns the owner of a unit.
func (q *Queue) Unit(name string) *Unit {
	if q.units[name] == nil {
		put(&q.units, name, &Unit{Name: name, queue: q})
	}
	return q.units[name]
}

// Units returns all owners, sorted by name.
func (q *Queue) Units() (all []*Unit) {
	for _, name := range slices.Sorted(maps.Keys(q.units)) {
		all = append(all, q.units[name])
	}
	return all
}

// Note returns the unit's note, or nil if the unit is not known to have run. A unit that only another unit's note names
// gets one of its own.
func (u *Unit) Note() *Note {
	if u.note == nil && u.queue.Ran(u.Name) {
		u.note, u.isOpen = &Note{Unit: u.Name}, false
	}
	return u.note
}

// WithFollowersLeaves returns a copy of leaves, followed by the other leaves whose unproven changes a restart of the unit
// brings to its followers.
func (u *Unit) WithFollowersLeaves(leaves []string) []string {
	leaves = slices.Clone(leaves)
	if u.note == nil {
		return leaves
	}
	for _, name := range u.note.Followers {
		for _, e := range u.queue.Unit(name).triggers {
			for _, leaf := range u.queue.FiredBy(e.id, Restart) {
				if !slices.Contains(leaves, leaf) {
					leaves = append(leaves, leaf)
				}
			}
		}
	}
	return leaves
}

// IsOpen reports whether the unit ran before an action, and has not been seen to stay up since.
func (u *Unit) IsOpen() bool { return u.note != nil && u.isOpen }

// BeginAction is called before golem restarts or reloads the unit. now describes the unit if it is running, and is
// otherwise nil. The units that ran before an earlier action of this run stay in the note.
func (u *Unit) BeginAction(now *Note) error {
	switch {
	case now == nil && u.Note() == nil:
		return nil
	case now == nil:
		u.note.IsOld = false
	case u.note != nil && u.isOwn && !u.note.IsOld:
		u.note.Along, u.note.Followers = lists.Union(u.note.Along, now.Along), lists.Union(u.note.Followers, now.Followers)
		u.note.IsRebound, u.note.Served = u.note.IsRebound || now.IsRebound, lists.Union(u.note.Served, now.Served)
	default:
		u.note = now
	}
	u.isOpen, u.isOwn = true, true
	if u.queue.BeforeAction == nil {
		return nil
	}
	return u.queue.BeforeAction(u)
}

// NoteEarlierRun records that the unit ran when an earlier run set off one of its triggers.
func (u *Unit) NoteEarlierRun() {
	if u.note == nil {
		u.note = &Note{Unit: u.Name, IsOld: true}
	}
}

// TakeOver treats the notes of a crashed run as this queue's own, so that its recovery adds to them. That includes its notes
// from before a reboot.
func (q *Queue) TakeOver(run int64) {
	for _, note := range q.beforeBoot {
		if u := q.Unit(note.Unit); note.Run == run {
			u.note, u.isOpen = &Note{Unit: note.Unit, Run: run, IsOld: true}, true
		}
	}
	for _, u := range q.units {
		u.isOwn = u.note != nil && u.note.Run == run
	}
}

// Close records that the unit has stayed up. Its note leaves the journal, but still serves this run's undos.
func (u *Unit) Close() { u.isOpen = false }

// Forget drops a unit from all notes, because it is meant to be stopped.
func (q *Queue) Forget(name string) {
	isIt := func(other string) bool { return other == name }
	for _, u := range q.units {
		switch {
		case u.Name == name:
			u.note = nil
		case u.note != nil:
			u.note.Along, u.note.Followers = slices.DeleteFunc(u.note.Along, isIt), slices.DeleteFunc(u.note.Followers, isIt)
			u.note.Served = slices.DeleteFunc(u.note.Served, isIt)
		}
	}
}

// Ran reports whether a note names the unit.
func (q *Queue) Ran(name string) bool {
	for _, u := range q.units {
		if u.note != nil && (u.Name == name || slices.Contains(slices.Concat(u.note.Along, u.note.Served), name)) {
			return true
		}
	}
	return false
}

// storedNotes is the journal's form of the open notes.
type storedNotes struct {
	Boot  string `json:"boot"`
	Notes []Note `json:"notes"`
}

// EncodeNotes returns the open notes as text for the journal, or "" if there are none.
func (q *Queue) EncodeNotes(boot func() string) string {
	var notes []Note
	for _, u := range q.units {
		if u.IsOpen() && !u.note.IsOld {
			notes = append(notes, *u.note)
		}
	}
	if len(notes) == 0 {
		return ""
	}
	slices.SortFunc(notes, func(a, b Note) int { return strings.Compare(a.Unit, b.Unit) })
	text, _ := json.Marshal(storedNotes{boot(), notes}) // strings and numbers always marshal
	return string(text)
}

// DecodeNotes adds the notes of EncodeNotes. It leaves those of another boot to TakeOver, since a boot decides anew which units run.
func (q *Queue) DecodeNotes(text string, boot func() string) error {
	if text == "" {
		return nil
	}
	var stored storedNotes
	if err := json.Unmarshal([]byte(text), &stored); err != nil {
		return fmt.Errorf("read the units that ran: %w", err)
	}
	if stored.Boot != boot() {
		q.beforeBoot = stored.Notes
		return nil
	}
	for _, note := range stored.Notes {
		u := q.Unit(note.Unit)
		u.note, u.isOpen = &note, true
	}
	return nil
}
