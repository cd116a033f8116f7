package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/commands/fleet"
	"golem/internal/phrases"
	"golem/scrolls"
	"golem/state"
)

// An InventoryError marks a load error as caused by the inventory rather than the scroll.
type InventoryError struct{ error }

func (e InventoryError) Unwrap() error { return e.error }

// ReadInventory returns the inventory given with --inventory, or else searches for one with FindInventory. It returns
// nil if there is no inventory, with --inventory none, and on the remote side of --on.
func (l *Loader) ReadInventory(ctx context.Context) (*scrolls.Inventory, error) {
	return l.inventoryFor(ctx, cmp.Or(l.Paths...))
}

// inventoryFor is like ReadInventory for the scroll at the given path. An empty path means the current directory.
func (l *Loader) inventoryFor(ctx context.Context, scroll string) (_ *scrolls.Inventory, err error) {
	path := l.env.Global.Inventory
	// With --on, only the controller reads the inventory.
	if l.Inventory != nil || l.env.Job != nil || path == command.NoInventory {
		return l.Inventory, nil
	}
	if path == "" {
		path = FindInventory(cmp.Or(scroll, "."))
	}
	if path == "" {
		return nil, nil
	}
	if l.Inventory, err = l.openInventory(ctx, path); err == nil {
		return l.Inventory, nil
	}
	isNearScroll := l.env.Global.Inventory == "" && path != scrolls.InventoryFile
	if pathErr := scrolls.CheckPath(cmp.Or(scroll, ".")); isNearScroll && pathErr != nil && !errors.Is(pathErr, scrolls.ErrNoScroll) {
		return nil, pathErr // the file is named like an inventory, but declares glyphs
	}
	return nil, InventoryError{err}
}

func (l *Loader) openInventory(ctx context.Context, path string) (*scrolls.Inventory, error) {
	inventory, err := fleet.ReadInventory(ctx, path)
	if err != nil || l.SkipOutputs {
		return inventory, err
	}
	if _, err := inventory.ReadOutputs(); err != nil {
		return nil, phrases.WrapWithHint(err, "take one whole version of it from git, and run golem --on @all output --save")
	}
	return inventory, nil
}

// FindInventory returns the path of the inventory in the current directory, or else of the one nearest to the scroll.
// It returns "" if there is none.
func FindInventory(scroll string) string {
	dirs := []string{"."}
	full, err := scrolls.Abs(scroll)
	if err == nil {
		full, err = filepath.EvalSymlinks(full)
	}
	if err == nil { // loading the scroll reports a bad path later
		dirs = append(append(dirs, scrollDir(scroll)), DirsUpToGitRoot(scrollDir(full))...)
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, scrolls.InventoryFile)
		if _, err := os.Lstat(path); err == nil {
			return path
		}
	}
	return ""
}

func scrollDir(scroll string) string {
	if st, err := os.Stat(scroll); err == nil && st.IsDir() {
		return scroll
	}
	return filepath.Dir(scroll)
}

// DirsUpToGitRoot returns dir and, inside a git repository, its parents up to the top level. It never climbs into a
// sticky directory like /tmp, where anybody could have put a repository and an inventory.
func DirsUpToGitRoot(dir string) []string {
	dirs := []string{dir}
	for {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dirs
		}
		parent := filepath.Dir(dir)
		if st, err := os.Stat(parent); err != nil || parent == dir || st.Mode()&os.ModeSticky != 0 {
			return dirs[:1]
		}
		dir, dirs = parent, append(dirs, parent)
	}
}

// ShortPath returns an absolute path relative to the current directory, if it is in or below that directory.
func ShortPath(path string) string {
	here, err := os.Getwd()
	if err != nil {
		return path
	}
	resolved, _ := filepath.EvalSymlinks(here) // if it fails, Rel does too
	for _, base := range []string{here, resolved} {
		if rel, err := filepath.Rel(base, path); err == nil && filepath.IsLocal(rel) {
			return rel
		}
	}
	return path
}

// SelectedHosts returns the hosts that --on names.
func (l *Loader) SelectedHosts(ctx context.Context) ([]*fleet.Host, error) {
	inventory, err := l.ReadInventory(ctx)
	if err != nil {
		return nil, err
	}
	return fleet.SelectHosts(l.env.Global.On, inventory, l.env.Global.Sudo)
}

// HostsForScroll returns the inventory's hosts that use the scroll at path or have no scroll assigned. An empty path
// selects all hosts, except inside a scroll directory below the inventory's, where it means ".".
func (l *Loader) HostsForScroll(ctx context.Context, path string) ([]*scrolls.Member, error) {
	inventory, err := l.inventoryFor(ctx, path)
	if inventory == nil {
		return nil, err
	}
	if path == "" && l.isInScrollBelowInventory() {
		path = "."
	}
	isNamed := func(scroll string) bool { return scrolls.IsSameFile(path, scroll) }
	return slices.DeleteFunc(slices.Clone(inventory.Hosts), func(m *scrolls.Member) bool {
		return path != "" && len(m.AllScrolls()) > 0 && !slices.ContainsFunc(m.AllScrolls(), isNamed)
	}), nil
}

// addInventory sets the inventory and this host's entry in o, so that a local load gives the same scroll as --on.
func (l *Loader) addInventory(ctx context.Context, o *scrolls.Options) (err error) {
	o.Inventory, err = l.ReadInventory(ctx)
	name, _ := o.Facts["hostname"].(string)
	o.Member = l.localEntry(name)
	return err
}

// localEntry returns this host's inventory entry, or nil. It looks up hostname, and then the inventory name journaled
// by the last apply. That name is stored per hostname, so a cloned and renamed machine does not inherit it.
func (l *Loader) localEntry(hostname string) *scrolls.Member {
	if m := l.Inventory.Member(hostname); m != nil || l.Inventory == nil {
		return m
	}
	alias, err := l.env.ReadRow(state.AliasRow(hostname))
	if err != nil { // any command that needs the journal reports this error later
		return nil
	}
	return l.Inventory.Member(alias)
}

// LocalScroll returns the path of this host's scroll and the options to load it with. If the user's path is the
// inventory's directory and holds no scroll, LocalScroll picks the scroll that the inventory assigns to this host.
func (l *Loader) LocalScroll(ctx context.Context) (path string, o scrolls.Options, err error) {
	if path, err = l.scrollPath(); err != nil {
		return "", o, err
	}
	o = l.LocalOptions(ctx)
	if err = l.addInventory(ctx, &o); err != nil || len(o.Member.AllScrolls()) == 0 {
		return path, o, err
	}
	if !l.isInventoryDir(path) {
		if hasListedScrolls(o.Member) {
			err = l.checkNotRenamed(path, o)
		}
		return path, o, err
	}
	if full, err := scrolls.Abs(path); err == nil && o.Note != nil {
		o.Note(full) // a scroll created there later must invalidate the plan cache
	}
	switch listed, err := l.LocalScrolls(ctx); {
	case err != nil:
		return "", o, err
	case len(listed) > 1:
		return "", o, SeveralScrollsError("golem "+l.env.Spec.Name, o.Member.Name, listed)
	case len(listed) == 1:
		return listed[0].Path, o, nil
	}
	path, err = assignedScroll(o.Member)
	return path, o, err
}

// isInScrollBelowInventory reports whether the current directory is a scroll whose inventory is in a parent directory.
func (l *Loader) isInScrollBelowInventory() bool {
	isAbove := l.Inventory != nil && l.env.Global.Inventory == "" && l.Inventory.Path != scrolls.InventoryFile
	return isAbove && scrolls.CheckPath(".") == nil
}

// ScrollPathFor returns the scroll path for inventory host m, which may be nil. In order of preference: the path on the
// command line, "." if that is a scroll below the inventory's directory, the scroll assigned to m, and finally ".".
// For a host that may have "scrolls", call ScrollPaths instead.
func (l *Loader) ScrollPathFor(m *scrolls.Member) (string, error) {
	hasNone := m == nil || len(m.Scrolls) == 0
	if hasNone || len(l.Paths) > 0 || l.isInScrollBelowInventory() {
		return l.scrollPath()
	}
	return assignedScroll(m)
}

func assignedScroll(m *scrolls.Member) (string, error) {
	if len(m.Scrolls) > 1 {
		return "", differentScrollsError(m)
	}
	return m.Scrolls[0], nil
}

func differentScrollsError(m *scrolls.Member) error {
	return phrases.WithHint(fmt.Sprintf("the groups of %s name different scrolls: %s", m.Name, strings.Join(m.Scrolls, ", ")),
		fmt.Sprintf("name one on the command line, or write scroll = … in host %q; to get all, write scrolls = [ … ] in the groups", m.Name))
}
