package machine

import "testing"

// A Rule is a test on a host that it shares with others.
type Rule struct {
	Name string
	Test func(t *testing.T, m *Machine)
}

// tidies takes away what a rule left behind: golem's journal, the scroll, and the packages that were not there before.
const tidies = `rm -rf /var/lib/golem /root/site
more=$(dpkg-query -W -f '${Package}\n' | grep -vxFf /dev/shm/packages) || exit 0
DEBIAN_FRONTEND=noninteractive dpkg --force-hold --force-depends --purge $more 2>&1`

// Rules tests rules one after the other. Each finds the archive as it was at first, no scroll in force, and no package that
// another rule left.
func (m *Machine) Rules(all ...Rule) {
	m.T.Helper()
	archive := m.Read("/srv/repo/Packages")
	m.Write("/dev/shm/packages", m.Must("dpkg-query", "-W", "-f", "${Package}\n"))
	for i, r := range all {
		if i > 0 {
			m.Destroyed()
			m.Sh(tidies)
			m.Write("/srv/repo/Packages", archive)
			m.rereadArchive()
		}
		m.T.(*testing.T).Run(r.Name, func(t *testing.T) {
			own := *m
			own.T = t
			r.Test(t, &own)
			m.HasRefused = own.HasRefused
		})
	}
}
