package apt

import (
	"context"
	"errors"
	"fmt"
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
	"golem/scrolls"
)

// findUndoDebs checks that each version being replaced or removed could be reinstalled, from the journal, apt's cache or
// an archive. If not, it marks the change as irreversible.
func (b *batch) findUndoDebs() error {
	if err := b.preloadOffers(); err != nil {
		return err
	}
	for i := range b.tx.Effects {
		e := &b.tx.Effects[i]
		t := turnOn(b.turns, e.Resource)
		if t != nil && t.want.Installed() {
			e.Deb = t.onlyDeb()
		}
		if !e.NeedsOldDeb() {
			continue // a new package, or a dependency's upgrade, which is not undone
		}
		p := b.onHost(e.Resource)
		if p == nil {
			continue // not on the host yet: this same run installs it
		}
		if e.Back = b.keptDeb(t, e); e.Back != nil || b.cachedDeb(e.Resource, p.Version) != "" {
			continue
		}
		has, err := b.apt().Archived(e.Resource, e.From.Version)
		if err != nil {
			return err
		}
		if !has {
			if t == nil {
				t = b.leader()
			}
			t.irreversible = append(t.irreversible, fmt.Sprintf("%s %s could not be brought back: no archive on this host has it", e.Resource, e.From.Version))
		}
	}
	return nil
}

// preloadOffers asks apt, in one call, which of the versions being removed or replaced can still be downloaded for an
// undo. It skips those whose .deb file is on the host, and includes dependencies that may be removed at the end of the
// run.
func (b *batch) preloadOffers() error {
	var names []string
	for i := range b.tx.Effects {
		e := &b.tx.Effects[i]
		if e.NeedsOldDeb() && b.keptDeb(turnOn(b.turns, e.Resource), e) == nil && b.cachedDeb(e.Resource, e.From.Version) == "" {
			names = append(names, e.Resource)
		}
	}
	if len(names) == 0 {
		return nil
	}
	for resource := range byProducts(b.w) {
		if p := b.onHost(resource); p != nil && isIdle(b.w, resource, p.State) && b.cachedDeb(resource, p.Version) == "" {
			names = append(names, resource)
		}
	}
	_, err := b.apt().Offers(names...)
	return err
}

// keptDeb returns the journal's .deb file of the version that e replaces or removes, or nil.
func (b *batch) keptDeb(t *turn, e *txn.Effect) *txn.Deb {
	debs := journaledOf(b.w, e.Resource).Debs
	if t != nil {
		debs = t.record.Debs
	}
	if d, ok := debs[e.From.Version]; ok {
		return &d
	}
	return nil
}

// Capture implements port.Reconciler. It stores in the journal the .deb files of replaced and removed versions, and all
// conffiles that the transaction may change.
func (Reconciler) Capture(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) error {
	v, err := look(ctx, w)
	if err != nil {
		return err
	}
	for i, out := range turns {
		t, ok := out.Work.(*turn)
		if !ok || !t.leads {
			continue
		}
		t.view = v
		arriving, err := t.capture(store, turns)
		if err != nil {
			return &port.TurnError{At: i, Err: err}
		}
		t.recordCaptured(turns, arriving)
	}
	return captureMarks(w, store, turns)
}

// capture stores the files needed to undo the transaction. It returns the control files of the packages to install.
func (t *turn) capture(store port.Store, turns []*port.Turn) (map[string]*dpkg.Deb, error) {
	dir, err := t.w.Host.ScratchDir("debs")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := errors.Join(keepSources(store, t.w, t.tx), t.captureDebs(store, dir), t.storeBackups(store)); err != nil {
		return nil, err
	}
	controls, err := t.fetch(dir)
	if err != nil {
		return nil, err
	}
	for i := range t.tx.Effects {
		if e := &t.tx.Effects[i]; !e.Stays() {
			if err := t.captureFiles(store, e, controls[e.Resource], turns); err != nil {
				return nil, err
			}
		}
	}
	return controls, nil
}

// captureDebs stores the .deb files of replaced and removed versions. It downloads the missing ones with one call of apt.
func (t *turn) captureDebs(store port.Store, dir string) error {
	var going []*txn.Effect
	var fetch []string
	for i := range t.tx.Effects {
		e := &t.tx.Effects[i]
		p := t.onHost(e.Resource)
		if e.Back != nil || !e.NeedsOldDeb() || p == nil {
			continue
		}
		going = append(going, e)
		if t.cachedDeb(e.Resource, p.Version) == "" {
			if has, err := t.apt().Archived(e.Resource, p.Version); err == nil && has {
				fetch = append(fetch, e.Resource+"="+p.Version)
			}
		}
	}
	err := t.storeOldDebs(store, dir, going, fetch)
	if err != nil && t.lostArchiveOf(fetch) {
		return t.captureDebs(store, dir)
	}
	return err
}

// lostArchiveOf asks apt anew, and reports whether one of the versions, given as "name=version", is in no archive any
// more. A destroy may remove a file with apt's sources before it removes the dependencies that came from there.
func (t *turn) lostArchiveOf(pinned []string) bool {
	aptget.ListsOf(t.w.Host).Forget()
	return slices.ContainsFunc(pinned, func(one string) bool {
		name, version, _ := strings.Cut(one, "=")
		has, err := t.apt().Archived(name, version)
		return err == nil && !has
	})
}

// storeOldDebs downloads the versions in fetch, and stores the .deb file of each version that goes.
func (t *turn) storeOldDebs(store port.Store, dir string, going []*txn.Effect, fetch []string) error {
	if err := t.downloadTogether(dir, fetch); err != nil {
		return err
	}
	for _, e := range going {
		var err error
		if e.Back, err = t.captureDeb(store, dir, e.Resource, t.onHost(e.Resource)); err != nil {
			return err
		}
	}
	return nil
}

// captureFiles stores the current content of a package's conffiles, including the paths that its new version adds. It
// also chooses the purge mode for an undo.
func (t *turn) captureFiles(store port.Store, e *txn.Effect, c *dpkg.Deb, turns []*port.Turn) error {
	paths := append(t.db.Packages[e.Resource].ConffilePaths(), e.Orphans()...)
	if c != nil {
		paths = append(paths, c.ShippedConffiles...)
	}
	var err error
	e.Asked = purgeAsked(turns, e)
	if e.Arrives() {
		harmless := false
		if c != nil {
			if harmless, err = scripts.DeletesNothing(t.w, c.Postrm); err != nil {
				return err
			}
		}
		e.Unmade = purge.OfFailedInstall(e.Asked, harmless)
	}
	if e.Files, err = lookAtFiles(t.w, paths); err != nil {
		return err
	}
	if err := t.w.StoreFiles(store, e.Files); err != nil {
		return err
	}
	return t.w.StoreFiles(store, e.After)
}

// purgeAsked returns the purge argument of a package's glyphs. For a dependency, it combines all glyphs of the transaction.
func purgeAsked(turns []*port.Turn, e *txn.Effect) purge.Mode {
	var glyphs []*scrolls.Glyph
	for _, out := range turns {
		if !e.Own || out.Resource == e.Resource {
			glyphs = append(glyphs, out.Set...)
		}
	}
	return installMode(glyphs)
}

// fetch downloads the transaction's packages into apt's cache, and returns their control files.
func (t *turn) fetch(dir string) (map[string]*dpkg.Deb, error) {
	c, err := t.callFor(t.tx, dir)
	if err != nil || !c.installs {
		return nil, err
	}
	if controls, isFetched := t.prefetchedControls(t.tx); isFetched && t.apt().ReuseShared(c.install) {
		return controls, nil
	}
	err = t.apt().Prefetch(c.flags, c.install)
	var said *aptget.Error
	if errors.As(err, &said) && strings.Contains(said.Said, "Failed to fetch") && !aptget.ListsOf(t.w.Host).Updated {
		// The archive has changed since the last apt-get update. The retry still requests exactly the planned versions.
		if err = t.apt().Update(); err == nil {
			err = t.apt().Prefetch(c.flags, c.install)
		}
	}
	if err != nil {
		return nil, err
	}
	return t.readControls(t.tx, dir)
}

// readControls returns the control files of the packages that a transaction installs, once apt has downloaded them.
func (v view) readControls(tx *txn.Transaction, dir string) (map[string]*dpkg.Deb, error) {
	var left []string // apt does not cache the packages of a local archive
	for _, e := range tx.Effects {
		isFromArchive := e.Deb == nil && e.To.Installed()
		if isFromArchive && !e.Stays() && v.cachedDeb(e.Resource, e.To.Version) == "" {
			left = append(left, pinnedName(e))
		}
	}
	err := v.downloadTogether(dir, left)
	controls := map[string]*dpkg.Deb{}
	for _, e := range tx.Effects {
		if err != nil || !e.To.Installed() || e.Stays() {
			continue
		}
		var file string
		if e.Deb != nil {
			file, err = v.writeDeb(dir, e.Resource, e.To.Version, *e.Deb)
		} else {
			file, err = v.findDeb(dir, e.Resource, e.To.Version)
		}
		if err == nil {
			controls[e.Resource], err = dpkg.ReadDeb(file)
		}
	}
	return controls, err
}

// capture copies the .deb file and conffiles saved in e into the package's undo data. The .deb file is copied only if
// replacesFound is true: e replaces the version that was installed before golem managed the package.
func (tr *trace) capture(e *txn.Effect, replacesFound bool) {
	if replacesFound && e.Back != nil {
		tr.Debs = map[string]txn.Deb{e.From.Version: *e.Back}
	}
	if tr.Before == nil {
		tr.Before = append([]replace.PathNode{}, e.Files...)
	}
}

// recordCaptured adds the saved .deb files and conffiles to the journal entries of the transaction's packages, so that an
// undo finds them. controls holds the control files of the packages to install.
func (t *turn) recordCaptured(turns []*port.Turn, controls map[string]*dpkg.Deb) {
	tx, restored := t.tx, map[string]*dpkg.Package{}
	for _, out := range turns {
		own, ok := out.Work.(*turn)
		isRestored := len(out.Set) == 0 || (ok && own.returns())
		if c := controls[out.Resource]; c != nil && isRestored {
			restored[out.Resource] = c.Package
		}
	}
	// arrival records the packages that could use a new package, but were installed before it. They worked without it, so
	// they must not prevent its later removal.
	arrival := func(tr *trace, e *txn.Effect) {
		if c := controls[e.Resource]; c != nil && tr.Without == nil && !e.From.Installed() {
			tr.Without = t.without(c.Package, restored)
		}
	}
	for _, out := range turns {
		t, ok := out.Work.(*turn)
		if !ok {
			continue
		}
		if e := tx.Effect(out.Resource); e != nil && out.Step.After != nil && t.record.found != nil {
			t.record.capture(e, t.record.found.Version == e.From.Version)
			arrival(&t.record.trace, e)
			out.Step.After = t.after(out)
		}
		t.encode(out)
		for i := range out.Step.Ledger {
			change := &out.Step.Ledger[i]
			e := tx.Effect(change.Resource)
			entry, isByProduct := decodeByProduct(change.After)
			if e == nil || !isByProduct {
				continue
			}
			entry.capture(e, entry.Found.Installed())
			if !entry.Found.Installed() {
				arrival(&entry.trace, e)
			}
			change.After.Body = host.Encode(entry)
		}
	}
}
