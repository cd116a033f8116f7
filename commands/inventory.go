package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golem/commands/internal/fleet"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// noInventory is the value of --inventory for a run that is meant to have none.
const noInventory = "none"

// readInventory returns the inventory that --inventory names, or that findInventory finds for the command; nil if there is none.
func (s *session) readInventory(ctx context.Context) (*scrolls.Inventory, error) {
	if s.takesScroll() || s.Name == "validate" {
		return s.inventoryFor(ctx, cmp.Or(s.scrollArgs()...))
	}
	return s.inventoryFor(ctx, "")
}

// inventoryFor is readInventory for the scroll at a path; "" is the current directory.
func (s *session) inventoryFor(ctx context.Context, scroll string) (_ *scrolls.Inventory, err error) {
	path := s.String("inventory")
	if s.inventory != nil || s.job != nil || path == noInventory { // a far end's scroll is loaded already
		return s.inventory, nil
	}
	if path == "" {
		path = findInventory(cmp.Or(scroll, "."))
	}
	if path == "" {
		return nil, nil
	}
	if s.inventory, err = s.openInventory(ctx, path); err == nil {
		return s.inventory, nil
	}
	isNearScroll := !s.IsSet("inventory") && path != scrolls.InventoryFile
	if wrong := scrolls.CheckPath(cmp.Or(scroll, ".")); isNearScroll && wrong != nil && !errors.Is(wrong, scrolls.ErrNoScroll) {
		return nil, wrong // the file has glyphs, and only an inventory's name
	}
	return nil, inventoryError{err}
}

// openInventory reads an inventory. Only a command that loads a scroll reads the saved outputs: a merge conflict in them stops no rollback.
func (s *session) openInventory(ctx context.Context, path string) (*scrolls.Inventory, error) {
	inventory, err := fleet.ReadInventory(ctx, path)
	needsOutputs := !s.IsSet("on") || s.Name == "validate" || s.loadsScrollForHosts()
	if err != nil || !needsOutputs {
		return inventory, err
	}
	if _, err := inventory.ReadOutputs(); err != nil {
		return nil, port.WrapWithHint(err, "take one whole version of it from git, and run golem --on @all output --save")
	}
	return inventory, nil
}

// findInventory returns the path of the inventory in the current directory, or else of the nearest one to a scroll; "" for none.
func findInventory(scroll string) string {
	dirs := []string{"."}
	full, err := scrolls.Abs(scroll)
	if err == nil {
		full, err = filepath.EvalSymlinks(full)
	}
	if err == nil { // else the load tells what is wrong with the path
		dirs = append(append(dirs, scrollDir(scroll)), dirsToRepositoryTop(scrollDir(full))...)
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

// dirsToRepositoryTop lists a directory and, if it lies in a git repository, those above it up to the top. It does not climb into a
// directory like /tmp, where anybody could have put a repository and an inventory.
func dirsToRepositoryTop(dir string) []string {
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

// addInventory gives a scroll for this host the inventory. If that has an entry for the host, the scroll means the same as with --on.
func (s *session) addInventory(ctx context.Context, o *scrolls.Options) (err error) {
	o.Inventory, err = s.readInventory(ctx)
	name, _ := o.Facts["hostname"].(string)
	o.Member = s.localMember(name)
	return err
}

// localScroll returns the path of this host's scroll, and the options to load it with. The inventory's directory stands for the
// scroll of the host's entry, unless it is a scroll itself.
func (s *session) localScroll(ctx context.Context) (path string, o scrolls.Options, err error) {
	if path, err = s.scrollPath(); err != nil {
		return "", o, err
	}
	o = s.loadOptions(ctx)
	if err = s.addInventory(ctx, &o); err != nil || o.Member == nil || len(o.Member.Scrolls) == 0 {
		return path, o, err
	}
	if !isSameFile(path, filepath.Dir(o.Inventory.Path)) || !errors.Is(scrolls.CheckPath(path), scrolls.ErrNoScroll) {
		return path, o, nil
	}
	if full, err := scrolls.Abs(path); err == nil && o.Note != nil {
		o.Note(full) // it may become a scroll
	}
	path, err = onlyScroll(o.Member)
	return path, o, err
}

func isSameFile(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// isInScrollBelowInventory reports whether golem was started in a scroll's directory, and has found the inventory above it.
func (s *session) isInScrollBelowInventory() bool {
	isAbove := s.inventory != nil && !s.IsSet("inventory") && s.inventory.Path != scrolls.InventoryFile
	return isAbove && scrolls.CheckPath(".") == nil
}

// scrollOf returns the path of a host's scroll: the one that the user means, or else that of the inventory. m may be nil.
func (s *session) scrollOf(m *scrolls.Member) (string, error) {
	hasNone := m == nil || len(m.Scrolls) == 0
	if hasNone || len(s.scrollArgs()) > 0 || s.isInScrollBelowInventory() {
		return s.scrollPath()
	}
	return onlyScroll(m)
}

// onlyScroll returns the scroll of a host that has at least one.
func onlyScroll(m *scrolls.Member) (string, error) {
	if len(m.Scrolls) > 1 {
		return "", port.WithHint(fmt.Sprintf("the groups of %s name different scrolls: %s", m.Name, strings.Join(m.Scrolls, ", ")),
			fmt.Sprintf("name one on the command line, or write scroll = … in host %q", m.Name))
	}
	return m.Scrolls[0], nil
}

// unlisted is the error for a host that has no scroll, because the inventory does not list it.
func unlisted(h *fleet.Host, inventory *scrolls.Inventory) error {
	hint := "add it there, or name a scroll"
	if h.Meant != "" {
		hint = "did you mean " + h.Meant + "? If not, " + hint
	}
	return port.WithHint(fmt.Sprintf("--on %s: %s has no such host, and the current directory has no scroll", h.Name, inventory.Path), hint)
}
