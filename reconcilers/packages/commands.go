package packages

import (
	"maps"
	"slices"
	"strconv"

	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/port"
)

// A package and a captured command may change the same file. The one that goes first hands its original to the other, through
// the ledger (see changeset.Return.Bequeath).

// ChangeSets returns the change sets of the packages that golem installed. It is a changeset.Lister.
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

// asHeir returns the names by which commands know a history. Its version lasts as long as the installation.
func (h *history) asHeir(resource string) changeset.Other {
	since := beganOf(h.Layers)
	return changeset.Other{Owner: historyKey(resource), Version: strconv.FormatInt(since, 10), Since: since}
}

// addInherited puts the originals that a history has inherited from commands into its layers.
func (h *history) addInherited(w *port.World, resource string) error {
	if len(h.Layers) == 0 {
		return nil
	}
	inherited, _, err := changeset.InForce(w, h.asHeir(resource))
	if len(inherited.Paths) > 0 {
		h.replace(inherited.Paths)
	}
	return err
}

// withCommands adds the commands to some rules that changed the files of a group after golem installed it.
func (s *survey) withCommands(rules changeset.Rules, group map[string]bool, set []changeset.Path) (changeset.Rules, error) {
	own := changeset.Index(set)
	newer, err := changeset.NewerOfOtherKinds(s.w, port.PackageSort, rules.Since, func(at string) bool {
		return own[at] != nil || slices.ContainsFunc(s.shipped.Shippers[at], func(resource string) bool { return group[resource] })
	})
	rules.Others = append(rules.Others, newer...)
	return rules, err
}
