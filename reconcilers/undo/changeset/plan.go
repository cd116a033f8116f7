package changeset

import (
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
)

// A Return is the plan for undoing a program's file changes, based on the host's current state.
type Return struct {
	// Paths lists the undo's changes. Before is the current state, and After the state to restore.
	Paths []Path
	// Foreign lists the changes in Paths that need a backup first, for example because they overwrite somebody's edit.
	Foreign []Path
	// Lost lists the saved files that cannot be restored, because something else is at their path. After holds the saved
	// file.
	Lost []Path

	// Data lists the program's user data, like databases. The undo keeps it, except that rolling back a command's run
	// (Evict mode) moves it to the backups.
	Data []Data
	// Elsewhere lists user data outside the program's directories, as on another disk. The undo never removes it.
	Elsewhere []Data
	// Links lists the symbolic links that somebody left in place of a moved directory. dpkg deletes them with the package.
	// Each is stored as a deletion, so that passing the list to Undo recreates them.
	Links []Path
	// Dumps lists the copies of data that the program made before it changed that data. Stays has them, too.
	Dumps []string
	// Stays lists the accounts, lines and paths that the undo keeps, in addition to the data.
	Stays []Stay
	// Handed holds corrected undo data for other programs, by journal key. For example, if a later program edited the
	// same file, its undo must no longer restore this program's lines.
	Handed map[string][]Path
	// Edited lists the program's files whose content somebody has changed since, except logs and caches.
	Edited []string
	// Updated lists the files that get their package's newer version, as from a .dpkg-dist file, instead of the saved one.
	Updated []string
	// GoneUsers lists the program's users that the undo removes.
	GoneUsers []string
	// Stale lists the generated files, in their current state, whose tools must run again; see Regenerate.
	Stale []replace.PathNode
	// Dirs lists the program's topmost directories.
	Dirs []string

	set     []Path
	remarks []string // the plan's remarks on files whose package has changed since
	merged  []string // files that were edited after the program ran, and that the undo does not delete
	rules   Rules
	reasons map[host.Bytes]string // why each path in Foreign is backed up
	known   map[host.Bytes]string // hashes of files that need no separate backup; package swap saves all others
	sockets []string              // sockets and pipes to remove
	units   []string              // names and patterns of the units whose files are removed

	losesOwnLines map[string]bool // merged files, from which only the program's lines are removed
}

// A Stay is an account, line or path of the program that an undo keeps, with the reason.
type Stay struct {
	What string // "user app", "line 3 of /etc/hosts"
	Why  string // "it owns /var/lib/app"
	// Path is the affected file or directory, or "" for an account.
	Path string
	// Passes is true if the item stays only for another command or package, whose undo will remove it.
	Passes bool
}

// A planner holds the state for planning one undo.
type planner struct {
	reverter
	dataSearch
	*Return
	w    *port.World
	dirs *host.Dirs

	own    map[string]*Path
	now    map[string]host.Node // the current state of the set's paths, and of other paths that the undo changes
	to     map[string]host.Node // the target state of each path that the undo changes
	shared map[string][]holder  // other programs' changes of each path, oldest first
	extras []extra              // paths in the program's directories that its installation did not write
	heirs  map[Account]string   // for each account that stays, the journal key of the program that still needs it

	followed    map[string]bool // paths whose undo is already planned, because their package has changed since
	runtimeDirs []string        // paths in /run that others use; loaded by isInUse
}

func newPlanner(w *port.World, set []Path, rules Rules) *planner {
	rules.Leave(rules.Packages.isSuccessors)
	pl := &planner{
		reverter: reverter{h: w.Host, blobs: w.Blobs}, w: w, dirs: w.Host.NewDirs(),
		Return: &Return{set: set, rules: rules, reasons: map[host.Bytes]string{}, Handed: map[string][]Path{}, losesOwnLines: map[string]bool{}},
		own:    Index(set), now: make(map[string]host.Node, len(set)), to: map[string]host.Node{}, shared: holders(rules.Others),
		followed: map[string]bool{},
	}
	if len(rules.Packages.Staying) > 0 || rules.Packages.KeepsNew {
		pl.keeps = pl.keepsEntry
	}
	return pl
}

// Plan computes the undo of the file changes in set without changing the host. It assumes that the changes planned
// earlier in this run have been applied.
func Plan(w *port.World, set []Path, rules Rules) (*Return, error) {
	pl := newPlanner(w, set, rules)
	pl.searches = rules.Mode == Remove
	defer pl.dirs.Close()
	if worked, err := RPMWorkedSince(w, set); err != nil {
		return nil, err
	} else if worked {
		pl.Stays = []Stay{{What: "what it changed", Why: RPMReason}}
		return pl.Return, nil
	}
	for _, phase := range []func() error{
		pl.look, pl.leaveNewerHistory, pl.followPackages, pl.findData, pl.undoFiles, pl.keepRegenerable, pl.undoExtras, pl.undoUnitLinks,
		pl.keepFullDirs, pl.undoAccounts, pl.limitPrivileges,
	} {
		if err := phase(); err != nil {
			return nil, err
		}
	}
	pl.backUpKeys()
	pl.handOver()
	if err := pl.voidGoneFiles(); err != nil {
		return nil, err
	}
	pl.finish()
	for i := range pl.Paths {
		if p := &pl.Paths[i]; rules.WritesAnew && !p.Before.SameContent(p.After) {
			p.After.Mtime = 0
		}
	}
	return pl.Return, nil
}

// leaves reports whether the undo must skip a path, because a glyph, package, unit or other change set now needs it.
func (pl *planner) leaves(p *Path) bool {
	at := string(p.Path)
	isLeft, isMountedOver := pl.rules.Leaves(p), pl.now[at].Mount && pl.now[at].Type != p.Before.Type
	if isLeft || isMountedOver || pl.isInUse(at) {
		return true
	}
	if p.madeDir() && slices.ContainsFunc(pl.shared[at], func(h holder) bool { return h.path.madeDir() }) {
		return true
	}
	if pl.rules.Mode != Remove {
		return false
	}
	if key, claim := pl.managedBy(at); key != "" && (claim.Content || !pl.onlyEdits(p)) {
		pl.stay(at, "", key+" manages it")
		return true
	}
	if pl.now[at].Type == host.Absent {
		return false
	}
	if name := pl.rules.Packages.userOf(p); name != "" {
		pl.stay(at, "", "the package "+name+" uses it")
		return true
	}
	return false
}

// stay records that the undo keeps a path, or a part of it like "line 3".
func (pl *planner) stay(at, part, why string) {
	what := host.Quoted(at)
	if part != "" {
		what = part + " of " + what
	}
	pl.Stays = append(pl.Stays, Stay{What: what, Why: why, Path: at})
}

// undoFiles plans the undo of every path in the set, except the account files.
func (pl *planner) undoFiles() error {
	for i := range pl.set {
		p := &pl.set[i]
		at, now := string(p.Path), pl.now[string(p.Path)]
		switch {
		case pl.followed[at], pl.rules.Regenerated[at]:
		case IsAccounts(at) || pl.leaves(p):
		case pl.isDump(p):
			pl.Dumps = append(pl.Dumps, at)
			pl.stay(at, "", DumpReason)
		case isStale(p, now):
			pl.Stale = append(pl.Stale, replace.PathNode{Path: at, Node: now})
		case pl.staysAsData(p):
			pl.change(at, withoutPrivileges(p, now))
		case len(pl.newer(p)) > 0 && !pl.undoesLastWrite(p, now):
			pl.change(at, pl.beneath(p, now))
		case pl.overwritesOthers(p, now):
			pl.stay(at, "", "another command has changed it since")
		case pl.passLink(p):
		default:
			pl.undoPath(p, now)
		}
		pl.keepDeclaredMetadata(at)
	}
	return nil
}

// undoPath plans the undo of one path, including any backup of its current content.
func (pl *planner) undoPath(p *Path, now host.Node) {
	at := string(p.Path)
	if p.Made() && p.After.Type == host.Special && now.Type == host.Special {
		pl.sockets = append(pl.sockets, at)
		return
	}
	edited := p.isChangedSince(now)
	isNewInEvictedData := pl.rules.Mode == Evict && pl.inData(at) && p.Made()
	isProgramFile := !edited && Within(at, "/opt", "/usr")
	evicts := isNewInEvictedData && !givesRights(at) && !isProgramFile
	switch passing := (pathclass.IsLog(at) || pathclass.IsCache(at)) && !IsTable(at); {
	case evicts && now.Type != host.Special:
		pl.displace(at, host.Nothing(), dataReason)
		return
	case edited && passing && !p.Made():
		return // the log or cache predates the program and has newer content, so do not restore it
	case edited && passing:
		pl.discard(at)
		return
	case edited && pl.rules.Packages.GoesWhole(p) && !pl.w.HasPathRecord(at):
		pl.displace(at, host.Nothing(), "changed since, and purged")
		return
	}
	v := pl.revert(p, now)
	isNewer := v.foreign && edited && !p.Made()
	if v.rewritten || (isNewer && pl.rules.KeepsNewer) {
		pl.stay(at, "", writtenAnew)
		return
	}
	if v.clash != "" {
		pl.stay(at, v.clash, "somebody changed it since")
	}
	if v.lost {
		pl.lose(p, now)
	}
	hasData := len(pl.Data)+len(pl.Elsewhere) > 0
	mayBelongToData := hasData && (p.Made() || pl.rules.Mode == Downgrade)
	losesContent := now.Type == host.File && !now.SameContent(v.to)
	switch {
	case v.foreign && now.Type != host.Dir:
		pl.displace(at, v.to, "changed since the program wrote it")
	case mayBelongToData && losesContent && IsConfiguration(p):
		pl.displace(at, v.to, "configuration of the data; it may hold the key")
	default:
		pl.change(at, v.to)
		pl.losesOwnLines[at] = v.isMerged
	}
}

// IsConfiguration reports whether a program wrote a settings or key file without which its data may be unusable.
func IsConfiguration(p *Path) bool {
	at := string(p.Path)
	if p.After.Type != host.File || p.After.Size == 0 || p.Package != "" {
		return false
	}
	if IsAccounts(at) || givesRights(at) || pathclass.IsPassing(at) {
		return false
	}
	const othersRead = 0o004
	inConfigDir := (Within(at, "/etc", "/usr/local/etc") && !Within(at, "/etc/apt")) || pathclass.HasElement(at, ".config")
	isNamedLikeSecret := slices.Contains([]string{".env", ".key", ".pem"}, path.Ext(at)) && !IsSystem(at)
	isPrivate := p.After.Mode&othersRead == 0
	return inConfigDir || isNamedLikeSecret || isPrivate
}

// lose records that the saved version of a file cannot be restored, because something else is at its path.
func (pl *planner) lose(p *Path, now host.Node) {
	if p.Before.Type == host.File && (p.Before.Blob != "" || p.Packed) {
		pl.Lost = append(pl.Lost, Path{Path: p.Path, Before: now, After: p.Before})
	}
}

// change sets a path's target state.
func (pl *planner) change(at string, to host.Node) { pl.to[at] = to }

// displace plans to back up a path's current content, labelled with the given reason, and then to replace or delete
// it.
func (pl *planner) displace(at string, to host.Node, why string) {
	pl.change(at, to)
	if now := pl.now[at]; now.Type == host.Link || (now.Type == host.File && now.Size > 0) {
		pl.reasons[host.Bytes(at)] = why
	}
}

// discard plans the removal of a log, cache or lock. Only a log or a private key is backed up.
func (pl *planner) discard(at string) {
	if pl.isCachedKey(at, pl.now[at]) {
		pl.displace(at, host.Nothing(), keyReason)
		return
	}
	if pathclass.IsLog(at) {
		pl.displace(at, host.Nothing(), "a log of the program")
		return
	}
	pl.change(at, host.Nothing())
	pl.Know(Path{Path: host.Bytes(at), Before: pl.now[at]})
}

// removes reports whether the undo removes a path.
func (pl *planner) removes(at string) bool {
	to, ok := pl.to[at]
	return ok && to.Type == host.Absent
}

// keepFullDirs cancels the removal of each directory that would not be empty after the undo.
func (pl *planner) keepFullDirs() error {
	var dirs []string
	for at, to := range pl.to {
		if pl.now[at].Type == host.Dir && to.Type != host.Dir {
			dirs = append(dirs, at)
		}
	}
	slices.SortFunc(dirs, func(a, b string) int { return Compare(b, a) })
	full := map[string]bool{}
	for _, dir := range dirs {
		names, err := pl.w.Names(dir)
		if err != nil {
			return err
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			at := path.Join(dir, name)
			isAlreadyGone := pl.own[at] != nil && pl.now[at].Type == host.Absent
			return pl.removes(at) || slices.Contains(pl.sockets, at) || isAlreadyGone
		})
		if len(names) == 0 {
			continue
		}
		delete(pl.to, dir)
		full[dir] = true
		p := pl.own[dir]
		if p == nil {
			continue
		}
		pl.lose(p, pl.now[dir])
		slices.Sort(names)
		others := func(name string) bool { return !full[path.Join(dir, name)] && !pl.inData(path.Join(dir, name)) }
		if i := slices.IndexFunc(names, others); !pl.passDir(p) && i >= 0 {
			pl.stay(dir, "", "it holds "+host.Quoted(names[i]))
		}
	}
	return nil
}

// finish turns the planned target states into the Return's sorted lists.
func (pl *planner) finish() {
	for at, to := range pl.to {
		back := Path{Path: host.Bytes(at), Before: pl.now[at], After: to}
		if p := pl.own[at]; p != nil {
			back.Temp, back.LinkBefore, back.Package, back.InPlace = p.Temp, p.LinkAfter, p.Package, p.InPlace
			if to.Type == p.Before.Type && to.Hash == p.Before.Hash {
				back.LinkAfter = p.LinkBefore
			}
		}
		if back.Temp == "" {
			back.Temp = replace.TempName()
		}
		if host.Differs(back.Before, to) != "" || (back.LinkAfter != "" && !isSameFile(pl.h, at, string(back.LinkAfter))) {
			pl.Paths = append(pl.Paths, back)
		}
	}
	Sort(pl.Paths)
	pl.GoneUsers = slices.Sorted(slices.Values(pl.gone))
	for _, p := range pl.Paths {
		if pl.reasons[p.Path] != "" {
			pl.Foreign = append(pl.Foreign, p)
		}
	}
	pl.units = RemovedUnits(pl.w, pl.Paths)
	for i := range pl.set {
		p, at := &pl.set[i], string(pl.set[i].Path)
		now := pl.now[at]
		isChanged := p.isChangedSince(now)
		isBookkeeping := pathclass.ToolNotes.Has(at) && !pathclass.ToolWritten.Has(at)
		isTools := IsTable(at) || pathclass.IsPassing(at) || isBookkeeping
		stays := !pl.removes(at) && !pl.inData(at) && !pl.followed[at]
		if isChanged && stays && !isTools {
			pl.merged = append(pl.merged, at)
		}
	}
}

// ChangedSince returns the set's files that others have edited since, and that still exist after the undo.
func (r *Return) ChangedSince() []string { return r.merged }
