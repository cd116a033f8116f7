package effect

// maxOpenDetectors limits the inotify instances of all open leaves. The kernel allows root only 128 by default.
const maxOpenDetectors = 32

// leafState is the part of a Monitor that belongs to one leaf.
type leafState struct {
	watches    []*watch
	leafErrors []string  // hashes of the errors about changed files, logged during the leaf
	restored   []Pending // files that were rolled back after a service had loaded their new version
}

// SuspendLeaf sets the state of the running leaf aside, so that other leaves can run during its watch.
func (m *Monitor) SuspendLeaf(leaf string) {
	m.suspended[leaf], m.leafState = m.leafState, leafState{}
}

// ResumeLeaf ends the monitoring of the previous leaf, and continues with a suspended or a new one.
func (m *Monitor) ResumeLeaf(leaf string) {
	m.BeginLeaf()
	m.leafState = m.suspended[leaf]
	delete(m.suspended, leaf)
}

// suspendedDetectors counts the inotify instances of the suspended leaves.
func (m *Monitor) suspendedDetectors() (n int) {
	for _, leaf := range m.suspended {
		for _, u := range leaf.watches {
			if u.opens != nil {
				n++
			}
		}
	}
	return n
}
