package scripts

import (
	"errors"
	"maps"
	"path"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// A promise records the plan's decisions about package data, so that the apply follows them.
type promise struct {
	// held are the packages that are not purged, because they have data.
	held map[string]bool
	// unsaved holds the data directories that are deleted without a backup, for lack of disk space.
	unsaved map[string]bool
	// stale lists the generated files to rebuild after each transaction, keyed by the transaction's main package.
	stale map[string][]string
	// backups holds the backups that the plan announced for purges, by path.
	backups map[string]plannedBackup
	// parents holds the directories that packages share, and that are no package's data (parents.go).
	parents map[string]bool
}

// A plannedBackup holds the reason for a file's backup, and the package whose purge deletes the file.
type plannedBackup struct{ reason, resource string }

func promiseOf(h *host.Host) *promise {
	return host.Remember(&h.Cache, "data of packages", func() *promise {
		return &promise{map[string]bool{}, map[string]bool{}, map[string][]string{}, map[string]plannedBackup{}, map[string]bool{}}
	})
}

// reported remembers the messages about earlier transactions, so that the plan prints each once.
type reported struct {
	// removals holds the packages whose removal the plan already describes, and purged those of them that it purges.
	removals, purged map[string]bool
	// vanishing holds the directories that are removed when script changes are undone.
	vanishing map[string]bool
	// unwatched is set once the plan has warned that scripts cannot be recorded.
	unwatched bool
}

func reportedIn(w *port.World) *reported {
	return port.Remember(w, "told of scripts", func() *reported {
		return &reported{removals: map[string]bool{}, purged: map[string]bool{}, vanishing: map[string]bool{}}
	})
}

// A forecaster predicts, for the plan, which data, files and accounts an apt transaction keeps, deletes or restores.
type forecaster struct {
	*survey
	*Forecast
	Batch
	reported *reported
	// going holds the purge modes of the packages to remove, including the dependencies removed at the end of the run.
	going   map[string]purge.Mode
	verdict *verdict
}

// Forecast implements Recorder. An apply reuses the decisions of its plan.
func (r watched) Forecast(b Batch) (*Forecast, error) {
	f := &forecaster{Forecast: newForecast(), Batch: b, reported: reportedIn(r.w), going: maps.Clone(b.Tx.Modes), verdict: &verdict{}}
	if err := f.reportFoundPurges(r.view); err != nil {
		return nil, err
	}
	if err := f.reportComebacks(r.view); err != nil || len(f.going) == 0 {
		return f.Forecast, err
	}
	if !r.w.Applying {
		if err := f.workOut(r.view); err != nil {
			return nil, err
		}
	}
	for resource, mode := range b.Tx.Modes {
		e := b.Tx.Effect(resource)
		e.Judged = true
		if mode.Purges() && !promiseOf(r.w.Host).held[resource] {
			continue
		}
		wasPurge := e.Spare()
		f.Spared[resource] = Spared{WasPurge: wasPurge, To: e.To, ForData: len(f.verdict.held[resource]) > 0}
	}
	b.Tx.DropIdle()
	f.Stale = promiseOf(r.w.Host).stale[b.Leader]
	return f.Forecast, r.foreseeEmptied(b.Tx)
}

func (f *forecaster) workOut(v view) (err error) {
	if f.survey, err = v.survey(f.Tx.Effects); err != nil {
		return err
	}
	later, err := f.Later()
	if err != nil {
		return err
	}
	maps.DeleteFunc(later, func(resource string, _ purge.Mode) bool { return f.reported.removals[resource] })
	maps.Copy(f.going, later)
	f.promiseSharedParents(f.going)
	if f.verdict, err = f.judge(f.going, f.reported); err != nil {
		return err
	}
	for resource := range f.going {
		promiseOf(f.w.Host).held[resource] = len(f.verdict.held[resource]) > 0
	}
	f.reportData()
	if err := f.reportFoundDirs(); err != nil {
		return err
	}
	return f.reportUndo()
}

// reporter chooses the plan entry for a message about the given packages, since dependencies have no entry of their own.
// In order of preference, it returns one of them that is being removed, a removed package that pulled one of them in,
// or the transaction's main package.
func (f *forecaster) reporter(owners []string) string {
	for _, resource := range f.Turns {
		if slices.Contains(owners, resource) && f.going[resource] != purge.Unset {
			return resource
		}
	}
	for _, resource := range f.Turns {
		pulled := f.pulledIn(resource, Wants)
		if f.going[resource] != purge.Unset && slices.ContainsFunc(owners, func(owner string) bool { return pulled[owner] }) {
			return resource
		}
	}
	return f.Leader
}

// reportData adds to the plan which data is kept, backed up or deleted.
func (f *forecaster) reportData() {
	elsewhere := map[string][]changeset.Data{}
	for _, d := range f.verdict.stays {
		resource, advice := f.reporter(f.verdict.owners[d.Path]), "purge = true moves it to the backups and removes the rest"
		switch {
		case d.IsElsewhere():
			elsewhere[resource] = append(elsewhere[resource], d)
			continue
		case d.Unseen != "", d.LeadsTo != "":
			advice = ""
		case f.going[resource].TakesData():
			advice = "another package uses the directory, or it holds files from before golem"
		}
		n := f.detailsOf(resource)
		n.KeptData = append(n.KeptData, port.Remain{Name: dataText(d), Why: advice})
	}
	for resource, data := range elsewhere {
		n := f.detailsOf(resource)
		n.KeptData = append(n.KeptData, port.Remain{Name: dataText(data...), Why: "no purge takes data outside the package's directories"})
	}
	room := backupRoom(f.w.Host)
	for _, d := range f.verdict.evicts {
		n := f.detailsOf(f.reporter(f.verdict.owners[d.Path]))
		if d.Size > room {
			promiseOf(f.w.Host).unsaved[d.Path] = true
			n.Irreversible = append(n.Irreversible, "its data is deleted, and the journal's disk has no room for a backup: "+dataText(d))
			continue
		}
		room -= d.Size
		if d.LeadsTo != "" {
			n.Reason += "; the link " + host.Quoted(d.Path) + " goes to the backups"
		} else {
			n.Reason += "; its data goes to the backups: " + dataText(d)
		}
		n.BacksUp = append(n.BacksUp, state.Kept{Path: d.Path, Reason: dataReason})
	}
}

// reportUndo plans the undo of script changes that follows a purge, and adds its leftovers and backups to the plan.
func (f *forecaster) reportUndo() error {
	group := map[string]bool{}
	for resource, mode := range f.going {
		if f.verdict.purges(resource, mode) && !f.reported.removals[resource] {
			group[resource], f.reported.purged[resource] = true, true
		}
		f.reported.removals[resource] = true
	}
	if len(group) == 0 {
		return nil
	}
	r, err := f.planUndo(group)
	if err != nil {
		return err
	}
	r.SetHandedToOtherKinds(f.w)
	promiseOf(f.w.Host).stale[f.Leader] = r.StaleFiles()
	for _, p := range r.Paths {
		f.reported.vanishing[string(p.Path)] = p.Before.Type == host.Dir && p.After.Type == host.Absent
	}
	r.Data = slices.DeleteFunc(r.Data, func(d changeset.Data) bool { return changeset.Within(d.Path, dataPaths(f.verdict.stays)...) })
	if notes := r.PackageNotes(); notes != "" {
		f.detailsOf(f.Leader).Reason += "; " + notes
	}
	shares, err := f.share(group, r)
	if err != nil {
		return err
	}
	for _, resource := range f.Turns {
		if shares[resource] != nil {
			if err := f.reportShare(resource, shares[resource]); err != nil {
				return err
			}
		}
	}
	return nil
}

// planUndo plans the undo of the script changes of the packages in group, against the host's predicted state after the purge.
func (f *forecaster) planUndo(group map[string]bool) (*changeset.Return, error) {
	set, err := f.setOf(group)
	if err != nil {
		return nil, err
	}
	w := f.w.Fork()
	defer w.Close()
	w.Overlay = maps.Clone(w.Overlay)
	gone, err := f.foreseePurge(w, group)
	if err != nil {
		return nil, err
	}
	rules, err := f.withCommands(f.rules(group, f.began(group)), group, set)
	if err != nil {
		return nil, err
	}
	rules.Leaves, rules.Accounts = leavesShipped(f.shipped, gone), f.accountRules(gone, set)
	rules.Packages.Purged, rules.Packages.Dirs = group, f.made
	rules.Others = slices.DeleteFunc(rules.Others, func(o changeset.Other) bool { return gone[o.Owner] })
	set = slices.DeleteFunc(set, func(p changeset.Path) bool { return isGoneSince(w, &p) })
	return changeset.Plan(w, set, rules)
}

// goneWith returns the given packages plus all other packages that this run purges.
func (f *forecaster) goneWith(group map[string]bool) map[string]bool {
	var staying []string
	for resource := range f.db.Packages {
		if !f.histories[resource].isOrigin() || f.isDeclared(resource) {
			staying = append(staying, resource)
		}
	}
	needed := f.graph.Reach(staying, Wants, func(_, other string, _ dpkg.Relation) bool { return f.histories[other] != nil })
	gone := maps.Clone(group)
	for resource, h := range f.histories {
		if !needed[resource] && !h.Removed && len(f.verdict.held[resource]) == 0 {
			gone[resource] = true
		}
	}
	return gone
}

// foreseePurge updates w, the plan's model of the host, as if the given packages and all others that this run purges
// were gone. It marks their files as deleted, and also the data that moves to the backups. It returns all those packages.
func (f *forecaster) foreseePurge(w *port.World, group map[string]bool) (map[string]bool, error) {
	gone := f.goneWith(group)
	var paths []string
	for resource := range gone {
		for _, p := range pathsOf(f.histories[resource].Layers) {
			if !group[resource] && p.Made() && p.After.Type != host.Dir {
				paths = append(paths, string(p.Path))
			}
		}
		for _, conffile := range f.db.Packages[resource].ConffilePaths() { // dpkg also purges the .dpkg-dist and .dpkg-old copies
			at := dpkg.RealPath(w.Host, conffile)
			paths = append(paths, at+DistSuffix, at+".dpkg-old")
		}
		for _, at := range f.shipped.Paths[resource] {
			onlyItsOwn := !group[resource] && len(f.shipped.Shippers[at]) == 1
			if !f.shipped.ByOthers(at, gone) && (!f.isDir(at) || onlyItsOwn) {
				paths = append(paths, at)
			}
		}
	}
	links, err := f.deadAlternatives(gone)
	for _, d := range f.verdict.evicts {
		err = errors.Join(err, walkFiles(f.w, d.Path, func(at string) error { paths = append(paths, at); return nil }))
	}
	for _, at := range slices.Concat(paths, links) {
		_, planned := w.Planned(at)
		if isGlyphs := planned || w.HasPathRecord(at); !isGlyphs || !w.Needed(at) {
			w.SetPlanned(at, host.Nothing())
		}
	}
	return gone, err
}

// foreseeEmptied marks as deleted the unmanaged contents of purged packages' directories that also hold managed files.
// Otherwise the plan would wrongly report that these directories remain.
func (v view) foreseeEmptied(tx *txn.Transaction) error {
	for dir, goes := range reportedIn(v.w).vanishing {
		body, _ := v.w.MadeDir(dir)
		e := tx.Effect(body.BroughtBy)
		isPurged := e != nil && e.Purge
		if !goes || !isPurged || v.w.Needed(dir) {
			continue
		}
		names, err := v.w.Names(dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			if at := path.Join(dir, name); !v.w.HasPathRecord(at) {
				v.w.SetPlanned(at, host.Nothing())
			}
		}
	}
	return nil
}
