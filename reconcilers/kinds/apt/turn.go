package apt

import (
	"context"
	"maps"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
	"golem/state"
)

// Reconciler implements port.Reconciler for packages.
type Reconciler struct{}

// A turn is the planned change of one package, from its current state (t.now) to its desired state (t.want).
// Reconciler.Turn creates it for glyphs, and Sweep for the end-of-run cleanup. PlanBatch adds the apt transaction.
type turn struct {
	view
	port.Request
	record *record

	now, want dpkg.State
	from      *source // the package file that a glyph names; nil for none
	// deferred is set if the version can only be chosen during the apply. The field lacks explains why the plan found none.
	deferred     *port.Deferral
	lacks        error
	undownloaded *fetch.DownloadError // set if the plan could not download the .deb file
	// The glyphs' permissions to remove other packages, to downgrade, and to change a held package.
	allowRemoval, allowDowngrade, liftHold bool
	// effect, reason and irreversible describe the change in the plan.
	effect       port.Effect
	reason       string
	irreversible []string
	// verboseReason is extra detail for a verbose plan. keptData lists the data directories that a removal leaves in place.
	verboseReason string
	keptData      []port.Remain
	// removesFound is set if an absent glyph removes a package from before golem. holders are the dependencies that have its
	// programs and go with it. orphansNote names the other unneeded dependencies, for the plan.
	removesFound bool
	holders      []string
	orphansNote  string
	// holdsVersion is set if golem holds the package so that automatic updates keep its declared version.
	holdsVersion bool
	// stayingPrograms names the dependencies that keep the programs of an absent package on the host, or is nil.
	stayingPrograms *port.Remain
	// becomes is set if other packages prevent undoing this package's change for now. It is the journal entry from which
	// a later end-of-run cleanup finishes the undo.
	becomes *byProduct

	// tx is the apt transaction, which several packages share. The flag leads is set for the package that runs apt and
	// reports its side effects. The flag last is set for the final package, which is undone first.
	tx          *txn.Transaction
	leads, last bool
	// keeps are the backups to make before apt runs, of hand-edited files that it will overwrite or delete.
	keeps []state.Kept
	// backsUp are further backups that the plan announces for a purge, like those of data and generated files.
	backsUp []state.Kept
	// why explains why a dependency is removed without a purge. If it is empty, the cause is a postrm that may delete data.
	why string
	// marks is apt's list of automatic packages, once it is captured.
	marks *replace.PathNode
	// incidental is set if apt changes the package as a side effect of changing another.
	incidental bool
	// cleanup is set if the change belongs to the cleanup at the end of a run (Sweep).
	cleanup bool
	// needed names the dependency that was declared absent, and so delayed the restore of this package.
	needed string
	// programsOf names the package that was declared absent, and whose programs this restored package has.
	programsOf string
	// leftovers is set if the package is already purged, and only the files and accounts that it left are to be removed.
	leftovers bool
	// purgesFound and restoresFound become the fields of those names in the package's txn.Effect.
	purgesFound, restoresFound bool
	// succeeded is set if another package has replaced this one, and keeps its files.
	succeeded bool
	// removedByOthers reports that somebody else removed a dependency, and left its configuration.
	removedByOthers bool
	// followers are the packages that an upgrade installed in place of this one or its dependencies. They are removed with it.
	followers []string
}

// Turn implements port.Reconciler.
func (Reconciler) Turn(ctx context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	v, err := look(ctx, w)
	if err != nil {
		return nil, err
	}
	now, ok := r.Foreseen.(dpkg.State)
	if !ok {
		now = v.state(r.Resource)
	}
	if d := r.PlannedDeferral(); d != nil {
		v.catchUp(d)
		if d.Subject == afterDownload {
			if err := v.updateForFiles(r.Set); err != nil {
				return nil, err
			}
		}
	}
	return v.turn(r, now, r.PlannedDeferral())
}

func (v view) turn(r port.Request, now dpkg.State, deferred *port.Deferral) (*port.Turn, error) {
	rec, err := readRecord(v.w, r, now)
	if err != nil {
		return nil, err
	}
	t := &turn{view: v, Request: r, record: rec, now: now, want: now, deferred: deferred}
	t.followUpgrade()
	if len(r.Set) > 0 {
		err = t.declare()
	} else {
		err = t.undeclare()
		t.planFoundFiles()
	}
	if err != nil {
		return nil, err
	}
	return t.out(), nil
}

// Prepare implements port.Reconciler. It plans a package again if an earlier change in the same plan affects that package,
// or the versions that apt would choose.
func (Reconciler) Prepare(ctx context.Context, w *port.World, out *port.Turn) error {
	if out.ByProduct() || w.Applying {
		return nil
	}
	t := out.Work.(*turn)
	if len(t.Set) == 0 {
		t.foreseeCommandUndo(w)
	}
	now := t.state(t.Resource)
	redo := func() error {
		again, err := t.view.turn(t.Request, now, out.Deferred)
		if err == nil {
			again.Deferred = out.Deferred
			*out = *again
		}
		return err
	}
	if !now.Equal(t.now) {
		if err := redo(); err != nil {
			return err
		}
	}
	if err := out.Work.(*turn).leaveToRun(w, out); err != nil || out.Deferred == nil {
		return err
	}
	return redo()
}

// acts reports whether applying t changes the host.
func (t *turn) acts() bool { return !t.now.Equal(t.want) || t.leftovers }

// installs reports whether apt has to install the package, or another version of it.
func (t *turn) installs() bool {
	hasVersion := t.now.Installed() && t.now.Version == t.want.Version
	return !t.incidental && t.want.Installed() && !hasVersion
}

// removes reports whether apt has to remove or purge the package.
func (t *turn) removes() bool {
	return !t.incidental && !t.want.Installed() && t.now.Status != t.want.Status
}

// takesRecommends reports whether recommended packages are installed too. A restore never installs them, because the
// original host may have lacked them.
func (t *turn) takesRecommends() bool {
	return t.installs() && len(t.Set) > 0 && !slices.ContainsFunc(t.Set, skipsRecommends)
}

func (t *turn) needsApt() bool { return t.installs() || t.removes() }

// key returns the glyph key that identifies the change in messages.
func (t *turn) key() scrolls.Key {
	if len(t.Set) > 0 {
		return t.Set[0].Key
	}
	if keys := t.dropped(); len(keys) > 0 {
		return keys[0]
	}
	return scrolls.Key(host.RecordKey(port.PackageSort, t.Resource))
}

// dropped lists the keys of the package's glyphs that were removed from the scroll, sorted.
func (t *turn) dropped() []scrolls.Key { return slices.Sorted(maps.Keys(t.Drop)) }

// remaining returns the journal's entries for the package's applied glyphs, except the glyphs being removed.
func (t *turn) remaining() []state.Layer {
	return slices.DeleteFunc(slices.Clone(t.record.layers), func(l state.Layer) bool { return t.Drop[l.Key] != nil })
}

// available reports whether the journal or an archive has a version of the package.
func (t *turn) available(version string) (bool, error) {
	if _, kept := t.record.Debs[version]; kept {
		return true, nil
	}
	return t.apt().Archived(t.Resource, version)
}

// onlyDeb returns the .deb file to install: the glyph's source, or the journal's copy if no archive has the wanted
// version. Otherwise it returns nil.
func (t *turn) onlyDeb() *txn.Deb {
	if t.from != nil && t.want.Version == t.from.version {
		return &t.from.Deb
	}
	d, kept := t.record.Debs[t.want.Version]
	if !kept {
		return nil
	}
	if has, err := t.apt().Archived(t.Resource, t.want.Version); err == nil && has {
		return nil
	}
	return &d
}
