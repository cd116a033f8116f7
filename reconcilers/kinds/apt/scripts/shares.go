package scripts

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/privatekey"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// The script changes of all packages in a transaction are undone together. This file splits that undo, so that the plan
// shows each part under the right glyph.

// A share holds the files and accounts that the plan lists under one purged package, including those of its dependencies.
type share struct {
	// undo holds these packages' data and directories, and the paths and accounts that certainly remain.
	undo     changeset.Return
	packages map[string]bool
	users    []string
	// undecided are the paths that a removal script may still empty or regenerate.
	undecided []string
	// deleted are the edited files that a removal script names in an rm command.
	deleted []string
	// generated lists the generated files that are backed up. unlisted counts those that the journal keeps only for a rollback.
	generated []string
	unlisted  int
	backsUp   []state.Kept
}

// A sharer decides under which package the plan lists each file and account that a purge affects.
type sharer struct {
	*forecaster
	group  map[string]bool
	shares map[string]*share
	// reporters maps each package to the package whose plan entry reports it. changers maps each path to the first
	// package that changed or ships it.
	reporters, changers map[string]string
}

// of returns the files and accounts listed in the plan entry that covers the given package. An empty name selects the
// entry of the transaction's main package.
func (s *sharer) of(resource string) *share {
	reporter := cmp.Or(s.reporters[resource], s.Leader)
	if s.shares[reporter] == nil {
		s.shares[reporter] = &share{packages: map[string]bool{}}
	}
	return s.shares[reporter]
}

// changerOf returns the package that changed or ships a path, or the nearest directory above it.
func (s *sharer) changerOf(at string) string {
	for s.changers[at] == "" && at != "/" {
		at = path.Dir(at)
	}
	return s.changers[at]
}

// share splits the planned undo r of the packages in group, by the package under which the plan shows each part.
func (f *forecaster) share(group map[string]bool, r *changeset.Return) (map[string]*share, error) {
	s := &sharer{f, group, map[string]*share{}, map[string]string{}, map[string]string{}}
	scripted := map[string]bool{}
	for _, resource := range slices.Sorted(maps.Keys(group)) {
		s.reporters[resource] = f.reporter([]string{resource})
		s.of(resource).packages[resource] = true
		for _, at := range slices.Concat(changeset.Names(f.sets[resource]), f.shipped.Paths[resource]) {
			s.changers[at] = cmp.Or(s.changers[at], resource)
		}
		var err error
		if scripted[resource], err = f.hasRemovalScript(resource); err != nil {
			return nil, err
		}
	}
	s.shareAccounts(r)
	if err := s.shareGenerated(r); err != nil {
		return nil, err
	}
	undecided := map[string]bool{}
	for _, at := range r.ChangedSince() {
		undecided[at] = scripted[s.changerOf(at)] && !f.w.WillManage(at)
	}
	for _, stay := range r.Stays {
		resource := s.changerOf(cmp.Or(stay.Path, "/"))
		switch {
		case stay.Path == "":
		case undecided[stay.Path] || (scripted[resource] && f.isDir(stay.Path) && !f.w.Needed(stay.Path)):
			undecided[stay.Path] = true
		default:
			s.of(resource).undo.Stays = append(s.of(resource).undo.Stays, stay)
		}
	}
	for at, isUndecided := range undecided {
		if !isUndecided {
			continue
		}
		if err := s.shareUndecided(at); err != nil {
			return nil, err
		}
	}
	for _, d := range r.Data {
		own := s.of(s.changerOf(d.Path))
		own.undo.Data = append(own.undo.Data, d)
	}
	for _, dir := range slices.DeleteFunc(r.Dirs, func(dir string) bool { return changeset.Within(dir, dataPaths(f.verdict.found)...) }) {
		own := s.of(s.changerOf(dir))
		own.undo.Dirs = append(own.undo.Dirs, dir)
	}
	for _, k := range r.Backups() {
		own := s.of(s.changerOf(k.Path))
		own.backsUp = append(own.backsUp, k)
	}
	s.promiseBackups()
	return s.shares, nil
}

// promiseBackups records the backups that the plan lists, so that the apply makes them even if it cancels the purge.
func (s *sharer) promiseBackups() {
	promised := promiseOf(s.w.Host).backups
	for _, own := range s.shares {
		for _, at := range own.deleted {
			promised[at] = plannedBackup{"edited, and named by its package's removal script", s.changerOf(at)}
		}
		for _, k := range own.backsUp {
			promised[k.Path] = plannedBackup{k.Reason, s.changerOf(k.Path)}
		}
	}
}

// shareUndecided assigns a path to the package whose removal script may delete it.
func (s *sharer) shareUndecided(at string) error {
	resource := s.changerOf(at)
	own := s.of(resource)
	script, err := s.db.Packages[resource].Info().Script(s.w.Host, "postrm")
	if host.Beneath(at, "/etc") && !s.isDir(at) && slices.Contains(filesDeletedBy(script), at) {
		own.deleted = append(own.deleted, at)
	} else {
		own.undecided = append(own.undecided, at)
	}
	return err
}

// shareAccounts assigns each account to the package that created it.
func (s *sharer) shareAccounts(r *changeset.Return) {
	seen := map[string]bool{}
	for _, resource := range slices.Sorted(maps.Keys(s.group)) {
		own := s.of(resource)
		for _, account := range accountsOf(s.w, compose(s.w, s.sets[resource])) {
			_, exists := s.w.Host.Names().Users[account.Name]
			i := slices.IndexFunc(r.Stays, func(stay changeset.Stay) bool { return stay.What == account.String() })
			switch {
			case seen[account.String()]:
			case i >= 0:
				own.undo.Stays = append(own.undo.Stays, r.Stays[i])
			case exists && !account.Group:
				own.users = append(own.users, account.Name)
			}
			seen[account.String()] = true
		}
	}
}

// shareGenerated assigns each generated file that the undo deletes to the package whose scripts created it.
func (s *sharer) shareGenerated(r *changeset.Return) error {
	sums, err := s.checksumsOf(slices.Collect(maps.Keys(s.group)))
	if err != nil {
		return err
	}
	changes, edited := changeset.Index(r.Paths), changeset.Index(r.Foreign)
	for _, resource := range slices.Sorted(maps.Keys(s.group)) {
		var files []replace.PathNode
		for _, p := range compose(s.w, s.sets[resource]) {
			at := string(p.Path)
			goes := changes[at] != nil && changes[at].After.Type == host.Absent
			if goes && edited[at] == nil && s.isGenerated(&p) {
				n := changes[at].Before
				n.Src = func() (io.ReadCloser, error) { return s.w.Host.OpenAt(at) }
				if restored, _ := s.w.Planned(at); restored.Data != nil || restored.Blob != "" { // the run first undoes golem's edits of the file
					n.Src = func() (io.ReadCloser, error) { return replace.Open(restored, s.w.Blobs) }
				}
				files = append(files, replace.PathNode{Path: at, Node: n})
				delete(changes, at)
			}
		}
		listed, unlisted := changeset.WorthListing(files, sums)
		own := s.of(resource)
		own.unlisted += unlisted
		for _, f := range listed {
			own.generated = append(own.generated, f.Path)
			own.backsUp = append(own.backsUp, port.KeptNote(f.Path, withoutSource(f.Node), generatedReason(resource)))
		}
	}
	return nil
}

// isGenerated is changeset.IsGenerated, and includes a private key that a script has put into a cache.
func (v view) isGenerated(p *changeset.Path) bool {
	at, isMadeByScript := string(p.Path), p.Made() && p.Package == ""
	return changeset.IsGenerated(p) || (isMadeByScript && privatekey.InCache(at, privatekey.OnHost(v.w.Host, at, p.After)))
}

// hasRemovalScript reports whether a package's prerm or postrm has handwritten commands.
func (v view) hasRemovalScript(resource string) (bool, error) {
	p := v.db.Packages[resource]
	if p == nil {
		return false, nil
	}
	prerm, err := p.Info().Script(v.w.Host, "prerm")
	postrm := ReadRemovalScript(v.w.Host, p)
	return !generated(prerm) || postrm.Handwritten, errors.Join(err, postrm.Err)
}

// reportShare adds the files and accounts in s to a package's plan entry. Only items that certainly remain count as irreversible.
func (f *forecaster) reportShare(resource string, s *share) error {
	n := f.detailsOf(resource)
	if len(s.users) == 1 {
		n.Reason += "; the user " + s.users[0] + " goes"
	} else if len(s.users) > 1 {
		n.Reason += "; the users " + phrases.AndList(slices.Sorted(slices.Values(s.users))) + " go"
	}
	if len(s.generated) > 0 {
		n.VerboseReason = "generated files go to the backups: " + quotedList(s.generated)
	}
	if s.unlisted > 0 {
		n.VerboseReason = port.JoinReasons(n.VerboseReason, "the journal keeps "+phrases.Counted(s.unlisted, "more generated file")+" for a rollback")
	}
	if len(s.deleted) > 0 {
		n.Reason += "; edited files that its removal script deletes go to the backups: " + quotedList(s.deleted)
	}
	if len(s.undecided) > 0 {
		n.Reason += "; may stay as a removal script leaves it: " + quotedList(s.undecided)
	}
	n.Irreversible, n.BacksUp = append(n.Irreversible, s.undo.Remains()...), append(n.BacksUp, s.backsUp...)
	n.KeptData = append(n.KeptData, s.undo.KeptData()...)
	if s.undo.MayRemain() == "" || f.going[resource].TakesData() { // with purge = true, data written during shutdown is moved to the backups
		return nil
	}
	stops, err := changeset.RunningUnits(f.ctx, f.w, f.shipped.stopPatterns(s.packages))
	if len(stops) > 0 {
		n.VerboseReason = port.JoinReasons(n.VerboseReason, s.undo.MayRemain())
	}
	return err
}

// quotedList formats up to ten paths for a message, and counts the rest.
func quotedList(paths []string) string {
	const most = 10
	var names []string
	for _, at := range slices.Sorted(slices.Values(paths))[:min(len(paths), most)] {
		names = append(names, host.Quoted(at))
	}
	if len(paths) > most {
		names = append(names, fmt.Sprintf("%d more", len(paths)-most))
	}
	return phrases.AndList(names)
}
