package changeset

import (
	"fmt"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// A reverter computes how a path would look if a program had not changed it, keeping later edits where possible.
type reverter struct {
	h     *host.Host
	blobs host.Blobs
	// staying has the program's users and groups that the undo keeps. The field gone lists the users that it removes.
	staying map[Account]bool
	gone    []string
	keeps   func(file, name string) bool // reports whether a remaining package needs an entry, like a user; nil if no package stays
}

// A verdict is the result of reverting the program's change of one path.
type verdict struct {
	to host.Node
	// foreign is true if the target state overwrites content that somebody else wrote.
	foreign bool
	// lost is true if the saved file cannot be restored, because something else is at its path.
	lost bool
	// clash names the part that is kept because both the program and others changed it, like "line 3".
	clash string
	// rewritten is true if the file is kept because its tool has regenerated it.
	rewritten bool
	// isMerged is true if the target state is a merge that preserves other people's edits.
	isMerged bool
}

// revert computes the result of undoing the change p, given the path's current state.
func (r *reverter) revert(p *Path, now host.Node) verdict {
	was, left := p.Before.Whole(), p.After.Whole()
	was.Links, was.Mount = 0, false
	if !p.Packed {
		was.Src = nil
	}
	if was.Type == host.Special && left.Type != host.Special { // a socket or pipe has no content, and only its program can recreate it
		was = host.Nothing()
	}
	mine, stays, taken := now.SameContent(left), verdict{to: now}, verdict{to: now, lost: true}
	switch {
	case now.Type == host.Special:
		return taken
	case left.SameContent(was):
		return revertMeta(was, left, now)
	case now.Type == host.Absent:
		return verdict{to: was}
	case (now.Type == host.Dir) != (left.Type == host.Dir) && now.Type != was.Type:
		return taken
	case now.SameContent(was) && was.Type == host.Dir && !r.isHalfMade(p, now):
		return stays
	case now.SameContent(was) && hasForeignMeta(was, left, now):
		return stays
	case now.SameContent(was), mine && !r.mayKeepEntries(string(p.Path)):
		return verdict{to: was}
	case left.Type == host.Absent:
		return taken
	case now.Type == host.Link && left.Type == host.Link:
		return verdict{to: now, clash: "the target", lost: true}
	}
	if !isNeverMerged(string(p.Path)) {
		if v, ok := r.merge(p, now); ok {
			v.isMerged = true
			return v
		}
	}
	if isToolWritten(string(p.Path)) && now.Type == host.File {
		return verdict{to: now, rewritten: true}
	}
	return verdict{to: was, foreign: true}
}

// hasForeignMeta reports whether somebody has changed the owner or mode of a file of which the program changed only the content.
func hasForeignMeta(was, left, now host.Node) bool {
	ownerAndMode := func(n host.Node) [3]int { return [3]int{n.UID, n.GID, n.Mode} }
	areFiles := was.Type == host.File && left.Type == host.File
	return areFiles && ownerAndMode(was) == ownerAndMode(left) && ownerAndMode(now) != ownerAndMode(was)
}

// isHalfMade reports whether an interrupted undo recreated a directory, but did not yet fill it or set its mode.
func (r *reverter) isHalfMade(p *Path, now host.Node) bool {
	const private = 0o700 // the mode with which package swap makes a directory
	if now.Mode&0o777 != private || (now.UID != r.h.UID && now.UID != p.Before.UID) {
		return false
	}
	names, err := r.h.ReadDir(string(p.Path))
	return err == nil && len(names) == 0
}

// isNeverMerged reports whether a tool generates a file as a whole, so that an undo must not merge it line by line.
func isNeverMerged(at string) bool { return isToolWritten(at) && !IsTable(at) }

// mayKeepEntries reports whether the undo may have to keep some of the program's entries in a file like /etc/passwd.
func (r *reverter) mayKeepEntries(at string) bool {
	keepsAccounts := len(r.staying) > 0 && IsAccounts(at)
	return keepsAccounts || (r.keeps != nil && IsTable(at))
}

// revertMeta reverts a change of a path's owner, mode or times, unless somebody has changed the metadata again.
func revertMeta(was, left, now host.Node) verdict {
	if now.Type != was.Type || host.MetaDiffers(now, withoutTime(left)) != "" {
		return verdict{to: now}
	}
	if !was.SameContent(now) {
		was.Mtime, was.Blob = 0, ""
	}
	was.Size, was.Hash, was.Target = now.Size, now.Hash, now.Target
	if hasBytes(now) && !hasBytes(was) {
		was.Src, was.Data, was.Local, was.Blob = now.Src, now.Data, now.Local, now.Blob
	}
	return verdict{to: was}
}

func withoutTime(n host.Node) host.Node {
	n.Mtime = 0
	return n
}

// texts returns a file's content before the program, after it, and now. ok is false if a version is binary, too large
// or unavailable.
func (r *reverter) texts(p *Path, now host.Node) (before, after, is []byte, ok bool) {
	at := string(p.Path)
	if is, ok = readSmall(r.h, r.blobs, at, now); !ok || p.After.Type != host.File {
		return nil, nil, nil, false
	}
	if p.Before.Type != host.Absent {
		if before, ok = readSmall(r.h, r.blobs, at, p.Before); !ok {
			return nil, nil, nil, false
		}
	}
	// If others only appended, the program's version is a prefix of the current content.
	if after = is[:min(int64(len(is)), p.After.Size)]; host.FileNode(after).Hash != p.After.Hash {
		after, ok = readSmall(r.h, r.blobs, at, p.After)
	}
	return before, after, is, ok && !isBinary(before, after, is)
}

// merge reverts the program's lines in a text file that others have edited since. ok is false if the file cannot be merged.
func (r *reverter) merge(p *Path, now host.Node) (v verdict, ok bool) {
	before, after, is, ok := r.texts(p, now)
	if !ok || (p.Made() && isIndivisible(p)) {
		return v, false
	}
	if hasGeneratedHeader(before) && hasGeneratedHeader(is) && !givesRights(string(p.Path)) {
		return verdict{to: now, rewritten: true}, true
	}
	var text []byte
	if t, known := tables[string(p.Path)]; known {
		var names []string
		text, names = t.merge(before, after, is, r.gone, func(name string, added bool) bool {
			isKeptAccount := added && t.hasAccounts() && r.staying[Account{t.groups, name}]
			return isKeptAccount || (r.keeps != nil && r.keeps(string(p.Path), name))
		})
		v.clash = clashText("the entry of", "the entries of", names)
	} else {
		var lines []int
		text, lines = mergeLines(before, after, is)
		names := make([]string, len(lines))
		for i, line := range lines {
			names[i] = fmt.Sprint(line)
		}
		v.clash = clashText("line", "lines", names)
	}
	switch {
	case len(text) == 0 && p.Made():
		v.to = host.Nothing()
	case slices.Equal(text, is):
		v.to = now
	default:
		v.to = host.WithContent(now, text)
		if !p.Made() && host.MetaDiffers(now, withoutTime(p.After.Whole())) == "" {
			v.to = host.WithContent(p.Before.Whole(), text)
		}
		v.to.Links, v.to.Mount, v.to.Src = 0, false, nil
		if v.to.Hash != p.Before.Hash {
			v.to.Mtime = 0
		}
	}
	return v, true
}

// clashText names the first few conflicting lines or entries.
func clashText(one, many string, names []string) string {
	const most = 5
	switch {
	case len(names) == 0:
		return ""
	case len(names) == 1:
		return one + " " + names[0]
	case len(names) > most:
		names = append(names[:most:most], fmt.Sprintf("%d more", len(names)-most))
	}
	return many + " " + phrases.AndList(names)
}

// Undone reports whether the change p has been completely reverted in now, the path's current state.
func Undone(w *port.World, p *Path, now host.Node) bool {
	v := (&reverter{h: w.Host, blobs: w.Blobs}).revert(p, now)
	return !v.foreign && !v.rewritten && host.Differs(now, withoutTime(v.to)) == ""
}

// Overwrites reports whether the newer change would destroy edits that somebody made to a file after the change p. p
// is nil if the program never wrote the file; all of its content then counts as such an edit.
func Overwrites(w *port.World, p, newer *Path) bool {
	now := newer.Before
	isUnedited := p != nil && (now.SameContent(p.After) || now.SameContent(p.Before))
	if now.Type != host.File || now.SameContent(newer.After) || isUnedited {
		return false
	}
	theirs, ok := readSmall(w.Host, w.Blobs, string(newer.Path), now)
	if p != nil && ok {
		if _, after, is, known := (&reverter{h: w.Host, blobs: w.Blobs}).texts(p, now); known {
			theirs, _ = mergeLines(nil, after, is)
		}
	}
	next, readable := readSmall(w.Host, w.Blobs, string(newer.Path), newer.After)
	areTexts := ok && readable && !isBinary(theirs, next)
	return !areTexts || !holdsLines(next, theirs)
}

// OnlyAdds reports whether a later version of a file has every line of an earlier one. It returns false if they differ
// and either is binary or unreadable.
func OnlyAdds(w *port.World, at string, earlier, later host.Node) bool {
	before, known := readSmall(w.Host, w.Blobs, at, earlier)
	after, readable := readSmall(w.Host, w.Blobs, at, later)
	areTexts := known && readable && !isBinary(before, after)
	return earlier.SameContent(later) || (areTexts && holdsLines(after, before))
}
