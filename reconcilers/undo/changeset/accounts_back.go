package changeset

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// AccountsBack returns file changes that, when passed to Undo, restore deleted accounts and their group memberships.
// files has /etc/passwd and the like from before the deletion. An account whose ID is now taken gets a free one;
// renumbered maps old IDs to new ones, also for accounts that were already recreated.
func AccountsBack(w *port.World, files []replace.PathNode, accounts []Account) (set []Path, renumbered map[passwd.ID]int, _ error) {
	texts := map[string][]byte{}
	for _, f := range files {
		if text, ok := readSmall(w.Host, w.Blobs, f.Path, f.Node); ok {
			texts[f.Path] = text
		}
	}
	renumbered = map[passwd.ID]int{}
	missing := map[Account]bool{}
	for group, file := range map[bool]string{false: passwd.PasswdFile, true: passwd.GroupFile} {
		now, err := port.ReadFile(w.Host, file)
		if err != nil {
			return nil, nil, err
		}
		was, is := numbers(texts[file], idField), numbers([]byte(now), idField)
		taken := slices.Collect(maps.Values(is))
		for _, a := range accounts {
			old, existed := was[a.Name]
			if a.Group != group || !existed {
				continue
			}
			id, exists := is[a.Name]
			if !exists {
				id, missing[a] = freeNumber(old, taken, slices.Collect(maps.Values(was))), true
				taken = append(taken, id)
			}
			if id != old {
				renumbered[passwd.ID{Group: group, Number: old}] = id
			}
		}
	}
	for _, at := range slices.Sorted(maps.Keys(texts)) {
		with, without := tables[at].split(at, texts[at], missing, renumbered)
		now, err := Look(w.Host, w.Dirs, at)
		if err != nil {
			return nil, nil, err
		}
		if now.Type == host.File && !slices.Equal(with, without) {
			set = append(set, Path{Path: host.Bytes(at), Before: host.WithContent(now, with), After: host.WithContent(now, without), Temp: replace.TempName()})
		}
	}
	return set, renumbered, nil
}

// freeNumber returns an account's old ID if it is free, and otherwise the next ID that is neither taken nor reserved.
func freeNumber(old int, taken, reserved []int) int {
	id := old
	for slices.Contains(taken, id) || (id != old && slices.Contains(reserved, id)) {
		id++
	}
	return id
}

// split returns two versions of an account file: one with the given accounts, under their new IDs, and one without them.
func (t table) split(at string, text []byte, accounts map[Account]bool, renumbered map[passwd.ID]int) (with, without []byte) {
	var users, all, others []string
	for a := range accounts {
		if !a.Group {
			users = append(users, a.Name)
		}
	}
	numbered := map[string]map[int]bool{ // the ID fields of each file; true for a group ID
		passwd.PasswdFile: {idField: false, primaryGroupField: true}, passwd.GroupFile: {idField: true},
	}
	for _, e := range t.parse(text) {
		if !accounts[Account{Group: t.groups, Name: e.name}] {
			all, others = append(all, e.text), append(others, t.withoutMembers(e.text, users))
			continue
		}
		fields := strings.Split(e.text, ":")
		for i, group := range numbered[at] {
			old, _ := strconv.Atoi(fields[min(i, len(fields)-1)]) // a field that is not a number is left unchanged
			if id, changes := renumbered[passwd.ID{Group: group, Number: old}]; changes {
				fields[i] = strconv.Itoa(id)
			}
		}
		all = append(all, strings.Join(fields, ":"))
	}
	return joinLines(all, nil, nil, nil), joinLines(others, nil, nil, nil)
}
