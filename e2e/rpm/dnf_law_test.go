package rpm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

const vendorKeyFile = machine.Site + "/vendor.asc"

// TestDrawnLivesByGolemAndByHandEndWithTheSamePackages gives two hosts the same life: one by golem, and its twin by dnf's command.
// After each day, both have the same packages, reasons, streams and files. After the destroy, golem's host is as it was found.
func TestDrawnLivesByGolemAndByHandEndWithTheSamePackages(t *testing.T) {
	t.Parallel()
	machine.Need(t)
	for _, el := range []machine.EL{machine.EL9, machine.EL10} {
		for _, i := range steady.First(t, 24, steady.Tries(2, 4)) {
			l := drawLife(steady.Rand(t, uint64(100*int(el)+i)), i%2 == 1)
			t.Run(fmt.Sprintf("%s life %d", el, i+1), func(t *testing.T) { l.live(t, el.Boot(t), el.Boot(t)) })
		}
	}
}

func (l life) live(t *testing.T, m, twin *machine.Machine) {
	l.prepare(m, twin)
	found := lifeState(m)
	t.Logf("the host has\n%s", found)
	var scroll declaration
	for i, d := range l.days {
		scroll = scroll.with(d)
		refused := byHand(twin, d.setting, scroll.wishes)
		t.Logf("day %d, on which dnf refuses %v:\n%s", i+1, refused, scroll.text())
		m.Declare(scroll.text())
		applyDay(m, len(refused) > 0)
		if got, want := packagedState(m), packagedState(twin); got != want {
			t.Fatalf("after day %d, golem's host has\n%s\nand its twin\n%s", i+1, got, want)
		}
		scroll.wishes = withoutRefused(twin, scroll.wishes, refused)
	}
	t.Log(m.Destroy().Stdout)
	if now := lifeState(m); now != found {
		t.Fatalf("after destroy, the host has\n%s\nand not\n%s", now, found)
	}
}

// prepare gives both hosts the same repositories and the same past.
func (l life) prepare(m, twin *machine.Machine) {
	m.T.Helper()
	key := newVendorKey(m)
	for _, r := range []repository{l.base, l.extra, l.vendor} {
		r.publish(m)
		for _, b := range r.builds {
			m.T.Logf("%s has %s-%s, MD5: %t", r.dir, b.name, b.version, b.hasMD5)
		}
	}
	m.Must("tar", "-cPf", "/root/life.tar", "/srv/life")
	twin.CopyIn(m.Inside("/root/life.tar"), "/root/life.tar")
	twin.Must("tar", "-xPf", "/root/life.tar")
	for _, host := range []*machine.Machine{m, twin} {
		host.Write(vendorKeyFile, key)
		host.Sh(`cd /etc/yum.repos.d
for name in base extra; do sed "s/toys]/$name]/; s|/srv/repo|/srv/life/$name|" toys.repo >$name.repo; done
rm toys.repo; echo enabled=0 >>extra.repo
` + l.found)
	}
}

// byHand does a day's work with dnf's command. It returns the names of the packages for which that fails.
func byHand(twin *machine.Machine, s setting, wishes []wish) (refused []string) {
	twin.T.Helper()
	twin.Sh(s.byHand)
	for _, w := range wishes {
		if a := twin.Run("sh", "-c", w.byHand()); a.Code != 0 {
			twin.T.Logf("%s: %s", w.byHand(), a.Stderr)
			refused = append(refused, w.name)
		}
	}
	return refused
}

// applyDay applies the scroll, which must fail exactly if dnf has refused a package. After a success, the next plan must be empty.
func applyDay(m *machine.Machine, mustFail bool) {
	m.T.Helper()
	if mustFail {
		a := m.Run("golem", "apply", "--auto-approve", machine.Site)
		m.T.Log(a.Stdout, a.Stderr)
		if a.Code == 0 {
			m.T.Fatal("golem applies a scroll with a package that dnf has refused")
		}
		return
	}
	m.T.Log(m.Apply().Stdout)
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
}

// withoutRefused takes back the refused wishes, as an admin would. An installed package stays declared, in its present version.
func withoutRefused(twin *machine.Machine, wishes []wish, refused []string) (kept []wish) {
	twin.T.Helper()
	for _, w := range wishes {
		if !slices.Contains(refused, w.name) {
			kept = append(kept, w)
		} else if a := twin.Run("rpm", "-q", "--qf", "%{VERSION}", w.name); a.Code == 0 {
			kept = append(kept, wish{w.name, a.Stdout})
		}
	}
	return kept
}

func lifeState(m *machine.Machine) string {
	m.T.Helper()
	return dnfState(m, "/etc/life", "/opt/life")
}

// packagedState is the part of lifeState in which golem and dnf must agree. It lacks the keys and the files of no package,
// because golem removes a key with its last package, and restores the host's own file when a package goes.
func packagedState(m *machine.Machine) string {
	m.T.Helper()
	state := dnfState(m, "/dev/null", "$(rpm -qal | grep /life/)")
	isKey := func(line string) bool { return strings.Contains(line, "gpg-pubkey") }
	return strings.Join(slices.DeleteFunc(strings.Split(state, "\n"), isKey), "\n")
}
