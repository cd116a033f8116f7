package command

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/capture"
	"golem/reconcilers/undo/changeset"
)

// changedText summarizes a command's changes in one phrase. live is true if the command ran on the real host.
func changedText(out *capture.Outcome, live bool) string {
	var installed, upgraded, removed, made, changed, gone int
	for _, c := range out.Versions {
		switch {
		case c.From == "":
			installed++
		case c.To == "":
			removed++
		default:
			upgraded++
		}
	}
	for _, p := range out.Paths {
		switch {
		case out.OfPackages[string(p.Path)]:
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
		n          int
		does, noun string
	}{
		{installed, "installs", "package"},
		{upgraded, "upgrades", "package"},
		{removed, "removes", "package"},
		{made, "creates", "path"},
		{changed, "changes", "path"},
		{gone, "removes", "path"},
	} {
		if part.n > 0 {
			parts = append(parts, part.does+" "+phrases.Counted(part.n, part.noun))
		}
	}
	if len(parts) == 0 && live {
		parts = []string{sawNoFile}
	} else if len(parts) == 0 {
		parts = []string{"changes no file"}
	}
	text := phrases.AndList(parts)
	if out.Failed != "" {
		text = "it FAILED (" + out.Failed + "), and " + text
	}
	if out.Outside > 0 {
		text += fmt.Sprintf("; %s outside its directories will not be kept", phrases.Counted(out.Outside, "change"))
	}
	if len(out.Ended) > 0 && live {
		text += "; it left running: " + port.SomeNames(slices.Clone(out.Ended))
	} else if len(out.Ended) > 0 {
		text += "; golem ended what it left running: " + port.SomeNames(slices.Clone(out.Ended))
	}
	return text
}

// A rank orders the entries of a listing, with the most important changes first.
const (
	rankAccounts = iota
	rankRights   // the path grants privileges, or runs automatically
	rankFound    // the path existed before
	rankNew
	rankLate // an offset that sorts a package's changes after the command's own
)

// An entry is a line of a listing, with the diff beneath it.
type entry struct {
	at, line, diff string
	rank           int
	// small is set for a new, small file. The listing shows its text, unless there are many such files.
	small *changeset.Path
}

// A lister formats the changes of one command for the user.
type lister struct {
	// h is the real host, for reading old file contents that the journal lacks. The field names is the host after the
	// command, which also knows the users and groups that the command added.
	h, names *host.Host
	w        *port.World
	out      *capture.Outcome
	set      []changeset.Path
	own      map[string]*changeset.Path
	// onlyPaths hides file contents and sizes, because the command has a secret.
	onlyPaths bool

	authors map[string]author
	isLate  map[string]bool  // paths that packages or their scripts probably changed; listed last
	missing []changeset.Path // paths that new packages ship, but that do not exist

	entries                  []entry
	passing, alike, scripted int
}

func newLister(w *port.World, names *host.Host, out *capture.Outcome) *lister {
	return &lister{h: w.Host, w: w, names: names, out: out, set: out.Paths, own: changeset.Index(out.Paths)}
}

// list formats a command's changes in this order: packages, units, paths that grant privileges or run automatically,
// other paths, and the changes of package scripts. A new directory takes one line. Pass false to omit the units.
func (l *lister) list(acts bool) (string, error) {
	if err := l.attribute(); err != nil {
		return "", err
	}
	if err := l.addAll(); err != nil {
		return "", err
	}
	slices.SortStableFunc(l.entries, func(a, b entry) int { return a.rank - b.rank })
	if !l.h.Shows.All {
		l.entries = fold(l.entries)
	}
	l.addSmallTexts()
	var b strings.Builder
	l.writeHead(&b, acts)
	l.writeStale(&b)
	for _, e := range l.entries {
		b.WriteString(e.line + "\n" + e.diff)
	}
	l.writeFoot(&b)
	return l.h.Secrets.Redact(b.String()), nil
}

// addAll adds an entry for each changed path, except for routine files of packages and the contents of new directories.
func (l *lister) addAll() error {
	folded := " " // the last new directory that is shown as one line, without its contents; " " matches no path
	for i := range l.set {
		p, at := &l.set[i], string(l.set[i].Path)
		why, who := l.rightsOf(p), l.authors[at]
		isFolded := host.Beneath(at, folded) && !(isSmall(p) && isSettings(at))
		if who == byScript && !l.h.Shows.All {
			l.scripted++
			continue
		}
		if why == "" && (isFolded || who == byPackage) {
			continue
		}
		isOwnDir := p.Made() && p.After.Type == host.Dir && who == byCommand
		if isOwnDir && !host.Beneath(at, folded) && !pathclass.IsPassing(at) {
			folded = at
		}
		if err := l.add(i, why); err != nil {
			return err
		}
	}
	for _, p := range l.missing {
		p.After = host.Nothing()
		l.entries = append(l.entries, entry{
			at: string(p.Path), line: fmt.Sprintf("- %s  (%s)", host.Quoted(string(p.Path)), packageRemark(&p, altered)), rank: rankFound,
		})
	}
	return nil
}

// writeHead writes the lines for changed packages and for systemctl calls.
func (l *lister) writeHead(b *strings.Builder, acts bool) {
	for _, c := range l.out.Versions {
		switch {
		case c.From == "":
			fmt.Fprintf(b, "+ package %s %s\n", c.Name, c.To)
		case c.To == "":
			fmt.Fprintf(b, "- package %s %s\n", c.Name, c.From)
		default:
			fmt.Fprintf(b, "~ package %s %s → %s\n", c.Name, c.From, c.To)
		}
	}
	for _, a := range l.out.Actions {
		if mark := map[string]string{"start": "+", "stop": "-", "restart": "~", "reload": "~"}[a.Do]; acts {
			fmt.Fprintf(b, "%s %s %s\n", mark, a.Do, host.Quoted(a.Unit))
		}
	}
}

// writeFoot writes the counts of unlisted changes, and the changes that golem does not apply or cannot undo.
func (l *lister) writeFoot(b *strings.Builder) {
	if l.scripted > 0 {
		fmt.Fprintf(b, "  %s by packages' scripts (--verbose lists them)\n", phrases.Counted(l.scripted, "routine change"))
	}
	if l.alike > 0 {
		fmt.Fprintf(b, "  %s written again with the same content\n", phrases.Counted(l.alike, "file"))
	}
	if l.passing > 0 {
		fmt.Fprintf(b, "  %s in caches, logs and temporary directories\n", phrases.Counted(l.passing, "file"))
	}
	if len(l.out.Transient) > 0 {
		fmt.Fprintf(b, "  not put in place: %s\n", port.SomeNames(slices.Clone(l.out.Transient)))
	}
	for _, name := range l.out.Kernel.Names() {
		fmt.Fprintf(b, "  cannot be undone: its change of %s\n", name)
	}
	for _, gap := range l.out.Gaps {
		fmt.Fprintf(b, "  not recorded, so it cannot be undone: %s\n", gap)
	}
}

// add adds the line for the i-th changed path. The second argument is a warning label for the path, like "cron job", or "".
func (l *lister) add(i int, why string) (err error) {
	p, at := &l.set[i], host.Quoted(string(l.set[i].Path))
	e, who := entry{at: string(p.Path), rank: rankNew}, l.authors[string(p.Path)]
	switch {
	case changeset.IsAccounts(e.at):
		e.rank = rankAccounts
	case why != "":
		e.rank = rankRights
	case !p.Made(), who == altered:
		e.rank = rankFound
	}
	if l.isLate[e.at] {
		e.rank += rankLate
	}
	meta := metaText(l.names, p)
	isOnlyWritten := p.After.Type != host.Absent && (p.Made() || meta == "")
	switch {
	case why == "" && pathclass.IsPassing(e.at) && isOnlyWritten:
		if p.After.Type != host.Dir {
			l.passing++
		}
		return nil
	case p.Made() && p.After.Type == host.Dir:
		e.line = fmt.Sprintf("+ %s/  %s%s", at, l.contents(i), owned(l.names, p.After, host.DefaultDirMode))
	case p.Made() && p.After.Type == host.Link:
		e.line = fmt.Sprintf("+ %s → %s", at, host.Quoted(string(p.After.Target)))
	case p.Made() && who == retouched:
		e.line = fmt.Sprintf("+ %s%s", at, owned(l.names, p.After, host.Any))
	case p.Made() && l.onlyPaths:
		e.line = fmt.Sprintf("+ %s%s", at, owned(l.names, p.After, host.DefaultFileMode))
	case p.Made():
		e.line = fmt.Sprintf("+ %s  %s%s", at, phrases.BytesText(p.After.Size), owned(l.names, p.After, host.DefaultFileMode))
	case p.After.Type == host.Absent:
		e.line = "- " + at
	case p.Before.SameContent(p.After) && meta == "" && why == "":
		l.alike++
		return nil
	default:
		isRewritten := p.Before.Type == host.File && p.After.Type == host.File && p.Before.Hash != p.After.Hash
		e.line = "~ " + at + meta
		if isRewritten && !p.IsText() && !l.onlyPaths {
			e.line += fmt.Sprintf("  %s → %s", phrases.BytesText(p.Before.Size), phrases.BytesText(p.After.Size))
		}
	}
	isSkeleton := why != "" && l.isFromSkeleton(p)
	if isSkeleton {
		why += ", as in " + skeletonDir
	}
	if note := port.JoinReasons(why, packageRemark(p, who)); note != "" {
		e.line += "  (" + note + ")"
	}
	switch matters := who == altered || roleOf(e.at) != ""; {
	case l.out.OfPackages[e.at], who == retouched, isSkeleton, l.onlyPaths:
	case p.IsText(), p.Made() && matters:
		e.diff, err = l.diffOf(p)
		isShipped := who == altered && p.Made()
		if isShipped && why == "" && !l.h.Shows.All {
			e.diff = withoutComments(e.diff)
		}
	case isSmall(p):
		e.small = p
	}
	l.entries = append(l.entries, e)
	return err
}

// contents returns the number and total size of the files in the new directory l.set[i], as text.
func (l *lister) contents(i int) string {
	files, size := 0, int64(0)
	for _, p := range l.set[i+1:] {
		if !host.Beneath(string(p.Path), string(l.set[i].Path)) {
			break
		}
		if p.After.Type != host.Dir {
			files, size = files+1, size+p.After.Size
		}
	}
	if files == 0 {
		return "no files"
	}
	if l.onlyPaths {
		return phrases.Counted(files, "file")
	}
	return phrases.Counted(files, "file") + ", " + phrases.BytesText(size)
}

// If a directory has more than manyAlike new or removed paths, a listing shows the first fewAlike and counts the rest.
const manyAlike, fewAlike = 20, 5

// alike returns "+" for a new path and "-" for a removed path. Many entries with the same sign may be shortened to a count.
// It returns "" for an entry that must always be shown.
func (e entry) alike() string {
	if mark := e.line[:1]; e.diff == "" && e.rank%rankLate > rankRights && mark != "~" {
		return mark
	}
	return ""
}

// fold replaces many similar entries in one directory with a few examples and a count. If the entries are spread over
// many sibling directories, fold groups them under the common parent.
func fold(entries []entry) []entry {
	spread := map[string]map[string]bool{} // for each sign (+ or -) and directory, the subdirectories with entries of that sign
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
	count, reported := map[string]int{}, map[string]int{}
	for _, e := range entries {
		count[e.alike()+place(e)]++
	}
	var all []entry
	for _, e := range entries {
		mark, at := e.alike(), place(e)
		n := count[mark+at]
		reported[mark+at]++
		switch {
		case mark == "" || n <= manyAlike:
			all = append(all, e)
		case reported[mark+at] <= fewAlike:
			e.small = nil
			all = append(all, e)
		case reported[mark+at] == fewAlike+1:
			all = append(all, entry{line: fmt.Sprintf("%s %d more in %s (--json lists them)", mark, n-fewAlike, host.Quoted(at))})
		}
	}
	return all
}
