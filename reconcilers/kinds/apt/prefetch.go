package apt

import (
	"context"
	"iter"
	"maps"
	"os"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/txn"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
)

// downloads holds the packages that a run has downloaded for several transactions at once, by "name=version".
type downloads struct {
	tried map[string]bool // also has the packages whose download failed
	files map[string]download
}

// A download describes a package file that apt has fetched.
type download struct {
	control *dpkg.Deb
	// isCached is false for a package of a local archive, which apt does not copy into its cache.
	isCached bool
}

func downloadsOf(h *host.Host) *downloads {
	return host.Remember(&h.Cache, "apt's downloads", func() *downloads {
		return &downloads{tried: map[string]bool{}, files: map[string]download{}}
	})
}

// pinnedName returns the version that an effect installs, as "name=version".
func pinnedName(e txn.Effect) string { return e.Resource + "=" + e.To.Version }

// Prefetch implements port.Prefetcher. It downloads the packages of t's transaction and of the following ones with
// one call of apt. Each transaction is still simulated again, compared with the plan, and run by itself.
func (t *turn) Prefetch(ctx context.Context, w *port.World, remaining iter.Seq[*port.Turn]) {
	d := downloadsOf(w.Host)
	// A package is tried only once, because the cause of a failure may last, and a hook may empty apt's cache each time.
	if t.tx == nil || !slices.ContainsFunc(t.tx.Effects, func(e txn.Effect) bool { return !d.tried[pinnedName(e)] }) {
		return
	}
	all, transactions := mergeInstallations(remaining)
	if transactions < 2 {
		return
	}
	for _, e := range all.Effects {
		d.tried[pinnedName(e)] = true
	}
	if files, err := downloadAll(ctx, w, all); err == nil { // otherwise each transaction reports its own error
		d.files = files
	}
}

// mergeInstallations merges the leading transactions that only install packages from archives, and counts them. It stops
// at any other transaction and at a change of apt's configuration, since later downloads may depend on either.
func mergeInstallations(turns iter.Seq[*port.Turn]) (all *txn.Transaction, transactions int) {
	all = &txn.Transaction{}
	effects := map[string]txn.Effect{}
	needsNoArchive := func(e txn.Effect) bool { return !e.To.Installed() || e.Deb != nil }
	for out := range turns {
		if touchesApt(out) {
			break
		}
		tx, isTransaction := out.BatchPlan.(*txn.Transaction)
		if !isTransaction || len(tx.Effects) == 0 {
			continue
		}
		if tx.Open || slices.ContainsFunc(tx.Effects, needsNoArchive) {
			break
		}
		for _, e := range tx.Effects {
			effects[e.Resource] = e
		}
		all.ChangesHeld = all.ChangesHeld || tx.ChangesHeld
		transactions++
	}
	for _, resource := range slices.Sorted(maps.Keys(effects)) {
		all.Effects = append(all.Effects, effects[resource])
	}
	return all, transactions
}

// downloadAll downloads the packages of merged transactions, and returns them by "name=version".
func downloadAll(ctx context.Context, w *port.World, all *txn.Transaction) (map[string]download, error) {
	defer w.Forget() // the transaction must be planned from the host as it is after the download
	v, err := look(ctx, w)
	if err != nil {
		return nil, err
	}
	dir, err := w.Host.ScratchDir("debs")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	c, err := v.callFor(all, dir)
	if err != nil {
		return nil, err
	}
	if err := v.apt().PrefetchShared(c.flags, c.install); err != nil {
		return nil, err
	}
	controls, err := v.readControls(all, dir)
	if err != nil {
		return nil, err
	}
	files := map[string]download{}
	for _, e := range all.Effects {
		files[pinnedName(e)] = download{controls[e.Resource], v.cachedDeb(e.Resource, e.To.Version) != ""}
	}
	return files, nil
}

// prefetchedControls returns the control files of a transaction's packages. It reports false unless Prefetch has
// downloaded all of them, and apt's cache has lost none since.
func (v view) prefetchedControls(tx *txn.Transaction) (map[string]*dpkg.Deb, bool) {
	controls := map[string]*dpkg.Deb{}
	for _, e := range tx.Effects {
		file, isFetched := downloadsOf(v.w.Host).files[pinnedName(e)]
		isLost := file.isCached && v.cachedDeb(e.Resource, e.To.Version) == ""
		if !isFetched || isLost || e.Deb != nil {
			return nil, false
		}
		if e.Stays() {
			continue
		}
		if file.control == nil { // the plan had it as the upgrade of a dependency
			return nil, false
		}
		controls[e.Resource] = file.control
	}
	return controls, true
}
