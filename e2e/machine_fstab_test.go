package e2e

import (
	"strings"
	"testing"
)

// These rules run in TestMountsOnAHostWithAPast.

func testAKeptLeafLeavesNoLine(t *testing.T, m *machine) {
	const keeps = "policy {\n on_exhaust = \"keep\"\n retry { max_attempts = 1 }\n}\n"
	const working, other = "tmpfs /mnt/a tmpfs size=1m 0 0\n", "tmpfs /mnt/b tmpfs size=1m 0 0\ntmpfs /mnt/c tmpfs size=1m 0 0\n"
	m.write("/etc/fstab", "")
	found := m.mounted()
	hasTable := func(want string) {
		t.Helper()
		if got := m.read("/etc/fstab"); got != want {
			t.Errorf("the table is\n%swant\n%s", got, want)
		}
	}
	declare := func(options string) {
		m.declare(keeps + tmpfsAt("/mnt/a", "size=1m") + tmpfsAt("/mnt/b", options) + tmpfsAt("/mnt/c", "size=1m"))
	}
	m.declare(keeps + tmpfsAt("/mnt/b", "noatim"))
	m.applyFails(3)
	hasTable("")

	declare("noatim")
	says(t, m.applyFails(3), "done fstab:/mnt/a, mount:/mnt/a rolled back fstab:/mnt/b, fstab:/mnt/c failed mount:/mnt/b")
	hasTable(working)
	m.must("mountpoint", "/mnt/a")
	declare("size=1m")
	m.apply()
	hasTable(working + other)

	declare("size=wrong")
	m.applyFails(3)
	hasTable(working + other)
	m.golem(0, "state", "check")
	m.destroy()
	hasTable("")
	m.sameMounts("after destroy", found)
}

func testSeveralLinesForATarget(t *testing.T, m *machine) {
	const old, wanted, rival = "tmpfs /mnt/x tmpfs size=1m 0 0\n", "tmpfs /mnt/x tmpfs size=3m 0 0\n", "tmpfs /mnt/x tmpfs size=2m 0 0\n"
	m.declare(tmpfsAt("/mnt/x", "size=3m"))
	for found, want := range map[string]string{old + old: wanted + wanted, old + wanted: wanted + wanted, old + rival: wanted + rival} {
		m.write("/etc/fstab", found)
		warns := strings.Contains(planSection(m.apply().stdout, "Warnings"), "has a second line for this target")
		if got := m.read("/etc/fstab"); got != want || warns != strings.Contains(found, rival) {
			t.Errorf("of\n%sgolem made\n%sand its warning is %v", found, got, warns)
		}
		m.destroy()
		if got := m.read("/etc/fstab"); got != found {
			t.Errorf("after destroy, the table is\n%swant\n%s", got, found)
		}
	}
}

func testAMountBelowItsFiles(t *testing.T, m *machine) {
	m.declare(tmpfsAt("/mnt/x/in", "size=1m") + tmpfsAt("/mnt/x", "size=1m"))
	says(t, m.applyFails(1), "A glyph above creates /mnt/x/in, and the mount would hide that. Put the mount first")
}

func testMissingSwapSpace(t *testing.T, m *machine) {
	const space = "swap \"/dev/missing\" {}\n"
	m.declare(space)
	says(t, m.golem(1, "plan", site).stderr, "There is no /dev/missing on this host")
	m.declare("command \"make\" {\n run = [\"true\"]\n undo = [\"true\"]\n}\n" + space)
	says(t, m.plan(), "device known during the run, after command:make")
}
