// Package preview writes the directory of golem validate --out: each host's files, and a list of its other glyphs.
package preview

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// maxSearched is the size of the largest source file that is searched for secrets. A larger one is only described.
const maxSearched = 64 << 20

// A Dir collects the files of a directory, and then writes them all.
type Dir struct {
	path  string
	files map[string]host.Node // by the path in the directory
}

// NewDir fails unless path is an empty directory, or does not exist.
func NewDir(path string) (*Dir, error) {
	d := &Dir{path: path, files: map[string]host.Node{}}
	entries, err := os.ReadDir(path)
	if len(entries) > 0 {
		err = errors.New("it is not empty")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, phrases.WrapWithHint(d.errorAt("", err), "give --out a new or empty directory")
	}
	return d, nil
}

func (d *Dir) errorAt(name string, err error) error {
	if named, ok := errors.AsType[*fs.PathError](err); ok {
		err = named.Err
	}
	return fmt.Errorf("write to %s: %w", plan.Printable(path.Join(d.path, name)), err)
}

// Add adds the files and the list of one scroll of a host.
func (d *Dir) Add(hostName string, p *scrolls.Preview) error {
	name := strings.ReplaceAll(hostName, "/", "%2F") // --on also takes addresses
	if strings.Trim(name, ".") == "" {
		return phrases.WithHint(fmt.Sprintf("write the files of %q: no directory can have that name", hostName), "give the host another name")
	}
	var list strings.Builder
	for _, note := range p.Notes {
		fmt.Fprintf(&list, "# %s\n", plan.Printable(note))
	}
	for _, g := range p.Glyphs {
		kind := port.KindOf(g.Kind)
		if g.Attrs["sensitive"] == true {
			hide(g, slices.Concat(kind.Hidden, []string{"sha256"}))
		}
		var files map[string]host.Node
		if kind.Renders != nil {
			files = kind.Renders(g)
		}
		for _, file := range slices.Sorted(maps.Keys(files)) {
			node, err := masked(p, files[file])
			if err != nil {
				return fmt.Errorf("read the source of %s: %w", plan.Printable(p.Printed(file)), err)
			}
			if err := d.addFile(name, p.Printed(file), node); err != nil {
				return err
			}
		}
		list.WriteString(describe(g, kind.LabelAttr, len(files) > 0))
	}
	for _, check := range p.Checks {
		list.WriteString("check " + describe(check, "", false))
	}
	d.files[name+".txt"] = host.FileNode(slices.Concat(d.files[name+".txt"].Data, []byte(p.Printed(new(scrolls.Secrets).Redact(list.String())))))
	return nil
}

// masked returns a file with placeholders for its sensitive and unknown parts, its private keys, and its URLs' passwords.
func masked(p *scrolls.Preview, node host.Node) (_ host.Node, err error) {
	if node.Local != "" && node.Size > maxSearched {
		node.Local, node.Data = "", fmt.Appendf(nil, "(%s with the SHA-256 %s)\n", phrases.BytesText(node.Size), node.Hash)
	}
	if node.Local != "" {
		node.Data, err = os.ReadFile(node.Local)
	}
	node.Data = []byte(new(scrolls.Secrets).Redact(p.Printed(string(node.Data))))
	return node, err
}

func hide(g *scrolls.Glyph, attrs []string) {
	for _, name := range attrs {
		if g.Attrs[name] != nil {
			g.Attrs[name], g.Secret = scrolls.Hidden, append(g.Secret, name)
		}
	}
}

func (d *Dir) addFile(hostName, file string, node host.Node) error {
	if strings.HasPrefix(file, scrolls.Unknown) || strings.HasPrefix(file, scrolls.Hidden) {
		file = "/" + file
	}
	// The load does not check the path of a glyph with unknown arguments.
	if problems := host.CheckPath("path", file); len(problems) > 0 {
		return phrases.WithHint(fmt.Sprintf("write the file %q: %s", file, strings.ToLower(problems[0].Summary)), plan.Printable(problems[0].Detail))
	}
	// Two declarations differ if only one is sensitive, or if an unknown value decides between them.
	if other, ok := d.files[hostName+file]; ok && other.Hash != node.Hash {
		node = host.FileNode([]byte(scrolls.Unknown))
	}
	d.files[hostName+file] = node
	return nil
}

// Write creates the directory and its files, and returns their number. It makes no links, and overwrites nothing.
func (d *Dir) Write() (int, error) {
	names := slices.Sorted(maps.Keys(d.files))
	for _, name := range names {
		for parent := path.Dir(name); parent != "."; parent = path.Dir(parent) {
			if _, isFile := d.files[parent]; isFile {
				return 0, phrases.WrapWithHint(d.errorAt(name, fmt.Errorf("%q is a file, too", parent)), "rename one of the two")
			}
		}
	}
	if err := os.MkdirAll(d.path, 0o755); err != nil {
		return 0, d.errorAt("", err)
	}
	root, err := os.OpenRoot(d.path)
	if err != nil {
		return 0, d.errorAt("", err)
	}
	defer root.Close()
	for _, name := range names {
		if err := writeFile(root, name, d.files[name]); err != nil {
			return 0, d.errorAt(name, err)
		}
	}
	return len(names), nil
}

func writeFile(root *os.Root, name string, node host.Node) error {
	mode := fs.FileMode(0o644)
	if node.Mode != host.Any { // a private file stays private, and its user can always read it
		mode = fs.FileMode((node.Mode & 0o755) | 0o600)
	}
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(node.Data)
	return errors.Join(err, f.Close())
}
