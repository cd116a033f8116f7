package git

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
)

type (
	view   = single.View[Checkout]
	target = single.Target[Checkout]
)

func stays(cause string) target { return target{Forget: true, Reason: "it stays, since " + cause} }

// Settle adjusts the plan of a checkout that will have local changes after the steps planned so far. It refuses a switch
// of commits that would lose them. If the glyph has left the scroll, it leaves such a checkout in place.
func (checkouts) Settle(ctx context.Context, w *port.World, v view, t target, _ *target) (target, error) {
	goes := len(v.Set) == 0
	sameHead := v.Now.Commit == t.To.Commit && v.Now.Branch == t.To.Branch
	if t.Forget || !v.Now.observed || isSameRepository(v.Now, t.To) {
		return t, nil
	}
	r, err := ownerOf(ctx, w, v.Resource)
	if err != nil {
		return t, unreadable(v.Resource, err)
	}
	if !t.To.is() {
		t, err = r.planRemoval(ctx, v, t)
		return t, unreadable(v.Resource, err)
	}
	blocked, err := r.settleOwners(&t)
	if err == nil && blocked == nil && !sameHead {
		blocked, err = r.checkMove(ctx, v, t.To)
	}
	switch {
	case err != nil || blocked == nil:
		return t, unreadable(v.Resource, err)
	case goes:
		return stays(blocked.cause), nil
	}
	return t, blocked.stopLeaf("version")
}

// planRemoval returns t if the checkout can be deleted safely. Otherwise it returns a target that keeps the checkout
// and explains why.
func (r runner) planRemoval(ctx context.Context, v view, t target) (target, error) {
	mount, err := r.mountInside()
	if err != nil {
		return t, err
	}
	unmounted := !r.w.Applying && r.w.Record("mount", mount) != nil && r.w.Declares("mount", mount) == nil
	if mount != "" && !unmounted {
		return stays(host.Quoted(mount) + " is a mount point"), nil
	}
	found, err := r.findWork(ctx, v.Now, v.Left.Commit)
	if err != nil || found.repository != "" {
		return stays(found.repository), err
	}
	managed := ""
	err = host.Walk(r.w, r.dir, func(path string, _ host.Node) error {
		if keys := r.w.Claims(path); len(keys) > 0 && (path != r.dir || t.To.Dir == nil) {
			managed = cmp.Or(managed, string(keys[0]))
		}
		return nil
	})
	files := slices.DeleteFunc(found.files, func(path string) bool { return unmounted && host.Beneath(path, mount) })
	switch {
	case err != nil || managed != "":
		return stays("it holds " + managed), err
	case len(files) == 0:
		return t, nil
	case !undoRunsFirst(r.w):
		return stays(r.describeChangedFile(files[0])), nil
	}
	t.Unsure = true
	t.Reason = "golem cloned it; it stays if the undo of a command leaves local changes, like " + host.Quoted(r.relative(files[0]))
	return t, nil
}

// undoRunsFirst reports whether the plan undoes a command before this point. The plan cannot know which files that
// undo removes.
func undoRunsFirst(w *port.World) bool {
	if w.Applying || !w.AfterChanges {
		return false
	}
	for _, record := range w.RecordsOf("command") {
		for _, layer := range record.Layers {
			if w.InForce(layer.Key) == nil && (layer.Glyph.Attrs["undo"] != nil || cmp.Or[any](layer.Glyph.Attrs["capture"], false) != false) {
				return true
			}
		}
	}
	return false
}

// checkMove returns a blockedError if switching to the target commit would lose local changes, and nil if it is safe.
func (r runner) checkMove(ctx context.Context, v view, to Checkout) (*blockedError, error) {
	const push = "commit and push that, or discard it"
	from := v.Now.Commit
	if blocked, err := r.checkIdle(from, to.Commit); err != nil || blocked != nil {
		return blocked, err
	}
	t, err := r.worktree(ctx)
	if err != nil {
		return nil, err
	}
	edited := slices.DeleteFunc(members(t.edited), func(path string) bool { return t.tracked[path].unwatched || r.manages(path) })
	if changed := append(edited, members(t.staged)...); len(changed) > 0 {
		return r.cannotMove(from, to.Commit, r.describeChangedFile(changed[0]), push), nil
	}
	if !sameCommit(from, v.Left.Commit) { // only look for unpushed commits if somebody moved HEAD; golem's commit came from the remote
		made, err := r.madeHere(ctx)
		if err != nil {
			return nil, err
		}
		var holders []string
		if !slices.Contains(made, from) {
			holders = []string{"--branches"}
		}
		if own, err := r.ownCommit(ctx, []string{from}, holders...); err != nil || own != "" {
			return r.cannotMove(from, to.Commit, own, push), err
		}
	}
	commit, _, err := r.destination(ctx, to)
	if err != nil || commit == "" {
		return nil, err // planning does not fetch, so the apply checks for conflicting local files once it has the commit
	}
	deltas, err := r.deltas(ctx, from, commit)
	if err != nil {
		return nil, err
	}
	files, err := r.obstacles(t, deltas)
	if err != nil || len(files) == 0 {
		return nil, err
	}
	return r.inTheWay(from, commit, files), nil
}

// manages reports whether another glyph manages a path.
func (r runner) manages(path string) bool { return r.w.Owners(path).Any(port.ByGlyph | port.ByArchive) }

// checkIdle returns a blockedError if the index is locked, or an operation like a rebase is in progress.
func (r runner) checkIdle(from, to string) (*blockedError, error) {
	if op, err := r.operation(); err != nil || op != "" {
		return r.cannotMove(from, to, op, "finish or abort it"), err
	}
	lock := r.gitDir + "/index.lock"
	if locked, err := r.exists(lock); !locked {
		return nil, err
	}
	blocked := r.cannotMove(from, to, "another git has locked it", "if no git runs there, remove "+host.Quoted(lock))
	blocked.summary = "Checkout is locked"
	return blocked, nil
}

// inTheWay returns the error for local files that a switch of commits would overwrite.
func (r runner) inTheWay(from, to string, files []string) *blockedError {
	cause, hint := "the other commit would overwrite "+host.Quoted(r.relative(files[0])), "move your version out of the checkout, then run golem again"
	if len(files) > 1 {
		cause += fmt.Sprintf(" and %d more", len(files)-1)
	}
	if r.manages(files[0]) {
		hint = "another glyph manages that file: apply once without that glyph"
	}
	return r.cannotMove(from, to, cause, hint)
}

// Prepare plans the missing parent directories of a new checkout. For a removal, it makes the rest of the plan see the
// files as deleted.
func (checkouts) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Checkout]) error {
	k, ok := t.Work.(*single.Work[Checkout])
	isSurelyRemoved := ok && !c.To.is() && !k.Target.Unsure
	if isSurelyRemoved && !w.Applying {
		return foreseeRemoval(w, c)
	}
	if !c.To.is() || c.From.is() {
		return nil
	}
	anyDir := host.Node{Type: host.Dir, Mode: host.Any, UID: host.Any, GID: host.Any, Flags: host.Any}
	t.Replacement = &replace.Replacement{Path: c.Resource, From: host.Nothing(), To: anyDir}
	defer func() { t.Replacement = nil }()
	if err := place.FindParentsBelowLinks(w, t); err != nil {
		return err
	}
	if err := place.CheckWritable(w, t); err != nil {
		return err
	}
	return foreseeDirectory(ctx, w, c)
}

func foreseeRemoval(w *port.World, c single.Change[Checkout]) error {
	var gone []string
	err := host.Walk(w, c.Resource, func(path string, _ host.Node) error {
		if c.To.Dir == nil || (path != c.Resource && path != c.Resource+"/"+lostAndFound) {
			gone = append(gone, path)
		}
		return nil
	})
	for _, path := range gone {
		w.SetPlanned(path, host.Nothing())
	}
	return err
}
