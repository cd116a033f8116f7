package packages

import (
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/internal/passwd"
	"golem/reconcilers/internal/pathclass"
	"golem/reconcilers/internal/systemd"
	"golem/reconcilers/internal/watch"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
)

// A reversal undoes a change set of packages, after apt has purged them or brought their old versions back. Their scripts have
// done a part of the work by then, and may have done more than they should.
type reversal struct {
	// survey is the look before apt ran.
	*survey
	store port.Store
	keep  swap.Keeper
	// group has the packages, set their changes, and times the files that were rewritten with them.
	group map[string]bool
	set   []changeset.Path
	times []stamp
	// since is when the oldest of the changes began.
	since int64
	rules changeset.Rules
	// protected is data that stays: no script may delete in it.
	protected []string
	// thorough reports that a glyph asks for the purge. Then lines of others do not keep a file in the packages' own directories.
	thorough bool
	// asLeft has the packages that still had the version that golem installed.
	asLeft map[string]bool
}

// A span is all that scripts did to one path while apt ran.
type span struct {
	watch.Change
	parts []watch.Change
}

func spansOf(changes []watch.Change) []*span {
	var all []*span
	by := map[string]*span{}
	for _, c := range changes {
		if by[c.Path] == nil {
			by[c.Path] = &span{Change: c}
			all = append(all, by[c.Path])
		}
		by[c.Path].After, by[c.Path].parts = c.After, append(by[c.Path].parts, c)
	}
	return all
}

// run finishes the undo. changes are those of the group's scripts, and after is a look at the packages as they are now.
func (r *reversal) run(changes []watch.Change, after *survey) (*changeset.Return, error) {
	r.w.Forget()
	if err := r.removeDeadAlternatives(); err != nil {
		return nil, err
	}
	back, err := r.sortOut(spansOf(changes), after.shipped)
	if err == nil {
		_, err = r.undo(back, changeset.Rules{Mode: changeset.Plain})
	}
	if err != nil {
		return nil, err
	}
	r.set = slices.DeleteFunc(r.set, func(p changeset.Path) bool { return isGoneSince(r.w, &p) })
	if err := r.takeEdits(); err != nil {
		return nil, err
	}
	after.made, after.changed, after.histories = r.made, r.changed, r.histories
	r.rules.Leaves, r.rules.Needs = leavesShipped(after.shipped, nil), after.accountNeeds(r.group, r.set, false)
	explained := r.rules.Explains
	r.rules.Explains = func(at string) bool { return after.shipped.Has(at) || !r.shipped.Has(at) && explained(at) }
	done, err := r.undo(r.set, r.rules)
	if err != nil {
		return nil, err
	}
	return done, r.restoreTimes()
}

// sortOut brings the change set up to what the scripts left. It backs up the work of others that they destroyed, and returns
// the changes that they should not have made.
func (r *reversal) sortOut(spans []*span, shipped *shipment) ([]changeset.Path, error) {
	own := changeset.Index(r.set)
	wrong, dropped := map[string]bool{}, map[host.Bytes]bool{}
	var made []changeset.Path
	for _, s := range spans {
		p := own[s.Path]
		switch {
		case r.isWrong(s, p, shipped):
			for _, at := range append(host.Ancestors(s.Path), s.Path) {
				wrong[at] = wrong[at] || at == s.Path || s.After.Type == host.Absent
			}
			continue
		case p == nil && s.Before.Type == host.Absent:
			s.After.Src = nil
			made = append(made, changeset.Path{Path: host.Bytes(s.Path), Before: s.Before, After: s.After, Temp: swap.TempName()})
		case p != nil && s.Before.SameContent(p.After):
			if s.After.Type != host.Absent || !p.Made() {
				p.After, p.After.Src = s.After, nil
			}
			continue
		case p != nil && s.After.Type == host.File && p.After.Blob == "":
			dropped[p.Path] = true // a cache that others rebuilt since, and the script once more
		}
		if err := r.backUp(s, p); err != nil {
			return nil, err
		}
	}
	r.set = append(slices.DeleteFunc(r.set, func(p changeset.Path) bool { return dropped[p.Path] }), made...)
	changeset.Sort(r.set)
	var changes []watch.Change
	for _, s := range spans {
		if wrong[s.Path] {
			changes = append(changes, s.parts...)
		}
	}
	return r.watcher.load(r.w, r.store, "", changes)
}

// isWrong reports whether golem takes a change of the scripts back. p is the path in the change set, or nil.
func (r *reversal) isWrong(s *span, p *changeset.Path, shipped *shipment) bool {
	deleted := s.After.Type == host.Absent
	switch {
	case changeset.IsAccounts(s.Path): // the undo of the change set decides which accounts go
		return true
	case s.Before.Type == host.Absent, s.Before.Type == host.Special:
		return false
	case deleted && (changeset.Within(s.Path, r.protected...) || r.w.WillManage(s.Path)):
		return true
	case p != nil:
		return deleted && p.Before.Type != host.Absent && p.After.Type != host.Absent && !r.inMade(s.Path)
	case deleted && (shipped.Has(s.Path) || r.isOthers(s.Path)):
		return true
	case r.inMade(s.Path):
		return false
	case !deleted:
		return s.Before.Mtime < r.since
	}
	// A directory's own times prove little. But dpkg would have created one that was missing.
	return s.Born < r.since || s.Before.Type == host.Dir && slices.ContainsFunc(r.shipped.Shippers[s.Path], func(resource string) bool { return r.asLeft[resource] })
}

// isOthers reports whether a path is in the change set of a package that stays.
func (r *reversal) isOthers(at string) bool {
	return r.changed[at] && slices.ContainsFunc(r.rules.Others, func(o changeset.Other) bool {
		return slices.ContainsFunc(o.Paths, func(p changeset.Path) bool { return string(p.Path) == at && p.After.Type != host.Absent })
	})
}

// backUp saves a file that a script deleted or replaced, and that holds the work of others or a log.
func (r *reversal) backUp(s *span, p *changeset.Path) error {
	was := s.Before
	edited := s.After.Type == host.File && (p == nil || p.After.Blob != "") // the script only took its own lines out
	if was.Src == nil || was.Size == 0 || was.SameContent(s.After) || edited || pathclass.IsCache(s.Path) || s.Author == byGolem ||
		p != nil && was.SameContent(p.Before) {
		return nil
	}
	if err := storeBytes(r.store, s.Path, was); err != nil {
		return err
	}
	why := "changed since, and purged with " + s.Author
	if pathclass.IsLog(s.Path) {
		why = "a log, purged with " + s.Author
	} else if p == nil {
		why = "put there since, and purged with " + s.Author
	}
	was.Src = nil
	return r.keep(s.Path, was, strings.TrimSuffix(why, " with "), nil)
}

// takeEdits backs up the generated files that others edited in the packages' own directories, and has them go whole.
func (r *reversal) takeEdits() error {
	for i := range r.set {
		p, at := &r.set[i], string(r.set[i].Path)
		if !r.thorough || !p.Made() || p.After.Type != host.File || !r.inMade(at) || pathclass.IsPassing(at) || changeset.Within(at, r.protected...) ||
			r.w.HasPathRecord(at) || !changeset.IsSystem(at) {
			continue
		}
		now, err := changeset.Look(r.w.Host, r.w.Dirs, at)
		if err != nil {
			return err
		}
		if now.Type != host.File || now.SameContent(p.After) || r.isOthers(at) {
			continue
		}
		if err := r.keep(at, now, "changed since, and purged", func() (*os.File, error) { return r.w.Host.OpenAt(at) }); err != nil {
			return err
		}
		p.After = now
	}
	return nil
}

// undo undoes a change set. It logs its own changes first, so that they can be taken back, too.
func (r *reversal) undo(set []changeset.Path, rules changeset.Rules) (*changeset.Return, error) {
	r.w.Forget()
	if slices.ContainsFunc(changeset.Names(set), changeset.IsAccounts) {
		unlock, err := passwd.Lock(r.ctx, r.w.Host)
		if err != nil {
			return nil, err
		}
		defer unlock()
	}
	done, err := changeset.Prepare(r.ctx, r.w, set, rules)
	if err != nil {
		return nil, err
	}
	names := changeset.Names(done.Paths)
	err = watch.Record(r.w.Host, r.watcher.log, byGolem, names, func() error { return done.Do(r.ctx, r.w, r.keep) })
	if err == nil && slices.ContainsFunc(names, host.HoldsUnits) {
		r.w.Host.UnitFilesChanged = true
		err = systemd.RereadFiles(r.ctx, r.w)
	}
	if err == nil && slices.ContainsFunc(names, func(at string) bool { return strings.HasPrefix(at, "/etc/ld.so.conf") }) {
		err = changeset.Refresh(r.ctx, r.w.Host, r.w.Timeout)
	}
	return done, err
}

// restoreTimes gives each file that has its original content again its original time.
func (r *reversal) restoreTimes() error {
	r.w.Forget()
	var set []changeset.Path
	seen := map[host.Bytes]bool{}
	for _, was := range r.times {
		if seen[was.Path] {
			continue
		}
		now, err := changeset.Look(r.w.Host, r.w.Dirs, string(was.Path))
		if err != nil {
			return err
		}
		if seen[was.Path] = now.Hash == was.Hash; now.Hash == was.Hash && now.Mtime != was.Mtime {
			p := changeset.Path{Path: was.Path, Before: now, After: now, Temp: swap.TempName()}
			p.Before.Mtime = was.Mtime
			set = append(set, p)
		}
	}
	changeset.Sort(set)
	_, err := r.undo(set, changeset.Rules{Mode: changeset.Plain})
	return err
}

// leavesShipped returns the rule that leaves to dpkg what packages outside a group ship: new paths, and their programs.
func leavesShipped(shipped *shipment, group map[string]bool) func(*changeset.Path) bool {
	return func(p *changeset.Path) bool {
		at := string(p.Path)
		return shipped.ByOthers(at, group) && (p.Made() || p.Before.Type != host.Dir && !host.Beneath(at, "/etc"))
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

// isToolFile reports whether a path belongs to a tool that scripts call.
func isToolFile(w *port.World, at string) bool {
	n, err := w.Lstat(at)
	beside := slices.Contains([]string{distSuffix, ".dpkg-old", ".dpkg-bak", ".ucf-dist", ".ucf-old"}, path.Ext(at))
	return beside || pathclass.ToolOwned.Has(at) || err == nil && host.Beneath(string(n.Target), "/etc/alternatives")
}

// handOver returns the paths that the histories of the packages that stay take over, by package: the originals that the undo
// passes on, the directories that they ship, and the new content of their own files.
func (r *reversal) handOver(done *changeset.Return, changes []watch.Change, shipped *shipment) map[string][]changeset.Path {
	handed := maps.Clone(done.Handed)
	for _, p := range r.set {
		for _, resource := range shipped.Shippers[string(p.Path)] {
			if h := r.histories[resource]; p.Made() && p.After.Type == host.Dir && h != nil && h.Origin && !r.group[resource] {
				handed[resource] = append(handed[resource], p)
			}
		}
	}
	touched := map[string]*span{}
	for _, s := range spansOf(changes) {
		touched[s.Path] = s
	}
	for _, o := range r.rules.Others {
		has := changeset.Index(handed[o.Owner])
		for _, p := range o.Paths {
			s := touched[string(p.Path)]
			if s == nil || has[s.Path] != nil || !p.Made() || !s.Before.SameContent(p.After) {
				continue
			}
			if now, err := changeset.Look(r.w.Host, r.w.Dirs, s.Path); err == nil && now.Type == host.File {
				p.After = now
				handed[o.Owner] = append(handed[o.Owner], p)
			}
		}
	}
	return handed
}
