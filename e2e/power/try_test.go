package power

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

var (
	tryPackages   = []string{"try", "--auto-approve", "--name", "web", "--", "sh", "-c", "dpkg -i /srv/repo/fresh_1* /srv/repo/sample_2* >/dev/null"}
	packagesTried = map[string][]string{"try": tryPackages, "destroy": machine.DestroySite}
)

// setUpPackages prepares for tryPackages, which installs one package and upgrades another.
func setUpPackages(m *machine.Machine) {
	m.T.Helper()
	m.Repo(samples.Package("1.0"), samples.Package("2.0"), machine.Package{Name: "fresh", Files: map[string]string{"/usr/share/fresh/file": "1"}}, machine.Package{Name: "other"})
	m.Sh("dpkg -i /srv/repo/sample_1.0_all.deb /srv/repo/other_1.0_all.deb; dpkg --purge other")
	m.Golem(0, tryPackages...) // a past, with a journal and logs
	m.Destroy()
}

// recoverPackages runs golem after a crash. Then dpkg is in order, and has both changes of tryPackages or neither.
func recoverPackages(m *machine.Machine) {
	m.T.Helper()
	m.Golem(0, "recover")
	if said := m.Sh("dpkg --audit; dpkg --verify sample"); said != "" {
		m.T.Errorf("dpkg is not in order:\n%s", said)
	}
	if m.Exists("/usr/share/fresh/file") {
		m.Has("fresh=1.0", "sample=2.0")
		m.Holds("/usr/share/sample/version", "2.0\n")
	} else {
		m.Has("fresh-", "sample=1.0")
		m.Holds("/usr/share/sample/version", "1.0\n")
	}
}

// changesNames are the system calls with which golem changes a directory.
var changesNames = []uint64{unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_UNLINKAT, unix.SYS_MKDIRAT, unix.SYS_SYMLINKAT, unix.SYS_LINKAT}

// TestAKillWhilePackagesArePutInPlaceLeavesDpkgInOrder kills golem after a call that changes a name in dpkg's database or among
// the packages' files: in a soak after each, and in a normal run after one. Then golem runs, or first dpkg, as an automatic
// upgrade would.
func TestAKillWhilePackagesArePutInPlaceLeavesDpkgInOrder(t *testing.T) {
	t.Parallel()
	for act, args := range packagesTried {
		t.Run(act, func(t *testing.T) {
			t.Parallel()
			m := machine.Boot(t)
			setUpPackages(m)
			killAt := func(n int, dpkgFirst bool) (steps int) {
				found := m.Print()
				if act == "destroy" {
					m.Golem(0, tryPackages...)
				}
				seen := packageNames(m)
				m.TraceUntil(args, func(call uint64) bool {
					if slices.Contains(changesNames, call) {
						if now := packageNames(m); now != seen {
							seen, steps = now, steps+1
						}
					}
					return steps == n
				})
				t.Logf("killed at step %d; dpkg works first: %t", n, dpkgFirst)
				if dpkgFirst {
					m.Sh("dpkg -i /srv/repo/other_1.0_all.deb")
				}
				recoverPackages(m)
				m.Destroyed()
				if !dpkgFirst {
					m.Same("after destroy", found)
					return steps
				}
				m.Has("other=1.0", "fresh-")
				m.Sh("dpkg --purge other; dpkg -i /srv/repo/sample_1.0_all.deb") // after dpkg has worked, an upgrade stays
				m.SameButTimes("after destroy", found)
				return steps
			}
			steps := killAt(-1, false)
			if t.Logf("%d steps", steps); steps < 5 {
				t.Fatalf("golem %s has only %d steps", act, steps)
			}
			for _, i := range steady.Some(t, steps, 1) {
				killAt(i+1, false)
				killAt(i+1, true)
			}
		})
	}
}

// packageNames lists the names and inodes in the directories that tryPackages changes.
func packageNames(m *machine.Machine) string {
	var list []byte
	for _, dir := range []string{"/var/lib/dpkg", "/var/lib/dpkg/info", "/usr/share/fresh", "/usr/share/sample", "/etc/sample"} {
		f, err := m.Open(dir, unix.O_RDONLY)
		if err != nil {
			continue // it comes or goes with its package
		}
		names, err := f.Readdirnames(0)
		m.Check(err)
		slices.Sort(names)
		for _, name := range append(names, ".") {
			var st unix.Stat_t
			if unix.Fstatat(int(f.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil {
				list = fmt.Append(list, name, st.Ino)
			}
		}
		m.Check(f.Close())
	}
	return string(list)
}

// TestACutWhilePackagesArePutInPlaceLeavesDpkgInOrder boots from the states that the disks have during a try and its undo.
func TestACutWhilePackagesArePutInPlaceLeavesDpkgInOrder(t *testing.T) {
	t.Parallel()
	needDisks(t)
	base := machine.Boot(t)
	setUpPackages(base)
	base.Sh("rm -r /var/lib/golem")
	tree := asTree(base)
	m := bootOnDisks(t, tree)
	lasting := func(m diskMachine) []string {
		return slices.DeleteFunc(slices.Concat(m.Packages(), m.Paths()), func(line string) bool { return strings.HasPrefix(line, `"/run/`) })
	}
	found := lasting(m)
	m.syncDisks()
	cuts := slices.Concat(m.cutsDuring(tryPackages), m.cutsDuring(machine.DestroySite))
	m.Cut()
	t.Logf("%d cuts", len(cuts))
	for _, i := range steady.Some(t, len(cuts), 1) {
		t.Run(cuts[i].name, func(t *testing.T) {
			t.Parallel()
			m := bootOnDisks(t, tree, cuts[i].images...)
			recoverPackages(m.Machine)
			m.Destroyed()
			if diff := harness.Difference(found, lasting(m)); diff != "" {
				t.Errorf("after destroy, the host is not as it was:\n%s", diff)
			}
		})
	}
}
