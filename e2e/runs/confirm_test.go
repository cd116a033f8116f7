package runs

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// returned waits until an unconfirmed run is taken back and nothing stands ready any more.
func returned(m *machine.Machine) {
	m.T.Helper()
	m.Until("the run is taken back", func() bool { return strings.Contains(m.Golem(0, "history").Stdout, " return ") })
	m.Until("the units are gone", func() bool { return returnUnits(m) == "" })
}

// returnUnits are the units and files that stand ready to take a run back.
func returnUnits(m *machine.Machine) string {
	m.T.Helper()
	return strings.TrimSpace(m.Sh(`find /etc/systemd/system /var/lib/golem -name '*golem-return-*' -o -name '*.golem*'
		systemctl list-units --all --plain --no-legend 'golem-return-*'`))
}

// motd is a scroll of one leaf that anybody can see.
func motd(text string) string {
	return "scroll \"base\" {\n  file \"/etc/motd\" {\n    content = \"" + text + "\\n\"\n  }\n}\n"
}

func TestConfirmedRunStays(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	m.Declare(motd("new"))
	a := m.Apply("--confirm-within", "1h")
	harness.SaysAll(t, a.Stdout, "You must run golem confirm within 1h after it ends, or golem rolls it back.")
	harness.SaysAll(t, a.Stdout, "Not confirmed yet: run golem confirm to keep it, or it is rolled back at ")
	if units := returnUnits(m); strings.Count(units, "golem-return-") < 4 || !strings.Contains(units, "planroom.db.golem") {
		t.Errorf("what stands ready is\n%s", units)
	}
	harness.SaysAll(t, m.Golem(0, "history").Stdout, "web@1", "done, unconfirmed")

	// Until then any other changing run is refused; one that changes nothing is not.
	m.Apply()
	harness.SaysAll(t, m.Golem(1, "destroy", "--auto-approve", "--name", "web").Stderr,
		"golem: not applied: the apply of web (revision 1) waits to be confirmed until ",
		"hint: golem confirm keeps it; golem recover --unconfirmed rolls it back now")
	harness.SaysAll(t, m.Golem(1, "rollback", "--auto-approve").Stderr, "there is no revision to roll back to")
	harness.SaysAll(t, m.Golem(1, "state", "forget", "file:/etc/motd").Stderr, "waits to be confirmed")
	m.Declare(motd("newer"))
	harness.SaysAll(t, m.Golem(0, "plan", machine.Site).Stdout, "Not now: the apply of web (revision 1) waits to be confirmed until ")
	if p := m.PlanJSON()["pending"].(map[string]any); p["revision"] != 1.0 || p["lineage"] != "web" {
		t.Errorf("pending in the plan is %v", p)
	}
	m.Golem(1, "apply", "--auto-approve", "--confirm-within", "1h", machine.Site)

	harness.SaysAll(t, m.Golem(0, "confirm").Stdout, "Confirmed: revision 1 of web stays.")
	if units := returnUnits(m); units != "" {
		t.Errorf("after the confirmation there is still\n%s", units)
	}
	harness.SaysAll(t, m.Golem(1, "confirm").Stderr, "golem: no run is waiting for confirmation")
	harness.SaysAll(t, m.Golem(1, "recover", "--unconfirmed").Stderr, "golem: no run is waiting for confirmation")
	if text := m.Read("/etc/motd"); text != "new\n" {
		t.Errorf("the confirmed file says %q", text)
	}
	m.Apply()
	m.Destroy()
	m.Same("after all", found)
}

func TestUnconfirmedRunIsTakenBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.UnitPackage("tiny"))
	m.Declare(motd("first"))
	m.Apply()
	m.Sh("systemctl start nftables.service")
	was := m.Print()
	m.Declare(motd("second") + `
scroll "more" {
  apt "tiny" {}
  service "tiny.service" {
    state = "running"
  }
  file "/etc/sysctl.d/x.conf" {
    content = "# x\n"
  }
  line "hosts" {
    path = "/etc/hosts"
    line = "10.0.0.5 db"
  }
  process "little" {
    command = ["/bin/sleep", "1000"]
  }
  service "nftables.service" {
    state = "stopped"
  }
}
`)
	a := m.Apply("--confirm-within", "2s", "--json")
	v := harness.NewValidator()
	var last map[string]any
	for line := range strings.Lines(a.Stdout) {
		last = v.Fits(t, "report.schema.json", line)
	}
	if p, ok := last["pending"].(map[string]any); !ok || p["within"] != "2s" {
		t.Errorf("the report says that it waits: %v", last["pending"])
	}
	returned(m)
	m.Same("taken back", was)
	if m.Active("nftables.service") != "active" {
		t.Error("what the run stopped was not started again")
	}
	harness.SaysAll(t, m.Golem(0, "history").Stdout, "web@3", "return to 1", "rolled back")
	harness.SaysAll(t, m.Golem(1, "confirm").Stderr, "golem: no run is waiting for confirmation; the last one was rolled back at ", ", as web@3")
	m.Golem(0, "state", "check")

	// The same scroll does not come back by itself: cron is refused, and told.
	harness.SaysAll(t, m.Golem(1, "apply", "--auto-approve", "--quiet", machine.Site).Stderr,
		"golem: not applied: this same scroll was rolled back at ", "because nobody confirmed it (web@3)",
		"hint: change the scroll, approve it at a terminal, or apply it with --again or --confirm-within")
	m.Same("after cron", was)
	m.Golem(0, "apply", "--auto-approve", "--confirm-within", "1h", machine.Site)
	m.Golem(0, "confirm")
	m.Apply() // and from then on cron is let, too
	m.Declare(motd("third"))
	m.Apply()
}

// A golem that is killed in the middle, and a host that reboots: the run is taken back all
// the same.
func TestUnconfirmedRunOfAKilledGolemIsTakenBack(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "slow", Postinst: "sleep 30"})
	was := m.Print()
	m.Declare(motd("new") + "scroll \"slow\" {\n  apt \"slow\" {}\n}\n")
	run := m.Start("golem", "apply", "--auto-approve", "--confirm-within", "3s", machine.Site)
	m.Until("the second leaf is on its way", func() bool { return m.Installed("slow") != "" })
	m.Signal(run, 9)
	m.Sh("pkill -KILL -f 'slow[.]postinst' || true")
	returned(m)
	m.Same("taken back", was)
	m.Golem(0, "state", "check")
}

// The power goes in the middle of an unconfirmed run: the boot after that recovers the leaf
// in flight, and takes back those that had settled.
func TestUnconfirmedRunIsTakenBackAfterAPowerCut(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "slow", Postinst: "sleep 30"})
	m.Sh("systemctl start nftables.service; systemctl enable nftables.service")
	was := m.Print()
	m.Declare(motd("new") + "scroll \"filter\" {\n  service \"nftables.service\" {\n    state = \"stopped\"\n    enabled = false\n  }\n}\nscroll \"slow\" {\n  apt \"slow\" {}\n}\n")
	m.Start("golem", "apply", "--auto-approve", "--confirm-within", "1h", machine.Site)
	m.Until("the last leaf is on its way", func() bool { return m.Installed("slow") != "" })
	m.Cut()
	m.PowerOn()
	returned(m)
	m.Same("taken back", was)
	m.Golem(0, "state", "check")
}

func TestUnconfirmedRunIsTakenBackAtTheNextBoot(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	was := m.Print()
	m.Declare(motd("new"))
	m.Apply("--confirm-within", "1h")
	m.Reboot()
	returned(m)
	m.Same("taken back at boot", was)
	if m.Golem(0, "plan", machine.Site, "--json"); m.Read("/etc/motd") == "new\n" {
		t.Error("the file is still there")
	}
}

// The time to confirm counts from the run's end, however long that took.
func TestTimeToConfirmCountsFromTheEnd(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "slow", Postinst: "sleep 8"})
	m.Declare("scroll \"slow\" {\n  apt \"slow\" {}\n}\n" + motd("new"))
	m.Apply("--confirm-within", "7s")
	harness.SaysAll(t, m.Golem(0, "confirm").Stdout, "Confirmed: revision 1 of web stays.")
	time.Sleep(8 * time.Second)
	if m.Read("/etc/motd") != "new\n" || returnUnits(m) != "" {
		t.Errorf("it was taken back after it was confirmed: %s", returnUnits(m))
	}
}

func TestConfirmWithinRefusesWhatItCannotKeep(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	found := m.Print()
	m.Declare(motd("new"))
	for _, c := range []struct{ flag, says string }{
		{"--confirm-within=20", "--confirm-within 20: write a duration, like 30s or 5m"},
		{"--confirm-within=-5s", "write a duration of at least a second, like 5m"},
		{"--confirm-within=5ms", "write a duration of at least a second, like 5m"},
		{"--confirm-within=soon", "--confirm-within soon: write a duration, like 30s or 5m"},
	} {
		harness.SaysAll(t, m.Golem(1, "apply", "--auto-approve", c.flag, machine.Site).Stderr, c.says)
	}
	m.Sh("mkdir -p /tmp/tree/etc")
	harness.SaysAll(t, m.Golem(1, "apply", "--root", "/tmp/tree", "--auto-approve", "--confirm-within", "5m", machine.Site).Stderr,
		"golem: apply --confirm-within: this is a file tree, not a running host, so no systemd could roll the run back",
		"hint: apply without --confirm-within; golem rollback can undo it by hand")
	m.Sh("rm -r /tmp/tree")
	m.Same("refused", found)
	if m.Exists("/var/lib/golem") {
		t.Error("a refused run made a journal")
	}

	// With nothing to change there is nothing to confirm.
	m.Apply()
	harness.SaysAll(t, m.Apply("--confirm-within", "5m").Stdout, "No changes.", "There is nothing to confirm.")
	if units := returnUnits(m); units != "" {
		t.Errorf("nothing is armed, but\n%s", units)
	}

	// And with nothing that stands: the leaf is rolled back.
	m.Declare("scroll \"bad\" {\n  policy {\n    retry {\n      max_attempts = 1\n    }\n  }\n  file \"/etc/a\" {\n    content = \"a\"\n  }\n  check \"command\" {\n    run = [\"false\"]\n  }\n}\n" + motd("new"))
	m.Golem(3, "apply", "--auto-approve", "--confirm-within", "5m", machine.Site)
	if units := returnUnits(m); units != "" {
		t.Errorf("nothing stands of the run, but\n%s", units)
	}
	harness.SaysAll(t, m.Golem(1, "confirm").Stderr, "no run is waiting for confirmation")
}

func TestNoRollbackIsPromisedUnlessSystemdRunsTheCopy(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Declare(motd("old"))
	m.Apply()
	m.Declare(motd("new"))
	for _, obstacle := range []struct{ add, remove string }{
		{ // as under Enterprise Linux's SELinux policy, golem can run its copy, and a service cannot
			add:    `cd /run/systemd/system; mkdir service.d; printf '[Service]\nInaccessiblePaths=/var/lib/golem\n' >service.d/deny.conf; systemctl daemon-reload`,
			remove: "rm -r /run/systemd/system/service.d; systemctl daemon-reload",
		},
		{add: "mount --bind -o noexec /var/lib/golem /var/lib/golem", remove: "umount /var/lib/golem"},
	} {
		m.Sh(obstacle.add)
		for _, flag := range []string{"--confirm-within=1h", "--reboot"} {
			harness.SaysAll(t, m.Golem(1, "apply", "--auto-approve", flag, machine.Site).Stderr,
				"systemd cannot run golem's copy /var/lib/golem/planroom.db.golem", "hint: let systemd run programs in /var/lib/golem", "journalctl -u golem-")
			m.Holds("/etc/motd", "old\n")
			if left := returnUnits(m) + rebootUnits(m); left != "" {
				t.Errorf("%s is refused, and leaves\n%s", flag, left)
			}
		}
		m.Sh(obstacle.remove)
	}
	m.Golem(0, applyAndReboot...)
	m.Holds("/etc/motd", "new\n")
	if left := rebootUnits(m); left != "" {
		t.Errorf("the host needs no reboot, and the run leaves\n%s", left)
	}
}

// TestSSHDBrokenOrStoppedComesBackByItself: whoever cuts himself off waits, and is let in
// again; also through a reboot, and cron does not break it once more.
func TestSSHDBrokenOrStoppedComesBackByItself(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name, scroll  string
		reboot, early bool
	}{
		{"a bad configuration", brokenSSHD, false, false},
		{"a bad configuration and a reboot", brokenSSHD, true, false},
		{"stopped", stoppedSSHD, false, false},
		{"stopped, and a reboot", stoppedSSHD, true, false},
		{"stopped, and cut at that moment", stoppedSSHD, false, true},
	}
	for _, i := range steady.Some(t, len(cases), 1) {
		c := cases[i]
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := machine.Boot(t)
			letIn(m)
			was := m.Print()
			m.Declare(c.scroll)
			within := "4s"
			if c.reboot {
				within = "1h"
			}
			session := m.Start("ssh", "-tt", "-o", "ServerAliveInterval=1", "root@127.0.0.1", "golem apply --auto-approve --confirm-within "+within+" "+machine.Site)
			m.Until("nobody is let in", func() bool { return !lets(m) })
			if !c.early {
				m.Until("the run has ended", func() bool { return strings.Contains(m.Golem(0, "history").Stdout, "unconfirmed") })
			}
			m.Sh("pkill -KILL -f 'sshd[:]' || true") // the session that did it is cut
			m.Signal(session, 9)
			if c.reboot {
				m.Reboot()
			}
			m.Until("root is let in again", func() bool { return lets(m) })
			if c.early { // golem took the loss of its terminal for an interrupt, or came to its end before
				m.Until("nothing stands ready any more", func() bool { return returnUnits(m) == "" })
				m.Same("taken back", was)
				return
			}
			returned(m)
			m.Same("taken back", was)
			harness.SaysAll(t, m.Golem(1, "apply", "--auto-approve", "--quiet", machine.Site).Stderr, "because nobody confirmed it")
			if !lets(m) {
				t.Error("cron brought the bad scroll back")
			}
		})
	}
}

const brokenSSHD = `
scroll "ssh" {
  file "/etc/ssh/sshd_config.d/10-access.conf" {
    content = "AllowUsers nobody\n"
  }
  service "ssh.service" {
    restart_on = ["file:/etc/ssh/sshd_config.d/*"]
  }
}
scroll "after" {
  file "/etc/after" {
    content = "after\n"
  }
}
`

const stoppedSSHD = `
scroll "ssh" {
  service "ssh.service" {
    state   = "stopped"
    enabled = false
  }
}
scroll "after" {
  file "/etc/after" {
    content = "after\n"
  }
}
`

// letIn lets root of the machine log in to it by a key.
func letIn(m *machine.Machine) {
	m.T.Helper()
	m.Sh(`mkdir -p -m 700 /root/.ssh /run/sshd
		ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
		cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
		printf 'StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\nConnectTimeout 2\nBatchMode yes\n' > /root/.ssh/config
		systemctl start ssh.service`)
	m.Until("root is let in", func() bool { return lets(m) })
}

// lets says whether root is let in.
func lets(m *machine.Machine) bool { return m.Run("ssh", "root@127.0.0.1", "true").Code == 0 }

// TestConfirmSurvivesEveryKill kills golem and systemctl at calls of a run that waits
// to be confirmed, of its confirmation and of its return: the host is never changed without
// something that stands ready to take that back, and what stands ready goes in the end.
func TestConfirmSurvivesEveryKill(t *testing.T) {
	t.Parallel()
	for _, i := range steady.Outer(t, 3, 1) {
		act := []string{"apply", "confirm", "recover"}[i]
		t.Run(act, func(t *testing.T) {
			t.Parallel()
			m := lawHost(t)
			s := machine.NewSaboteur(m, "systemctl")
			stop := "  service \"law-busy\" {\n    state = \"stopped\"\n  }\n"
			if act == "confirm" {
				stop = "" // what a confirmed run stopped, destroy does not start
			}
			m.Declare(motd("new") + "scroll \"unit\" {\n  service \"law-idle\" {\n    state = \"running\"\n  }\n" + stop + "}\n")
			apply := []string{"golem", "apply", "--auto-approve", "--confirm-within", "1h", machine.Site}
			args := map[string][]string{"apply": apply, "confirm": {"golem", "confirm"}, "recover": {"golem", "recover", "--unconfirmed"}}[act]
			found := m.Print()
			ways := []string{machine.KilledAtStart, machine.KilledAtEnd, machine.KilledUnder, machine.KilledMidway}
			run := func() {
				if act != "apply" {
					m.Must(apply...)
				}
			}
			run()
			calls := counted(s, func() { m.Run(args...) })
			settleReturn(m, act == "confirm")
			if calls < 3 {
				t.Errorf("%s called systemctl %d times", act, calls)
			}
			for _, i := range steady.Some(t, calls*len(ways), 2) {
				run()
				at := s.At(1+i/len(ways), ways[i%len(ways)], func() { m.Run(args...) })
				if at != "" && act == "apply" && m.Read("/etc/motd") == "new\n" && strings.Count(returnUnits(m), "\n") < 4 {
					t.Errorf("%s: the host is changed, and what stands ready is\n%s", at, returnUnits(m))
				}
				settleReturn(m, act == "confirm")
				m.Same(at, found)
			}
		})
	}
}

// settleReturn brings what is left of an unconfirmed run to its end, as the timer or the
// next boot would. stays says that the run may have been confirmed: it is destroyed then.
func settleReturn(m *machine.Machine, stays bool) {
	m.T.Helper()
	if a := m.Run("golem", "recover", "--unconfirmed"); a.Code != 0 && !strings.Contains(a.Stderr, "no run is waiting") {
		m.T.Errorf("recover --unconfirmed: exit %d\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	// At a boot, no systemctl of the killed golem is left to stop the unit.
	m.Until("systemctl has ended", func() bool { return m.Run("sh", "-c", "grep -qsx systemctl /proc/[0-9]*/comm").Code != 0 })
	for unit := range strings.FieldsSeq(m.Sh("cd /etc/systemd/system; ls | grep 'golem-return-.*service$' || true")) {
		m.Must("systemctl", "daemon-reload") // a boot reads the files anew
		m.Must("systemctl", "start", unit)
	}
	if stays {
		m.Destroyed()
	}
	m.Golem(0, "recover") // of a return that died at its very end the next run clears the rest
	if units := returnUnits(m); units != "" {
		m.T.Errorf("there still is\n%s", units)
	}
}

func TestJSONOfAConfirmation(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Declare(motd("new"))
	m.Apply("--confirm-within", "1h")
	var said struct {
		Confirmed struct {
			Lineage  string
			Revision int
		}
	}
	m.Check(json.Unmarshal([]byte(m.Golem(0, "confirm", "--json").Stdout), &said))
	if said.Confirmed.Lineage != "web" || said.Confirmed.Revision != 1 {
		t.Errorf("confirmed: %+v", said)
	}
}
