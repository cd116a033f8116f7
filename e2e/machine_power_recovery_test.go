package e2e

import (
	"fmt"
	"testing"
)

// TestRecoveryRepairsWhatACutLeaves kills golem within a step, and does by hand what a power cut was seen to do there.
// TestACutAtAnyStepLosesNothing has the real cuts.
func TestRecoveryRepairsWhatACutLeaves(t *testing.T) {
	t.Parallel()
	bootPodman(t).rules(
		rule{"AptsMarksComeBackIfTheirFileIsEmpty", testEmptiedMarksComeBack},
		rule{"TheEmptyFileOfANewNetworkGoes", testEmptyNetworkFileGoes},
		rule{"WhatTheBootMountedGoesWithItsLine", testBootMountGoesWithItsLine},
	)
}

// killedBy applies the scroll with a stand-in for a program. If its arguments match a pattern, it runs a script and kills golem.
func (m *machine) killedBy(program, pattern, script string) {
	m.t.Helper()
	standIn := "/usr/local/sbin/" + program
	m.write(standIn, fmt.Sprintf("#!/bin/sh\ncase \"$*\" in %s) %s; kill -9 $PPID; exit;; esac\nexec /usr/bin/%s \"$@\"\n", pattern, script, program))
	m.must("chmod", "+x", standIn)
	m.run(append([]string{"golem"}, applySite...)...)
	m.must("rm", standIn)
}

func testEmptiedMarksComeBack(t *testing.T, m *machine) {
	m.repo(tiny{Name: "needed"}, tiny{Name: "found", Depends: "needed"}, tiny{Name: "new"})
	m.sh("apt-get install -y -qq found")
	automatic := m.must("apt-mark", "showauto")
	says(t, automatic, "needed")
	m.declare(`apt "new" {}`)
	m.killedBy("apt-get", `*--download-only*|*--simulate*|*" -s "*) ;; *install*`, ": >/var/lib/apt/extended_states")
	says(t, m.golem(0, "recover").stdout, "Recovered")
	if now := m.must("apt-mark", "showauto"); now != automatic {
		t.Errorf("the automatic packages are\n%s\nand were\n%s", now, automatic)
	}
}

func testEmptyNetworkFileGoes(t *testing.T, m *machine) {
	const file = "/etc/containers/networks/cut.json"
	m.declare(`network "cut" {}`)
	m.killedBy("podman", `"network create "*`, "mkdir -p /etc/containers/networks; : >"+file)
	says(t, m.golem(0, "recover").stdout, "Recovered")
	if m.exists(file) {
		t.Error("the empty file stays")
	}
}

func testBootMountGoesWithItsLine(t *testing.T, m *machine) {
	const target = "/srv/cut/here"
	m.declare("fstab \"" + target + "\" {\n source = \"tmpfs\"\n type = \"tmpfs\"\n}\n" +
		"command \"cut\" {\n run = [\"sh\", \"-c\", \"kill -9 $PPID\"]\n undo = [\"true\"]\n}\n")
	m.run(append([]string{"golem"}, applySite...)...)
	m.reboot()
	m.must("mountpoint", target)
	says(t, m.golem(0, "recover").stdout, "Recovered")
	if m.exists("/srv/cut") {
		t.Errorf("the mount point stays:\n%s", m.must("findmnt"))
	}
}
