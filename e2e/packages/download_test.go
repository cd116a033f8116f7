package packages

import (
	"strings"
	"testing"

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
