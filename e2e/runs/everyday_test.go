package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// Things that must not be there, the mode of a file alone, values of the host, a package that is kept current, accounts
// that a package of the same run brings, a program that restarts with its files: all of it comes in one run, settles,
// and goes to the last byte.
func TestEverydayWorkComesAndGoesWhole(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	unit := "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
	m.Repo(machine.Package{Name: "old", Files: map[string]string{"/usr/share/old/x": "x", "/etc/old.conf": "on\n"}, Conffiles: []string{"/etc/old.conf"}},
		machine.Package{Name: "current"}, machine.Package{Name: "current", Version: "1.1"}, machine.Package{
			Name: "madeup-server", Files: map[string]string{"/etc/madeup.d/default": "on\n", "/usr/lib/systemd/system/madeup.service": unit}, Conffiles: []string{"/etc/madeup.d/default"},
			Postinst: "getent passwd madeup >/dev/null || useradd --system --home-dir /nonexistent madeup", Postrm: "[ \"$1\" != purge ] || userdel madeup",
		})
	m.Sh(`apt-get install -y -q old current=1.0 && apt-mark auto old
		useradd --create-home --groups adm --comment 'Ann, once' --password '$6$salt$hash' ann && useradd --create-home bob
		mkdir -p /srv/full/deep && echo x >/srv/full/deep/x && chmod 2750 /srv/full && chown ann: /srv/full/deep/x
		echo hand >/etc/crontab.local && echo one >/etc/answer`)
	found := m.Print()
	m.Declare(`
data "file" "answer" { path = "/etc/answer" }
data "command" "kernel" { run = ["uname", "-r"] }

scroll "goes" {
  apt "old" { ensure = "absent" }
  user "ann" { ensure = "absent" }
  directory "/srv/full" {
    ensure = "absent"
    purge  = true
  }
  service "never-there.service" { ensure = "absent" }
}

scroll "comes" {
  needs = ["goes"]
  apt "current" { version = "latest" }
  apt "madeup-server" { purge = true }
  file "/etc/madeup.d/default" { ensure = "absent" }
  file "/etc/crontab.local" { mode = "0600" }
  file "/etc/madeup.conf" {
    content = "${chomp(data.file.answer.content)} on ${data.command.kernel.stdout}\n"
    owner   = "madeup"
  }
  process "sleeper" {
    command    = ["/bin/sleep", "infinity"]
    restart_on = ["file:/etc/madeup.conf"]
  }
}
`)
	harness.SaysAll(t, m.Plan(), "madeup (comes with apt:madeup-server)", "data.file.answer.content one", "comes (needs goes)", "mode 0644 → 0600")
	m.Apply()
	kernel := strings.TrimSpace(m.Must("uname", "-r"))
	if text := m.Read("/etc/madeup.conf"); text != "one on "+kernel+"\n" {
		t.Errorf("the file has %q", text)
	}
	harness.SaysAll(t, m.Must("stat", "-c", "%U %a", "/etc/madeup.conf", "/etc/crontab.local"), "madeup 644", "root 600")
	if m.Exists("/srv/full") || m.Exists("/usr/share/old/x") || m.Exists("/etc/madeup.d/default") || m.Run("id", "ann").Code == 0 || !m.Exists("/home/ann") {
		t.Error("not all is gone that is declared absent, or a home is")
	}
	if is := m.Installed("current"); !strings.HasSuffix(is, " 1.1") {
		t.Errorf("current is %s", is)
	}
	harness.Says(t, m.Plan(), "No changes.")

	m.Write("/etc/answer", "two\n")
	was := m.PID("sleeper.service")
	m.Write("/run/reboot-required", "")
	m.Write("/run/reboot-required.pkgs", "linux-image\n")
	harness.Says(t, m.Apply().Stdout, "This host wants a reboot, for linux-image.")
	if m.PID("sleeper.service") == was {
		t.Error("the program was not restarted when its file changed")
	}
	m.Write("/etc/answer", "one\n")
	m.Sh("rm /run/reboot-required*; echo more >>/etc/crontab.local")
	m.Destroy()
	m.Sh("echo hand >/etc/crontab.local") // what was written since stays
	m.SameButTimes("after destroy", found)
}
