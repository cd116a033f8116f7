package recursive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
	"golem/state"
)

// A Reconciler manages the owners and modes beneath recursive directories. Its zero value is ready for use.
type Reconciler struct{}

// Locate implements port.Reconciler. It returns the paths as declared. Symlinks are resolved later, because the run may
// still create some.
func (Reconciler) Locate(_ context.Context, _ *port.World, glyphs []*scrolls.Glyph, _ []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	spots := map[*scrolls.Glyph]port.Spot{}
	for _, g := range glyphs {
		spots[g] = port.Spot{Resource: argumentsOf(g.Attrs).path}
	}
	return spots, nil, nil
}

// A turn holds the working state for planning one change to a directory's contents.
type turn struct {
	ctx context.Context
	w   *port.World
	// glyph is the declared glyph, or nil for an undo.
	glyph *scrolls.Glyph
	root  string
	want  spec

	before   stored
	recorded index            // the paths that the journal has for this directory
	byInode  map[inode]*entry // the journal's entries by inode; built on first use
	others   []tree
	foreseen []index // the changes of the plan's earlier steps

	linked          map[inode][]visit // the visited files that have several hard links
	record, changes listing
	isKept          []bool // for each entry of t.recorded, whether its path stays in the journal
	updated         index  // the changed entries, while few enough for an incremental update
	tally           tally
	movesOthers     bool // a changed path is also managed by other glyphs
}

// A work holds the planned changes beneath one directory until they are applied.
type work struct {
	after, expect   stored
	record, changes []byte
	tally           tally
	movesOthers     bool
}

// Turn implements port.Reconciler. It walks the directory, and plans the changes of owners and modes.
func (Reconciler) Turn(ctx context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	t := &port.Turn{Request: r, SawBeyond: true}
	if len(r.Set) > 0 && t.Unobserved(&Form, t.OnlyLayer(), r.Set[0]) {
		return t, nil
	}
	if len(r.Set) == 0 && r.Record != nil && port.IsUnknown(r.Record.Found) {
		t.Begin()
		for key, g := range r.Drop {
			t.Undeclare(&Form, key, g, port.Change{Effect: port.EffectForget, Reason: "golem does not know its original state; left as it is"}, false)
		}
		return t, nil
	}
	if err := port.NeedProc("read the paths beneath " + host.Quoted(r.Resource)); err != nil {
		return nil, err
	}
	var g *scrolls.Glyph
	if len(r.Set) > 0 {
		g = r.Set[0]
	}
	k, err := workOut(ctx, w, r, g)
	if isReportedByDirectory(w, r.Resource, err) {
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	k.begin(t)
	if earlier, _ := r.Foreseen.([]*work); !w.Applying {
		t.Leaves = append(slices.Clip(earlier), k)
	}
	k.judge(t, t.Acts)
	return t, nil
}

// workOut walks the directory and computes the changes for g. If g is nil or not recursive, they restore the owners
// and modes from before golem.
func workOut(ctx context.Context, w *port.World, r port.Request, g *scrolls.Glyph) (*work, error) {
	t := &turn{ctx: ctx, w: w}
	if err := t.recall(r); err != nil {
		return nil, err
	}
	want := nothingSet()
	if isRecursive(g) {
		var err error
		if want, err = t.declare(g, r); err != nil {
			return nil, err
		}
		if err := t.walk(t.root, want); err != nil {
			return nil, err
		}
	}
	was := string(t.before.Root)
	isWalked := was == t.root || (t.root != "" && host.Beneath(was, t.root))
	if was != "" && !isWalked {
		if err := t.walk(was, nothingSet()); err != nil { // the glyph is removed, or its path resolves differently now
			return nil, err
		}
	}
	after, record, err := t.finishRecord()
	if err != nil {
		return nil, err
	}
	changes := t.changes.finish()
	if !w.Applying {
		plannedListings(w).Store(record.Hash, record.Data)
	}
	root := host.Bytes(t.root)
	if !isRecursive(g) {
		root = t.before.Root
	}
	after.Root, after.AllExecutable = root, want.makesExecutable()
	return &work{
		after: after, expect: stored{Root: root, Blob: changes.Hash, Paths: t.changes.count},
		record: record.Data, changes: changes.Data, tally: t.tally, movesOthers: t.movesOthers,
	}, nil
}

// recall loads the journal's records of recursive directories, and the changes of the plan's earlier steps.
func (t *turn) recall(r port.Request) (err error) {
	if r.Record != nil {
		if t.before, err = readStored(r.Record.After, r.Resource); err != nil {
			return err
		}
	}
	if t.recorded, err = t.before.index(t.w); err != nil {
		return err
	}
	t.isKept = make([]bool, len(t.recorded))
	t.foreseen = slices.Clone(*undoneSteps(t.w))
	earlier, _ := r.Foreseen.([]*work)
	for _, k := range earlier {
		changes, err := readIndex(t.w, k.expect, k.changes)
		if err != nil {
			return err
		}
		t.foreseen = append(t.foreseen, changes)
	}
	t.others, err = treesOf(t.w, r.Resource)
	return err
}

// declare resolves and checks the glyph's directory, and returns the values to set beneath it.
func (t *turn) declare(g *scrolls.Glyph, r port.Request) (spec, error) {
	written := cmp.Or(t.w.InForce(directoryKey(r.Resource)), g) // this glyph has the source positions for errors
	at, err := t.w.ResolveDir(r.Resource)
	if err == nil {
		err = checkRoot(t.w, at.Real)
	}
	if err != nil {
		return spec{}, &port.AttrError{Glyph: written, Attr: "recursive", Summary: "Directory cannot be recursive", Err: err}
	}
	t.root, t.glyph = at.Real, g
	return specOf(t.w, t.glyph)
}

// isReportedByDirectory reports whether err is about the owner or group, which the plan already reports for the
// directory's own glyph.
func isReportedByDirectory(w *port.World, resource string, err error) bool {
	wrong, ok := errors.AsType[*port.AttrError](err)
	isAboutAccount := ok && (wrong.Attr == "owner" || wrong.Attr == "group")
	return isAboutAccount && !w.Applying && w.InForce(directoryKey(resource)) != nil
}

func directoryKey(path string) scrolls.Key { return Form.KeyOf(scrolls.Attrs{"path": path}) }

// checkRoot refuses a real directory whose contents golem must not change.
func checkRoot(w *port.World, root string) error {
	if host.Protected[root] {
		return errors.New("it leads to " + host.Quoted(root) + ", a directory that the system needs")
	}
	for _, link := range protectedLinks(w) {
		if link.target == root || host.Beneath(link.target, root) {
			return fmt.Errorf("%s, a directory that the system needs, is a link to %s. Declare a directory in it", link.path, host.Quoted(link.target))
		}
	}
	for _, own := range w.Host.OwnFiles {
		if host.Beneath(own, root) {
			return fmt.Errorf("%s holds golem's own journal, %s. Declare the directories beside it, or move the journal with --state",
				host.Quoted(root), host.Quoted(own))
		}
	}
	return nil
}

// A protectedLink is a system directory that resolves to another path through a symlink.
type protectedLink struct{ path, target string }

// protectedLinks returns the host's symlinked system directories. It omits /srv, /opt, /mnt and /media, which often
// point to one application's data.
func protectedLinks(w *port.World) []protectedLink {
	return host.Remember(&w.Host.Cache, "protected links", func() (all []protectedLink) {
		for _, dir := range slices.Sorted(maps.Keys(host.Protected)) {
			if slices.Contains([]string{"/srv", "/opt", "/mnt", "/media"}, dir) {
				continue
			}
			if at, err := w.Resolve(dir, true); err == nil && at.Real != dir {
				all = append(all, protectedLink{dir, at.Real})
			}
		}
		return all
	})
}

// relative returns path relative to the recursive directory, for display.
func (t *turn) relative(path string) string {
	for _, root := range []string{t.root, string(t.before.Root)} {
		if root != "" && host.Beneath(path, root) {
			return strings.TrimPrefix(path, root+"/")
		}
	}
	return path
}

// begin stores the planned changes in t, and sets the flags that the engine needs to run them.
func (k *work) begin(t *port.Turn) {
	t.Work, t.Acts = k, k.expect.Paths > 0
	// RunsPrograms is set although no program runs. It is the only way to let later glyphs accept that their paths have
	// changed since the plan.
	t.RunsPrograms = k.movesOthers
	t.ReadsChanges = len(t.Set) > 0
}

// beginStep creates the journal entry for the change. The list of paths has old and new values, so it serves as both
// the expected result and the undo data.
func (k *work) beginStep(t *port.Turn) {
	t.Begin()
	t.Step.Inverse, t.Step.Expect = host.Encode(k.expect), host.Encode(k.expect)
}

// judge builds the entries for the journal and the plan. acts is true if any path changes, or may change.
func (k *work) judge(t *port.Turn, acts bool) {
	k.beginStep(t)
	if len(t.Set) == 0 {
		for key, g := range t.Drop {
			t.Undeclare(&Form, key, g, k.describeUndo(), acts)
		}
		return
	}
	g, old := t.Set[0], t.OnlyLayer()
	c := k.describeDeclared(g)
	if !t.Judge(&Form, old, g, acts, &c, k.describeDrift()) {
		t.Step = nil
		return
	}
	if !acts || c.Op == state.Repair {
		c.Verb = ""
	}
	k.addRemarks(&c)
	t.Declare(&Form, old, g, c, acts)
	t.Step.After = t.NewRecord(stored{Root: k.after.Root}, k.after, t.NewLayer(g, acts || (old != nil && old.Changed)))
}

// Prepare implements port.Reconciler. It refuses a read-only file system, and adapts the plan to the run's earlier changes.
func (Reconciler) Prepare(ctx context.Context, w *port.World, t *port.Turn) error {
	k, ok := t.Work.(*work)
	if !ok || t.Step == nil {
		return nil
	}
	if fd, err := w.Dirs.Find(string(k.expect.Root)); err == nil && t.Acts {
		if err := unix.Faccessat(fd, ".", unix.W_OK, unix.AT_EACCESS); errors.Is(err, unix.EROFS) {
			return host.Wrap(err, "change the paths beneath", string(k.expect.Root))
		}
	}
	if w.Applying {
		return nil
	}
	if len(t.Set) > 0 && isRecursive(t.Set[0]) && slices.ContainsFunc(w.Earlier, func(earlier *port.Turn) bool { return mayFill(t.Set[0], earlier) }) {
		k.tally.awaits, t.Acts = true, true
		k.tally.awaitsCheckout = slices.ContainsFunc(w.Earlier, func(earlier *port.Turn) bool {
			return earlier.Sort == port.GitSort && earlier.Resource == string(k.expect.Root)
		})
		k.judge(t, true)
	}
	if t.Record == nil {
		return nil
	}
	return k.recordPlannedOwners(w, t)
}

// recordPlannedOwners records the planned owners in w, so that the same run can remove a user or group that no longer
// owns any path. For an undo, it also excludes paths that are deleted earlier in the run from the plan's counts.
func (k *work) recordPlannedOwners(w *port.World, t *port.Turn) error {
	staying := 0
	err := eachEntry(w, k.expect, k.changes, func(e entry) error {
		if n, planned := w.Planned(e.path); planned && n.Type == host.Absent {
			return nil
		}
		staying++
		if !e.from.sameOwner(e.to) {
			passwd.SetPlannedOwner(w, e.path, e.to[uid], e.to[gid])
		}
		return nil
	})
	if len(t.Set) == 0 && staying < k.tally.changed.count {
		k.tally.paths -= k.tally.changed.count - staying
		k.tally.changed.count, t.Acts = staying, staying > 0
		k.judge(t, t.Acts)
	}
	return err
}

// mayFill reports whether the planned change t may create paths beneath g's directory, as an archive or a command may.
func mayFill(g *scrolls.Glyph, t *port.Turn) bool {
	own := directoryKey(argumentsOf(g.Attrs).path)
	trigger := Triggers(g)[0]
	return t.Step != nil && slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool {
		isOtherGlyph := part.Key != own && part.Key != g.Key
		return part.Changed && isOtherGlyph && trigger.Matches(part.Key)
	})
}
