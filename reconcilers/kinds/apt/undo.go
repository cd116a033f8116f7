package apt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/purge"
	"golem/reconcilers/kinds/apt/scripts"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// Foresee makes the plan assume the package states that undoing the interrupted change s will restore.
func (Reconciler) Foresee(ctx context.Context, w *port.World, s *state.Step) error {
	inv, _, err := decode(s)
	if err != nil {
		return err
	}
	c := cacheOf(w)
	c.recovering = true
	for _, e := range inv.Whole {
		if !e.Stays() {
			c.predict(e.Resource, e.From)
		}
	}
	c.predict(s.Resource, inv.Now)
	return nil
}

// Undo implements port.Reconciler.
func (Reconciler) Undo(ctx context.Context, w *port.World, store port.Store, s *state.Step) error {
	inv, exp, err := decode(s)
	if err != nil {
		return err
	}
	r := &restorer{view: view{ctx: ctx, w: w}, targets: map[string]*txn.Target{}, pulled: map[string]dpkg.State{}, keep: port.KeeperFor(store, s)}
	for _, e := range slices.Concat(exp.Effects, inv.Whole) {
		if e.Stays() {
			r.pulled[e.Resource] = e.From
			continue
		}
		r.files = append(r.files, e.Files...)
		r.targets[e.Resource] = &txn.Target{State: e.From, Back: e.Back, Purge: e.Unmade, Asked: e.Asked}
	}
	own := r.targets[s.Resource]
	if own == nil {
		own = &txn.Target{Purge: inv.Purge}
		r.targets[s.Resource] = own
	}
	own.State = inv.Now
	r.allowRemovalOfSudo()
	w.Forget()
	defer w.Forget()
	if err := restoreMarks(ctx, w, r.keep, inv.Marks); err != nil {
		return err
	}
	if err := clearMarksTemps(ctx, w, r.keep); err != nil {
		return err
	}
	if err := r.clearStartLimits(inv.Whole); err != nil {
		return err
	}
	if r.session, err = scripts.For(ctx, w, nil).BeginUndo(store, s, inv.Whole, r.targets); err != nil {
		return err
	}
	if err := r.findDowngrades(inv.Whole); err != nil {
		return errors.Join(err, r.session.Abort())
	}
	err = r.rescue(s, r.run())
	if r.first != nil {
		err = errors.Join(err, r.restoreSetupScripts())
	}
	s.Ledger = append(s.Ledger, r.brought(s)...)
	if err != nil {
		return errors.Join(err, r.session.Abort())
	}
	if err := w.PutFiles(ctx, r.keep, r.filesToPut(), r.isKnown); err != nil {
		return err
	}
	if err := r.removeUnpackedFiles(); err != nil {
		return err
	}
	if err := r.session.Finish(); err != nil {
		return err
	}
	r.nameGivenUp(s)
	if err := r.finishMigrations(s, inv.Whole); err != nil {
		return err
	}
	return r.startLeft(slices.Concat(exp.Effects, inv.Whole))
}

// Stays describes the changes that the undo of s left in place.
func (Reconciler) Stays(s *state.Step, _ bool) string { return s.Stays }

// A restorer returns packages to their state before an apt transaction, even if that failed or was killed.
type restorer struct {
	view
	targets map[string]*txn.Target
	pulled  map[string]dpkg.State // the old states of upgraded dependencies
	files   []replace.PathNode    // the conffiles before the transaction
	keep    replace.Keeper
	refused []error        // the distinct errors of apt and dpkg so far
	last    *aptget.Error  // the latest refusal
	first   *dpkg.Database // the database at the start of the undo
	// downgrades are the transaction's effects whose undo installs a newer version again.
	downgrades []txn.Effect
	stopped    []string // the services of those packages that do not run in the older version
}

// allowRemovalOfSudo lets golem undo its own installation of sudo. sudo's removal script refuses while root has no
// password, to prevent a lockout. That risk does not exist if golem became root without sudo.
func (r *restorer) allowRemovalOfSudo() {
	if t := r.targets["sudo"]; t != nil && !t.Installed() && host.LoginUser() == "" {
		r.env = []string{"SUDO_FORCE_REMOVE=yes"}
	}
}

// read asks dpkg for the packages as they are now.
func (r *restorer) read() error {
	db, err := aptget.ReadDpkg(r.ctx, r.w.Host)
	r.cache, r.first = &cache{db: db, debs: map[string]*txn.Deb{}}, cmp.Or(r.first, db)
	for resource, t := range r.targets {
		r.debs[resource] = t.Back
	}
	return err
}

// maxRounds limits the rounds of an undo. Each round repairs the packages that the previous one left half installed.
const maxRounds = 4

// run makes up to maxRounds attempts to restore all packages.
func (r *restorer) run() error {
	for range maxRounds {
		if err := r.read(); err != nil {
			return err
		}
		r.resumePulled()
		if len(r.open()) == 0 && !r.interrupted() {
			return nil
		}
		if err := r.round(); err != nil {
			return err
		}
	}
	if err := r.read(); err != nil {
		return err
	}
	return r.whyStuck()
}

// whyStuck returns an error that lists the packages that are not restored, or nil if all are.
func (r *restorer) whyStuck() error {
	var left []string
	open := r.open()
	for _, resource := range open {
		left = append(left, fmt.Sprintf("%s is %s, and was %s", resource, stateText(r.state(resource)), stateText(r.targets[resource].State)))
	}
	for _, unfinished := range r.db.Unfinished() {
		if resource, _, _ := strings.Cut(unfinished, " "); !slices.Contains(open, resource) {
			left = append(left, unfinished)
		}
	}
	if len(left) == 0 {
		return nil
	}
	err := errors.Join(append([]error{fmt.Errorf("bring packages back: %s", strings.Join(left, "; "))}, r.refused...)...)
	return &stuckError{err, r.last != nil && r.last.Script() != ""}
}

// round takes the undo's next action: it repairs half installed packages, runs apt, or sets marks.
func (r *restorer) round() error {
	if done, err := r.repair(); done || err != nil {
		return err
	}
	tx, err := r.transaction()
	if err != nil {
		return err
	}
	if fits, err := r.fitsPulled(tx); err != nil {
		return err
	} else if !fits {
		r.takePulledAlong()
		return r.round()
	}
	if len(tx.Effects) > 0 {
		if err := r.keepChanged(tx); err != nil {
			return err
		}
		if err := r.removeNewFiles(tx); err != nil {
			return err
		}
		tx.Flags = r.forwardFlags(tx)
		return r.try(r.transact(tx))
	}
	want := map[string]dpkg.State{}
	for _, resource := range r.open() {
		want[resource] = r.targets[resource].State
	}
	_, err = r.mark(want)
	return err
}

// try records an aptget.Error and returns nil, because the next round may succeed; whyStuck reports it otherwise. Other
// errors are returned, and end the undo.
func (r *restorer) try(err error) error {
	var said *aptget.Error
	if !errors.As(err, &said) {
		return err
	}
	r.last = said
	isSame := func(earlier error) bool {
		was, _ := errors.AsType[*aptget.Error](earlier)
		return cmp.Or(was.Script(), earlier.Error()) == cmp.Or(said.Script(), err.Error())
	}
	if !slices.ContainsFunc(r.refused, isSame) {
		r.refused = append(r.refused, err)
	}
	return nil
}

// open lists the packages that still have to be restored.
func (r *restorer) open() []string {
	var open []string
	for resource, t := range r.targets {
		if is := r.state(resource); !t.GivenUp && !is.Reached(t.State) && !r.onlyConfiguration(resource, t) {
			open = append(open, resource)
		}
	}
	slices.Sort(open)
	return open
}

// onlyConfiguration reports whether the undo has finished with a newly installed package: it is removed again, and only
// its configuration files remain, which must not be purged.
func (r *restorer) onlyConfiguration(resource string, t *txn.Target) bool {
	is := r.state(resource)
	onlyConfigured := t.Status == dpkg.NotInstalled && is.Status == dpkg.ConfigFiles
	return onlyConfigured && !is.Hold && !r.purges(r.db.Packages[resource], t)
}

// purges reports whether the undo purges a package that it removes. It ignores script changes stored in the journal,
// because an undo works from the log of the transaction itself.
func (r *restorer) purges(p *dpkg.Package, t *txn.Target) bool {
	script := scripts.ReadRemovalScript(r.w.Host, p)
	return purge.Package{Mode: t.Purge, HadConfiguration: t.Status != dpkg.NotInstalled, Script: script}.Purges()
}

// transaction returns the apt transaction that restores the targets. It keeps packages that others need, and skips
// unavailable versions, of which the plan has warned.
func (r *restorer) transaction() (*txn.Transaction, error) {
	gone, arriving := map[string]bool{}, map[string]string{}
	for _, resource := range r.open() {
		t, is := r.targets[resource], r.state(resource)
		if is.Installed() && !t.Installed() {
			gone[resource] = true
		}
		if t.Installed() && (!is.Installed() || is.Version != t.Version) {
			if _, err := r.load(resource, t.Version); err == nil {
				arriving[resource] = t.Version
			}
		}
	}
	for len(gone) > 0 {
		broken, err := r.broken(gone, arriving)
		if err != nil {
			return nil, err
		}
		if len(broken) == 0 {
			break
		}
		for who, needs := range broken {
			if t := r.targets[who]; t == nil || t.Installed() {
				delete(gone, needs)
				r.targets[needs].GivenUp = true
			}
		}
	}
	tx := &txn.Transaction{}
	for _, resource := range r.open() {
		t, is, p := r.targets[resource], r.state(resource), r.db.Packages[resource]
		e := txn.Effect{Resource: resource, From: is, To: t.State, Deb: t.Back, Own: true}
		switch {
		case t.Installed() && is.Status == dpkg.Leaving && is.Version == t.Version:
			continue // only dpkg's selection has to be reset
		case t.Installed() && (!is.Installed() || is.Version != t.Version):
			if t.Back == nil && !r.inArchive(resource, t.Version) {
				t.GivenUp = true
				continue
			}
		case is.Installed() && gone[resource]:
			e.Purge = leavesTrace(r.w, p) && r.purges(p, t)
		case is.Status == dpkg.ConfigFiles && t.Status == dpkg.NotInstalled:
			e.Purge = true
		default:
			continue
		}
		tx.Effects = append(tx.Effects, e)
		tx.ChangesHeld = tx.ChangesHeld || is.Hold
	}
	return tx, nil
}

func (r *restorer) inArchive(resource, version string) bool {
	has, err := r.apt().Archived(resource, version)
	return err == nil && has
}

// keepChanged backs up the edited or added files that the transaction is about to replace or delete.
func (r *restorer) keepChanged(tx *txn.Transaction) error {
	for i := range tx.Effects {
		e := &tx.Effects[i]
		p := r.db.Packages[e.Resource]
		changed, err := changedConffiles(r.w, p, e)
		if err != nil {
			return err
		}
		var added []state.Kept
		if e.Purge && p != nil {
			if added, err = r.session.Unseen(p); err != nil {
				return err
			}
		}
		edited, err := editedFiles(r.w, p, e)
		if err != nil {
			return err
		}
		for _, k := range slices.Concat(changed, added, edited) {
			var n host.Node
			if err := json.Unmarshal(k.Node, &n); err != nil {
				return fmt.Errorf("keep %s: %w", host.Quoted(k.Path), err)
			}
			if r.isKnown(k.Path, n) {
				continue
			}
			if err := r.keep(k.Path, n, k.Reason, func() (*os.File, error) { return r.w.Host.OpenAt(k.Path) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeNewFiles deletes the conffiles that a new version added, before the package is downgraded. Otherwise dpkg would
// keep listing them, and treat their later absence as a deletion by the administrator.
func (r *restorer) removeNewFiles(tx *txn.Transaction) error {
	own := map[string]bool{}
	for _, e := range tx.Effects {
		if e.To.Installed() && e.From.HasFiles() {
			r.addConffiles(own, e.Resource)
		}
	}
	added := slices.DeleteFunc(slices.Clone(r.files), func(f replace.PathNode) bool { return f.Node.Type != host.Absent || !own[f.Path] })
	return r.w.PutFiles(r.ctx, r.keep, added, r.isKnown)
}

// filesToPut returns the conffiles to restore at the end of the undo. It does not delete the new conffiles of packages
// that remain installed or unpurged, because dpkg would treat that as a deletion by the administrator.
func (r *restorer) filesToPut() []replace.PathNode {
	own := map[string]bool{}
	for resource, t := range r.targets {
		if r.db.Packages[resource] != nil && (t.GivenUp || r.onlyConfiguration(resource, t)) {
			r.addConffiles(own, resource)
		}
	}
	return slices.DeleteFunc(slices.Clone(r.files), func(f replace.PathNode) bool { return own[f.Path] && f.Node.Type == host.Absent })
}

// removeUnpackedFiles deletes the .dpkg-new conffiles of a version that was unpacked but never configured. The old
// version does not list them, so dpkg would leave them.
func (r *restorer) removeUnpackedFiles() error {
	var waiting []replace.PathNode
	for _, f := range r.files {
		if f.Node.Type == host.Absent && !strings.HasSuffix(f.Path, scripts.DistSuffix) {
			waiting = append(waiting, replace.PathNode{Path: f.Path + ".dpkg-new", Node: f.Node})
		}
	}
	return r.w.PutFiles(r.ctx, r.keep, waiting, r.isKnown)
}

// addConffiles adds the real paths of a package's configuration files to a set.
func (r *restorer) addConffiles(set map[string]bool, resource string) {
	for _, name := range r.db.Packages[resource].ConffilePaths() {
		if at, err := r.w.Resolve(name, false); err == nil {
			set[at.Real] = true
		}
	}
}

// isKnown reports whether a file needs no backup, because it has its shipped content or the content that the undo restores.
func (r *restorer) isKnown(path string, n host.Node) bool {
	if slices.ContainsFunc(r.files, func(f replace.PathNode) bool { return f.Path == path && f.Node.Hash == n.Hash }) {
		return true
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(r.db.Packages)), func(p *dpkg.Package) bool { return isAsShipped(r.w, p, path) })
}
