package packages

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// configured returns a package with a conffile, and a script that generates another file.
func configured(name, version string) machine.Package {
	return with(release(name, version), func(p *machine.Package) {
		p.Conffiles = []string{"/etc/" + name + ".conf"}
		p.Files[p.Conffiles[0]] = "version " + version + "\n"
		p.Postinst = "echo " + version + " >/etc/" + name + ".made\n"
	})
}

// eachUndoOfAPackage changes a package in each way that golem has. check gets the function that undoes the change.
func eachUndoOfAPackage(m *machine.Machine, check func(way string, undo func())) {
	m.Repo(configured("old", "1"), configured("new", "1"), configured("next", "1"))
	byHand(m, "install old")
	m.Repo(configured("old", "2"))
	undone := func(way string, undo func()) {
		check(way, undo)
		m.Has("old=1", "new-", "next-")
		m.Holds("/etc/old.made", "1\n")
		if m.Exists("/etc/new.made") || m.Exists("/etc/after") {
			m.T.Errorf("%s: a file stays that no hook wrote", way)
		}
	}
	patch(m, 0, "old")
	undone("upgrade", func() { unpatch(m, 0) })
	m.Repo(with(configured("old", "3"), func(p *machine.Package) { p.Postinst += "exit 1\n" }))
	undone("failed upgrade", func() { patch(m, 3, "old") })
	m.Declare(`apt "new" {}`)
	m.Apply()
	undone("apt", func() { m.Destroy() })
	for _, flags := range [][]string{nil, {"--live"}} {
		m.Try("new", "apt-get -y install new; echo x >/etc/after", flags...)
		undone(fmt.Sprint("try ", flags), func() { m.Untry("new") })
	}
	m.Declare(machine.OneAttempt + `command "new" {
  run     = ["apt-get", "-y", "install", "new"]
  capture = true
}
apt "next" {}
check "command" {
  run     = ["false"]
  timeout = "1s"
}`)
	undone("failed leaf", func() { m.ApplyFails(3) })
}

func TestWhatTheHostsHooksWroteStays(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/etc/apt/apt.conf.d/50audit", `DPkg::Pre-Invoke { "mktemp /etc/audit-XXXXXX"; };
DPkg::Post-Invoke { "d=$(mktemp -d /etc/audit-XXXXXX); cat /etc/audit.last >$d/previous; echo $d >/etc/audit.last"; };`)
	m.Write("/etc/audit.last", "")
	eachUndoOfAPackage(m, func(way string, undo func()) {
		written := strings.Fields(m.Sh("find /etc/audit-*"))
		undo()
		for _, at := range append(written, strings.Fields(m.Sh("cat /etc/audit-*/previous"))...) {
			if !m.Exists(at) {
				t.Errorf("%s: the undo took %s", way, at)
			}
		}
	})
	m.Write("/etc/dpkg/dpkg.cfg.d/audit", "post-invoke=echo ran >/etc/dpkg-audit\n")
	patch(m, 3, "--again")
	m.Holds("/etc/dpkg-audit", "ran\n")
}

func TestNoUndoTakesAPartOfEtckeepersRepository(t *testing.T) {
	steady.Packages.Only(t, "it needs Debian's etckeeper")
	m := machine.ServerHost(t)
	byHand(m, "install --no-install-recommends etckeeper")
	check := func(way string, undo func()) {
		head := strings.TrimSpace(m.Sh("date +%N >/etc/note; etckeeper commit daily >/dev/null; git -C /etc rev-parse HEAD"))
		undo()
		if a := m.Run("sh", "-ec", "cd /etc; git fsck --full; git merge-base --is-ancestor "+head+" HEAD"); a.Code != 0 {
			t.Fatalf("%s: the repository is damaged:\n%s%s", way, a.Stdout, a.Stderr)
		}
	}
	eachUndoOfAPackage(m, check)
	m.Try("new", "env -i PATH=$PATH apt-get -y install new")
	check("try with an empty environment, as under sudo", func() { m.Untry("new") })
	check("rollback of a destroy", func() { m.Golem(0, "rollback", "--auto-approve", "--name", "new") })
}
