package command

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/confine"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/original"
)

// This file undoes commands that changed packages. If dpkg has not run since the command, golem restores dpkg's database
// like any other file. If dpkg has run, or a package must stay, apt removes the unneeded packages (see packages_undo.go).
// apt does not purge them: golem removes the leftover files itself, using the command's recorded changes.

// shippedFiles returns a function that reports whether an installed package ships a path. The first call reads the packages'
// lists. If that fails, the function always returns false. This is safe: an undo then keeps files that may be a user's data.
func shippedFiles(w *port.World) func(string) bool {
	lists := sync.OnceValues(func() (func(string) bool, error) { return original.Shipped(w) })
	return func(at string) bool {
		isShipped, err := lists()
		return err == nil && isShipped(at)
	}
}

// dpkgWorkedSince reports whether a command changed dpkg's status file, and something else changed that file afterwards.
func dpkgWorkedSince(h *host.Host, held *Held) (bool, error) {
	i := slices.IndexFunc(held.paths(), func(p changeset.Path) bool { return p.Path == dpkg.StatusFile })
	if i < 0 || held.DpkgWorked {
		return i >= 0, nil
	}
	dirs := h.NewDirs()
	defer dirs.Close()
	now, err := changeset.Look(h, dirs, dpkg.StatusFile)
	return !now.SameContent(held.paths()[i].After), err
}

// belongsToHook reports whether a path belongs to one of the host's apt hooks, like etckeeper. An undo skips such paths.
func (h *Held) belongsToHook(p *changeset.Path) bool {
	if len(h.Packages) > 0 && pathclass.IsEtcHistory(string(p.Path)) {
		addsOrRemovesEtckeeper := func(c dpkg.Change) bool { return c.Name == "etckeeper" && (c.From == "" || c.To == "") }
		return !slices.ContainsFunc(h.Packages, addsOrRemovesEtckeeper)
	}
	_, found := slices.BinarySearch(h.ByHooks, p.Path)
	return found
}

// leaveHookFiles makes an undo skip the files that apt's hooks wrote, like a commit by etckeeper. There is one exception:
// golem was interrupted while it copied them to the host, and nobody has changed them since. They are undone then,
// because half a commit would damage the repository.
func (h *Held) leaveHookFiles(on *host.Host, rules *changeset.Rules) error {
	dirs := on.NewDirs()
	defer dirs.Close()
	isIncomplete, isChangedSince := false, false
	for _, p := range h.paths() {
		if !h.belongsToHook(&p) {
			continue
		}
		switch now, err := changeset.Look(on, dirs, string(p.Path)); {
		case err != nil:
			return err
		case now.SameContent(p.After):
		case now.SameContent(p.Before):
			isIncomplete = true
		default:
			isChangedSince = true
		}
	}
	if !isIncomplete || isChangedSince {
		rules.Leave(h.belongsToHook)
	}
	return nil
}

// composePackages returns the net package changes of two consecutive runs.
func composePackages(earlier, later []dpkg.Change) []dpkg.Change {
	before, after := map[string]string{}, map[string]string{}
	for _, c := range slices.Concat(earlier, later) {
		if _, known := before[c.Name]; !known {
			before[c.Name] = c.From
		}
		after[c.Name] = c.To
	}
	return dpkg.VersionChanges(before, after)
}

// reversePackages returns the changes with their old and new versions swapped.
func reversePackages(changes []dpkg.Change) []dpkg.Change {
	all := make([]dpkg.Change, len(changes))
	for i, c := range changes {
		all[i] = dpkg.Change{Name: c.Name, From: c.To, To: c.From}
	}
	return all
}

// withPresentFiles updates a change set with the current files of the packages to remove. A package upgrade may have
// changed those files, and the undo must not treat that as a user's edit.
func (u *packageUndo) withPresentFiles(h *host.Host, set []changeset.Path) ([]changeset.Path, error) {
	owners, err := dpkg.Owners(h, append([]string{}, u.toRemove...))
	if err != nil {
		return nil, err
	}
	set, dirs := slices.Clone(set), h.NewDirs()
	defer dirs.Close()
	own := changeset.Index(set)
	var more []changeset.Path
	for _, at := range slices.Sorted(maps.Keys(owners)) {
		isRecordedConfig := host.Beneath(at, "/etc") && own[at] != nil
		if !path.IsAbs(at) || path.Clean(at) != at || isRecordedConfig {
			continue
		}
		now, err := changeset.Look(h, dirs, at)
		switch p := own[at]; {
		case err != nil:
			return nil, err
		case now.Type != host.File && (now.Type != host.Link || p == nil):
		case p == nil:
			more = append(more, changeset.Path{Path: host.Bytes(at), Before: host.Nothing(), After: now, Temp: replace.TempName(), Package: owners[at]})
		case p.Made() && (changeset.IsSystem(at) || changeset.Within(at, dpkg.Dir)):
			p.After = now
		}
	}
	set = append(set, more...)
	changeset.Sort(set)
	return set, nil
}

// remains describes the packages that stay installed, with one sentence for each reason.
func (u *packageUndo) remains() []string {
	byReason := map[string][]string{}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(u.stays)) {
		if successor := u.replaced[name]; successor != "" {
			all = append(all, fmt.Sprintf("%s has taken the place of %s, and stays with its files and accounts", successor, name))
		} else {
			byReason[u.stays[name]] = append(byReason[u.stays[name]], name)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		if names := byReason[why]; why == "" {
			all = append(all, "other packages may need them by now, so its upgrades and removals stay: "+port.SomeNames(names))
		} else if len(names) > 1 {
			all = append(all, fmt.Sprintf("each of the packages %s stays with its files and accounts, because %s", port.SomeNames(names), why))
		} else {
			all = append(all, fmt.Sprintf("the package %s stays with its files and accounts, because %s", port.SomeNames(names), why))
		}
	}
	return all
}

// remove runs apt to remove the packages in u.toRemove. It never purges, because a purge script may delete data.
func (u *packageUndo) remove(ctx context.Context, w *port.World, run func(host.Command) error) error {
	if len(u.toRemove) == 0 {
		return nil
	}
	argv := []string{
		"apt-get", "--quiet", "--yes", "-o", "APT::Get::AutomaticRemove=false", "-o", "DPkg::Lock::Timeout=60",
		"-o", "Dir::Cache::pkgcache=", "remove",
	}
	argv = append(argv, "--allow-remove-essential") // safe: the command installed these, and a dry run showed that apt removes no others
	said, err := w.Host.Query(ctx, w.Timeout, slices.Concat(argv, []string{"--simulate", "--"}, u.toRemove)...)
	if err != nil {
		return fmt.Errorf("remove its packages: %w", err)
	}
	for line := range strings.Lines(string(said.Stdout)) {
		if words := strings.Fields(line); len(words) > 1 && (words[0] == "Remv" || words[0] == "Inst") {
			if name, _, _ := strings.Cut(words[1], ":"); !slices.Contains(u.toRemove, name) {
				return fmt.Errorf("remove its packages: apt would also change %s: %w", name, replace.ErrMoved)
			}
		}
	}
	c := host.Command{
		Argv: slices.Concat(argv, []string{"--"}, u.toRemove), Env: dpkg.Unattended, Changes: true, ClipOutput: true, Timeout: w.Timeout,
	}
	if _, err := confine.Packages(w.Host, c, func(c host.Command) (host.Output, error) { return host.Output{}, run(c) }); err != nil {
		return fmt.Errorf("remove its packages: %w", err)
	}
	return nil
}

// unmask unmasks the removed packages' units, as a purge would. Up to Debian 11, removing a package masks its units.
func (u *packageUndo) unmask(ctx context.Context, w *port.World) error {
	masked, err := w.Host.ReadDir(systemd.PackageMasksDir)
	if err != nil {
		return err
	}
	for _, unit := range masked {
		if u.units[unit] == "" {
			continue
		}
		c := host.Command{
			Argv: []string{"deb-systemd-helper", "unmask", unit}, Env: []string{"DPKG_MAINTSCRIPT_PACKAGE=" + u.units[unit]}, Changes: true, Timeout: w.Timeout,
		}
		if _, err := w.Host.Do(ctx, c); err != nil {
			return fmt.Errorf("unmask %s: %w", unit, err)
		}
	}
	return nil
}

// withoutDpkgLists wraps a backup function so that it skips dpkg's status file and file lists. Removing a package rewrites
// them, which needs no backup.
func withoutDpkgLists(keep replace.Keeper) replace.Keeper {
	return func(at string, n host.Node, reason string, open func() (*os.File, error)) error {
		if at == dpkg.StatusFile || (host.Beneath(at, dpkg.Dir) && path.Ext(at) == ".list") {
			return nil
		}
		return keep(at, n, reason, open)
	}
}

// filesText summarizes an undo's file changes. If the plan lists packages, it omits the databases of dpkg and apt.
func filesText(back *changeset.Return, held *Held) string {
	reported := *back
	if len(held.Packages) > 0 {
		reported.Paths = slices.DeleteFunc(slices.Clone(back.Paths), func(p changeset.Path) bool {
			return changeset.Within(string(p.Path), dpkg.Dir, "/var/lib/apt")
		})
	}
	return reported.Summary()
}

// packagesText summarizes the packages that an undo removes or returns to their old version.
func packagesText(held *Held, u *packageUndo) string {
	var gone, back []string
	for _, c := range held.Packages {
		if c.From != "" && u == nil {
			back = append(back, c.Name)
		} else if u == nil || slices.Contains(u.toRemove, c.Name) {
			gone = append(gone, c.Name)
		}
	}
	var parts []string
	if len(gone) > 0 {
		parts = append(parts, fmt.Sprintf("removes %s (%s)", phrases.Counted(len(gone), "package"), port.SomeNames(gone)))
	}
	if len(back) > 0 {
		parts = append(parts, fmt.Sprintf("restores the old version of %s (%s)", phrases.Counted(len(back), "package"), port.SomeNames(back)))
	}
	return strings.Join(parts, ", and ")
}
