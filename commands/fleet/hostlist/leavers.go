package hostlist

import (
	"cmp"
	"slices"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Held is a scroll on the host that the caller's list may lack.
type Held struct {
	state.HeldScroll
	Commit string `json:"Commit"` // of its last apply
	// Purging has its keys whose removal deletes data.
	Purging []scrolls.Key `json:"Purging"`
}

// ReadHeld returns the scrolls that manage something on a host, without those of the given names.
func ReadHeld(journal *state.Reader, listed []string) (all []Held, _ error) {
	held, err := journal.HeldScrolls()
	if err != nil {
		return nil, err
	}
	var snap *state.Snapshot
	for _, s := range held {
		if s.Name == port.UpgradeLineage || slices.Contains(listed, s.Name) {
			continue
		}
		if all = append(all, Held{HeldScroll: s}); s.Listing == nil {
			continue
		}
		if snap == nil {
			if snap, err = journal.Snapshot(); err != nil {
				return nil, err
			}
		}
		last, err := journal.LastApplied(s.Name)
		if err != nil {
			return nil, err
		}
		one := &all[len(all)-1]
		one.Commit, one.Purging = cmp.Or(last, &state.Revision{}).Run.Checkout.Commit, purgingKeys(snap, s.Name)
	}
	return all, nil
}

func purgingKeys(snap *state.Snapshot, lineage string) (keys []scrolls.Key) {
	for _, a := range snap.Applied {
		purge := a.Glyph.Attrs["purge"]
		deletesData := (purge == true || purge == "true") && !port.Absent(a.Glyph.Attrs)
		if a.Lineage == lineage && deletesData {
			keys = append(keys, a.Key)
		}
	}
	return keys
}

// A Stray is a scroll that stays on the host, although the host's list lacks it.
type Stray struct {
	Name string
	Why  string // why golem does not undo it
}

// Text continues a sentence like "On web1, ". flags selects the host in a command, like "--on web1 ", or is "".
func (s Stray) Text(flags string) string {
	return "the scroll " + s.Name + " stays applied, although the inventory does not list it for the host: " + s.Why +
		". To undo it: golem " + flags + "destroy --name " + s.Name
}

// Strays returns the unlisted scrolls that the run leaves alone. l may be nil.
func (l *List) Strays() []Stray {
	if l == nil {
		return nil
	}
	return l.stray
}

// FindLeavers returns the scrolls that the run undoes ahead of the others, because they have left the list. o loads a scroll.
func (l *List) FindLeavers(held []Held, o scrolls.Options) (names []string, _ error) {
	if len(l.Member.ListedScrolls) == 0 { // a host with one "scroll" has nothing to do with the scrolls that no list has given it
		held = slices.DeleteFunc(slices.Clone(held), func(h Held) bool { return h.Listing == nil })
	}
	if len(held) == 0 {
		return nil, nil
	}
	if err := l.loadAll(o); err != nil {
		return nil, err
	}
	position := func(h Held) int { return cmp.Or(h.Listing, &scrolls.Listing{}).Position }
	for _, h := range slices.SortedStableFunc(slices.Values(held), func(a, b Held) int { return position(b) - position(a) }) {
		if slices.ContainsFunc(l.listed, func(e *entry) bool { return e.outline.Name == h.Name }) {
			continue
		}
		why := l.whyNotOurs(h)
		if why == "" {
			why = l.whyStays(h)
			l.others = append(l.others, &entry{outline: &scrolls.Outline{Name: h.Name, IsInRun: why == "", IsLeaving: why == ""}, listing: h.Listing})
		}
		if why == "" {
			names = append(names, h.Name)
		} else if !l.IsByPath {
			l.stray = append(l.stray, Stray{h.Name, why})
		}
	}
	return names, nil
}

// Farewells returns the commands "before" of the groups that the host leaves together with a scroll. l may be nil.
func (l *List) Farewells() (commands [][]string) {
	if l == nil {
		return nil
	}
	var groups []string
	for _, e := range l.others {
		if e.outline.IsLeaving {
			groups = lists.Union(groups, e.listing.DrainGroups)
		}
	}
	for _, group := range groups {
		if before := l.Inventory.Before[group]; before != nil && group != "all" && !slices.Contains(l.Member.Groups, group) {
			commands = append(commands, before)
		}
	}
	return commands
}

// whyNotOurs returns "" if this inventory's list has given a scroll to the host.
func (l *List) whyNotOurs(h Held) string {
	was := h.Listing
	if was == nil {
		return "golem has no record that a list gave it to the host"
	}
	isOtherClone := was.InRepo != "" && was.InRepo == l.InRepo && h.Commit != ""
	if isSameInventory := was.Inventory == l.Place || (isOtherClone && l.HasCommit(h.Commit)); !isSameInventory {
		return "it came from another inventory, " + plan.Printable(was.Inventory)
	}
	if was.Entry != l.Member.Name {
		return "it came from the inventory's entry " + was.Entry
	}
	return ""
}

// whyStays returns "" if the run may undo a scroll that has left the list.
func (l *List) whyStays(h Held) string {
	isTaken := func(key scrolls.Key) bool {
		return slices.ContainsFunc(l.listed, func(e *entry) bool {
			return slices.ContainsFunc(e.outline.Glyphs, func(g scrolls.OutlinedGlyph) bool { return g.Key == key })
		})
	}
	purging := slices.DeleteFunc(slices.Clone(h.Purging), isTaken)
	newGroups := slices.DeleteFunc(slices.Clone(l.Member.BareGroups), func(group string) bool { return slices.Contains(h.Listing.BareGroups, group) })
	switch {
	case l.IsByName || l.IsByPath:
		return "this run has only a part of the list"
	case slices.ContainsFunc(l.listed, func(e *entry) bool { return e.outline.IsUnread }):
		return "a scroll of the list has a mistake"
	case len(newGroups) > 0:
		return "the inventory has no block for the host's group " + phrases.AndList(newGroups) + ", which may be misspelt"
	case l.IsUnattended && len(purging) > 0:
		return "its undo deletes the data of " + string(purging[0]) + ", which a person has to approve"
	}
	return ""
}
