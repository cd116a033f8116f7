package load

import (
	"cmp"
	"context"
	"path/filepath"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/commands/fleet/hostlist"
	"golem/scrolls"
	"golem/state"
)

// This file connects a host's inventory entry and the command line with package hostlist.

// ListOptions returns the options for a host's hostlist.List. selected has the paths of the command's scrolls. It reports false
// if the inventory does not give those to the host.
func (l *Loader) ListOptions(ctx context.Context, m *scrolls.Member, selected []string) (hostlist.Options, bool) {
	if !hostlist.Has(m, selected[0]) {
		return hostlist.Options{}, false
	}
	path, _ := scrolls.Abs(l.Inventory.Path) // the inventory has been read from that path
	o := hostlist.Options{
		Inventory: l.Inventory, Member: m, Selected: selected, Offline: l.OfflineOptions(ctx, m), Place: fleet.PlaceOf(path),
		IsByName: l.env.Global.Name != "" || l.Choice != nil, IsByPath: l.isInScrollBelowInventory() || (len(l.Paths) > 0 && !l.isInventoryDir(l.Paths[0])),
		IsUnattended: l.IsUnattended,
		HasCommit: func(commit string) bool {
			return fleet.ReadClone(ctx, filepath.Dir(path)).Compare(ctx, filepath.Dir(path), commit).Has == commit
		},
	}
	dirs := DirsUpToGitRoot(filepath.Dir(path))
	o.InRepo, _ = filepath.Rel(dirs[len(dirs)-1], path) // one path lies in the other
	return o, true
}

// OpenList prepares LoadListed for this host, and returns the scrolls that have left its list. listed is the result of LocalScrolls.
func (l *Loader) OpenList(ctx context.Context, listed []fleet.Scroll) (leavers []string, err error) {
	if inventory, _ := l.ReadInventory(ctx); inventory == nil { // the load reports any error
		return nil, nil
	}
	pipeErr := l.BufferPipes()
	paths, o, err := l.localPaths(ctx, listed)
	if err != nil || pipeErr != nil {
		return nil, nil //nolint:nilerr // the load meets the same error
	}
	options, isListed := l.ListOptions(ctx, o.Member, paths)
	if !isListed {
		return nil, nil
	}
	l.list = hostlist.New(options)
	var names []string
	for _, s := range listed {
		names = append(names, s.Name)
	}
	held, err := command.QueryJournal(l.env, func(journal *state.Reader) ([]hostlist.Held, error) { return hostlist.ReadHeld(journal, names) })
	if err != nil {
		return nil, nil //nolint:nilerr // the plan reports a journal that cannot be read
	}
	o.Read = l.DataReader(ctx)
	return l.list.FindLeavers(held, o)
}

// LoadListed is like Load, and also gives the scroll its scrolls.List. leaver is "", or a result of OpenList.
func (l *Loader) LoadListed(ctx context.Context, leaver string) (scroll *scrolls.Scroll, err error) {
	if l.list == nil && l.env.Job == nil {
		listed, _ := l.LocalScrolls(ctx) // the load meets the same error
		if _, err := l.OpenList(ctx, listed); err != nil {
			return nil, err
		}
	}
	if l.list == nil {
		return l.Load(ctx)
	}
	path, o := "", l.LocalOptions(ctx)
	if leaver == "" {
		path, o, err = l.LocalScroll(ctx)
	}
	if o.Read = l.DataReader(ctx); err == nil && leaver == "" {
		scroll, err = l.list.Load(path, o)
	} else if err == nil {
		scroll, err = l.list.LoadLeaver(leaver, o)
	}
	return scroll, cmp.Or(err, l.SecretKeyErr())
}

// IsInInventoryDir reports whether the current directory has the inventory that was read, and no scroll.
func (l *Loader) IsInInventoryDir() bool { return l.Inventory != nil && l.isInventoryDir(".") }

// List returns the list that OpenList has prepared, or nil.
func (l *Loader) List() *hostlist.List { return l.list }

// StrayNotes names the scrolls that stay on this host, although its list lacks them.
func (l *Loader) StrayNotes() (notes []string) {
	for _, s := range l.list.Strays() {
		notes = append(notes, "Note: "+s.Text(""))
	}
	return notes
}
