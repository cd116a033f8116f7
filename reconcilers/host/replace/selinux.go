package replace

import (
	"maps"

	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/host/selinux"
)

// No glyph declares an SELinux label: labels belong to the policy and the administrator. So an existing path keeps its
// current label, even in an undo, and a new path gets the label that the policy has for its name.

// labelToKeep returns the path's current label, or nil if it has none or the replacement must not keep it.
func (s *Replacement) labelToKeep() []byte {
	setsOwnLabel := s.Relabels && s.To.Xattrs[linux.SELinuxLabel] != nil
	if s.From.Type != s.To.Type || s.LinkTo != "" || setsOwnLabel {
		return nil
	}
	return s.From.Xattrs[linux.SELinuxLabel]
}

// keepLabel copies the path's current SELinux label into the desired extended attributes. If those are nil, which
// means unspecified, labelTemp sets the label later.
func (s *Replacement) keepLabel() {
	if label := s.labelToKeep(); label != nil && s.To.Xattrs != nil {
		s.To.Xattrs = maps.Clone(s.To.Xattrs) // the caller's nodes share the map
		s.To.Xattrs[linux.SELinuxLabel] = label
	}
}

// labelTemp sets the path's current label on the new object. If there is no label to keep or restore, it queues the path
// for the policy's label, because the kernel labelled the object under its temporary name.
func (b *Batch) labelTemp(dirfd int, s *Replacement) error {
	label := s.labelToKeep()
	if label == nil {
		if s.LinkTo == "" && b.needsPolicyLabel(s.To) {
			b.unlabelled = append(b.unlabelled, s.Path)
		}
		return nil
	}
	if err := b.Host.MayChange("xattr", s.Path); err != nil {
		return err
	}
	temp := host.LinkXattrs{Path: host.ProcPath(dirfd, s.Temp)}
	have, err := host.ReadXattrs(temp)
	if err == nil && string(have[linux.SELinuxLabel]) != string(label) { // a mount with context= rejects even the same label
		err = temp.Set(linux.SELinuxLabel, label)
	}
	return host.Wrap(err, "keep the SELinux label of", s.Path)
}

// needsPolicyLabel reports whether a new object has no recorded label, on a running host with SELinux enabled.
func (b *Batch) needsPolicyLabel(n host.Node) bool {
	return n.Xattrs[linux.SELinuxLabel] == nil && selinux.IsEnabled(b.Host)
}
