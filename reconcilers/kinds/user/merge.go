package user

import (
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/system/passwd"
)

// mergeUser applies the difference between two states of a user to the account files' lines. It preserves other
// people's changes.
func mergeUser(a passwd.Lines, name string, from, to userState) {
	place := func(file string) int { return to.placeAt(a, file) }
	mergeLine(a, passwd.PasswdFile, name, from.Passwd, to.Passwd, place(passwd.PasswdFile))
	mergeLine(a, passwd.ShadowFile, name, from.Shadow, to.Shadow, place(passwd.ShadowFile))
	line, _ := a.Line(passwd.GroupFile, name)
	hasSameGID := passwd.Field(line, passwd.GroupGID) == passwd.Field(from.OwnGroup, passwd.GroupGID)
	mayRemoveGroup := from.OwnGroup != "" && len(passwd.Members(line)) == 0 && hasSameGID
	if to.OwnGroup != "" || mayRemoveGroup {
		mergeLine(a, passwd.GroupFile, name, from.OwnGroup, to.OwnGroup, place(passwd.GroupFile))
		mergeLine(a, passwd.GshadowFile, name, from.OwnGroupShadow, to.OwnGroupShadow, place(passwd.GshadowFile))
	}
	mergeList(a, passwd.SubuidFile, name, from.SubUID, to.SubUID, place(passwd.SubuidFile), to.There)
	mergeList(a, passwd.SubgidFile, name, from.SubGID, to.SubGID, place(passwd.SubgidFile), to.There)
	mergeGroups(a, name, from, to)
}

// placeAt returns the index at which to restore a removed user's line in a file like /etc/passwd, or -1 if it is unknown.
// This is the line's old index, minus the lines above it that golem also removed and has not restored yet.
func (s userState) placeAt(a passwd.Lines, file string) int {
	at, known := s.Places[file]
	if !known {
		return -1
	}
	missing := map[string]int{}
	for _, name := range s.Behind[file] {
		missing[name]++
	}
	for name, lines := range missing {
		at -= max(0, lines-len(a.LinesOf(file, name)))
	}
	return max(at, 0)
}

// placesOf returns a function that looks up a file in places, and returns -1 for a missing file.
func placesOf(places map[string]int) func(file string) int {
	return func(file string) int {
		if at, ok := places[file]; ok {
			return at
		}
		return -1
	}
}

// mergeLine updates an account's line in a file like /etc/passwd. It writes only the fields that differ between the old
// line (from) and the new line (to), and skips fields that somebody else has changed since.
func mergeLine(a passwd.Lines, file, name, from, to string, at int) {
	now, _ := a.Line(file, name)
	switch {
	case from == to:
	case to == "":
		a.SetLine(file, name, "", -1)
	case now == "":
		a.SetLine(file, name, to, at)
	case from == "":
		// A tool has just created the line. Keep its defaults for the fields that golem does not set.
		for i := passwd.ShadowHash; i <= passwd.ShadowExpires; i++ {
			if value := passwd.Field(to, i); file == passwd.ShadowFile && value != "" {
				now = passwd.WithField(now, i, value)
			}
		}
		a.SetLine(file, name, now, at)
	default:
		for i, value := range strings.Split(to, ":") {
			if was := passwd.Field(from, i); value != was && passwd.Field(now, i) == was {
				now = passwd.WithField(now, i, value)
			}
		}
		a.SetLine(file, name, now, at)
	}
}

// mergeList adds and removes a user's lines in a file with several lines per user, such as /etc/subuid. Lines that others
// added, like useradd, stay. The last argument is false if the user is being removed; those lines are then removed too.
func mergeList(a passwd.Lines, file, name string, from, to []string, at int, there bool) {
	if a[file] == nil || (slices.Equal(from, to) && there) {
		return
	}
	a[file] = slices.DeleteFunc(a[file], func(line string) bool {
		isDropped := !slices.Contains(to, line) && (!there || slices.Contains(from, line))
		return strings.HasPrefix(line, name+":") && isDropped
	})
	for _, line := range to {
		if !slices.Contains(a[file], line) && !slices.Contains(from, line) {
			if at < 0 || at > len(a[file]) {
				at = len(a[file])
			}
			a[file] = slices.Insert(a[file], at, line)
			at++
		}
	}
}

// mergeGroups applies the changes of a user's memberships to the lines of group(5) and gshadow(5).
func mergeGroups(a passwd.Lines, name string, from, to userState) {
	was, will := placesIn(from), placesIn(to)
	edit := func(file, group string, at func(membership) (int, []string)) {
		line, i := a.Line(file, group)
		if i < 0 {
			return
		}
		list := passwd.Members(line)
		is := slices.Index(list, name)
		m, wanted := will[group]
		_, had := was[group]
		place, among := at(m)
		joins := wanted && !had
		leaves := !wanted && (had || !to.There)
		switch {
		case joins && is < 0 && place >= 0:
			list = slices.Insert(list, placeAmong(list, name, among, place), name)
		case leaves && is >= 0, joins && is >= 0 && place < 0:
			list = slices.Delete(list, is, is+1)
		default:
			return
		}
		a.SetLine(file, group, passwd.WithField(line, passwd.GroupMembers, strings.Join(list, ",")), -1)
	}
	groups := map[string]bool{}
	for _, line := range slices.Concat(a[passwd.GroupFile], a[passwd.GshadowFile]) {
		groups[passwd.Field(line, 0)] = true
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		edit(passwd.GroupFile, group, func(m membership) (int, []string) { return m.At, m.Among })
		edit(passwd.GshadowFile, group, func(m membership) (int, []string) { return m.AtShadow, m.AmongShadow })
	}
}

// placeAmong returns the index at which to put a user back into a group's member list, given the former list (among).
// The user follows the nearest remaining member that preceded it, or else precedes the nearest member that followed it.
// If none of them remains, the user gets its old index (place).
func placeAmong(list []string, name string, among []string, place int) int {
	at := slices.Index(among, name)
	for i := at - 1; i >= 0; i-- {
		if there := slices.Index(list, among[i]); there >= 0 {
			return there + 1
		}
	}
	for i := at + 1; at >= 0 && i < len(among); i++ {
		if there := slices.Index(list, among[i]); there >= 0 {
			return there
		}
	}
	return min(place, len(list))
}

// placesIn returns a user's memberships by group.
func placesIn(s userState) map[string]membership {
	all := map[string]membership{}
	for _, m := range s.In {
		all[m.Group] = m
	}
	return all
}
