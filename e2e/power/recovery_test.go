package power

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestRecoveryRepairsWhatACutLeaves kills golem within a step, and does by hand what a power cut was seen to do there.
// TestACutAtAnyStepLosesNothing has the real cuts.
func TestRecoveryRepairsWhatACutLeaves(t *testing.T) {
	t.Parallel()
	machine.BootPodman(t).Rules(
		machine.Rule{Name: "AptsMarksComeBackIfTheirFileIsEmpty", Test: testEmptiedMarksComeBack},
		machine.Rule{Name: "TheEmptyTempOfAptsMarksGoes", Test: testEmptyTempOfMarksGoes},
		machine.Rule{Name: "TheEmptyFileOfANewNetworkGoes", Test: testEmptyNetworkFileGoes},
		machine.Rule{Name: "WhatTheBootMountedGoesWithItsLine", Test: testBootMountGoesWithItsLine},
	)
}

// killedBy applies the scroll with a stand-in for a program. If its arguments match a pattern, it runs a script and kills golem.
func killedBy(m *machine.Machine, program, pattern, script string) {
	m.T.Helper()
	standIn := "/usr/local/sbin/" + program
	m.Write(standIn, fmt.Sprintf("#!/bin/sh\ncase \"$*\" in %s) %s; kill -9 $PPID; exit;; esac\nexec /usr/bin/%s \"$@\"\n", pattern, script, program))
	m.Must("chmod", "+x", standIn)
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	m.Must("rm", standIn)
}

func testEmptiedMarksComeBack(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "needed"}, machine.Package{Name: "found", Depends: "needed"}, machine.Package{Name: "new"})
	m.Sh("apt-get install -y -qq found")
	automatic := m.Must("apt-mark", "showauto")
	harness.Says(t, automatic, "needed")
	m.Declare(`apt "new" {}`)
	killedBy(m, "apt-get", `*--download-only*|*--simulate*|*" -s "*) ;; *install*`, ": >/var/lib/apt/extended_states")
	harness.Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	if now := m.Must("apt-mark", "showauto"); now != automatic {
		t.Errorf("the automatic packages are\n%s\nand were\n%s", now, automatic)
	}
}

func testEmptyTempOfMarksGoes(t *testing.T, m *machine.Machine) {
	const temp, copied = "/var/lib/apt/extended_states.68FAfo", "/var/lib/apt/extended_states.backup"
	m.Write(copied, "a person's copy")
	m.Repo(machine.Package{Name: "other"})
	m.Declare(`apt "other" {}`)
	killedBy(m, "apt-get", `*--download-only*|*--simulate*|*" -s "*) ;; *install*`, ": >"+temp)
	harness.Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	m.Must("test", "!", "-e", temp)
	m.Must("rm", copied)
}

func testEmptyNetworkFileGoes(t *testing.T, m *machine.Machine) {
	const file = "/etc/containers/networks/cut.json"
	m.Declare(`network "cut" {}`)
	killedBy(m, "podman", `"network create "*`, "mkdir -p /etc/containers/networks; : >"+file)
	harness.Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	if m.Exists(file) {
		t.Error("the empty file stays")
	}
}

func testBootMountGoesWithItsLine(t *testing.T, m *machine.Machine) {
	const target = "/srv/cut/here"
	m.Declare("fstab \"" + target + "\" {\n source = \"tmpfs\"\n type = \"tmpfs\"\n}\n" +
		"command \"cut\" {\n run = [\"sh\", \"-c\", \"kill -9 $PPID\"]\n undo = [\"true\"]\n}\n")
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	m.Reboot()
	m.Must("mountpoint", target)
	harness.Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	if m.Exists("/srv/cut") {
		t.Errorf("the mount point stays:\n%s", m.Must("findmnt"))
	}
}
