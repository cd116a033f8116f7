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

// cutsInDpkg upgrades a host, and returns a cut for some of the states that the disks have between the calls of dpkg.
func (m diskMachine) cutsInDpkg(takes func(n int) bool) (cuts []powerCut) {
	m.T.Helper()
	m.Write("/run/pauses-dpkg", "")
	run := m.Start(append([]string{"golem"}, upgrade...)...)
	n, seen := 0, ""
	for _, action := range []string{"unpack", "configure"} {
		m.Until("dpkg is about to "+action, func() bool { return m.Exists("/run/" + action) })
		m.TraceProcess("dpkg", func() { m.Must("rm", "/run/"+action) }, func(uint64) {
			m.Check(m.disks[0].root.Sync()) // as on a busy host: names reach the disk without their bytes
			now := sectorsWritten(m.disks)
			if now == seen {
				return
			}
			seen, n = now, n+1
			if takes(n) {
				cuts = append(cuts, powerCut{fmt.Sprint(action, " ", n), cutImages(m.T, m.disks)})
			}
		})
	}
	if err := run.Wait(); err != nil || len(cuts) == 0 {
		m.T.Fatalf("%d cuts: %v\n%s%s", len(cuts), err, run.Stdout, run.Stderr)
	}
	return cuts
}

// settleUpgrade boots from each cut. After a recovery dpkg has no work left, and the host is as found or wholly upgraded. Then it can
// go back.
func settleUpgrade(t *testing.T, tree string, found, upgraded []string, cuts []powerCut) {
	for _, cut := range cuts {
		t.Run(cut.name, func(t *testing.T) {
			m := bootOnDisks(t, tree, cut.images...)
			said := m.Golem(0, "recover").Stdout
			if m.Exists("/var/lib/golem/planroom.db") { // the first run of a host may be cut before it has a journal
				m.Golem(0, "state", "check")
			}
			m.Sh(`[ -z "$(dpkg --audit)" ]`)
			if m.Installed("lib") != "" {
				if diff := harness.Difference(machine.WithoutTimes(upgraded), machine.WithoutTimes(m.packagesAndFiles())); diff != "" {
					t.Errorf("the host is not wholly upgraded:\n%s", diff)
				}
				m.Golem(0, wayBack...)
			}
			if diff := harness.Difference(found, m.packagesAndFiles()); diff != "" {
				t.Errorf("the host is not as it was:\n%s\n%s", diff, said)
			}
		})
	}
}

// TestACutInAnUpgradeOrItsWayBackSettles cuts in each script, and between golem's own calls of both ways.
func TestACutInAnUpgradeOrItsWayBackSettles(t *testing.T) {
	t.Parallel()
	tree := outdatedTree(t)
	m := bootOnDisks(t, tree)
	found := m.packagesAndFiles()
	m.syncDisks()
	cuts := m.cutsInScripts()
	upgraded := m.packagesAndFiles()
	own := m.cutsDuring(wayBack)
	m.Sh("rm -r /var/lib/golem/*") // or the upgrade is not repeated
	m.syncDisks()
	own = append(own, m.cutsDuring(upgrade)...)
	m.Cut()
	for _, i := range steady.Some(t, len(own), 2) {
		cuts = append(cuts, own[i])
	}
	settleUpgrade(t, tree, found, upgraded, cuts)
}

func TestACutAtAnyCallOfDpkgInAnUpgradeSettles(t *testing.T) {
	t.Parallel()
	tree := outdatedTree(t)
	m := bootOnDisks(t, tree)
	m.Write("/etc/dpkg/dpkg.cfg.d/pause",
		"pre-invoke=[ ! -e /run/pauses-dpkg ] || { f=/run/$DPKG_HOOK_ACTION; touch $f; while [ -e $f ]; do sleep 0.05; done; }\n")
	found := m.packagesAndFiles()
	m.syncDisks()
	cuts := m.cutsInDpkg(func(n int) bool { return n == 3 || steady.InShard(t, n) })
	upgraded := m.packagesAndFiles()
	m.Cut()
	settleUpgrade(t, tree, found, upgraded, cuts)
}
