package rpm

import (
	"testing"

	"golem/e2e/internal/machine"
)

func TestDnfsUndoSurvivesUpkeepByHand(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testUpkeep)
}

func testUpkeep(_ *testing.T, m *machine.Machine) {
	const first = "shop-1.0:user shop-doc-1.0:weak-dependency shop-libs-1.0:dependency"
	const second, absent = `dnf "shop" { version = "2.0" }`, `dnf "shop" { ensure = "absent" }`
	m.Sh("dnf -qy install shop-1.0")

	step(m, "a repaired package keeps its generated key and its weak dependency", func(_ *testing.T, m *machine.Machine) {
		applyText(m, second)
		m.Sh("dnf -qy remove shop")
		applyText(m, second)
		key := m.Read("/etc/shop/key")
		wantText(m, destroyText(m), "it was there before golem; version 1.0-1.el9 comes back")
		m.Holds("/etc/shop/key", key)
		wantPackages(m, first)
	})

	step(m, "a removed package comes back with dependencies from the repository", func(_ *testing.T, m *machine.Machine) {
		key := m.Read("/etc/shop/key")
		applyText(m, absent)
		m.Sh("dnf -qy upgrade shop-libs")
		wantText(m, destroyText(m), "version 1.0-1.el9 comes back", "also downgrades shop-libs")
		wantPackages(m, first)
		applyText(m, absent)
		m.Sh("dnf -qy remove shop-libs")
		wantText(m, destroyText(m), "version 1.0-1.el9 comes back", "1 to install: shop-libs")
		wantPackages(m, first)
		m.Holds("/etc/shop/key", key)
	})

	step(m, "a version installed by hand is not said to be from before golem", func(_ *testing.T, m *machine.Machine) {
		applyText(m, `dnf "shop" { version = "1.0" }`)
		m.Sh("dnf -qy upgrade shop")
		applyText(m, `dnf "shop" { version = "1.0" }`)
		wantText(m, destroyText(m), "version 2.0-1.el9 comes back, which had replaced the 1.0-1.el9 from before golem")
	})

	step(m, "a repaired package that is left alone keeps its weak dependency", func(_ *testing.T, m *machine.Machine) {
		applyText(m, `dnf "shop" {}`)
		m.Sh("dnf -qy remove shop")
		applyText(m, `dnf "shop" {}`)
		wantText(m, destroyText(m), "it was there before golem; left as it is")
		wantPackages(m, "shop-2.0:user shop-doc-1.0:weak-dependency shop-extra-1.0:dependency shop-libs-2.0:dependency")
	})

	step(m, "a package whose dependency no repository has stays removed", func(t *testing.T, m *machine.Machine) {
		applyText(m, absent)
		m.Sh("dnf -qy remove shop-libs")
		m.Sh("rm -r /srv/repo/repodata /var/cache/dnf/toys*")
		refusal := m.Run("golem", "destroy", "--auto-approve", "--name", "web")
		t.Log(refusal.Stdout + refusal.Stderr)
		wantText(m, refusal.Stdout+refusal.Stderr, "shop cannot come back", "toys")
		m.Publish("shop-doc-1.0")
		output := destroyText(m)
		wantText(m, machine.PlanSection(output, "Cannot be undone"), "shop stays removed: it needs shop-libs = 2.0-1.el9")
		wantNoText(m, output, "for now")
	})
}
