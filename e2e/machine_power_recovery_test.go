package e2e

import (
	"fmt"
	"testing"
)

// TestRecoveryRepairsWhatACutLeaves kills golem within a step, and does by hand what a power cut was seen to do there.
// TestACutAtAnyStepLosesNothing has the real cuts.
func TestRecoveryRepairsWhatACutLeaves(t *testing.T) {
	t.Parallel()
	BootPodman(t).Rules(
		Rule{"AptsMarksComeBackIfTheirFileIsEmpty", testEmptiedMarksComeBack},
		Rule{"TheEmptyFileOfANewNetworkGoes", testEmptyNetworkFileGoes},
		Rule{"WhatTheBootMountedGoesWithItsLine", testBootMountGoesWithItsLine},
	)
}

// killedBy applies the scroll with a stand-in for a program. If its arguments match a pattern, it runs a script and kills golem.
func (m *Machine) killedBy(program, pattern, script string) {
	m.T.Helper()
	standIn := "/usr/local/sbin/" + program
	m.Write(standIn, fmt.Sprintf("#!/bin/sh\ncase \"$*\" in %s) %s; kill -9 $PPID; exit;; esac\nexec /usr/bin/%s \"$@\"\n", pattern, script, program))
	m.Must("chmod", "+x", standIn)
	m.Run(append([]string{"golem"}, ApplySite...)...)
	m.Must("rm", standIn)
}

func testEmptiedMarksComeBack(t *testing.T, m *Machine) {
	m.Repo(Package{Name: "needed"}, Package{Name: "found", Depends: "needed"}, Package{Name: "new"})
	m.Sh("apt-get install -y -qq found")
	automatic := m.Must("apt-mark", "showauto")
	Says(t, automatic, "needed")
	m.Declare(`apt "new" {}`)
	m.killedBy("apt-get", `*--download-only*|*--simulate*|*" -s "*) ;; *install*`, ": >/var/lib/apt/extended_states")
	Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	if now := m.Must("apt-mark", "showauto"); now != automatic {
		t.Errorf("the automatic packages are\n%s\nand were\n%s", now, automatic)
	}
}

func testEmptyNetworkFileGoes(t *testing.T, m *Machine) {
	const file = "/etc/containers/networks/cut.json"
	m.Declare(`network "cut" {}`)
	m.killedBy("podman", `"network create "*`, "mkdir -p /etc/containers/networks; : >"+file)
	Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	if m.Exists(file) {
		t.Error("the empty file stays")
	}
}

func testBootMountGoesWithItsLine(t *testing.T, m *Machine) {
	const target = "/srv/cut/here"
	m.Declare("fstab \"" + target + "\" {\n source = \"tmpfs\"\n type = \"tmpfs\"\n}\n" +
		"command \"cut\" {\n run = [\"sh\", \"-c\", \"kill -9 $PPID\"]\n undo = [\"true\"]\n}\n")
	m.Run(append([]string{"golem"}, ApplySite...)...)
	m.Reboot()
	m.Must("mountpoint", target)
	Says(t, m.Golem(0, "recover").Stdout, "Recovered")
	if m.Exists("/srv/cut") {
		t.Errorf("the mount point stays:\n%s", m.Must("findmnt"))
	}
}
