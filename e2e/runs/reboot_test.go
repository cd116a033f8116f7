package runs

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

var applyAndReboot = []string{"apply", "--auto-approve", "--reboot", machine.Site}

// A pastReboot is one of history --json.
type pastReboot struct {
	Outcome      string
	Revision     int
	Failures     []string
	StillFailing []string `json:"still_failing"`
}

func lastReboot(m *machine.Machine) pastReboot {
	m.T.Helper()
	var history struct{ Reboots []pastReboot }
	m.Check(json.Unmarshal([]byte(m.Golem(0, "history", "--json").Stdout), &history))
	if len(history.Reboots) == 0 {
		return pastReboot{}
	}
	return history.Reboots[len(history.Reboots)-1]
}

// rebootUnits are the units and files that stand ready for the checks after a reboot.
func rebootUnits(m *machine.Machine) string {
	m.T.Helper()
	return strings.TrimSpace(m.Sh(`find /etc/systemd/system /var/lib/golem -name '*golem-reboot-*' -o -name '*.golem*' 2>/dev/null || true
		systemctl list-units --all --plain --no-legend 'golem-reboot-*'`))
}

// rebootEnds waits until the unit has removed itself, and wants an outcome. Nothing can reboot the machine after that.
func rebootEnds(m *machine.Machine, outcome string) pastReboot {
	m.T.Helper()
	m.Until("the unit removes itself", func() bool { return rebootUnits(m) == "" })
	last := lastReboot(m)
	if last.Outcome != outcome {
		m.T.Fatalf("the reboot ended as %+v, want %s", last, outcome)
	}
	return last
}

// triesOnce lets a failing check cost no more than it must.
const triesOnce = "policy {\n  retry { max_attempts = 1 }\n}\n"

// app is a service that a version "bad" keeps from starting. The scroll does not restart it, so only a boot shows that.
func app(m *machine.Machine) (scroll func(version string) string) {
	m.Write("/etc/app.conf", "old\n")
	m.Write("/opt/app.sh", "! grep -q bad /etc/app.conf && exec sleep infinity\n") // golem cannot know of this file's reader
	m.Unit("app.service", "[Service]\nExecStart=/bin/sh /opt/app.sh\n[Install]\nWantedBy=multi-user.target\n")
	m.Must("systemctl", "enable", "--now", "app.service")
	return func(version string) string { return `file "/etc/app.conf" { content = "` + version + `\n" }` + "\n" }
}

func TestAHostRebootsOnlyAfterARunThatIsDoneAndIfItWantsTo(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/boot/vmlinuz-1.0", "")
	m.Reboot()
	found := m.Print()
	m.Declare(triesOnce + motd("one"))
	harness.Says(t, m.Golem(1, "apply", "--reboot", machine.Site).Stdout, "golem may reboot this host") // nobody can approve it
	harness.SaysAll(t, m.Golem(0, applyAndReboot...).Stdout, "golem may reboot this host", "The host wants no reboot.")

	m.Write("/run/reboot-required", "")
	harness.Says(t, m.Golem(1, "apply", "--reboot", machine.Site).Stdout, "golem will reboot this host: /run/reboot-required exists.") // nobody approves
	m.Declare(triesOnce + `file "/etc/other" { content = "" }` + "\n" + `check "command" { run = ["false"] }` + "\n")
	m.Golem(3, applyAndReboot...)
	harness.Says(t, m.Golem(1, append(applyAndReboot, "--confirm-within", "1m")...).Stderr, "--reboot goes with --confirm-within only under --on")
	if last, units := lastReboot(m), rebootUnits(m); last.Outcome != "" || units != "" {
		t.Fatalf("a reboot was begun: %+v\n%s", last, units)
	}

	// A check that failed before does not count.
	m.Must("rm", "/run/reboot-required")
	m.Write(machine.Site+"2/main.hcl", "name = \"other\"\ncheck \"command\" { run = [\"test\", \"-e\", \"/run/flag\"] }\nfile \"/etc/other\" { content = \"\" }\n")
	m.Sh("touch /run/flag; golem apply --auto-approve " + machine.Site + "2; rm /run/flag; touch -d 2020-01-01 /boot/vmlinuz-2.0")
	m.Declare(motd("two"))
	report := harness.ReportOf(t, harness.NewValidator(), m.Golem(0, append(applyAndReboot, "--json")...).Stdout)
	harness.Says(t, fmt.Sprint(report["reboots"]), "certain:true why:[kernel 2.0 was installed since it booted]")
	m.ComeBack()
	rebootEnds(m, "passed")
	harness.SaysAll(t, m.Golem(0, "history").Stdout, "REBOOT", " passed", "After the reboot, 0 checks passed and ")
	harness.Says(t, m.Golem(0, applyAndReboot...).Stdout, "The host wants no reboot.")
	m.Destroy()
	m.Sh("golem destroy --auto-approve --name other; rm -r /boot/vmlinuz-2.0 " + machine.Site + "2")
	m.Same("after all", found)
}

func TestALockThatBlocksAShutdownPostponesTheReboot(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`touch /run/reboot-required; systemctl start dbus systemd-logind
		hold() { systemd-run --unit "$1" systemd-inhibit --who "$@" sleep infinity; }
		hold backup --what shutdown; hold slow --what shutdown --mode delay; hold awake --what sleep`)
	m.Until("all hold their locks", func() bool { return strings.Contains(m.Must("systemd-inhibit", "--list"), "3 inhibitors") })
	m.Declare(motd("one"))
	harness.Says(t, m.Golem(3, applyAndReboot...).Stderr, `"backup" blocks a shutdown`)
	rebootEnds(m, "pending")
	m.Write("/usr/local/bin/systemctl", killsAt) // a real reboot would wait for the lock that delays it
	m.Sh("chmod 755 /usr/local/bin/systemctl; touch /root/refuses; mv /run/dbus/system_bus_socket /run/dbus/away")
	harness.Says(t, m.Golem(3, applyAndReboot...).Stderr, "logind does not say which")
	m.Must("systemctl", "stop", "backup")
	m.Until("the lock is gone", func() bool { return m.Run("grep", "-rq", "WHO=backup", "/run/systemd/inhibit").Code == 1 })
	harness.Says(t, m.Golem(3, applyAndReboot...).Stderr, "Operation inhibited")
	m.Must("mv", "/run/dbus/away", "/run/dbus/system_bus_socket")
	harness.Says(t, m.Golem(3, applyAndReboot...).Stderr, "Operation inhibited")
}

// bootWithSwiftShutdown boots a host that wants a reboot, and whose systemctl reboot only sends golem the signals of a shutdown.
// A real shutdown is only now and then faster than golem's exit.
func bootWithSwiftShutdown(t *testing.T) *machine.Machine {
	t.Helper()
	m := machine.Boot(t)
	m.Write("/usr/local/bin/systemctl", `#!/bin/sh
case "$*" in *' reboot') for signal in TERM HUP TERM; do kill -$signal $PPID; sleep 0.2; done; exit 0 ;; esac
exec /bin/systemctl "$@"
`)
	m.Sh("chmod 755 /usr/local/bin/systemctl; touch /run/reboot-required")
	return m
}

func TestOnFailureHearsOfAFailedJobBeforeTheReboot(t *testing.T) {
	t.Parallel()
	m := bootWithSwiftShutdown(t)
	m.Write("/etc/golem/golem.hcl", `on_failure = ["sh", "-c", "cat >>/root/heard"]`)
	m.Declare("process \"job\" {\n  command = [\"/bin/false\"]\n  schedule = \"yearly\"\n}\n")
	m.Apply()
	m.Run("systemctl", "start", "job")
	if said := m.Golem(0, applyAndReboot...).Stderr; strings.Contains(said, "on_failure") {
		t.Errorf("golem complained:\n%s", said)
	}
	if heard := m.Read("/root/heard"); strings.Count(heard, `"failed_units":["job.service"]`) != 1 {
		t.Errorf("on_failure should hear of the job once, and heard:\n%s", heard)
	}
}

func TestTheSignalsOfItsOwnRebootDoNotKillGolem(t *testing.T) {
	t.Parallel()
	m := bootWithSwiftShutdown(t)
	m.Declare(motd("one"))
	m.Golem(0, applyAndReboot...)
	harness.Says(t, rebootUnits(m), "golem-reboot-")
}

func TestARunThatFailsAfterItsRebootIsUndoneAndNotRepeated(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	version := app(m)
	m.Write("/etc/golem/golem.hcl", `on_failure = ["sh", "-c", "cat >/root/heard"]`)
	m.Declare(version("bad") + "process \"extra\" { command = [\"/bin/sleep\", \"infinity\"] }\n")
	m.Write("/run/reboot-required", "")
	harness.Says(t, m.Golem(0, applyAndReboot...).Stdout, "Rebooting: /run/reboot-required exists.")
	m.ComeBackTwice()
	last := rebootEnds(m, "rolled_back")
	harness.Says(t, strings.Join(last.Failures, "\n"), "unit:app.service: it failed")
	if len(last.Failures) != 1 || len(last.StillFailing) > 0 {
		t.Errorf("more has failed: %+v", last)
	}
	m.Holds("/etc/app.conf", "old\n")
	m.Is("app.service active", "extra.service inactive")
	harness.Says(t, m.Read("/root/heard"), "golem rolled back web@1 and rebooted once more")
	harness.Says(t, m.Golem(0, "show", "web@2").Stdout, "a check failed after the reboot unit:app.service")

	a := m.Golem(1, applyAndReboot...)
	harness.SaysAll(t, a.Stderr, "note: golem rebooted this host at ", "this same scroll was rolled back", "because a check failed after the reboot",
		"change the scroll, approve it at a terminal, or add --again")
	if a = m.Golem(1, "apply", "--auto-approve", "--confirm-within", "1h", machine.Site); strings.Contains(a.Stderr, "note:") {
		t.Errorf("the result is told twice:\n%s", a.Stderr)
	}
	m.Declare(version("good"))
	m.Apply()
	m.Golem(0, "state", "check")
}

// sickAfterABoot has a check that no boot passes.
const sickAfterABoot = triesOnce + `check "command" { run = ["test", "-e", "/run/flag"] }` + "\n"

func TestAHostIsNeverRebootedAThirdTime(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("touch /run/flag /run/reboot-required")
	m.Declare(sickAfterABoot + `file "/etc/a" { content = "1" }`)
	m.Apply()
	m.Declare(sickAfterABoot + `file "/etc/a" { content = "2" }`)
	m.Golem(0, applyAndReboot...)
	m.ComeBackTwice()
	if last := rebootEnds(m, "rolled_back"); len(last.StillFailing) != 1 {
		t.Errorf("the check does not still fail: %+v", last)
	}
	m.Holds("/etc/a", "1")
}

func TestARebootAfterARunThatChangedNothingUndoesNothing(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh("touch /run/flag /run/reboot-required")
	m.Declare(`file "/etc/a" { content = "1" }`)
	m.Apply()
	m.Declare(sickAfterABoot + `file "/etc/a" { content = "1" }`)
	if out := m.Golem(0, applyAndReboot...).Stdout; strings.Count(out, "No changes.") != 1 {
		t.Errorf("the plan is not shown once:\n%s", out)
	}
	m.ComeBack()
	harness.Says(t, rebootEnds(m, "failed").Failures[0], "scroll web: check command: ")
	harness.Says(t, m.Golem(0, "history").Stdout, "golem rolled nothing back: the run had changed nothing.")
	m.Holds("/etc/a", "1")
}

func TestTheChecksWaitForTheEndOfTheBootAndOtherRunsForThem(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Unit("slow.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'until test -e /run/go; do sleep 0.1; done'\n[Install]\nWantedBy=multi-user.target\n")
	m.Sh("systemctl enable slow.service; touch /run/reboot-required")
	m.Declare(motd("one"))
	m.Golem(0, applyAndReboot...)
	m.ComeBackStarting()
	m.Apply() // it has nothing to do
	m.Declare(motd("two"))
	harness.Says(t, m.ApplyFails(1), "the checks after the boot have not ended")
	harness.Says(t, m.Golem(1, "state", "prune", "--keep", "0s").Stderr, "may still roll back the last run")
	m.Must("touch", "/run/go")
	rebootEnds(m, "passed")
	m.Apply()
}

// killsAt puts a systemctl before the real one that kills its caller, once, if the arguments match the pattern in /root/kill-at.
const killsAt = `#!/bin/sh
if test -e /root/kill-at; then case "$*" in $(cat /root/kill-at)) rm /root/kill-at; kill -9 $PPID; exit 1 ;; esac; fi
test ! -e /root/refuses || case "$*" in *' reboot') echo 'Operation inhibited' >&2; exit 1 ;; esac
exec /bin/systemctl "$@"
`

func TestARebootThatIsKilledOrRefusedIsGoneOnWith(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	version := app(m)
	m.Write("/usr/local/bin/systemctl", killsAt)
	m.Sh("chmod 755 /usr/local/bin/systemctl; touch /run/reboot-required")
	killed := func(pattern string) {
		t.Helper()
		m.Write("/root/kill-at", pattern)
		if a := m.Run(append([]string{"golem"}, applyAndReboot...)...); m.Exists("/root/kill-at") {
			t.Fatalf("golem was not killed at %s:\n%s%s", pattern, a.Stdout, a.Stderr)
		}
	}
	m.Declare(version("good"))
	killed("* reboot")
	m.Declare(version("better"))
	m.Apply()
	rebootEnds(m, "not_checked")

	m.Declare(version("bad"))
	killed("*daemon-reload")
	m.Must("touch", "/root/refuses")
	harness.Says(t, m.Golem(3, applyAndReboot...).Stderr, "Operation inhibited")
	rebootEnds(m, "pending")
	m.Must("rm", "/root/refuses", "/run/reboot-required")
	killed("* reboot")

	// The reboot is still owed, and may still undo its run. The unit dies before the second reboot, and the power fails after it.
	m.Golem(0, applyAndReboot...)
	m.ComeBack()
	m.Write("/root/kill-at", "* reboot")
	m.ComeBack()
	if m.Exists("/root/kill-at") {
		t.Error("the unit was not killed")
	}
	m.Cut()
	m.PowerOn()
	if last := rebootEnds(m, "rolled_back"); last.Revision != 3 {
		t.Errorf("the reboot is %+v", last)
	}
	m.Holds("/etc/app.conf", "better\n")
	m.Golem(0, "state", "check")
}
