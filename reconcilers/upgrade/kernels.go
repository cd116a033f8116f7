package upgrade

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/state"
)

// This file implements --autoremove-kernels. Unused kernels are purged before the upgrade to free space. The purge is
// not logged, because a rollback that restored them could fill /boot (docs/design/rollbacks.md).

// kernelVersion returns a kernel's release without its flavour: 6.1.0-18 of 6.1.0-18-cloud-amd64.
func kernelVersion(release string) string {
	parts := strings.Split(release, "-")
	for len(parts) > 1 && strings.IndexAny(parts[len(parts)-1], "0123456789") != 0 {
		parts = parts[:len(parts)-1]
	}
	return strings.Join(parts, "-")
}

// installedKernels returns the release of each installed package that ships a kernel.
func installedKernels(h *host.Host, db *dpkg.Database) (map[string]string, error) {
	releases := map[string]string{}
	names := slices.DeleteFunc(db.Installed(), func(name string) bool { return !isKernel(name) })
	if len(names) == 0 {
		return releases, nil
	}
	shipment, err := db.ReadShipment(h, names)
	for name, paths := range shipment.Paths {
		for _, at := range paths {
			if release := kernelRelease(at); release != "" {
				releases[name] = release
			}
		}
	}
	return releases, err
}

// neededKernels returns the versions of the running kernel, and of the kernel that a rollback of the newest upgrade would boot.
func neededKernels(w *port.World, releases map[string]string) ([]string, error) {
	needed := []string{kernelVersion(runningKernel(w.Host))}
	upgrades, err := InLedger(w.Ledger)
	if len(upgrades) == 0 {
		return needed, err
	}
	var versions []string
	for _, release := range releases {
		versions = append(versions, kernelVersion(release))
	}
	slices.SortFunc(versions, dpkg.CompareVersions)
	for _, p := range upgrades[len(upgrades)-1].Packages {
		if at := slices.Index(versions, kernelVersion(releases[p.Name])); at > 0 && p.From == "" {
			needed = append(needed, versions[at-1])
		}
	}
	return needed, nil
}

// planKernels adds the unused kernels to the record, each with its unused modules and headers. apt is asked about the host before
// the upgrade, so the kernel that this upgrade replaces stays.
func (k *work) planKernels(w *port.World, c *chooser) error {
	if !k.wish.AutoremoveKernels {
		return nil
	}
	releases, err := installedKernels(w.Host, c.db)
	if err != nil || len(releases) < 2 {
		return err
	}
	needed, err := neededKernels(w, releases)
	if err != nil {
		return err
	}
	unused, err := c.apt.Unused(c.db)
	if err != nil {
		return err
	}
	excluded, _ := c.installedOf(c.Excluded)
	staying := slices.Concat(excluded, k.record.Names(), slices.Collect(maps.Keys(c.declared)))
	var going []string
	for _, image := range slices.Sorted(maps.Keys(releases)) {
		version := kernelVersion(releases[image])
		group := slices.DeleteFunc(slices.Clone(unused), func(name string) bool { return name != image && !isPartOfKernel(name, version) })
		stays := slices.Contains(needed, version) || slices.ContainsFunc(group, func(name string) bool { return slices.Contains(staying, name) })
		if !stays && slices.Contains(unused, image) && isRemovable(c.db, slices.Concat(going, group)) {
			going = append(going, group...)
			k.freedInBoot += kernelSize(w.Host, releases[image])
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(going))) {
		p := Package{Name: name, From: c.db.State(name).Version}
		change := p.change()
		change.Irreversible = []string{"no rollback brings an unused kernel back"}
		k.record.UnusedKernels, k.turn.Changes = append(k.record.UnusedKernels, p), append(k.turn.Changes, change)
	}
	return nil
}

// isPartOfKernel reports whether a package is named after the version of a kernel.
func isPartOfKernel(name, version string) bool {
	return migration.Matches(name, "linux-* proxmox-* pve-* *-modules-*") && strings.Contains(name+"-", "-"+version+"-")
}

// isRemovable reports whether removing the named packages breaks no dependency.
func isRemovable(db *dpkg.Database, names []string) bool {
	after := &dpkg.Database{Native: db.Native, Packages: maps.Clone(db.Packages)}
	maps.DeleteFunc(after.Packages, func(name string, _ *dpkg.Package) bool { return slices.Contains(names, name) })
	return len(after.Faults()) <= len(db.Faults())
}

// kernelSize returns the size of a kernel's files in /boot.
func kernelSize(h *host.Host, release string) (sum int64) {
	for _, prefix := range []string{"vmlinuz-", "vmlinux-", "initrd.img-", "System.map-", "config-"} {
		if st, err := lstat(h, "/boot/"+prefix+release); err == nil {
			sum += st.Size()
		}
	}
	return sum
}

// purgeKernels purges the unused kernels, and returns their packages.
func (r *Record) purgeKernels(ctx context.Context, w *port.World) ([]string, error) {
	names := namesOf(r.UnusedKernels)
	if len(names) == 0 {
		return nil, nil
	}
	if err := plainApt(ctx, w).Dpkg(append([]string{"--purge", "--"}, names...)...); err != nil {
		return nil, fmt.Errorf("remove the unused kernels: %w", err)
	}
	return names, nil
}

// finishKernelPurge completes an interrupted purge of unused kernels during an undo, because dpkg would otherwise refuse
// to run. It adds the purged packages to the step's report.
func finishKernelPurge(ctx context.Context, w *port.World, s *state.Step) error {
	r, err := RecordOf(s)
	if err != nil || len(r.UnusedKernels) == 0 {
		return err
	}
	db, err := aptget.ReadDpkg(ctx, w.Host)
	if err != nil {
		return err
	}
	r.UnusedKernels = slices.DeleteFunc(r.UnusedKernels, func(p Package) bool { return db.State(p.Name).Installed() })
	gone, err := r.purgeKernels(ctx, w)
	if len(gone) > 0 {
		s.Stays = strings.TrimPrefix(s.Stays+"; the unused kernels stay removed: "+port.SomeNames(gone), "; ")
	}
	return err
}
