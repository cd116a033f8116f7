package selinux

import (
	"maps"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
)

// A Change is a path that a recorded command has changed.
type Change struct {
	Path   string
	Before host.Node
	After  *host.Node
}

// CorrectCommand corrects the labels that a command has left in target, which is the host or a copy of it, and in each After.
// Directories must come before their contents.
//
// A label that the command has chosen stays. A file that has only inherited its label, from its directory or from /tmp, gets the
// label of the file that it replaces. If it is new, it gets the policy's.
func CorrectCommand(h, target *host.Host, changes []Change) error {
	if !IsEnabled(h) {
		return nil
	}
	l := newLabeller(h, target)
	var inherited []file
	changeOf, isChosen := map[string]Change{}, map[string]bool{}
	for _, c := range changes {
		f, dir := l.read(c.Path), path.Dir(c.Path)
		if classes[f.format] == "" || f.isShared || f.label.typeName() == c.oldLabel().typeName() {
			continue
		}
		isLikeDir := f.label.typeName() == l.read(dir).label.typeName() && !isChosen[dir]
		if isLikeDir || strings.HasSuffix(f.label.typeName(), "tmp_t") {
			inherited, changeOf[c.Path] = append(inherited, f), c
		} else {
			isChosen[c.Path] = true
		}
	}
	labels := l.policyLabels(inherited)
	for _, f := range inherited {
		c, want := changeOf[f.path], labels[f.path]
		if want != f.label && c.oldLabel() != "" { // if the label is the policy's, the command may have run restorecon
			want = c.oldLabel()
		}
		if want != "" && l.set(f, want) && c.After.Xattrs != nil {
			c.After.Xattrs = maps.Clone(c.After.Xattrs) // other nodes may share the map
			c.After.Xattrs[linux.SELinuxLabel] = want.attribute()
		}
	}
	return l.end()
}

// oldLabel returns the label that the path had, unless that was of another type of file.
func (c Change) oldLabel() label {
	if c.Before.Type != c.After.Type {
		return ""
	}
	return labelIn(c.Before.Xattrs[linux.SELinuxLabel])
}
