package changeset

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// An Other holds the file changes of another command or package that is still installed, and that an undo must respect.
type Other struct {
	// Owner is the journal key of the command or package that made the changes.
	Owner string
	// Version changes whenever the journal stores new changes for Owner, so that data about the old ones can be ignored.
	Version string
	Paths   []Path
	// Since is when the program first ran, in nanoseconds. Newer is true if it ran after the program being undone and
	// is of another resource type, like a package installed after a command.
	Since int64
	Newer bool
}

// A holder is the change that another program, named by owner, made to one path.
type holder struct {
	owner string
	path  *Path
	newer bool // the program ran after the one being undone, and is of another resource type
}

// holders groups other programs' changes by path, oldest first.
func holders(others []Other) map[string][]holder {
	all := map[string][]holder{}
	for _, o := range others {
		for i := range o.Paths {
			p := &o.Paths[i]
			all[string(p.Path)] = append(all[string(p.Path)], holder{o.Owner, p, o.Newer})
		}
	}
	for _, list := range all {
		slices.SortStableFunc(list, func(a, b holder) int {
			if a.newer != b.newer { // a package's and a command's sequence numbers are not comparable
				return compareContents(a.path, b.path)
			}
			return compareAge(a.path, b.path)
		})
	}
	return all
}

// compareAge orders two changes of one path by sequence number. Old records have none, and are ordered by content.
func compareAge(a, b *Path) int { return cmp.Or(cmp.Compare(a.Seq, b.Seq), compareContents(a, b)) }

// compareContents orders two changes of one path: the later change started from the earlier one's result. If that does
// not decide, it compares the mtimes that the file had before each change.
func compareContents(a, b *Path) int {
	follows := func(p, earlier *Path) bool {
		return p.Before.SameContent(earlier.After) && !earlier.Before.SameContent(p.After)
	}
	switch {
	case follows(a, b):
		return 1
	case follows(b, a):
		return -1
	}
	return cmp.Compare(a.Before.Mtime, b.Before.Mtime)
}

// Stamp gives a sequence number to each change in paths that has none. The number is higher than any in this program's
// earlier changes (own) and in those of other programs.
func Stamp(paths, own []Path, others []Other) {
	last := 0
	for _, o := range append(others[:len(others):len(others)], Other{Paths: own}) {
		for i := range o.Paths {
			last = max(last, o.Paths[i].Seq)
		}
	}
	for i := range paths {
		if paths[i].Seq == 0 {
			paths[i].Seq = last + 1
		}
	}
}

// newer returns the changes that other programs made to p's path after p, oldest first.
func (pl *planner) newer(p *Path) []holder {
	if pl.rules.Mode == Plain || pl.bringsBack(p) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(pl.shared[string(p.Path)]), func(h holder) bool { return !h.newer && compareAge(h.path, p) <= 0 })
}

// bringsBack reports whether the undo of p gives the program a path back that it had given up.
func (pl *planner) bringsBack(p *Path) bool {
	return pl.rules.IsGivenUp != nil && pl.rules.IsGivenUp(string(p.Path))
}

// overwritesOthers reports whether bringing a path back would replace another program's version, which cannot be merged.
func (pl *planner) overwritesOthers(p *Path, now host.Node) bool {
	return pl.bringsBack(p) && len(pl.shared[string(p.Path)]) > 0 && pl.revert(p, now).foreign
}

// undoesLastWrite reports whether the undo is a downgrade, and nobody has written the file since the change p. The
// saved version, p.Before, then includes all other programs' changes, and is safe to restore.
func (pl *planner) undoesLastWrite(p *Path, now host.Node) bool {
	wroteTheSame := slices.ContainsFunc(pl.newer(p), func(h holder) bool { return now.SameContent(h.path.After) })
	return pl.rules.Mode == Downgrade && now.SameContent(p.After) && !wroteTheSame
}

// beneath removes the change p from n, a later program's version of the same file. If p created the file, n is
// returned unchanged. The exception is a shared file, like a crontab, to which the later program only added lines.
func (pl *planner) beneath(p *Path, n host.Node) host.Node {
	if !p.Before.SameContent(p.After) && n.SameContent(p.After) && !IsAccounts(string(p.Path)) {
		return n // the later program wrote the same content, and still needs it
	}
	replacedProgram := Within(string(p.Path), "/usr", "/opt") && !p.Before.SameContent(p.After)
	if p.Made() {
		if _, after, is, ok := pl.texts(p, n); !ok || !mayBeShared(p) || !holdsLines(is, after) {
			return n
		}
	} else if replacedProgram || (p.IsText() && isIndivisible(p)) {
		return n
	}
	if v := pl.revert(p, n); !v.foreign && v.to.Type == n.Type {
		return v.to
	}
	return n
}

// handOver updates the undo data of later programs that changed the same paths, so that undoing them does not bring
// this program's changes back. An account that is kept for another program's files is assigned to that program.
func (pl *planner) handOver() {
	for i := range pl.set {
		at := string(pl.set[i].Path)
		p := cmp.Or(pl.rules.Whole[at], &pl.set[i])
		if pl.rules.Leaves(p) || pl.staysAsData(p) {
			continue
		}
		newer := pl.newer(p)
		for k, h := range newer {
			q := *h.path
			q.After = pl.beneath(p, q.After)
			if k > 0 {
				q.Before = pl.beneath(p, q.Before)
			} else if v := pl.inheritedBy(h.owner).revert(p, q.Before); !v.foreign {
				q.Before, q.LinkBefore, q.Note = v.to, p.LinkBefore, p.Note
			}
			if k == len(newer)-1 && pl.now[at].SameContent(p.After) && !IsAccounts(at) {
				q.After = pl.beneath(p, pl.now[at]) // this program ran again after the other one, so start from the current file
			}
			pl.Handed[h.owner] = append(pl.Handed[h.owner], q)
		}
		if IsAccounts(at) {
			pl.passAccounts(p, newer)
		}
	}
}

// inheritedBy returns a reverter for the future undo of another program, given by its journal key. Unlike pl's own
// reverter, it removes the users and groups that stay only because that program needs them.
func (pl *planner) inheritedBy(owner string) *reverter {
	r := pl.reverter
	r.staying = maps.Clone(r.staying)
	maps.DeleteFunc(r.staying, func(a Account, _ bool) bool { return pl.heirs[a] == owner })
	return &r
}

// passAccounts handles the users and groups that stay because another program needs them. It adds their entries in a
// file like /etc/passwd to that program's undo data, so that its undo removes them. It skips the listed newer
// programs, whose undo data already covers the file.
func (pl *planner) passAccounts(p *Path, newer []holder) {
	now := pl.now[string(p.Path)]
	left, changes := pl.to[string(p.Path)]
	if !changes {
		left = now
	}
	for _, owner := range slices.Compact(slices.Sorted(maps.Values(pl.heirs))) {
		if owner == "" || slices.ContainsFunc(newer, func(h holder) bool { return h.owner == owner }) {
			continue
		}
		if v := pl.inheritedBy(owner).revert(p, now); !v.foreign && !v.to.SameContent(left) {
			pl.Handed[owner] = append(pl.Handed[owner], Path{Path: p.Path, Before: v.to, After: left, Temp: replace.TempName(), Seq: p.Seq})
		}
	}
}

// heirOf returns the journal key of the other program to which a path belongs after the undo, or "".
func (pl *planner) heirOf(at string) string {
	if pl.inData(at) {
		return ""
	}
	if others := pl.shared[at]; len(others) > 0 {
		return others[len(others)-1].owner
	}
	for _, owner := range slices.Sorted(maps.Keys(pl.Handed)) {
		if slices.ContainsFunc(pl.Handed[owner], func(p Path) bool { return string(p.Path) == at }) {
			return owner
		}
	}
	return ""
}

// passDir assigns a directory that the program created to the other programs with paths inside it, so that their undo
// can remove it. It reports whether there is such a program.
func (pl *planner) passDir(p *Path) (passed bool) {
	for _, o := range pl.rules.Others {
		if slices.ContainsFunc(o.Paths, func(q Path) bool { return q.After.Type != host.Absent && host.Beneath(string(q.Path), string(p.Path)) }) {
			pl.Handed[o.Owner], passed = append(pl.Handed[o.Owner], *p), true
		}
	}
	return passed
}

// passLink assigns a symbolic link that the program created to the later programs that changed the link's target, so
// that the link stays until their undo. It reports whether there is such a program.
func (pl *planner) passLink(p *Path) bool {
	at := string(p.Path)
	if !p.Made() || p.After.Type != host.Link || !pl.now[at].SameContent(p.After) {
		return false
	}
	target := pl.own[LinkTarget(at, p.After)]
	if target == nil || !target.Made() {
		return false
	}
	newer := pl.newer(target)
	for _, h := range newer {
		heir := *p
		heir.Seq = h.path.Seq
		if h != newer[0] {
			heir.Before = p.After
		}
		pl.Handed[h.owner] = append(pl.Handed[h.owner], heir)
	}
	return len(newer) > 0
}

// Compose combines the file changes of two consecutive runs. For each path, the version to restore is the one from
// before its first change, plus any lines that others added between the runs.
func Compose(h *host.Host, blobs host.Blobs, earlier, later []Path) []Path {
	r, was := &reverter{h: h, blobs: blobs}, Index(earlier)
	all := make([]Path, 0, len(earlier)+len(later))
	for _, q := range later {
		p := was[string(q.Path)]
		delete(was, string(q.Path))
		if generatorOf(string(q.Path)) != nil {
			q = following(p, q)
		}
		if p == nil || r.joins(p, &q) {
			all = append(all, q)
		}
	}
	for _, p := range was {
		all = append(all, *p)
	}
	Sort(all)
	return all
}

// joins merges p, an earlier change of the same path, into q. It returns false if the two changes cancel out.
func (r *reverter) joins(p, q *Path) bool {
	v := r.revert(p, q.Before)
	if v.to.Hash != q.Before.Hash || v.to.Type != q.Before.Type {
		q.Packed = p.Packed && v.to.Hash == p.Before.Hash
	}
	q.Note = p.Note
	q.Before, q.LinkBefore, q.Seq, q.Package = v.to, p.LinkBefore, p.Seq, cmp.Or(q.Package, p.Package)
	if q.After.Hash == p.After.Hash && q.After.Blob == "" {
		q.After.Blob = p.After.Blob
	}
	return !host.Untouched(q.Before.Whole(), q.After.Whole())
}

// ComposeAll combines a list of changes, oldest first, into a change set with one entry for each path.
func ComposeAll(h *host.Host, blobs host.Blobs, paths []Path) (set []Path) {
	r, net := &reverter{h: h, blobs: blobs}, map[host.Bytes]*Path{}
	for _, q := range paths {
		p := net[q.Path]
		delete(net, q.Path)
		q = following(p, q)
		if p == nil || r.joins(p, &q) {
			net[q.Path] = &q
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(net), func(a, b host.Bytes) int { return Compare(string(a), string(b)) }) {
		set = append(set, *net[at])
	}
	return set
}

// following prepares the later of two changes of a file for being combined with the earlier one, which may be nil.
// Somebody may have edited the file in between. That edit cannot be isolated if the file is generated, or if the later
// change saved no content because it only set metadata. The result then has only the later change's metadata, so an
// undo sees the file as edited since the first change.
func following(earlier *Path, later Path) Path {
	if earlier == nil || earlier.Before.SameContent(earlier.After) {
		return later
	}
	areFiles := earlier.After.Type == host.File && later.Before.Type == host.File && later.After.Type == host.File
	othersChanged := !later.Before.SameContent(earlier.After) && !later.Before.SameContent(earlier.Before)
	isInseparable := later.Before.SameContent(later.After) || isNeverMerged(string(later.Path))
	if areFiles && othersChanged && isInseparable {
		later.Before, later.After = later.Before.With(earlier.After), later.After.With(earlier.After)
	}
	return later
}

// overlay returns set with the given paths added. They replace any entries with the same name.
func overlay(set, paths []Path) []Path {
	if len(paths) == 0 {
		return set
	}
	replaced := Index(paths)
	all := slices.Concat(slices.DeleteFunc(slices.Clone(set), func(p Path) bool { return replaced[string(p.Path)] != nil }), paths)
	Sort(all)
	return slices.CompactFunc(all, func(a, b Path) bool { return a.Path == b.Path })
}

// LedgerSort is the type of the journal entries that correct a program's undo data. If A and then B edit a file, and A
// is undone, B's saved copy must lose A's lines. The entry is named by B's journal key.
const LedgerSort = "originals"

// An inheritance holds corrections to a program's undo data, written when an older program is undone. They are stored
// separately, because an undo may not change another resource's journal record.
type inheritance struct {
	Version string `json:"version"`
	Paths   List   `json:"paths"`
}

func inherited(w *port.World, o Other) ([]Path, error) {
	entry := w.Ledger[host.RecordKey(LedgerSort, o.Owner)]
	if entry == nil {
		return nil, nil
	}
	var body inheritance
	err := json.Unmarshal(entry.Body, &body)
	if err == nil && body.Version == o.Version {
		err = body.Paths.Open(w.Blobs)
	}
	if err != nil {
		return nil, fmt.Errorf("read the originals that %s inherited: %w", o.Owner, err)
	}
	if body.Version != o.Version {
		return nil, nil // the entry corrects undo data that has since been replaced or forgotten
	}
	return body.Paths.Paths, nil
}

// WithInherited returns a program's file changes, corrected so that undoing them does not bring back the edits of
// programs that are already undone. It returns false if the plan has already undone this program itself.
func WithInherited(w *port.World, o Other) (Other, bool, error) {
	paths, err := inherited(w, o)
	f := forecastOf(w)
	o.Paths = overlay(overlay(o.Paths, paths), f.handed[o.Owner])
	return o, !f.gone[o.Owner], err
}

// Bequeath journals r.Handed, the corrections to other programs' undo data, as part of the planned change t.
func (r *Return) Bequeath(w *port.World, store port.Store, t *port.Turn) error {
	for _, o := range r.rules.Others {
		if len(r.Handed[o.Owner]) == 0 {
			continue
		}
		paths, err := inherited(w, o)
		if err != nil {
			return err
		}
		paths = overlay(paths, r.Handed[o.Owner])
		if err := Keep(w, store, paths); err != nil {
			return err
		}
		list, err := Record(store, paths)
		if err != nil {
			return err
		}
		port.SetLedgerEntry(t, w, LedgerSort, o.Owner, &inheritance{o.Version, list})
	}
	return nil
}

// Disinherit deletes the stored corrections to the undo data of the program with the given journal key. Call it when
// the planned change t undoes that program or rewrites its undo data.
func Disinherit(w *port.World, t *port.Turn, owner string) {
	port.SetLedgerEntry[inheritance](t, w, LedgerSort, owner, nil)
}
