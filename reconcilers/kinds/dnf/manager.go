package dnf

import (
	"context"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/libdnf"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
)

// This file implements port.PackageManager, through which other kinds count on the packages that a run installs.

// KeyOf implements port.PackageManager.
func (Reconciler) KeyOf(resource string) scrolls.Key { return keyOf(resource) }

// IsInstalled implements port.PackageManager. It fails on a host without rpm.
func (Reconciler) IsInstalled(ctx context.Context, w *port.World, name string) (bool, error) {
	if !rpm.Manages(w.Host) {
		return false, libdnf.ErrNoDnf
	}
	v, err := look(ctx, w)
	if err != nil {
		return false, err
	}
	return v.predicted.nameOf(name) != "" || slices.Contains(v.unresolved, name), nil
}

// arriving returns the glyph under which the plan so far installs each package that the host lacks.
func arriving(w *port.World) map[string]scrolls.Key {
	v, _ := w.Cache.Recall(viewName).(*view)
	if v == nil {
		return nil
	}
	all := maps.Clone(v.askedBy)
	maps.DeleteFunc(all, func(name string, _ scrolls.Key) bool {
		willExist := len(v.predicted.packages[name]) > 0 || slices.Contains(v.unresolved, name)
		return !willExist || len(v.installed.packages[name]) > 0
	})
	return all
}

// Pending implements port.PackageManager.
func (Reconciler) Pending(w *port.World) []string { return slices.Sorted(maps.Keys(arriving(w))) }

// MayBring implements port.PackageManager. It guesses from the packages' names.
func (Reconciler) MayBring(w *port.World, file string, onlyAlike bool) string {
	isBelow := func(dir string) bool { return host.Beneath(file, dir) }
	if !slices.ContainsFunc([]string{"/etc", "/opt", "/usr", "/var"}, isBelow) || isBelow("/usr/local") {
		return ""
	}
	var all, alike []string
	for name, key := range arriving(w) {
		all = append(all, string(key))
		for part := range strings.SplitSeq(file[1:], "/") {
			if strings.HasPrefix(name+"-", strings.TrimSuffix(part, path.Ext(part))+"-") {
				alike = append(alike, string(key))
			}
		}
	}
	if len(alike) > 0 || onlyAlike {
		all = alike
	}
	return oneOf(all, "a package that comes before it")
}

// MayMake implements port.PackageManager. Most packages name an account after themselves.
func (Reconciler) MayMake(w *port.World, g *scrolls.Glyph, account string) string {
	v, _ := w.Cache.Recall(viewName).(*view)
	if v == nil || g == nil {
		return ""
	}
	var all, alike []string
	for _, by := range w.Glyphs {
		args := argumentsOf(by.Attrs)
		installsPackage := by.Kind == kindName && !args.isAbsent && v.installed.nameOf(args.name) == ""
		if !installsPackage || !w.Before(by.Key, g.Key) {
			continue
		}
		if all = append(all, string(by.Key)); strings.HasPrefix(args.name, account) || strings.HasPrefix(account, args.name) {
			alike = append(alike, string(by.Key))
		}
	}
	switch {
	case len(alike) > 0:
		return "comes with " + oneOf(alike, "a package")
	case len(all) > 0:
		return "if " + oneOf(all, "a package") + " brings it"
	}
	return ""
}

// oneOf joins up to three keys with "or", and returns the given text for more.
func oneOf(keys []string, many string) string {
	slices.Sort(keys)
	if keys = slices.Compact(keys); len(keys) > 3 {
		return many
	}
	return strings.Join(keys, " or ")
}

// FilesBefore implements port.PackageManager. It skips an entry that it cannot read, which the next removal reports.
func (Reconciler) FilesBefore(w *port.World) iter.Seq2[string, []replace.PathNode] {
	return func(yield func(string, []replace.PathNode) bool) {
		all, err := readOriginals(w)
		if err != nil {
			return
		}
		for _, name := range all.packages() {
			if o := all.entries[name]; o.isNew() && !yield(name, o.Found.Files) {
				return
			}
		}
	}
}
