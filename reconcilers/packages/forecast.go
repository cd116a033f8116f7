package packages

import (
	"cmp"
	"errors"
	"maps"
	"path"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/dpkg"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/port"
	"golem/state"
)

// This file says in a plan what becomes of the data and the changes of packages that go.

// tellVerdict says in the plan what becomes of the data, and what else stays of the packages that go.
func (b *batch) tellVerdict(s *survey, going map[string]string, v *verdict) error {
	teller := func(at string) *turn {
		for _, t := range b.turns {
			pulled := s.pulledIn(t.Resource, true)
			if going[t.Resource] != "" && slices.ContainsFunc(v.owners[at], func(owner string) bool { return pulled[owner] }) {
				return t
			}
		}
		return b.leader()
	}
	for _, d := range v.stays {
		t, text := teller(d.Path), "its data stays: "+dataText([]changeset.Data{d})
		if going[t.Resource] == purgeTrue {
			text += "; another package uses the directory, or it holds files from before golem"
		} else {
			text += "; purge = true moves it to the backups and removes the rest"
		}
		t.irreversible = append(t.irreversible, text)
	}
	room := freeSpace(b.w.Host)
	for _, d := range v.evicts {
		t, text := teller(d.Path), dataText([]changeset.Data{d})
		if room -= d.Size; room < 0 {
			room += d.Size
			promiseOf(b.w.Host).unsaved[d.Path] = true
			t.irreversible = append(t.irreversible, "its data is deleted, and the journal's disk has no room for a backup: "+text)
			continue
		}
		t.reason += "; its data goes to the backups: " + text
		t.backsUp = append(t.backsUp, state.Kept{Path: d.Path, Reason: dataReason})
	}
	return b.tellRest(s, going, v)
}

// tellRest works out the undo that follows the purge, and says what that leaves and backs up.
func (b *batch) tellRest(s *survey, going map[string]string, v *verdict) error {
	group := map[string]bool{}
	for resource, mode := range going {
		if mode != purgeFalse && len(v.held[resource]) == 0 && !b.told[resource] {
			group[resource] = true
		}
		b.told[resource] = true
	}
	if len(group) == 0 {
		return nil
	}
	set, err := s.setOf(group)
	if err != nil {
		return err
	}
	w, gone, err := s.afterPurge(group, v)
	if err != nil {
		return err
	}
	defer w.Close()
	rules, err := s.withCommands(s.rules(group, s.began(group)), group, set)
	if err != nil {
		return err
	}
	rules.Leaves, rules.Needs = leavesShipped(s.shipped, gone), s.accountNeeds(gone, set, true)
	rules.Others = slices.DeleteFunc(rules.Others, func(o changeset.Other) bool { return gone[o.Owner] })
	set = slices.DeleteFunc(set, func(p changeset.Path) bool { return isGoneSince(w, &p) })
	r, err := changeset.Plan(w, set, rules)
	if err != nil {
		return err
	}
	r.SetHandedToOtherKinds(b.w)
	stops, err := changeset.RunningUnits(b.ctx, b.w, s.shipped.stopPatterns(group))
	if err != nil {
		return err
	}
	for _, p := range r.Paths {
		b.vanishing[string(p.Path)] = p.Before.Type == host.Dir && p.After.Type == host.Absent
	}
	r.Dirs = slices.DeleteFunc(r.Dirs, pathclass.ToolNotes.Has)
	t := b.leader()
	if users := goingUsers(b.w, set, r); len(users) == 1 {
		t.reason += "; the user " + users[0] + " goes"
	} else if len(users) > 1 {
		t.reason += "; the users " + port.AndList(users) + " go"
	}
	r.Data = slices.DeleteFunc(r.Data, func(d changeset.Data) bool { return slices.Contains(v.stays, d) })
	if len(v.evicts) > 0 || going[t.Resource] == purgeTrue {
		stops = nil // what they write goes to the backups
	}
	t.irreversible, t.backsUp = append(t.irreversible, r.Remains(stops)...), append(t.backsUp, r.Backups()...)
	return nil
}

// foreseeEmptied tells the plan that the purges of the batch empty the directories which packages created above files of glyphs.
// Otherwise it would say that they stay.
func (b *batch) foreseeEmptied() error {
	for dir, goes := range b.vanishing {
		body, _ := b.w.MadeDir(dir)
		if e := b.tx.effect(body.BroughtBy); !goes || e == nil || !e.Purge || b.w.Needed(dir) {
			continue
		}
		names, err := b.w.Names(dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			if at := path.Join(dir, name); !b.w.HasPathRecord(at) {
				b.w.SetPlanned(at, host.Nothing())
			}
		}
	}
	return nil
}

// afterPurge returns a world in which the files of a group are gone, with their data. So are those of all other packages that
// the run removes, which it returns with the group. Close the world.
func (s *survey) afterPurge(group map[string]bool, v *verdict) (*port.World, map[string]bool, error) {
	w, gone := s.w.Fork(), maps.Clone(group)
	w.Overlay = maps.Clone(w.Overlay)
	remove := func(at string) {
		if _, planned := w.Planned(at); !planned && (!w.HasPathRecord(at) || !w.Needed(at)) {
			w.SetPlanned(at, host.Nothing())
		}
	}
	declared := map[string]bool{}
	for resource := range s.db.Packages {
		if h := s.histories[resource]; h == nil || !h.Origin || isDeclared(w, resource) {
			maps.Copy(declared, s.closure(resource, true, func(other string) bool { return s.histories[other] != nil && !declared[other] }))
		}
	}
	for resource, h := range s.histories {
		if gone[resource] || declared[resource] || h.Removed || len(v.held[resource]) > 0 {
			continue
		}
		gone[resource] = true
		for _, p := range pathsOf(h.Layers) {
			if p.Made() && p.After.Type != host.Dir {
				remove(string(p.Path))
			}
		}
	}
	for resource := range gone {
		for _, at := range s.shipped.Paths[resource] {
			if !s.shipped.ByOthers(at, gone) && (!isDir(s.w, at) || !group[resource] && len(s.shipped.Shippers[at]) == 1) {
				remove(at)
			}
		}
	}
	alternatives, err := dpkg.ReadAlternatives(w.Host)
	for _, a := range alternatives {
		stays := func(choice string) bool {
			at := dpkg.RealPath(w.Host, choice)
			return s.shipped.ByOthers(at, gone) || !s.shipped.Has(at) && !s.inMade(at)
		}
		if !slices.ContainsFunc(a.Choices, stays) {
			for _, link := range a.Links {
				remove(link)
			}
		}
	}
	for _, d := range v.evicts {
		err = errors.Join(err, walk(s.w, d.Path, func(at string) error { remove(at); return nil }))
	}
	if err != nil {
		w.Close()
	}
	return w, gone, err
}

// freeSpace returns the room for backups.
func freeSpace(h *host.Host) int64 {
	const reserve = 16 << 20 // for the journal itself
	var st unix.Statfs_t
	for dir := filepath.Dir(cmp.Or(h.Running, "/")); unix.Statfs(dir, &st) != nil && dir != "/"; {
		dir = filepath.Dir(dir)
	}
	return int64(st.Bavail)*int64(st.Bsize) - reserve
}

func dataText(data []changeset.Data) string { return (&changeset.Return{Data: data}).DataText() }
