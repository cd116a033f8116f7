package scripts

import (
	"errors"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/watch"
	"golem/state"
)

// unwatched is the Recorder and Session for hosts on which golem cannot intercept apt's writes. It records nothing.
type unwatched struct {
	view
	why error
}

// Forecast implements Recorder. It warns once per plan that the changes of installation scripts are not recorded.
func (u unwatched) Forecast(b Batch) (*Forecast, error) {
	f, reported := newForecast(), reportedIn(u.w)
	installs := slices.ContainsFunc(b.Tx.Effects, func(e txn.Effect) bool { return e.To.Installed() })
	if installs && !reported.unwatched && !errors.Is(u.why, watch.ErrUnsupported) {
		reported.unwatched = true
		f.detailsOf(b.Leader).Irreversible = []string{
			"files and users that the scripts of packages create are not recorded, because " + u.why.Error(),
		}
	}
	for _, e := range b.Tx.Effects {
		if (e.To.Installed() || e.RestoresFound) && HasSavedPurge(u.w, e.Resource) {
			n := f.detailsOf(b.Leader)
			n.Irreversible = append(n.Irreversible, "the purged files of "+e.Resource+" stay in the backups, because "+u.why.Error())
		}
	}
	return f, nil
}

// Begin implements Recorder. It stops the instances of removed template units, because maintainer scripts do not know
// their names.
func (u unwatched) Begin(_ port.Store, _ *port.Turn, tx *txn.Transaction) (Session, error) {
	instances := slices.DeleteFunc(txn.UnitsOf(tx.Effects), func(id string) bool { return !strings.Contains(id, "@") })
	return u, systemd.Stop(u.ctx, u.w, instances...)
}

// BeginUndo implements Recorder. It restores any data that s moved to the backups. This Recorder never moves data, but
// s may have run at a time when golem could still intercept apt's writes.
func (u unwatched) BeginUndo(store port.Store, s *state.Step, _ []txn.Effect, _ map[string]*txn.Target) (Session, error) {
	_, err := restoreEvicted(u.w, store, s)
	return u, err
}

// Run implements Session.
func (u unwatched) Run(c host.Command) (host.Output, error) { return u.w.Host.Do(u.ctx, c) }

// Finish implements Session.
func (unwatched) Finish() error { return nil }

// Abort implements Session.
func (unwatched) Abort() error { return nil }

// Unseen implements Session. It returns the files in /etc that the removal script deletes, and that are not the package's.
func (u unwatched) Unseen(p *dpkg.Package) ([]state.Kept, error) {
	script, err := p.Info().Script(u.w.Host, "postrm")
	if err != nil {
		return nil, err
	}
	var backups []state.Kept
	save := func(path string) error {
		if slices.Contains(p.ConffilePaths(), path) || strings.HasSuffix(path, DistSuffix) {
			return nil
		}
		n, err := u.w.Host.Observe(u.w.Dirs, path, 0)
		if err == nil && n.Type == host.File {
			backups = append(backups, port.KeptNote(path, n, "put there since, and purged with "+p.Name))
		}
		return err
	}
	own, _ := handwritten(script)
	for _, dir := range scriptPaths(own) {
		if !host.Beneath(dir, "/etc") {
			continue
		}
		if err := walkFiles(u.w, dir, save); err != nil {
			return nil, err
		}
	}
	return backups, nil
}
