// Package machine gives a test in e2e a Debian host of its own: systemd-nspawn boots it in under a second, without a
// network, and it ends with the test. That takes root. Package harness has the rules of e2e.
//
// A test on a host:
//
//	func TestAPackageComesAndGoes(t *testing.T) {
//		t.Parallel()
//		m := machine.Boot(t)
//		m.Repo(machine.Package{Name: "tool", Postinst: "echo made >/etc/tool.conf"})
//		before := m.Print()
//		m.Declare(`apt "tool" {}`)
//		m.Apply()
//		m.Holds("/etc/tool.conf", "made\n")
//		m.Destroy()
//		m.Same("after destroy", before)
//	}
//
// A method that returns no error fails the test instead. Short tests that leave the host as they found it share
// one, through [Machine.Rules].
//
// debootstrap makes each Debian tree once, from a mirror (GOLEM_MIRROR). The tree stays in the user's cache directory under the
// hash of its recipe, and every machine is an overlay on it. GOLEM_SUITE=bullseye, trixie, testing or ubuntu-like replaces bookworm.
//
// [Machine.Print] and [Machine.Same] compare every path, package, mark, debconf answer, unit file and running unit.
//
// The simulated programs of reconcilers/testkit/fake give the answers that the real ones gave on Debian 11, 12 and 13
// (reconcilers/testkit/fake/testdata/answers). Tests on booted hosts compare those with today's. This records them anew:
//
//	GOLEM_SUITE=trixie go test ./e2e/packages ./e2e/units ./e2e/users ./e2e/containers \
//		-run 'TestAptInstalls|TestMasks|TestUserMistakes|TestContainersOf' -update
//
// Where to look:
//
//	machine.go, cgroup.go        boot, reboot, power cut; reboot.go: a host that reboots itself
//	chroot.go                    an image in a chroot of a booted builder, and its first boot
//	run.go, golem.go             commands and files in the host; apply, plan, destroy
//	expect.go, units.go          what a test can want of the host; backups.go, await.go have more
//	fingerprint*.go              the whole host as lines, and the paths that are not compared
//	agreement.go                 every run must do what its plan said
//	archive*.go                  packages that are made on the spot, and the host's own archive
//	saboteur.go, ptrace.go       kills at a program's call, or at a system call
//	tree*.go                     the cached Debian trees that hosts are overlays on
//	ubuntu_*.sh                  Ubuntu's ways, for tree_ubuntu.go
//	rpmhost/                     toy RPMs and Enterprise Linux's ways, for tree_rpm.go; throw_away.go: a real one
//	rust_tools.sh                Rust's coreutils and sudo-rs, for tree_ubuntu.go and tree_testing.go
//	podman.go, databases.go      hosts with containers and database servers
//	inuse*                       a host in use, with several file systems, real servers, and a probe of its own
//	past*, proxy.go              a host for modules that was set up by hand, and a client that asks it from outside
package machine
