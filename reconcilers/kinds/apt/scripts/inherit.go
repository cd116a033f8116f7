package scripts

import (
	"maps"
	"slices"
	"strconv"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/reconcilers/undo/watch"
)

// Two packages, or a package and a command glyph, may change the same file. Whichever is undone first hands the file's
// original content to the other, so that the second undo can restore it (see changeset.Return.Bequeath).

// ChangeSets returns the file changes made by the scripts of each package that golem installed. It is a changeset.Lister.
func ChangeSets(w *port.World) ([]changeset.Other, error) {
	histories, err := openHistories(w)
	var all []changeset.Other
	for _, resource := range slices.Sorted(maps.Keys(histories)) {
		if h := histories[resource]; h.Origin && len(h.Layers) > 0 {
			o := h.asHeir(resource)
			o.Paths = compose(w, pathsOf(h.Layers))
			all = append(all, o)
		}
	}
	return all, err
}

// asHeir returns the ID of this installation of the package. If a command glyph changed the same file and is undone
// first, it stores the file's original content under this ID. The ID's Version changes with each fresh installation.
func (h *history) asHeir(resource string) changeset.Other {
	since := beganOf(h.Layers)
	return changeset.Other{Owner: HistoryKey(resource), Version: strconv.FormatInt(since, 10), Since: since}
}

// addInherited adds to h the original file contents that undone commands left for this package to restore.
func (h *history) addInherited(w *port.World, resource string) error {
	if len(h.Layers) == 0 {
		return nil
	}
	inherited, _, err := changeset.WithInherited(w, h.asHeir(resource))
	if len(inherited.Paths) > 0 {
		h.replace(inherited.Paths)
	}
	return err
}

// inherit takes over original file contents and mtimes from an undone package, so that undoing this one restores them.
func (h *history) inherit(paths []changeset.Path, times []stamp) {
	h.replace(paths)
	if len(h.Layers) > 0 {
		replaced := changeset.Index(paths)
		times = slices.DeleteFunc(slices.Clone(times), func(s stamp) bool { return replaced[string(s.Path)] == nil })
		h.Layers[0].Times = timesOf([]layer{h.Layers[0], {Times: times}})
	}
}

// withCommands adds to the undo rules the command glyphs that modified the given packages' files after their
// installation, so that the undo respects those later changes.
func (s *survey) withCommands(rules changeset.Rules, group map[string]bool, set []changeset.Path) (changeset.Rules, error) {
	own := changeset.Index(set)
	newer, err := changeset.NewerOfOtherKinds(s.w, port.PackageSort, rules.Since, func(at string) bool {
		return own[at] != nil || slices.ContainsFunc(s.shipped.Shippers[at], func(resource string) bool { return group[resource] })
	})
	rules.Others = append(rules.Others, newer...)
	return rules, err
}

// handOver returns, for each package that stays installed, the paths that its own removal must now clean up:
//   - files that both it and a removed package changed;
//   - directories that it ships, and that a removed package created;
//   - files that it generated, and that were rewritten during this removal.
func (r *reversal) handOver(done *changeset.Return, changes []watch.Change, shipped *shipment) map[string][]changeset.Path {
	handed := maps.Clone(done.Handed)
	for _, p := range r.set {
		if !p.Made() || p.After.Type != host.Dir {
			continue
		}
		for _, resource := range shipped.Shippers[string(p.Path)] {
			if r.histories[resource].isOrigin() && !r.group[resource] {
				handed[resource] = append(handed[resource], p)
			}
		}
	}
	touched := map[string]*span{}
	for _, s := range spansOf(changes) {
		touched[s.Path] = s
	}
	for _, o := range r.rules.Others {
		has := changeset.Index(handed[o.Owner])
		for _, p := range o.Paths {
			s := touched[string(p.Path)]
			wasAsLeft := s != nil && p.Made() && s.Before.SameContent(p.After)
			if !wasAsLeft || has[s.Path] != nil {
				continue
			}
			if now, err := changeset.Look(r.w.Host, r.w.Dirs, s.Path); err == nil && now.Type == host.File {
				p.After = now
				handed[o.Owner] = append(handed[o.Owner], p)
			}
		}
	}
	return handed
}
