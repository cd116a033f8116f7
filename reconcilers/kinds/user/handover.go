package user

import (
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/port"
)

// These texts describe a new user's home in the plan.
const (
	homeMade      = "(created)"
	homeNotMade   = "(not made)"
	homeFound     = "(already there, left as it is)"
	homeTakenOver = "(golem created it as a parent directory; the user will own it)"
)

// A handover changes a directory's owner. For example, golem created /home/ada as the parent of a declared file, and now
// gives it to the new user ada, or takes it back when ada is removed. Was and Is hold the old and new owner and mode.
type handover struct {
	Path string    `json:"path"`
	Was  host.Node `json:"was"`
	Is   host.Node `json:"is"`
}

// planHome plans the initial files of a new home, so that later glyphs are planned as if those files existed.
func planHome(w *port.World, v userView, g *userTarget) error {
	home := g.To.MadeHome
	n, err := w.Look(home)
	if err != nil {
		return err
	}
	body, listed := w.MadeDir(home)
	isCreatedParent := n.Type == host.Dir && listed && body.Made
	switch {
	case isCreatedParent && !w.DirExists(home):
		return attrError("name", "Glyphs are in the wrong order",
			"an earlier glyph creates %s as a parent directory, so root would own it. golem applies glyphs in the order "+
				"written: move %s up, above everything in its home", host.Quoted(home), v.Glyph.Key)
	case isCreatedParent:
		if err := takeOver(w, &g.To); err != nil {
			return err
		}
	case n.Type == host.Dir: // another glyph declares the directory
		g.To.MadeHome, g.Reason = "", g.To.reasonWithHome(homeFound)
		return nil
	default:
		if g.To.Parents, err = missingParents(w, home); err != nil {
			return err
		}
	}
	if g.To.EarlierSharers, err = usersWithHomeOf(w, g.To); err != nil {
		return err
	}
	files, err := homeFiles(w, g.To)
	for _, h := range g.To.Handovers {
		files = append(files, replace.PathNode{Path: h.Path, Node: h.Is})
	}
	for _, f := range files {
		foresee(w, g, f.Path, f.Node)
	}
	return err
}

// takeOver handles a new user whose home golem has already created as the parent of a declared path. It plans to give
// the user the home and such parent directories inside it. It also records which files of /etc/skel the home already has.
func takeOver(w *port.World, to *userState) error {
	for _, dir := range ledgerDirs(w, to.MadeHome) {
		n, err := w.Look(dir)
		if err != nil {
			return err
		}
		if n.Type != host.Dir || !isMadeParent(w, dir) {
			continue
		}
		h := handover{dir, dirNode(n.Mode, n.UID, n.GID), dirNode(n.Mode, to.uid(), to.gid())}
		if dir == to.MadeHome {
			h.Is.Mode = homeMode(w)
		}
		to.Handovers = append(to.Handovers, h)
	}
	skel, err := skeleton(w, *to)
	if err != nil {
		return err
	}
	to.FoundSkeleton = nil
	for rel := range skel {
		if n, err := w.Look(to.MadeHome + rel); err != nil {
			return err
		} else if n.Type != host.Absent {
			to.FoundSkeleton = append(to.FoundSkeleton, to.MadeHome+rel)
		}
	}
	slices.Sort(to.FoundSkeleton)
	return nil
}

// ledgerDirs returns the directories at or below top that golem tracks as parents of managed paths, sorted.
func ledgerDirs(w *port.World, top string) []string {
	var dirs []string
	for _, entry := range w.Ledger {
		isPath := entry != nil && entry.Sort == port.PathSort
		if isPath && (entry.Resource == top || host.Beneath(entry.Resource, top)) {
			dirs = append(dirs, entry.Resource)
		}
	}
	slices.Sort(dirs)
	return dirs
}

// missingParents lists the directories that must be made above a path.
func missingParents(w *port.World, p string) ([]replace.PathNode, error) {
	above, err := w.Look("/")
	if err != nil {
		return nil, err
	}
	var missing []replace.PathNode
	for _, dir := range slices.Backward(host.Ancestors(p)) {
		n, err := w.Look(dir)
		if err != nil {
			return nil, err
		}
		if n.Type == host.Absent {
			n = port.ParentNode(w.Host, above)
			if !countsAsMade(w, dir) {
				body, _ := w.MadeDir(dir)
				n = body.Node // recreate the directory with the owner and mode that it had earlier
			}
			missing = append(missing, replace.PathNode{Path: dir, Node: n})
		}
		above = n
	}
	return missing, nil
}

// countsAsMade reports whether golem, after creating a missing directory, may later remove it again. It is false if the
// directory existed before golem and somebody deleted it, because golem is then only restoring it.
func countsAsMade(w *port.World, dir string) bool {
	body, ok := w.MadeDir(dir)
	return !ok || body.Made
}

// planAbsentHome plans the removal of a home that golem created, for a user that is declared absent.
// The home stays if somebody else has added files.
func planAbsentHome(w *port.World, v userView, g userTarget, planned *userTarget) (userTarget, error) {
	home := v.Now.MadeHome
	contents, err := contentsOf(w, v.Now, w.Needed)
	if err != nil || !contents.exists {
		return g, err
	}
	if planned != nil && planned.To.MadeHome != "" {
		g.Reason, g.To.MadeHome = planned.Reason, home
		return g, nil
	}
	if len(contents.foreign) > 0 && planned != nil { // fail, because the approved plan promised to remove the home
		return g, &InUseError{"home of " + v.Resource, contents.foreign}
	}
	if len(contents.foreign) > 0 {
		g.Reason += fmt.Sprintf("; its home %s stays, because it holds %s", host.Quoted(home), firstFew(contents.foreign))
		g.To.MadeHome = home
		return g, nil
	}
	return planHomeRemoval(w, g, contents)
}

// planHomeRemoval plans the removal of a home to which nobody but golem has added files. If glyphs still declare paths
// inside, the directory stays, but the user no longer owns it.
func planHomeRemoval(w *port.World, g userTarget, contents homeContents) (_ userTarget, err error) {
	if !contents.exists {
		return g, nil
	}
	home := contents.dir.Path
	if len(contents.declared) == 0 {
		g.Reason += ", and its home " + host.Quoted(home)
		if !w.Applying {
			w.SetPlanned(home, host.Nothing())
		}
		return g, nil
	}
	g.Reason += fmt.Sprintf("; its home %s stays, because it holds %s", host.Quoted(home), firstFew(contents.declared))
	if g.To.Handovers, err = handoversToParents(w, home, contents.parents); err != nil {
		return g, err
	}
	for _, h := range g.To.Handovers {
		foresee(w, &g, h.Path, h.Is)
	}
	for _, f := range contents.own {
		foresee(w, &g, f.Path, host.Nothing())
	}
	return g, nil
}

// handoversToParents returns the changes of owner and mode that turn a home, and the given directories below it, into
// ordinary parent directories.
func handoversToParents(w *port.World, home string, parents []string) ([]handover, error) {
	uid, gid, err := w.OwnerAbove(home)
	if err != nil {
		return nil, err
	}
	var all []handover
	for _, dir := range append([]string{home}, parents...) {
		n, err := w.Look(dir)
		if err != nil {
			return nil, err
		}
		all = append(all, handover{dir, dirNode(n.Mode, n.UID, n.GID), port.ParentNode(w.Host, host.Node{UID: uid, GID: gid})})
	}
	return all, nil
}

// foresee records the planned state of a path, so that the rest of the plan sees that state.
func foresee(w *port.World, g *userTarget, path string, n host.Node) {
	if !w.Applying {
		w.SetPlanned(path, n)
	}
	g.Touches = append(g.Touches, path)
}

func dirNode(mode, uid, gid int) host.Node {
	return host.Node{Type: host.Dir, Mode: mode, UID: uid, GID: gid, Flags: host.Any}
}

// Prepare plans the journal entries that track parent directories and disabled users, and adds warnings to the plan.
func (users) Prepare(ctx context.Context, w *port.World, t *port.Turn, m userChange) error {
	if err := programs.Require(w, t, "", "useradd"); err != nil {
		return err
	}
	recordClosed(w, t, m)
	t.Warnings = slices.Concat(t.Warnings, warnOfOldGroups(w, m), warnOfUses(w, t, m), warnOfCronJobs(w, m))
	for _, up := range m.To.Parents {
		if countsAsMade(w, up.Path) {
			t.SetLedger(w, up.Path, &port.LedgerBody{Made: true, Node: up.Node})
		}
	}
	if removesHome(m) { // stop tracking the directories that are removed with the home
		for _, dir := range ledgerDirs(w, m.From.MadeHome) {
			if body, ok := w.MadeDir(dir); ok && !body.Made {
				t.SetLedger(w, dir, nil)
			}
		}
	}
	for _, h := range m.To.Handovers {
		if m.To.There && h.Path == m.To.MadeHome {
			t.SetLedger(w, h.Path, nil)
		} else {
			t.SetLedger(w, h.Path, &port.LedgerBody{Made: true, Node: h.Is})
		}
	}
	return noteKeysBackup(w, t, m)
}

// handoversOf returns the directories whose owner changes, in order: innermost first when the user becomes the owner,
// and outermost first when the user is removed.
func handoversOf(m userChange) []handover {
	dirs := slices.Clone(m.To.Handovers)
	if m.Undo {
		dirs = slices.Clone(m.From.Handovers)
		for i, h := range dirs {
			dirs[i].Was, dirs[i].Is = h.Is, h.Was
		}
	}
	if m.To.There {
		slices.Reverse(dirs)
	}
	return dirs
}

// handOver sets the new owner and mode of each directory. It skips directories that somebody else has changed.
func handOver(ctx context.Context, w *port.World, keep replace.Keeper, dirs []handover) error {
	b := replace.NewBatch(w.Host, w.Blobs, keep, 1)
	defer b.Close()
	for _, h := range dirs {
		err := b.Put(ctx, h.Path, replace.TempName(), func(s *replace.Replacement) {
			asLeft := s.From.UID == h.Was.UID && s.From.GID == h.Was.GID && s.From.Mode == h.Was.Mode
			if s.From.Type == host.Dir && asLeft {
				s.To.UID, s.To.GID, s.To.Mode = h.Is.UID, h.Is.GID, h.Is.Mode
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// removeHome removes a home and the files that golem created with it, unless the home holds other files. If the home must
// stay as the parent of a declared path, it gets a new owner, and only the files created with it are removed.
func removeHome(ctx context.Context, w *port.World, store port.Store, m userChange, now userState) error {
	dirs := handoversOf(m)
	if err := handOver(ctx, w, port.KeeperFor(store, m.Step), dirs); err != nil {
		return err
	}
	needed := w.Needed
	if m.Undo { // an undo returns to the time before the user existed, so ignore the paths that the scroll declares
		needed = func(string) bool { return false }
	}
	contents, err := contentsOf(w, now, needed)
	if err != nil || (len(dirs) == 0 && len(contents.foreign)+len(contents.declared) > 0) {
		return err
	}
	files := slices.Clone(contents.own)
	slices.Reverse(files) // remove a directory's contents first
	if len(dirs) == 0 && contents.exists {
		files = append(files, contents.dir)
	}
	if m.Undo {
		for _, up := range slices.Backward(m.From.Parents) {
			if n, err := w.Host.Observe(w.Dirs, up.Path, 0); err != nil {
				return err
			} else if n.Type == host.Dir {
				files = append(files, replace.PathNode{Path: up.Path, Node: n})
			}
		}
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, m.Step), len(files))
	defer b.Close()
	w.Dirs.Drop(now.MadeHome)
	for _, f := range files {
		s := &replace.Replacement{Path: f.Path, From: f.Node, To: host.Nothing(), Temp: replace.TempName(), MayStay: true}
		s.Known = f.Node.Hash // no backup for copies of /etc/skel, or for golem's own keys
		if _, err := b.Run(ctx, []*replace.Replacement{s}); err != nil {
			return err
		}
	}
	return nil
}
