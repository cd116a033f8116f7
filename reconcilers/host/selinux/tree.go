package selinux

import (
	"path"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A Tree has the labels in a directory before a program like git writes there. Such a program replaces files, and knows no labels.
type Tree struct {
	host   *host.Host
	top    string
	before map[string]file
}

// ReadTree reads the labels of a path, which may be missing, and of all paths below it.
func ReadTree(h *host.Host, top string) (*Tree, error) {
	t := &Tree{host: h, top: top, before: map[string]file{}}
	if !IsEnabled(h) {
		return t, nil
	}
	l := newLabeller(h, h)
	l.walk(top, func(f file) { t.before[f.path] = f })
	return t, l.end()
}

// Relabel gives the tree's old paths the labels that they had, and its new paths those of the policy.
func (t *Tree) Relabel() error {
	if !IsEnabled(t.host) {
		return nil
	}
	l := newLabeller(t.host, t.host)
	var added []file
	l.walk(t.top, func(f file) {
		switch old := t.before[f.path]; {
		case f.isShared:
		case old.format == f.format && old.label != "":
			l.set(f, old.label)
		default:
			added = append(added, f)
		}
	})
	l.labelByPolicy(added)
	return l.end()
}

// walk visits a path and all paths below it, each directory before its contents.
func (l *labeller) walk(at string, visit func(file)) {
	f := l.read(at)
	if classes[f.format] == "" {
		return
	}
	visit(f)
	if f.format != unix.S_IFDIR {
		return
	}
	names, err := l.target.ReadDir(at)
	if err != nil {
		l.fail(at, err)
	}
	for _, name := range names {
		l.walk(path.Join(at, name), visit)
	}
}
