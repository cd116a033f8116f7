package selinux

import "golem/reconcilers/host"

// savedLabel is the extended attribute in which a copy of a file, as in a checkpoint, has its original's label. The copy's own
// label would not survive a restorecon of golem's directory.
const savedLabel = "trusted.golem.selinux"

// SaveLabels saves the labels of the copies at and below a path, and gives those copies the policy's labels. It can be repeated.
func SaveLabels(h *host.Host, top string) error {
	if !IsEnabled(h) {
		return nil
	}
	l := newLabeller(h, h)
	var saved []file
	l.walk(top, func(f file) {
		located, err := l.locate(f.path)
		if err == nil && f.saved == "" && f.label != "" {
			err = located.Set(savedLabel, f.label.attribute())
		}
		if err == nil && !f.isShared { // if this user or file system cannot save a label, the copy keeps it
			saved = append(saved, f)
		}
	})
	l.labelByPolicy(saved)
	return l.end()
}

// RestoreLabels gives the files at and below a path the labels that SaveLabels has saved in them.
func RestoreLabels(h *host.Host, top string) error {
	if !IsEnabled(h) {
		return nil
	}
	l := newLabeller(h, h)
	l.walk(top, func(f file) {
		if f.saved == "" {
			return
		}
		l.set(f, f.saved)
		located, err := l.locate(f.path)
		if err == nil {
			err = located.Remove(savedLabel)
		}
		if err != nil {
			l.fail(f.path, err)
		}
	})
	return l.end()
}
