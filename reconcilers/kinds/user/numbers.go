package user

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// A numbering allocates uids or gids. Its fields hold the names, file and message words that differ between the two.
type numbering struct {
	title, sort, attr, file, database, nobody string
}

var (
	uids = numbering{"User", UserSort, "uid", passwd.PasswdFile, "passwd", "nobody"}
	gids = numbering{"Group", GroupSort, "gid", passwd.GroupFile, "group", "no group"}
)

// checkKept returns an error if a glyph would change the uid or gid of an existing account.
func (n numbering) checkKept(g *scrolls.Glyph, name string, id int) error {
	if want, given := numberAttr(g.Attrs, n.attr); !given || want == id {
		return nil
	}
	return attrError(n.attr, n.title+" has another number", "the %s %s has the %s %d; golem renumbers %s, because files would keep the old number. "+
		"Write %s = %d, or leave it out", n.sort, name, n.attr, id, n.nobody, n.attr, id)
}

// forNew returns the uid or gid of a new account. It prefers the declared number, then the number that the account had
// before it was deleted (left, or -1), then the next free number, for which a plan uses a placeholder.
// It fails if the declared number is taken, or if a network service like LDAP has an account of that name.
func (n numbering) forNew(w *port.World, all passwd.Lines, g *scrolls.Glyph, name string, left int) (int, error) {
	if w.Host.Booted {
		if id, ok := w.Host.NSSID(n.database, name); ok && !n.isOnDisk(w.Host, name) {
			return 0, attrError("name", n.title+" is not local", "the %s %s (%s %d) comes from the network, not from %s; golem keeps local %ss only",
				n.sort, name, n.attr, id, n.file, n.sort)
		}
	}
	id, given := numberAttr(g.Attrs, n.attr)
	switch {
	case given:
		other := all.NameOf(n.file, id)
		if other == "" {
			other = w.Host.NSSName(n.database, id)
		}
		if other != "" && other != name {
			return 0, attrError(n.attr, "uid or gid is already in use",
				"the %s %d is that of the %s %s; choose another number, or remove that %[3]s first", n.attr, id, n.sort, other)
		}
		return id, nil
	case left >= 0 && all.NameOf(n.file, left) == "":
		return left, nil // the account was deleted, and its files may still have this number
	case !w.Applying:
		return w.Host.PlaceholderID(n.sort, name), nil
	}
	return n.freeID(w, all, g)
}

// isOnDisk reports whether the host's file has an account now. A plan may have removed it, as in a simulated recovery.
func (n numbering) isOnDisk(h *host.Host, name string) bool {
	return strings.Contains("\n"+port.ReadOrEmpty(h, n.file), "\n"+name+":")
}

// homeOwners returns the uids and gids of the directories in /home and next to the glyph's home, except that home itself.
// A new account must not get one of these numbers, or it would own the home of a deleted user.
func homeOwners(w *port.World, g *scrolls.Glyph) (map[int]bool, error) {
	args := userArgumentsOf(g.Attrs)
	own := cmp.Or(args.home, "/home/"+args.name)
	owners := map[int]bool{}
	for _, dir := range slices.Compact([]string{"/home", path.Dir(own)}) {
		at, err := w.Resolve(dir, true)
		if err != nil || !w.DirExists(at.Real) {
			continue // golem creates no home behind a link that it does not follow
		}
		names, err := w.Host.ReadDir(at.Real)
		if err != nil {
			return nil, fmt.Errorf("look for homes without a user: %w", err)
		}
		for _, name := range names {
			// Ignore errors: an unreadable home, like a dead network mount, must not prevent the creation of another user.
			if n, err := w.Look(path.Join(at.Real, name)); err == nil && n.Type == host.Dir && path.Join(dir, name) != own {
				owners[n.UID], owners[n.GID] = true, true
			}
		}
	}
	return owners, nil
}

// limits returns the lowest and the highest number that login.defs(5) allows for a glyph's new account.
func (n numbering) limits(w *port.World, g *scrolls.Glyph) (low, high int) {
	number := func(name string, otherwise int) int {
		if value, err := strconv.Atoi(setting(w, "/etc/login.defs", name, "")); err == nil {
			return value
		}
		return otherwise
	}
	id := strings.ToUpper(n.attr) // UID or GID
	if accountArgumentsOf(g.Attrs).system {
		return number("SYS_"+id+"_MIN", 101), number("SYS_"+id+"_MAX", 999)
	}
	return number(id+"_MIN", 1000), number(id+"_MAX", 60000)
}

// ownGroupID returns the gid for the group of a new user. That is the user's uid, unless another group has that number, or
// golem chose the uid and login.defs does not allow it as a gid.
func ownGroupID(w *port.World, all passwd.Lines, g *scrolls.Glyph, name string, uid int) (int, error) {
	low, high := gids.limits(w, g)
	_, isDeclared := numberAttr(g.Attrs, uids.attr)
	isAllowed := isDeclared || (uid >= low && uid <= high)
	if !isAllowed || all.NameOf(gids.file, uid) != "" {
		return gids.freeID(w, all, g)
	}
	if other := w.Host.NSSName(gids.database, uid); other != "" && other != name {
		return gids.freeID(w, all, g)
	}
	return uid, nil
}

// freeID returns a number that no user, group or home has, neither here nor in a network service like LDAP. Like useradd and
// groupadd, it picks the number after the highest in the account's file, or the highest free number for a system account.
func (n numbering) freeID(w *port.World, all passwd.Lines, g *scrolls.Glyph) (int, error) {
	taken, err := homeOwners(w, g)
	if err != nil {
		return 0, err
	}
	for _, file := range []string{passwd.PasswdFile, passwd.GroupFile} {
		for _, line := range all[file] {
			taken[passwd.Number(line, passwd.PasswdUID)] = true
		}
	}
	isFree := func(id int) bool {
		return !taken[id] && w.Host.NSSName(uids.database, id) == "" && w.Host.NSSName(gids.database, id) == ""
	}
	low, high := n.limits(w, g)
	if accountArgumentsOf(g.Attrs).system {
		for id := high; id >= low; id-- {
			if isFree(id) {
				return id, nil
			}
		}
		return 0, fmt.Errorf("find a free number: all from %d to %d are taken", low, high)
	}
	next := low
	for _, line := range all[n.file] {
		if id := passwd.Number(line, passwd.PasswdUID); id >= next && id < high {
			next = id + 1
		}
	}
	for range high - low + 1 {
		if isFree(next) {
			return next, nil
		}
		if next++; next > high {
			next = low
		}
	}
	return 0, fmt.Errorf("find a free number: all from %d to %d are taken", low, high)
}

// numberAttr parses the attribute uid or gid, and reports whether it is set.
func numberAttr(a scrolls.Attrs, attr string) (int, bool) {
	text := fmt.Sprint(a[attr])
	id, err := strconv.Atoi(text)
	return id, err == nil && a[attr] != nil
}

// duplicateNumbers finds glyphs that ask for the same uid or gid.
func duplicateNumbers(glyphs []*scrolls.Glyph, attr string) []port.Mistake {
	first := map[int]*scrolls.Glyph{}
	var mistakes []port.Mistake
	for _, g := range glyphs {
		id, given := numberAttr(g.Attrs, attr)
		if other := first[id]; given && other != nil {
			mistakes = append(mistakes, port.Mistake{Glyph: g, Other: other, Problem: scrolls.Problem{
				Attr: attr, Summary: "uid or gid is already in use", Detail: fmt.Sprintf("%s asks for the %s %d, too.", other.Key, attr, id),
			}})
		} else if given {
			first[id] = g
		}
	}
	return mistakes
}
