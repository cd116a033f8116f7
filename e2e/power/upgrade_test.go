package power

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

var (
	upgrade = []string{"upgrade", "--auto-approve"}
	wayBack = []string{"rollback", "--upgrade", "--auto-approve"}
)

// outdatedTree returns a host on which an upgrade replaces, adds and drops files. While /run/pauses exists, each script waits.
func outdatedTree(t *testing.T) string {
	t.Helper()
	needDisks(t)
	const pause = "[ ! -e /run/pauses ] || { touch /run/paused; while [ -e /run/paused ]; do sleep 0.05; done; }\n"
	tool := func(version string) machine.Package {
		return machine.Package{
			Name: "tool", Version: version, Conffiles: []string{"/etc/tool.conf"}, Prerm: pause, Preinst: pause, Postrm: pause,
			Files:    map[string]string{"/usr/bin/tool": "#!/bin/sh\necho " + version, "/etc/tool.conf": version, "/usr/share/tool/" + version + "/file": version},
			Postinst: "echo " + version + " >/etc/tool.state\n" + pause,
		}
	}
	m := machine.Boot(t)
	m.Repo(tool("1"))
	m.Must("apt-get", "install", "-qy", "tool")
	next := tool("2")
	next.Depends = "lib"
	m.Repo(next, machine.Package{Name: "lib", Files: map[string]string{"/usr/share/lib/file": "1"}})
	m.RepoDrop("tool", "1")
	m.Must("apt-get", "update", "-q")
	return asTree(m)
}

// packagesAndFiles is the part of the fingerprint that an upgrade changes, and that outlives a boot.
func (m diskMachine) packagesAndFiles() []string {
	m.T.Helper()
	return slices.DeleteFunc(slices.Concat(m.Packages(), m.Paths()), func(line string) bool { return strings.HasPrefix(line, `"/run/`) })
}

// cutsInScripts upgrades a host, and returns a cut from each script that dpkg runs.
func (m diskMachine) cutsInScripts() (cuts []powerCut) {
	m.T.Helper()
	m.Write("/run/pauses", "")
	run := m.Start(append([]string{"golem"}, upgrade...)...)
	for _, script := range []string{"prerm", "preinst", "postrm", "postinst"} {
		m.Until("dpkg runs the "+script, func() bool { return m.Exists("/run/paused") })
		m.Check(m.disks[0].root.Sync())
		cuts = append(cuts, powerCut{"in the " + script, cutImages(m.T, m.disks)})
		m.Must("rm", "/run/paused")
	}
	if err := run.Wait(); err != nil {
		m.T.Fatalf("%v\n%s%s", err, run.Stdout, run.Stderr)
	}
	m.Must("rm", "/run/pauses")
	return cuts
}

// TestACutInAnUpgradeOrItsWayBackSettles boots from states that the disks have during both. After a recovery dpkg has no work left,
// and the host is as before or wholly upgraded. Then it can go back.
func TestACutInAnUpgradeOrItsWayBackSettles(t *testing.T) {
	t.Parallel()
	tree := outdatedTree(t)
	m := bootOnDisks(t, tree)
	found := m.packagesAndFiles()
	m.syncDisks()
	cuts := m.cutsInScripts()
	upgraded := machine.WithoutTimes(m.packagesAndFiles())
	cuts = append(cuts, m.cutsDuring(wayBack)...)
	m.Sh("rm /var/lib/golem/*") // or the upgrade is not repeated
	m.syncDisks()
	cuts = append(cuts, m.cutsDuring(upgrade)...)
	m.Cut()
	for _, i := range steady.Some(t, len(cuts), 2) {
		t.Run(fmt.Sprint(i, " ", cuts[i].name), func(t *testing.T) {
			m := bootOnDisks(t, tree, cuts[i].images...)
			m.Golem(0, "recover")
			m.Golem(0, "state", "check")
			m.Sh(`[ -z "$(dpkg --audit)" ]`)
			if m.Installed("lib") != "" {
				if diff := harness.Difference(upgraded, machine.WithoutTimes(m.packagesAndFiles())); diff != "" {
					t.Errorf("the host is not wholly upgraded:\n%s", diff)
				}
				m.Golem(0, wayBack...)
			}
			if diff := harness.Difference(found, m.packagesAndFiles()); diff != "" {
				t.Errorf("the host is not as it was:\n%s", diff)
			}
		})
	}
}
