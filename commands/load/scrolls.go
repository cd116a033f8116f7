package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"golem/commands/fleet"
	"golem/internal/phrases"
	"golem/reconcilers/system/facts"
	"golem/scrolls"
)

// This file finds the scrolls of a host with "scrolls", and applies --name to them (docs/design/lists.md).

// AssignScrolls sets the Scrolls of each host that has "scrolls", unless the command line names a scroll. If --name selects a
// scroll on any host, it returns only the hosts that have it. isOnHost means that the hosts' journals know enough for the command,
// as for a rollback: --name may then be a scroll that the inventory lacks.
func (l *Loader) AssignScrolls(ctx context.Context, hosts []*fleet.Host, isOnHost bool) ([]*fleet.Host, error) {
	optionsFor := func(m *scrolls.Member) scrolls.Options { return l.OfflineOptions(ctx, m) }
	listing := slices.DeleteFunc(slices.Clone(hosts), func(h *fleet.Host) bool { return !hasListedScrolls(h.InventoryEntry) })
	name := l.env.Global.Name
	switch namesScroll := len(l.Paths) > 0 || (!isOnHost && l.isInScrollBelowInventory()); {
	case len(listing) == 0, namesScroll && isOnHost:
		return hosts, nil
	case namesScroll:
		return hosts, l.checkNotRenamed(cmp.Or(cmp.Or(l.Paths...), "."), optionsFor(listing[0].InventoryEntry))
	case name != "":
		return selectByName(hosts, name, isOnHost, optionsFor)
	}
	for _, h := range listing {
		var err error
		if h.Scrolls, err = listScrolls(h.InventoryEntry, optionsFor); err != nil && !isMistakeInScroll(err) {
			return nil, err
		}
	}
	return hosts, nil
}

func hasListedScrolls(m *scrolls.Member) bool { return m != nil && len(m.ListedScrolls) > 0 }

// An unreadableName is the error of a scroll that exists, but has a mistake. The scroll's load reports that mistake.
type unreadableName struct{ error }

func (e unreadableName) Unwrap() error { return e.error }

func isMistakeInScroll(err error) bool { return errors.As(err, new(unreadableName)) }

// listScrolls returns all scrolls of a host, also after an error. That is an unreadableName only if the inventory is right.
func listScrolls(m *scrolls.Member, optionsFor func(*scrolls.Member) scrolls.Options) (all []fleet.Scroll, _ error) {
	var wrongList, mistake error
	if len(m.Scrolls) > 1 {
		wrongList = differentScrollsError(m)
	}
	for _, path := range m.AllScrolls() {
		name, err := scrolls.ReadName(path, optionsFor(m))
		twin := slices.IndexFunc(all, func(s fleet.Scroll) bool { return s.Name == name })
		if err == nil && twin >= 0 {
			wrongList = cmp.Or(wrongList, fleet.SameNameError(m.Name, name, all[twin].Path, path))
		} else if err != nil {
			wrongList, mistake = cmp.Or(wrongList, checkExists(m, path)), cmp.Or[error](mistake, unreadableName{err})
		}
		all = append(all, fleet.Scroll{Path: path, Name: name})
	}
	return all, cmp.Or(wrongList, mistake)
}

func checkExists(m *scrolls.Member, path string) error {
	if err := scrolls.CheckPath(path); err != nil {
		// The cause is copied as text, because AddHint would advise golem new for it.
		return phrases.WithHint(fmt.Sprintf("list the scrolls of %s: %s", m.Name, err.Error()), "correct the path in the inventory, or remove it there")
	}
	return nil
}

// selectByName returns the hosts that have the named scroll, with that scroll alone in their Scrolls.
func selectByName(hosts []*fleet.Host, name string, isOnHost bool, optionsFor func(*scrolls.Member) scrolls.Options) (selected []*fleet.Host, _ error) {
	var known []string
	for _, h := range hosts {
		if h.InventoryEntry == nil {
			continue
		}
		all, err := listScrolls(h.InventoryEntry, optionsFor)
		at := slices.IndexFunc(all, func(s fleet.Scroll) bool { return s.Name == name })
		// A scroll whose name is hidden may be the one that is meant, unless another has that name.
		isHarmless := isOnHost || (at >= 0 && isMistakeInScroll(err))
		if err != nil && !isHarmless {
			return nil, err
		}
		if at >= 0 {
			h.Scrolls, selected = all[at:at+1], append(selected, h)
		}
		for _, s := range all {
			known = append(known, s.Name)
		}
	}
	switch {
	case len(selected) > 0:
		return selected, nil
	case isOnHost:
		return hosts, nil
	}
	return nil, phrases.WithHint(fmt.Sprintf("--name %s: no selected host has such a scroll in the inventory", name),
		`for a host with "scrolls", --name selects one of them: `+phrases.AndList(slices.Compact(slices.Sorted(slices.Values(known)))))
}

// checkNotRenamed refuses a --name that would rename the scroll at path, for a host with "scrolls".
func (l *Loader) checkNotRenamed(path string, o scrolls.Options) error {
	name := l.env.Global.Name
	if name == "" {
		return nil
	}
	if own, err := scrolls.ReadName(path, o); err == nil && own != name { // the load reports any error
		return phrases.WithHint(fmt.Sprintf(`--name %s: the scroll %s is named %s, and --name renames none for %s, which has "scrolls"`, name, path, own, o.Member.Name),
			"leave out --name, or change the name in the scroll")
	}
	return nil
}

// ScrollPaths returns the paths of a host's scrolls for this command. Call AssignScrolls first.
func (l *Loader) ScrollPaths(h *fleet.Host) (paths []string, _ error) {
	for _, s := range h.Scrolls {
		paths = append(paths, s.Path)
	}
	if len(paths) > 0 {
		return paths, nil
	}
	path, err := l.ScrollPathFor(h.InventoryEntry)
	return []string{path}, err
}

// SeveralScrollsError reports that a command works on one scroll, and a host has several.
func SeveralScrollsError(what, host string, all []fleet.Scroll) error {
	var names []string
	for _, s := range all {
		names = append(names, cmp.Or(s.Name, s.Path))
	}
	return phrases.WithHint(fmt.Sprintf("%s takes one scroll, and %s has several: %s", what, host, phrases.AndList(names)), "select one with --name")
}

// InventoryNotes returns the notes on the inventory's choices for the hosts.
func (l *Loader) InventoryNotes(hosts []*fleet.Host) []string {
	return fleet.InventoryNotes(l.Inventory, hosts, len(l.Paths) == 0 && !l.isInScrollBelowInventory())
}

// LocalNotes is like InventoryNotes for this host. It returns nil unless the inventory has been read.
func (l *Loader) LocalNotes() []string {
	m := l.localEntry(facts.Hostname(l.env.Host))
	if m == nil {
		return nil
	}
	notes := fleet.InventoryNotes(l.Inventory, []*fleet.Host{{Name: m.Name, InventoryEntry: m}}, l.isInventoryDir(cmp.Or(cmp.Or(l.Paths...), ".")))
	return append(notes, l.StrayNotes()...)
}

// isInventoryDir reports whether path is the inventory's directory, and holds no scroll.
func (l *Loader) isInventoryDir(path string) bool {
	return scrolls.IsSameFile(path, filepath.Dir(l.Inventory.Path)) && errors.Is(scrolls.CheckPath(path), scrolls.ErrNoScroll)
}

// LocalScrolls returns this host's scrolls for the command, if it takes them from the inventory's "scrolls", and otherwise nil.
func (l *Loader) LocalScrolls(ctx context.Context) ([]fleet.Scroll, error) {
	path, err := l.scrollPath()
	if err != nil {
		return nil, err
	}
	if inventory, err := l.ReadInventory(ctx); inventory == nil {
		return nil, err
	}
	m := l.localEntry(facts.Hostname(l.env.Host))
	if !hasListedScrolls(m) || !l.isInventoryDir(path) {
		return nil, nil
	}
	optionsFor := func(m *scrolls.Member) scrolls.Options {
		o := l.LocalOptions(ctx)
		o.Inventory, o.Member = l.Inventory, m
		return o
	}
	h := &fleet.Host{Name: m.Name, InventoryEntry: m}
	if name := l.env.Global.Name; name != "" {
		_, err = selectByName([]*fleet.Host{h}, name, false, optionsFor)
	} else if h.Scrolls, err = listScrolls(m, optionsFor); isMistakeInScroll(err) {
		err = nil
	}
	return h.Scrolls, err
}

// LocalScrollPaths is like LocalScroll, but accepts several scrolls.
func (l *Loader) LocalScrollPaths(ctx context.Context) (paths []string, o scrolls.Options, err error) {
	listed, err := l.LocalScrolls(ctx)
	if err != nil {
		listed = nil // LocalScroll meets the same error
	}
	return l.localPaths(ctx, listed)
}

func (l *Loader) localPaths(ctx context.Context, listed []fleet.Scroll) (paths []string, o scrolls.Options, err error) {
	if len(listed) == 0 {
		path, o, err := l.LocalScroll(ctx)
		return []string{path}, o, err
	}
	o = l.LocalOptions(ctx)
	if err := l.addInventory(ctx, &o); err != nil {
		return nil, o, err
	}
	paths, err = l.ScrollPaths(&fleet.Host{Scrolls: listed})
	return paths, o, err
}

// ShareInputs lets another loader use the inventory, the list and the pipes that l has read. Call BufferPipes first.
func (l *Loader) ShareInputs(other *Loader) {
	other.Inventory, other.pipedVarFiles, other.readIdentity, other.list = l.Inventory, l.pipedVarFiles, l.readIdentity, l.list
}

// LoadsWithoutHost reports whether this host's scroll loads if nothing is read from the host.
func (l *Loader) LoadsWithoutHost(ctx context.Context) bool {
	path, o, err := l.LocalScroll(ctx)
	if err == nil {
		_, err = scrolls.Load(path, l.OfflineOptions(ctx, o.Member))
	}
	return err == nil
}
