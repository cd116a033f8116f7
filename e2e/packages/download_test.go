package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// The archive has lost a package's file for a moment: that is tried again, though nothing is
// changed yet; and if it stays lost, the package is what failed.
func testAPackageThatCannotBeFetchedYetIsTriedAgain(t *testing.T, m *machine.Machine) {
	lost := machine.Package{Name: "lost"}
	m.Repo(lost)
	m.Sh("apt-get clean; mkdir /srv/repo/away; mv /srv/repo/" + lost.File() + " /srv/repo/away/")
	before := m.Print()
	m.Declare("scroll \"a\" {\n  policy {\n    retry {\n      max_attempts = 2\n      base_delay = \"10ms\"\n    }\n  }\n  apt \"lost\" {}\n}\n")
	a := m.Run("golem", "apply", "--auto-approve", machine.Site)
	said := strings.Join(strings.Fields(a.Stdout+a.Stderr), " ")
	if a.Code == 0 || !strings.Contains(said, "trying again") {
		t.Errorf("exit %d, and it tells\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	if strings.Contains(said, "not reached") {
		t.Errorf("what failed is told as not reached:\n%s", a.Stdout)
	}
	m.Same("after what could not be fetched", before)

	m.Declare("apt \"lost\" {}\n")
	run := m.Start("golem", "apply", "--auto-approve", machine.Site)
	m.Until("it waits to try again", func() bool {
		return strings.Contains(run.Stdout.(*machine.SyncBuffer).String()+run.Stderr.(*machine.SyncBuffer).String(), "trying again")
	})
	m.Sh("mv /srv/repo/away/* /srv/repo/")
	if err := run.Wait(); err != nil {
		t.Errorf("%v\n%s", err, run.Stdout.(*machine.SyncBuffer).String())
	}
	m.Has("lost=1.0")
	m.Settled()
	m.Destroy()
}

// declareTenLeaves puts ten packages into the archive, and declares each in a leaf of its own.
func declareTenLeaves(m *machine.Machine, policy string) (packages []machine.Package) {
	scroll := policy
	for i := range 10 {
		name := fmt.Sprint("part", i)
		packages = append(packages, machine.Package{Name: name})
		scroll += fmt.Sprintf("scroll %q {\n  apt %[1]q {}\n}\n", name)
	}
	m.Repo(packages...)
	m.Declare(scroll)
	return packages
}

func testTenLeavesDownloadOnceAndALostFileFailsOnlyItsLeaf(t *testing.T, m *machine.Machine) {
	packages := declareTenLeaves(m, "policy {\n  retry { max_attempts = 1 }\n}\n")
	calls := counted(m, "apt-get")
	defer m.Must("rm", "/usr/local/bin/apt-get")
	m.Apply()
	all := strings.Join(calls(), "\n")
	if runs, transactions := strings.Count(all, "apt-get "), strings.Count(all, "--force-confold"); runs > 32 || transactions != 10 {
		t.Errorf("want at most 32 runs of apt-get, with ten transactions; got %d, with %d:\n%s", runs, transactions, all)
	}

	// Two of the packages come again, and the archive has lost the first one's file.
	m.Must("dpkg", "--purge", "part3", "part4")
	m.Must("mv", "/srv/repo/"+packages[3].File(), "/srv/lost.deb")
	harness.SaysAll(t, m.ApplyFails(3), "apt:part3", "Failed to fetch")
	m.Has("part4=1.0")
	if version := m.Installed("part3"); version != "" {
		t.Errorf("the lost package is installed in version %s", version)
	}
	m.Must("mv", "/srv/lost.deb", "/srv/repo/"+packages[3].File())
	calls()
	m.Destroy()
}
