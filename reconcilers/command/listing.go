package command

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/capture"
	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/port"
)

// changedText says in a few words what a command changed.
func changedText(out *capture.Outcome) string {
	var made, changed, gone int
	for i := range out.Paths {
		switch p := &out.Paths[i]; {
		case p.After.Type == host.Absent:
			gone++
		case p.Before.Type != host.Absent:
			changed++
		default:
			made++
		}
	}
	var parts []string
	for _, part := range []struct {
		n    int
		does string
	}{{made, "creates"}, {changed, "changes"}, {gone, "removes"}} {
		if part.n > 0 {
			parts = append(parts, part.does+" "+port.Counted(part.n, "path"))
		}
	}
	if len(parts) == 0 {
		parts = []string{"changes no file"}
	}
	text := port.AndList(parts)
	if out.Outside > 0 {
		text += fmt.Sprintf("; %s outside its directories will not be kept", port.Counted(out.Outside, "change"))
	}
	if len(out.Ended) > 0 {
		text += "; golem ended what it left running: " + port.SomeNames(slices.Clone(out.Ended))
	}
	return text
}

// rank says how early a person wants to see a change: accounts, then units, then what was there before.
func rank(p *capture.Path) int {
	at := string(p.Path)
	switch {
	case slices.Contains([]string{"/etc/passwd", "/etc/group", "/etc/shadow", "/etc/gshadow"}, at):
		return 0
	case host.HoldsUnits(at):
		return 1
	case p.Before.Type != host.Absent:
		return 2
	}
	return 3
}

// An entry is a line of a listing, with the diff beneath it.
type entry struct {
	at, line, diff string
	rank           int
}

// list spells what a command changed: a new directory as one line, and a file that was there with what changes in it.
// Of the hosts, names knows the users that the command made.
func list(h, names *host.Host, out *capture.Outcome) (string, error) {
	var entries []entry
	passing, alike := 0, 0
	for i := 0; i < len(out.Paths); i++ {
		p := &out.Paths[i]
		at := string(p.Path)
		if changeset.IsPassing(at) {
			if passing++; p.After.Type == host.Dir {
				passing--
			}
			continue
		}
		e := entry{at: at, rank: rank(p)}
		switch {
		case p.Before.Type == host.Absent && p.After.Type == host.Dir:
			files, size := 0, int64(0)
			for i+1 < len(out.Paths) && host.Beneath(string(out.Paths[i+1].Path), at) {
				i++
				if n := out.Paths[i].After; n.Type != host.Dir {
					files, size = files+1, size+n.Size
				}
			}
			holds := "no files"
			if files > 0 {
				holds = port.Counted(files, "file") + ", " + port.BytesText(size)
			}
			e.line = fmt.Sprintf("+ %s/  %s%s", host.Quoted(at), holds, owned(names, p.After, host.DefaultDirMode))
		case p.Before.Type == host.Absent && p.After.Type == host.Link:
			e.line = fmt.Sprintf("+ %s → %s", host.Quoted(at), host.Quoted(string(p.After.Target)))
		case p.Before.Type == host.Absent:
			e.line = fmt.Sprintf("+ %s  %s%s", host.Quoted(at), port.BytesText(p.After.Size), owned(names, p.After, host.DefaultFileMode))
		case p.After.Type == host.Absent:
			e.line = "- " + host.Quoted(at)
		case p.Before.SameContent(p.After) && metaText(names, p) == "":
			alike++
			continue
		default:
			e.line = "~ " + host.Quoted(at) + metaText(names, p)
			if p.Before.Type == host.File && p.After.Type == host.File && p.Before.Hash != p.After.Hash && !p.IsText() {
				e.line += fmt.Sprintf("  %s → %s", port.BytesText(p.Before.Size), port.BytesText(p.After.Size))
			}
			diff, err := diffOf(h, p)
			if err != nil {
				return "", err
			}
			e.diff = diff
		}
		entries = append(entries, e)
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return a.rank - b.rank })
	var b strings.Builder
	for _, e := range fold(entries) {
		b.WriteString(e.line + "\n" + e.diff)
	}
	if alike > 0 {
		fmt.Fprintf(&b, "  %s written again with the same content\n", port.Counted(alike, "file"))
	}
	if passing > 0 {
		fmt.Fprintf(&b, "  %s in caches, logs and temporary directories\n", port.Counted(passing, "file"))
	}
	return b.String(), nil
}

// More than manyAlike new, or removed, paths in one place are told by the first fewAlike and the number of the others.
const manyAlike, fewAlike = 20, 5

// alike returns what an entry has in common with others that may stand for it: whether it is new or removed. It is ""
// for one that is always told.
func (e entry) alike() string {
	if mark := e.line[:1]; e.diff == "" && e.rank > 1 && mark != "~" {
		return mark
	}
	return ""
}

// fold shortens what a listing has of many paths in one place. That is a directory, or one with many directories in it
// that each have some.
func fold(entries []entry) []entry {
	spread := map[string]map[string]bool{} // the directories in a directory that have such entries
	for _, e := range entries {
		for dir := path.Dir(e.at); e.alike() != "" && dir != "/"; dir = path.Dir(dir) {
			in := e.alike() + path.Dir(dir)
			if spread[in] == nil {
				spread[in] = map[string]bool{}
			}
			spread[in][dir] = true
		}
	}
	place := func(e entry) string {
		at := path.Dir(e.at)
		for dir := at; dir != "/"; dir = path.Dir(dir) {
			if len(spread[e.alike()+dir]) > manyAlike {
				at = dir
			}
		}
		return at
	}
	count, told := map[string]int{}, map[string]int{}
	for _, e := range entries {
		count[e.alike()+place(e)]++
	}
	var all []entry
	for _, e := range entries {
		mark, at := e.alike(), place(e)
		n := count[mark+at]
		told[mark+at]++
		switch {
		case mark == "" || n <= manyAlike || told[mark+at] <= fewAlike:
			all = append(all, e)
		case told[mark+at] == fewAlike+1:
			all = append(all, entry{line: fmt.Sprintf("%s %d more in %s (--json lists them)", mark, n-fewAlike, host.Quoted(at))})
		}
	}
	return all
}

// owned says who owns something new and who may use it, where that is not the usual.
func owned(h *host.Host, n host.Node, usual int) string {
	text := ""
	if n.Mode != usual {
		text += fmt.Sprintf("  %04o", n.Mode)
	}
	if n.UID != 0 || n.GID != 0 {
		text += "  " + h.UserName(n.UID) + ":" + h.GroupName(n.GID)
	}
	return text
}

// metaText says which metadata of a path change.
func metaText(h *host.Host, p *capture.Path) string {
	text := ""
	if p.Before.Type != p.After.Type {
		text = fmt.Sprintf("  %s → %s", p.Before.Type, p.After.Type)
	}
	if p.Before.Mode != p.After.Mode {
		text += fmt.Sprintf("  %04o → %04o", p.Before.Mode, p.After.Mode)
	}
	if p.Before.UID != p.After.UID || p.Before.GID != p.After.GID {
		text += fmt.Sprintf("  %s:%s → %s:%s", h.UserName(p.Before.UID), h.GroupName(p.Before.GID), h.UserName(p.After.UID), h.GroupName(p.After.GID))
	}
	return text
}

// diffOf compares the two sides of a text that everybody may read. Of others only their size is told.
func diffOf(h *host.Host, p *capture.Path) (string, error) {
	if !p.IsText() {
		return "", nil
	}
	if !everybodyReads(h, p) {
		return "     not shown: not everybody may read it\n", nil
	}
	old, err := read(h.OpenAt(string(p.Path)))
	if err != nil {
		return "", err
	}
	next, err := read(p.After.Src())
	if err != nil {
		return "", err
	}
	diff := port.UnifiedWith(0, old, next)
	var b strings.Builder
	for line := range strings.Lines(diff) {
		if !strings.HasPrefix(line, "@@ ") {
			b.WriteString(line[:1] + "    " + line[1:]) // beneath its file
		}
	}
	return b.String(), nil
}

func read(r io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// everybodyReads says whether others than a file's owner and group may read it, before the command and after it.
func everybodyReads(h *host.Host, p *capture.Path) bool {
	const others, enter = 0o004, 0o001
	if p.Before.Mode&others == 0 || p.After.Mode&others == 0 {
		return false
	}
	w := port.NewWorld(h, nil)
	defer w.Close()
	for dir := path.Dir(string(p.Path)); dir != "/"; dir = path.Dir(dir) {
		if n, err := w.Look(dir); err != nil || n.Mode&enter == 0 {
			return false
		}
	}
	return true
}
