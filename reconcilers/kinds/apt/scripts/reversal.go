package scripts

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// An undoing describes the script changes to undo for a group of packages.
type undoing struct {
	// group holds the packages. The field set holds their scripts' file changes, and the field times holds the old
	// mtimes of the rewritten files.
	group map[string]bool
	set   []changeset.Path
	times []stamp
	// births holds the old creation times of the symlinks that the scripts recreated with the same target.
	births []birth
	// since is when the oldest of the changes began.
	since int64
	// purges is set if at least one package is purged. Otherwise all are downgraded.
	purges bool
	// isAlone is set if apt changes only the packages whose script changes are being undone.
	isAlone bool
	// upgrades holds those changes to undo that were made while upgrading a package. The field earlier holds the script
	// changes from before those upgrades.
	upgrades []changeset.Path
	earlier  []layer
	// asLeft has the packages that still had the version that golem installed.
	asLeft map[string]bool
}

// A reversal undoes script changes after apt has purged or downgraded their packages. The removal scripts have already
// undone some of the changes, and may have deleted too much.
type reversal struct {
	// survey is the state before apt ran.
	*survey
	undoing
	watcher *watcher
	rules   changeset.Rules
	// protected lists the data directories to keep. Files that a script deletes there are restored.
	protected []string
}

// newReversal prepares to undo the script changes in u. t logs the undo's own writes. The last argument lists the data
// directories that golem left on the host when it removed these packages earlier.
func (s *survey) newReversal(t *watcher, u undoing, data []string) *reversal {
	rules := s.rules(u.group, u.since)
	rules.Data = data
	rules = s.withState(rules, u.upgrades, u.earlier)
	if !u.purges {
		rules = s.forDowngrade(rules, u.earlier)
	}
	return &reversal{survey: s, undoing: u, watcher: t, rules: rules}
}

// run undoes the script changes that remain after apt has finished. changes holds the writes of the packages' scripts
// during that apt run. It returns the undo's result, and a fresh snapshot of dpkg's file lists.
func (r *reversal) run(log *watch.Log, changes []watch.Change) (*changeset.Return, *survey, error) {
	r.w.Forget()
	r.times = append(r.times, stampsOf(log.Changes)...)
	after, err := r.afterwards()
	if err != nil {
		return nil, nil, err
	}
	if err := r.removeDeadAlternatives(); err != nil {
		return nil, nil, err
	}
	if r.purges {
		r.rules.Packages = changeset.Packages{Purged: r.group, Dirs: r.made, Protected: r.protected}
	}
	rewrites, err := r.findRewrites(log)
	if err != nil {
		return nil, nil, err
	}
	wrong, err := r.sortOut(spansOf(changes), after.shipped)
	if err != nil {
		return nil, nil, err
	}
	if err := r.watcher.revert(r.w, wrong); err != nil {
		return nil, nil, err
	}
	r.set = slices.DeleteFunc(rewrites.applyTo(r.set), func(p changeset.Path) bool { return isGoneSince(r.w, &p) })
	r.rules.Regenerated, r.rules.Whole = rewrites.regenerated, rewrites.whole
	r.rules.Leaves, r.rules.Accounts = leavesShipped(after.shipped, nil), after.accountRules(r.group, r.set)
	explained := r.rules.Explains
	r.rules.Explains = func(at string) bool { return after.shipped.Has(at) || (!r.shipped.Has(at) && explained(at)) }
	done, err := r.watcher.undo(r.w, byGolem, r.set, r.rules)
	if err != nil {
		return nil, nil, err
	}
	if err := changeset.Regenerate(r.w, r.watcher.keeper(), done.StaleFiles(), r.watcher.Run); err != nil {
		return nil, nil, err
	}
	return done, after, r.watcher.restoreTimes(r.w, r.times)
}

// sortOut compares the removal scripts' writes with the changes recorded at installation, and updates r.set to the
// work that is left for golem. It backs up user edits that the scripts destroyed. It returns the removal scripts'
// writes that must themselves be reverted, like the deletion of a user's file.
func (r *reversal) sortOut(spans []*span, shipped *shipment) ([]changeset.Path, error) {
	own := changeset.Index(r.set)
	wrong := map[string]bool{}
	var made []changeset.Path
	for _, s := range spans {
		p := own[s.Path]
		switch {
		case r.isWrong(s, p, shipped):
			wrong[s.Path] = true
			for _, dir := range host.Ancestors(s.Path) {
				wrong[dir] = wrong[dir] || s.After.Type == host.Absent
			}
			continue
		case p == nil && s.Before.Type == host.Absent:
			s.After.Src = nil
			made = append(made, changeset.Path{Path: host.Bytes(s.Path), Before: s.Before, After: s.After, Temp: replace.TempName()})
		case p != nil && s.Before.SameContent(p.After):
			if (s.After.Type != host.Absent || !p.Made()) && !r.isInterleaved(p) {
				p.After, p.After.Src = s.After, nil
			}
			continue
		}
		if err := r.watcher.backUp(s, p); err != nil {
			return nil, err
		}
	}
	r.set = append(r.set, made...)
	changeset.Sort(r.set)
	var changes []watch.Change
	for _, s := range spans {
		if wrong[s.Path] {
			changes = append(changes, s.parts...)
		}
	}
	return r.watcher.load("", changes)
}

// isInterleaved reports whether a package or command that stays edited the same file after the change p. The copy saved
// for undoing that later edit still contains p's lines. golem needs p unmodified to remove them from the copy.
func (r *reversal) isInterleaved(p *changeset.Path) bool {
	isLater := func(q changeset.Path) bool { return q.Path == p.Path && q.Seq > p.Seq }
	hasLater := func(o changeset.Other) bool { return slices.ContainsFunc(o.Paths, isLater) }
	return p.Before.Type == host.File && p.After.Type == host.File && slices.ContainsFunc(r.rules.Others, hasLater)
}

// isWrong reports whether a removal script's change must be reverted, like deleting a user's file. p is the
// installation's recorded change to the same path, or nil.
func (r *reversal) isWrong(s *span, p *changeset.Path, shipped *shipment) bool {
	deleted := s.After.Type == host.Absent
	switch {
	case changeset.IsAccounts(s.Path): // revert all of it; golem decides afterwards which accounts to delete
		return true
	case s.Before.Type == host.Absent, s.Before.Type == host.Special:
		return false
	case deleted && (changeset.Within(s.Path, r.protected...) || r.w.WillManage(s.Path)):
		return true
	case p != nil:
		onlyEdited := p.Before.Type != host.Absent && p.After.Type != host.Absent
		return deleted && onlyEdited && !r.inMade(s.Path)
	case deleted && (shipped.Has(s.Path) || r.isOthers(s.Path)):
		return true
	case r.inMade(s.Path):
		return false
	case deleted && r.isInHome(s.Path): // a user's file, even if it is newer than the package
		return true
	case !deleted:
		return s.Before.Mtime < r.since
	}
	// A directory's creation time is unreliable. But if golem installed the current version and did not see dpkg create
	// the directory, the directory must be older than the package.
	cameInto := slices.ContainsFunc(r.shipped.Shippers[s.Path], func(resource string) bool { return r.asLeft[resource] })
	return r.isOlder(s) || (s.Before.Type == host.Dir && cameInto)
}

// isOlder reports whether a path existed before the script changes that are being undone.
func (r *reversal) isOlder(s *span) bool {
	wasRecreated := func(b birth) bool { return string(b.Path) == s.Path && b.Born < r.since }
	return s.Born < r.since || slices.ContainsFunc(r.births, wasRecreated)
}

// isInHome reports whether a resolved path is under /home or /root. Either may be a symlink to another disk.
func (r *reversal) isInHome(at string) bool {
	return host.Beneath(at, dpkg.RealDir(r.w.Host, "/home")) || host.Beneath(at, dpkg.RealDir(r.w.Host, "/root"))
}

// isOthers reports whether a package that stays installed has created or edited a path.
func (r *reversal) isOthers(at string) bool {
	return r.changed[at] && slices.ContainsFunc(r.rules.Others, func(o changeset.Other) bool {
		return slices.ContainsFunc(o.Paths, func(p changeset.Path) bool { return string(p.Path) == at && p.After.Type != host.Absent })
	})
}

// backUp backs up a file that a script deleted or replaced, if it is a log or has content from outside the package. p is
// the installation's recorded change to the file, or nil.
func (t *watcher) backUp(s *span, p *changeset.Path) error {
	was := s.Before
	holdsNothing := was.Src == nil || was.Size == 0 || isCache(s.Path, was)
	staysKnown := was.SameContent(s.After) || (p != nil && was.SameContent(p.Before))
	onlyLostOwnLines := s.After.Type == host.File && (p == nil || p.After.Blob != "")
	if holdsNothing || staysKnown {
		return nil
	}
	if onlyLostOwnLines || s.Author == byGolem {
		return nil
	}
	if err := t.storeBytes(s.Path, was); err != nil {
		return err
	}
	why := "changed since, and purged with " + s.Author
	if pathclass.IsLog(s.Path) {
		why = "a log, purged with " + s.Author
	} else if p == nil {
		why = "put there since, and purged with " + s.Author
	}
	was.Src = nil
	return t.keeper()(s.Path, was, strings.TrimSuffix(why, " with "), nil)
}

// revert undoes exactly the given file changes. Unlike a purge, it does not check whether their directories hold user data.
func (t *watcher) revert(w *port.World, set []changeset.Path) error {
	_, err := t.undo(w, byGolem, set, changeset.Rules{Mode: changeset.Plain})
	return err
}

// revertAs undoes the given file changes. It logs its writes as made by the named package, so that they are undone
// in turn when that package is removed.
func (t *watcher) revertAs(author string, set []changeset.Path) error {
	_, err := t.undo(t.w, author, set, changeset.Rules{Mode: changeset.Plain})
	return err
}

// undo reverts the file changes in set, following rules. It logs its own writes first, so that they can be undone too.
func (t *watcher) undo(w *port.World, author string, set []changeset.Path, rules changeset.Rules) (*changeset.Return, error) {
	w.Forget()
	if slices.ContainsFunc(changeset.Names(set), changeset.IsAccounts) {
		unlock, err := passwd.Lock(t.ctx, w.Host)
		if err != nil {
			return nil, err
		}
		defer unlock()
	}
	rules.IsLogged = true
	done, err := changeset.Prepare(t.ctx, w, set, rules)
	if err != nil {
		return nil, err
	}
	if err := t.needRoom(sizeOf(done.Paths)); err != nil {
		return nil, err
	}
	names := changeset.Names(done.Paths)
	logged := slices.Clone(names)
	for _, p := range done.Paths { // log the temporary names too, because a crash may leave them and nothing else lists them
		logged = append(logged, path.Join(path.Dir(string(p.Path)), p.Temp))
	}
	err = t.logChange(author, logged, func() error { return done.Do(t.ctx, w, t.keeper()) })
	if err == nil && slices.ContainsFunc(names, host.HoldsUnits) {
		w.Host.UnitFilesChanged = true
		err = systemd.RereadFiles(t.ctx, w)
	}
	if err == nil && slices.ContainsFunc(names, func(at string) bool { return strings.HasPrefix(at, "/etc/ld.so.conf") }) {
		err = changeset.Refresh(t.ctx, w.Host, w.Timeout)
	}
	return done, err
}

// restoreTimes restores the mtime of each file that has its original content again.
func (t *watcher) restoreTimes(w *port.World, times []stamp) error {
	w.Forget()
	var set []changeset.Path
	settled := map[host.Bytes]bool{}
	for _, was := range times {
		if settled[was.Path] {
			continue
		}
		now, err := changeset.Look(w.Host, w.Dirs, string(was.Path))
		if err != nil {
			return err
		}
		settled[was.Path] = now.Hash == was.Hash
		if now.Hash == was.Hash && now.Mtime != was.Mtime {
			p := changeset.Path{Path: was.Path, Before: now, After: now, Temp: replace.TempName()}
			p.Before.Mtime = was.Mtime
			set = append(set, p)
		}
	}
	changeset.Sort(set)
	return t.revert(w, set)
}

// leavesShipped returns a filter for paths that an undo leaves to dpkg. Such a path is shipped by a package other than
// the given ones, and either was newly created or is a file outside /etc.
func leavesShipped(shipped *shipment, group map[string]bool) func(*changeset.Path) bool {
	return func(p *changeset.Path) bool {
		at := string(p.Path)
		isProgram := p.Before.Type != host.Dir && !host.Beneath(at, "/etc")
		return shipped.ByOthers(at, group) && (p.Made() || isProgram)
	}
}

// isGoneSince reports whether a script edited a path that somebody has deleted since, like the configuration of another package.
func isGoneSince(w *port.World, p *changeset.Path) bool {
	if p.Package != "" || p.Before.Type == host.Absent || p.After.Type == host.Absent {
		return false
	}
	n, err := w.Look(string(p.Path))
	return err == nil && n.Type == host.Absent
}
