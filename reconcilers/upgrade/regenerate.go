package upgrade

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/pathclass"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// A generated file is restored from the log if nobody has written it since. Otherwise it contains later changes, and its
// tool has to regenerate it. Package changeset runs some of these tools, and dpkg's triggers run the others.

// regenerate rebuilds outdated generated files, after the packages' files are restored.
func (r *restorer) regenerate(client aptget.Client) error {
	change := func(c host.Command) (host.Output, error) { return client.Change(c.Argv...) }
	if err := changeset.Regenerate(r.w, r.keep, r.undo.StaleFiles(), change); err != nil {
		return err
	}
	commands, othersWrote := r.kernelHooks(), r.cameSince() || r.isRegeneratedSince()
	if othersWrote || !r.isWhole {
		alternatives, err := r.alternativeCommands()
		if err != nil {
			return err
		}
		commands = append(commands, alternatives...)
	}
	if othersWrote {
		triggers, err := r.triggers()
		if err != nil {
			return err
		}
		for _, name := range triggers {
			commands = append(commands, []string{"dpkg-trigger", "--no-await", name})
		}
		commands = append(commands, []string{"ldconfig"}, []string{"dpkg", "--triggers-only", "--pending"})
	}
	for _, argv := range commands {
		if _, err := client.Change(argv...); err != nil {
			return fmt.Errorf("make generated files anew: %w", err)
		}
	}
	return nil
}

// isRegeneratedSince reports whether a generated file to restore was later rewritten by a tool that golem does not know.
func (r *restorer) isRegeneratedSince() bool {
	stale := r.undo.StaleFiles()
	isGenerated := func(at string) bool { return !r.shipment.Has(at) && !slices.Contains(stale, at) }
	isToolsNote := func(at string) bool { return pathclass.ToolNotes.Has(at) && path.Dir(at) != dpkg.AlternativesDir }
	return slices.ContainsFunc(slices.Concat(r.undo.ChangedSince(), r.undo.Edited), func(at string) bool {
		return isGenerated(at) && !isToolsNote(at) && !pathclass.AccountBackup.Has(at)
	})
}

// kernelHooks returns the commands that update the boot menu for removed and restored kernels.
func (r *restorer) kernelHooks() (all [][]string) {
	for _, at := range r.movedKernels() {
		dir, action := "/etc/kernel/postrm.d", "remove"
		if isFile(r.w.Host, at) {
			dir, action = "/etc/kernel/postinst.d", "configure"
		}
		if _, err := lstat(r.w.Host, dir); err == nil {
			all = append(all, []string{"env", "DEB_MAINT_PARAMS=" + action, "run-parts", "--exit-on-error", "--arg=" + kernelRelease(at), "--arg=" + at, dir})
		}
	}
	return all
}

// movedKernels lists the kernels that this undo removed or restored, including those of an earlier attempt that was
// killed before it ran the hooks.
func (r *restorer) movedKernels() []string {
	all := map[string]bool{}
	add := func(at string, from, to host.Node) {
		was, is := from.Type != host.Absent, to.Type != host.Absent
		if kernelRelease(at) != "" && was != is && isFile(r.w.Host, at) == is {
			all[at] = true
		}
	}
	for _, p := range r.undo.Paths {
		add(string(p.Path), p.Before, p.After)
	}
	if !r.isWhole {
		for _, c := range r.log.Changes {
			add(c.Path, c.After, c.Before)
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// triggers lists the triggers that dpkg would activate if it installed the old versions.
func (r *restorer) triggers() ([]string, error) {
	h, all := r.w.Host, map[string]bool{}
	restored := changeset.Names(r.undo.Paths)
	interests, err := dpkg.FileTriggers(h)
	if err != nil {
		return nil, err
	}
	for _, name := range interests {
		dir := dpkg.RealPath(h, name)
		if slices.ContainsFunc(restored, func(at string) bool { return changeset.Within(at, dir) }) {
			all[name] = true
		}
	}
	for _, c := range slices.Concat(r.log.Changes, r.log.Others) {
		if !r.back[r.db.OwnerOf(c.Path)] || path.Ext(c.Path) != ".triggers" {
			continue
		}
		text, err := textOf(c.Before)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(text) { // also run the triggers that the package handles: its old version may generate different files
			if words := strings.Fields(line); len(words) == 2 && !strings.HasPrefix(words[0], "#") {
				all[words[1]] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(all)), nil
}

// alternativeCommands returns the update-alternatives commands that revert the upgrade's changes to alternatives like
// "editor". They cover only alternatives that changed again later, whose saved files cannot simply be restored.
func (r *restorer) alternativeCommands() (all [][]string, err error) {
	first := map[string]watch.Change{}
	for _, c := range r.log.Changes {
		if earlier, seen := first[c.Path]; seen {
			c.Before = earlier.Before
		}
		if path.Dir(c.Path) == dpkg.AlternativesDir && path.Ext(c.Path) != ".dpkg-tmp" {
			first[c.Path] = c
		}
	}
	for _, file := range slices.Sorted(maps.Keys(first)) {
		name := path.Base(file)
		before, err := textOf(first[file].Before)
		if err != nil {
			return nil, err
		}
		after, err := textOf(first[file].After)
		if err != nil {
			return nil, err
		}
		now, err := port.ReadFile(r.w.Host, file)
		if err != nil {
			return nil, err
		}
		if now == before {
			continue
		}
		was, left := dpkg.Installations(name, before), dpkg.Installations(name, after)
		for _, choice := range slices.Sorted(maps.Keys(left)) {
			if was[choice] == nil {
				all = append(all, []string{"update-alternatives", "--remove", name, choice})
			}
		}
		for _, choice := range slices.Sorted(maps.Keys(was)) {
			if _, gone := lstat(r.w.Host, choice); gone == nil && !slices.Equal(was[choice], left[choice]) {
				all = append(all, append([]string{"update-alternatives"}, was[choice]...))
			}
		}
	}
	return all, nil
}
