package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/restart"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// checkUnmoved returns replace.ErrMoved if the installed versions or apt's simulation no longer match the plan.
func (k *work) checkUnmoved(ctx context.Context, w *port.World) error {
	db, _, err := readPackages(ctx, w.Host)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(k.record.Packages, func(p Package) bool { return db.State(p.Name).InstalledVersion() != p.From }) {
		return replace.ErrMoved
	}
	if k.wish.Back || len(k.record.Packages) == 0 {
		return nil
	}
	actions, err := plainApt(ctx, w).SimulateUpgrade(db, k.call)
	if err == nil && !slices.Equal(packagesOf(db, actions), k.record.Packages) {
		return replace.ErrMoved
	}
	return err
}

// extendTimeout gives a large upgrade more time: the limit for a command grows by its normal length for every twenty
// packages. The returned function restores the normal limit.
func (k *work) extendTimeout(w *port.World) (end func()) {
	const together = 20
	one := w.Timeout
	w.Timeout *= time.Duration(1 + len(k.record.Packages)/together)
	return func() { w.Timeout = one }
}

// fetch downloads the packages, and then checks the remaining disk space.
func (k *work) fetch(ctx context.Context, w *port.World) error {
	defer k.extendTimeout(w)()
	if err := plainApt(ctx, w).FetchUpgrade(k.call); err != nil {
		return phrases.WrapWithHint(fmt.Errorf("download the packages: %w", err), cmp.Or(phrases.HintOf(err),
			"nothing was changed; if the mirror lacks a package, --exclude or apt-mark hold lets the others through"))
	}
	if err := k.measureKernels(ctx, w); err != nil {
		return err
	}
	return k.checkRoom(w.Host)
}

// rebootFlag exists while the host needs a reboot. The file with the suffix ".pkgs" lists the responsible packages.
const rebootFlag = "/run/reboot-required"

// watchOptions returns the options for recording an upgrade. They skip paths that a rollback does not restore: systemd's
// runtime files, and the logs, caches and locks of apt and dpkg.
func watchOptions(ahead []string) watch.Options {
	const largestOriginal = 256 << 20 // larger files are assumed to be databases
	return watch.Options{
		Skip: slices.Concat((pathclass.Temp | pathclass.Scrap | pathclass.NotLive | pathclass.AptOutput | pathclass.SystemRuntime).Paths(),
			[]string{aptget.ListsDir, dpkg.UpdatesDir, "/var/log/lastlog", "/var/log/faillog", "/var/log/wtmp"}),
		MaxSize: largestOriginal, Reserve: spare / 2,
		Ahead: ahead, Staged: []string{".dpkg-new", ".dpkg-tmp"}, Unmerged: []string{"/usr", "/boot", dpkg.InfoDir},
	}
}

// upgrade runs apt, restarts services, and records the upgrade in the journal.
func (k *work) upgrade(ctx context.Context, w *port.World, t *port.Turn) error {
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil {
		return err
	}
	files, err := k.shippedFiles(w.Host, db)
	if err != nil {
		return err
	}
	if k.record.Beneath, err = beneathGlyphs(w, db, k.record.Names()); err != nil {
		return err
	}
	began := watch.Now()
	if err := k.runApt(ctx, w, t, db, files); err != nil {
		return err
	}
	if err := k.verify(ctx, w); err != nil {
		return err
	}
	if err := k.reportSideEffects(ctx, w, t, db); err != nil {
		return err
	}
	services, err := restart.Find(ctx, w.Host, restart.Query{Files: files, AreReplaced: true, Settings: k.wish.Settings})
	if err != nil {
		return err
	}
	failed := map[string]error{}
	started, err := k.startLeftStopped(ctx, w, failed)
	if err != nil {
		return err
	}
	notRestarted, err := restart.All(ctx, w, services)
	if err != nil {
		return err
	}
	maps.Copy(failed, notRestarted)
	for _, unit := range started {
		services = append(services, restart.Service{Unit: unit})
	}
	kept := k.record
	kept.Number, kept.At = t.Step.ID, time.Now().Unix()
	if kept.Restarted, err = restartedSince(w.Host, began); err != nil {
		return err
	}
	byScripts, err := k.restartedByScripts(w, services, kept.Restarted)
	if err := errors.Join(err, k.askRebootForSpared(w, t, services)); err != nil {
		return err
	}
	diversions, err := dpkg.ReadDiversions(w.Host)
	for _, d := range diversions {
		kept.Diverted = append(kept.Diverted, d.Path)
	}
	k.reportServices(t, services, kept.Restarted, failed)
	for _, unit := range byScripts {
		t.Planned.Units = append(t.Planned.Units, port.UnitEffect{Do: "restart", Unit: unit, Key: t.Changes[0].Key, Done: restartedByPackage})
	}
	if err := errors.Join(err, k.findSuccessors(w.Host, kept.Restarted)); err != nil {
		return err
	}
	k.announceMigratingServices(w.Host)
	return k.keep(w, t, kept)
}

// runApt runs the upgrade, and records its file changes if the host supports that.
func (k *work) runApt(ctx context.Context, w *port.World, t *port.Turn, db *dpkg.Database, files []string) error {
	timeout, exceeded := w.Timeout, time.Duration(0)
	defer k.extendTimeout(w)()
	defer w.Host.ForgetNames()
	defer k.showProgress(w.Host)()
	infos, err := infoFiles(w.Host, db, k.record.Names())
	if err != nil {
		return err
	}
	links, err := enablingLinks(w.Host, files)
	if err != nil {
		return err
	}
	// Do not save conffiles in advance, but only when dpkg or a script changes them. Otherwise an undo would also revert
	// an edit that a person makes during the upgrade.
	conffiles := k.conffiles(w.Host, db)
	ahead := slices.DeleteFunc(slices.Concat(infos, files, links), func(at string) bool { return conffiles[at] })
	ahead = append(ahead, dpkg.StatusFile+"-old") // else each call of dpkg would add two copies of it to the log
	// Save dpkg's status file last, as a sign that all old files are in the log. An undo does nothing without it. With an
	// incomplete log, it would take the unsaved files for new ones, and delete them.
	ahead = append(ahead, dpkg.StatusFile)
	err = aptget.New(ctx, w, func(c host.Command) (host.Output, error) {
		if err := k.checkUnmoved(ctx, w); err != nil { // golem may have waited for another apt
			return host.Output{}, err
		}
		began := time.Now()
		out, err := k.run(ctx, w, t, c, ahead)
		if killed, ok := errors.AsType[*host.CommandError](err); ok && killed.Code < 0 && time.Since(began) >= c.Timeout {
			exceeded = timeout
		}
		if err != nil && aptget.WasLockedOut(w.Host, out) {
			// Another apt held the lock. Drop the log, or an undo would revert that apt's changes.
			err = errors.Join(err, w.Logs().Drop(k.record.logName(t.Step.ID)))
		}
		return out, err
	}).RunUpgrade(k.call, k.prepareMigrations(ctx, w, t)...)
	if err != nil && strings.Contains(err.Error(), "No space left on device") {
		return phrases.WrapWithHint(err, k.roomHint()+"; then run golem upgrade --again")
	}
	if err := k.tolerateUnconfigured(ctx, w, err); err != nil {
		return k.record.blameApt(w.Host, err, exceeded)
	}
	// apt marks a package as manually installed if the command line names it.
	automatic := slices.DeleteFunc(slices.Clone(k.call.Only), func(name string) bool { return !db.State(name).Auto })
	if len(automatic) == 0 {
		return nil
	}
	return k.watchedApt(ctx, w, t).Mark("auto", automatic)
}

// watchedApt returns an apt client that logs its file changes, so that they can be undone.
func (k *work) watchedApt(ctx context.Context, w *port.World, t *port.Turn) aptget.Client {
	return aptget.New(ctx, w, func(c host.Command) (host.Output, error) { return k.run(ctx, w, t, c, nil) })
}

// run runs a command, and logs its file changes for an undo. The given paths are saved before the command starts.
func (k *work) run(ctx context.Context, w *port.World, t *port.Turn, c host.Command, ahead []string) (host.Output, error) {
	if k.record.Unwatched != "" {
		return w.Host.Do(ctx, c)
	}
	log, err := w.Logs().Begin(k.record.logName(t.Step.ID))
	if err != nil {
		return host.Output{}, err
	}
	r, err := watch.Run(ctx, w.Host, c, log, watchOptions(ahead))
	for _, process := range r.Left {
		t.Remains = append(t.Remains, port.Remain{Name: process, Why: "a package's script started it. " + watch.RestartAdvice})
	}
	if r.Unlogged {
		t.Remains = append(t.Remains, port.Remain{Name: "the way back", Why: "it is not whole: the disk of the journal was full"})
	}
	return r.Output, err
}

// infoFiles lists the given packages' files in dpkg's info directory.
func infoFiles(h *host.Host, db *dpkg.Database, packages []string) (all []string, err error) {
	infos, err := dpkg.InfoFiles(h)
	for _, f := range infos {
		if slices.Contains(packages, db.OwnerOf(f.Path())) {
			all = append(all, f.Path())
		}
	}
	return all, err
}

// verify checks that all packages are fully installed in their planned versions.
func (k *work) verify(ctx context.Context, w *port.World) error {
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil {
		return err
	}
	if left := asInstalled(db, k.record.Unconfigured).Unfinished(); len(left) > 0 {
		return halfDoneError(left)
	}
	for _, p := range k.record.Packages {
		if is := db.State(p.Name).InstalledVersion(); is != p.To {
			return fmt.Errorf("%s has the version %q afterwards, and not %q", p.Name, is, p.To)
		}
	}
	return nil
}

// reportSideEffects reports the effects that a plan cannot predict: new conffiles beside edited ones, edited conffiles
// that a script moved, and packages that dpkg dropped.
func (k *work) reportSideEffects(ctx context.Context, w *port.World, t *port.Turn, before *dpkg.Database) error {
	name := func(what, why string) { t.Remains = append(t.Remains, port.Remain{Name: what, Why: why}) }
	log, err := watch.Recover(w.Host, w.Logs(), k.record.logName(t.Step.ID))
	if err != nil {
		return err
	}
	for _, c := range log.Changes {
		if c.After.Type == host.File && c.Before.Type == host.Absent && host.Beneath(c.Path, pathclass.DumpsDir) {
			name(c.Path, changeset.DumpReason)
		}
		if suffix := path.Ext(c.Path); c.After.Type == host.File && (suffix == distSuffix || suffix == ".ucf-dist") {
			name(strings.TrimSuffix(c.Path, suffix), "it stays as you have it; the package's new one is "+host.Quoted(c.Path))
		}
	}
	for _, file := range k.edited {
		if _, err := lstat(w.Host, file); host.NoDir(err) {
			name(file, "it was edited, and its package has moved it to a new place, or to "+host.Quoted(file+".dpkg-bak"))
		}
	}
	if len(log.Gaps) > 0 {
		name("the way back", "it is not whole: "+log.Gaps[0])
	}
	after, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil {
		return err
	}
	for _, gone := range before.Installed() {
		if !after.State(gone).Installed() && !slices.Contains(k.record.Names(), gone) {
			name(gone, "dpkg has dropped this package, since others have taken all its files")
		}
	}
	return nil
}

// keep stores an upgrade in the journal for a later rollback. It drops the oldest upgrades beyond Wish.Kept, so that
// their logs are deleted.
func (k *work) keep(w *port.World, t *port.Turn, r Record) error {
	earlier, err := InLedger(w.Ledger)
	if err != nil {
		return err
	}
	for _, old := range earlier[:max(0, len(earlier)+1-k.wish.Kept)] {
		setLedger(t, w, old.Number, nil)
	}
	setLedger(t, w, r.Number, &r)
	return nil
}
