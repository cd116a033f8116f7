package upgrade

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/apt/migration"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/grub"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A boot loader's scripts write disk sectors that golem cannot record, and files that work only with those sectors. So
// no undo restores bootLoaderDirs. GRUB's packages are rolled back, and the old grub-install rewrites both. Other boot
// loaders keep their new version.

// isGRUB reports whether a package belongs to GRUB. That includes shim, which grub-install copies to the EFI partition.
func isGRUB(name string) bool {
	return migration.Matches(name, "grub grub-* grub2 grub2-* shim shim-*")
}

func isBootLoader(name string) bool {
	return isGRUB(name) || migration.Matches(name, "systemd-boot systemd-boot-* u-boot u-boot-* extlinux syslinux syslinux-* refind lilo")
}

func bootLoaderDirs() []string {
	return []string{grub.Dir, "/boot/grub2", "/boot/efi", "/boot/EFI", "/efi", "/boot/loader", "/boot/extlinux", "/boot/syslinux"}
}

// planGRUB records how the old GRUB could be installed again, or why it could not.
func (r *Record) planGRUB(h *host.Host, db *dpkg.Database) error {
	if !slices.ContainsFunc(r.Names(), isGRUB) {
		return nil
	}
	r.GRUB, r.GRUBStays = grub.FindSetup(h, db.Installed())
	var coming []string
	for _, p := range r.Packages {
		if grub.IsInstaller(p.Name) && (p.From == "" || p.To == "") {
			r.GRUB, r.GRUBStays = nil, "the upgrade installs or removes "+p.Name
		}
		if p.To != "" {
			coming = append(coming, p.Name)
		}
	}
	return grub.CheckDisks(h, coming)
}

// whyLoaderStays returns the reason that a boot loader package cannot be rolled back. It returns "" if it can, and for
// other packages.
func (r *Record) whyLoaderStays(h *host.Host, name string) string {
	switch {
	case !isBootLoader(name):
		return ""
	case !isGRUB(name):
		return "golem rolls back no other boot loader than GRUB"
	case r.GRUB != nil:
		return r.GRUB.Obstacle(h)
	case r.GRUBStays != "":
		return r.GRUBStays
	}
	return "an older golem upgraded it, and did not record GRUB's disks"
}

// stayingLoaders lists the boot loader packages that cannot be rolled back.
func (r *Record) stayingLoaders(h *host.Host) []string {
	return slices.DeleteFunc(r.Names(), func(name string) bool { return r.whyLoaderStays(h, name) == "" })
}

// foreseeLoaderFault returns an error if a rollback would break the dependencies of a boot loader that keeps its new version.
func (r *Record) foreseeLoaderFault(c *chooser) error {
	staying := r.stayingLoaders(c.host)
	if len(staying) == 0 {
		return nil
	}
	mixed := &dpkg.Database{Native: c.db.Native, Packages: maps.Clone(c.db.Packages)}
	for _, name := range staying {
		delete(mixed.Packages, name)
		if stanza := c.stanzas[name]; stanza != "" {
			mixed.Packages[name] = dpkg.ParsePackage(stanza)
		}
	}
	today := c.db.Faults()
	for _, f := range mixed.Faults() {
		switch {
		case slices.Contains(today, f):
		case f.Clashes:
			return fmt.Errorf("the boot loader stays, and %s conflicts with %s", f.Package, f.Other)
		default:
			return fmt.Errorf("the boot loader stays, and %s needs %s", f.Package, f.Other)
		}
	}
	return nil
}

// wrote reports whether the upgrade or rollback being undone changed anything at or below a path.
func (r *restorer) wrote(at string) bool {
	at = dpkg.RealDir(r.w.Host, at)
	isThere := func(c watch.Change) bool { return changeset.Within(c.Path, at) }
	return slices.ContainsFunc(r.log.Changes, isThere) || slices.ContainsFunc(r.log.Others, isThere)
}

func (r *restorer) rollsBack(is func(name string) bool) bool {
	return slices.ContainsFunc(r.Packages, func(p Package) bool { return r.back[p.Name] && is(p.Name) })
}

// grubCommands returns the grub-install and update-grub commands that the upgrade ran, and that must be repeated with
// the restored GRUB.
func (r *restorer) grubCommands() [][]string {
	if r.GRUB == nil || !r.rollsBack(isGRUB) || r.GRUB.Obstacle(r.w.Host) != "" {
		return nil
	}
	all := r.GRUB.Installs(r.wrote)
	if (len(all) > 0 || r.wrote(grub.MenuFile)) && grub.CanUpdateMenu(r.w.Host) {
		all = append(all, []string{"update-grub"})
	}
	return all
}

// describeGRUB adds grubCommands to the plan of a rollback.
func (k *work) describeGRUB(r *restorer) {
	var lines []string
	for _, argv := range r.grubCommands() {
		lines = append(lines, host.CommandText(argv))
	}
	if len(lines) > 0 {
		k.addMessage("To restore the old GRUB, golem runs %s.", strings.Join(lines, ", then "))
	}
}

// installGRUB runs grubCommands after the files are restored.
func (r *restorer) installGRUB(client aptget.Client) error {
	for _, argv := range r.grubCommands() {
		if _, err := client.Change(argv...); err != nil {
			return phrases.WrapWithHint(fmt.Errorf("install the restored GRUB: %w", err),
				"the host may not boot until that command succeeds; mend the cause, then run golem recover")
		}
		if err := grub.Sync(r.w.Host); err != nil {
			return err
		}
	}
	return nil
}

// loaderRemains returns a report entry if the new boot loader remains on the disk although its packages are rolled back.
// An undo cannot avoid that if the packages are half installed, or need new libraries.
func (r *restorer) loaderRemains() []port.Remain {
	for _, name := range r.stayingLoaders(r.w.Host) {
		if r.back[name] && slices.ContainsFunc(bootLoaderDirs(), r.wrote) {
			return []port.Remain{{Name: "the new boot loader on the disk", Why: r.whyLoaderStays(r.w.Host, name)}}
		}
	}
	return nil
}
