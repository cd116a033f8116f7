package health

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
)

// faultFiles has a file for each fake configuration test. If the file exists, the test prints it and fails.
var faultFiles = map[string]string{"/usr/sbin/sshd": "/etc/ssh/fault", "/usr/bin/fail2ban-client": "/etc/fail2ban/fault"}

// A testHost has a fake systemd, and the programs of faultFiles.
type testHost struct {
	*testing.T
	*fake.Systemd
	w      *port.World
	calls  []string
	waited time.Duration
	// afterList, if set, runs between `systemctl list-units` and the reading of its answer.
	afterList func()
}

func newHost(t *testing.T) *testHost {
	// With a boot in the future, every service has only just started, however slowly the test runs.
	h := &testHost{T: t, Systemd: &fake.Systemd{Root: t.TempDir(), BootTime: time.Now().Add(time.Hour)}}
	opened, err := host.OpenHost(h.Root)
	h.must(errors.Join(err, h.Boot()))
	var one sync.Mutex
	laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
		one.Lock()
		defer one.Unlock()
		h.calls = append(h.calls, strings.Join(c.Argv[:2], " "))
		if file := faultFiles[c.Argv[0]]; file != "" {
			fault, _ := os.ReadFile(h.Root + file)
			return fake.Answer{Err: string(fault), Code: min(len(fault), 255)}, true, nil
		}
		a, found := h.Systemd.Run(c.Argv...)
		if h.afterList != nil && slices.Contains(c.Argv, "list-units") {
			h.afterList()
		}
		return a, found, nil
	})
	opened.UID = 0
	opened.Sleep = func(_ context.Context, d time.Duration) error { h.waited += d; h.Sleep(d); return nil }
	h.w = port.NewWorld(opened, nil)
	t.Cleanup(func() { h.w.Close(); opened.Close() })
	return h
}

func (h *testHost) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *testHost) write(file, text string) {
	h.must(errors.Join(h.Write(file, text), os.Chmod(h.Root+file, 0o755)))
}

func (h *testHost) remove(file string) { h.must(os.Remove(h.Root + file)) }

func (h *testHost) ctl(lines ...string) {
	for _, line := range lines {
		h.Systemd.Run(strings.Fields("systemctl " + line)...)
	}
}

const unitDir = "/usr/lib/systemd/system/"

// serve installs, enables and restarts a service.
func (h *testHost) serve(name, program string, more ...string) {
	id := name + ".service"
	h.write(unitDir+id, "[Service]\nExecStart="+program+"\n"+strings.Join(more, "\n")+"\n[Install]\nWantedBy=multi-user.target\n")
	h.ctl("enable "+id, "restart "+id)
}

// look returns a look that has been through the journal.
func (h *testHost) look(s Scope) (stored *Health) {
	text, err := json.Marshal(Look(h.Context(), h.w, s))
	h.must(errors.Join(err, json.Unmarshal(text, &stored)))
	return stored
}

// wants compares the failures and notes with their expected beginnings.
func (h *testHost) wants(before *Health, e Expected, want ...string) {
	h.Helper()
	worse, got := before.Worse(h.Context(), h.w, e)
	for _, f := range worse {
		got = append(got, f.Check+" "+f.Cause)
	}
	isSame := len(got) == len(want)
	for i := 0; isSame && i < len(got); i++ {
		isSame = strings.HasPrefix(got[i], want[i])
	}
	if !isSame {
		h.Errorf("got %q, want %q", got, want)
	}
}

var (
	anything = Scope{All: true}
	upgrade  = Expected{CleanStopCounts: true}
	web      = []string{"web.service"}
)

func TestCheckingAHealthyHostCostsTwoCallsAndNoWaiting(t *testing.T) {
	h := newHost(t)
	for i := range 20 {
		h.serve(fmt.Sprint("web", i), "/fake/run")
	}
	h.write("/usr/sbin/sshd", "")
	before := h.look(Scope{Paths: []string{"/etc/motd"}})
	h.wants(before, Expected{})
	if len(h.calls) != 2 || h.waited != 0 || before.Services() != 20 {
		t.Errorf("calls %q, waited %s, %d services", h.calls, h.waited, before.Services())
	}
}

func TestACleanStopIsReportedAndFailsOnlyIfUnexpected(t *testing.T) {
	h := newHost(t)
	h.write("/fake/run", "")
	h.serve("web", "/fake/run")
	before, ignoring := h.look(anything), h.look(Scope{Ignore: []string{"unit:w*b"}})
	h.ctl("stop web.service")
	h.wants(before, Expected{}, "web.service stopped cleanly")
	h.wants(before, Expected{Stopped: web})
	h.wants(before, upgrade, "unit:web.service it ran before, and does not run now")
	h.wants(ignoring, upgrade)
	h.wants(before, Expected{CleanStopCounts: true, Removed: []string{"other"}}, "unit:web.service")
	h.remove(unitDir + "web.service")
	h.wants(before, upgrade, "unit:web.service it ran before, and is gone")
	h.wants(before, Expected{CleanStopCounts: true, Removed: []string{"web"}})
}

func TestAUnitStoppedByItsDependencyFailsAndIsStartedAfterARollback(t *testing.T) {
	h := newHost(t)
	h.serve("web", "/fake/run")
	h.serve("proxy", "/fake/run", "[Unit]", "Requires=web.service")
	h.serve("part", "/fake/run", "[Unit]", "PartOf=web.service")
	before, e := h.look(anything), Expected{Stopped: web}
	h.ctl("stop web.service")
	if started := before.StartFailed(t.Context(), h.w, e); started != nil {
		t.Errorf("started %q, which undoes the plan's stop", started)
	}
	h.wants(before, e, "unit:proxy.service it stopped with web.service")
	h.ctl("start web.service")
	before.StartFailed(t.Context(), h.w, e)
	h.wants(before, e)
}

func TestARestartedServiceMustStayUp(t *testing.T) {
	for restart, want := range map[string]string{"no": "it failed (result exit-code, exit status 1): fake: the program broke down", "always": "it ends again and again"} {
		h := newHost(t)
		h.serve("web", "/fake/run")
		before := h.look(anything)
		h.serve("web", "/fake/dies", "Restart="+restart)
		h.wants(before, upgrade, "unit:web.service "+want)
		h.Sleep(time.Minute)
		h.wants(h.look(anything), upgrade) // what failed before does not count
		h.ctl("reset-failed web.service")
		h.serve("web", "/fake/slow")
		h.wants(before, upgrade)
	}
}

func TestAnUnexpectedlyDisabledUnitFailsItsCheckIfItIsDownAfterAReboot(t *testing.T) {
	h := newHost(t)
	h.serve("web", "/fake/run")
	before := h.look(anything)
	h.ctl("disable web.service")
	h.wants(before, Expected{}, "A boot would no longer start web.service.")
	h.wants(before, upgrade, "unit:web.service it runs, but a boot would no longer start it")
	h.wants(before, Expected{Stopped: web})
	armed, announced := h.look(anything), h.look(anything)
	armed.Merge(before, Expected{})
	announced.Merge(before, Expected{Stopped: web})
	h.ctl("stop web.service")
	h.wants(armed, Expected{CleanStopCounts: true, Rebooted: true}, "unit:web.service it ran before, and does not run now: a boot")
	h.wants(announced, Expected{CleanStopCounts: true, Rebooted: true})
}

func TestAnEquivalentNewUnitExcusesAStoppedUnitOnlyIfThatWasRemovedOrDisabled(t *testing.T) {
	for _, c := range [][4]string{
		{"php8.2-fpm", "php8.4-fpm"},
		{"rsyslog", "syslog-ng", "[Install]\nAlias=syslog.service", "[Install]\nAlias=syslog.service"},
		{"ntp", "chrony", "", "[Unit]\nConflicts=ntp.service"},
	} {
		h, old := newHost(t), c[0]+".service"
		h.serve(c[0], "/fake/run", c[2])
		before := h.look(anything)
		h.ctl("stop "+old, "disable "+old)
		h.serve("stranger", "/fake/run")
		h.wants(before, upgrade, "unit:"+old)
		h.serve(c[1], "/fake/run", c[3])
		h.wants(before, upgrade)
		h.must(os.Symlink(unitDir+old, h.Root+"/etc/systemd/system/multi-user.target.wants/"+old))
		h.wants(before, upgrade, "unit:"+old)
	}
}

func TestAnActiveUnitThatLostItsProcessFailsItsCheck(t *testing.T) {
	h := newHost(t)
	h.serve("web", "/fake/run")
	before := h.look(anything)
	h.serve("web", "/fake/ends", "RemainAfterExit=yes")
	h.wants(before, upgrade, "unit:web.service it counts as active, but its process is gone")
}

func TestAnIdleSocketActivatedServiceIsNoFailure(t *testing.T) {
	h := newHost(t)
	h.write(unitDir+"web.socket", "[Socket]\nListenStream=80\n[Install]\nWantedBy=sockets.target\n")
	h.ctl("enable web.socket", "start web.socket")
	h.serve("web", "/fake/ends")
	before := h.look(anything)
	h.Sleep(time.Second)
	h.wants(before, upgrade)
	h.ctl("stop web.socket")
	h.wants(before, upgrade, "unit:web.service", "unit:web.socket")
}

func TestACrashLoopFromBeforeTheRunIsIgnored(t *testing.T) {
	h := newHost(t)
	h.serve("web", "/fake/dies", "Restart=always")
	h.Sleep(1500 * time.Millisecond)
	if h.Active("web.service") != "active" {
		t.Fatal("the service is not between two crashes")
	}
	before := h.look(anything)
	h.Sleep(time.Minute)
	h.wants(before, upgrade)
}

func TestAScheduledJobIsNotChecked(t *testing.T) {
	h := newHost(t)
	h.write(unitDir+"job.timer", "[Timer]\nOnCalendar=daily\n")
	h.ctl("start job.timer")
	h.serve("job", "/fake/dies")
	before := h.look(anything)
	h.Sleep(time.Minute)
	h.wants(before, upgrade)
}

func TestAFailedCheckDoesNotQuoteTheLogOfAnUndeclaredProcessUnit(t *testing.T) {
	h := newHost(t)
	h.write(systemd.Dir+"/web.service", "# Made by golem\n[Service]\nExecStart=/fake/dies\n[Install]\nWantedBy=multi-user.target\n")
	h.ctl("enable web.service", "start web.service")
	before := h.look(anything)
	h.ctl("restart web.service")
	h.wants(before, upgrade, "unit:web.service it failed (result exit-code, exit status 1); see journalctl")
}

func TestRemovingAFileOrAccountThatAServiceOrLoginNeedsFailsItsCheck(t *testing.T) {
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("0\x060\x000\x000\x00")}))
	files := map[string][2]string{
		"/opt/web":                  {"#!/opt/python\n", "start:web.service its program /opt/web does not exist"},
		"/opt/python":               {"", "start:web.service its program /opt/web needs /opt/python"},
		"/etc/web.env":              {"", "start:web.service its EnvironmentFile"},
		"/etc/passwd":               {"old:x:1:1::/:/bin/gone\nweb:x:2:2::/:/bin/zsh\n", "start:web.service its user web"},
		"/etc/group":                {"certs:x:3:\n", "start:web.service its group certs"},
		"/bin/zsh":                  {"", "logins web's shell /bin/zsh does not exist"},
		"/etc/pam.d/common":         {"auth optional pam_gone.so\n-auth required pam_gone.so\nauth [success=1 default=ignore] pam_unix.so\n", "logins /etc/pam.d/sshd includes common"},
		"/lib/security/pam_unix.so": {"", "logins /etc/pam.d/common needs the module pam_unix.so"},
		caBundle:                    {certificate, "ca-bundle " + caBundle + " has no certificate"},
	}
	h := newHost(t)
	h.write("/etc/pam.d/sshd", "@include common\n")
	h.write("/usr/sbin/update-ca-certificates", "")
	h.serve("web", "/opt/web", "ExecStartPre=-/opt/gone", "User=web", "SupplementaryGroups=certs 7", "EnvironmentFile=/etc/web.env")
	for file, c := range files {
		h.write(file, c[0])
	}
	for file, c := range files {
		before := h.look(Scope{Paths: []string{file}})
		h.remove(file)
		h.wants(before, Expected{}, c[1])
		h.write(file, c[0])
	}
	before := h.look(anything)
	h.write(caBundle, certificate+strings.TrimPrefix(certificate, "-----BEGIN CERTIFICATE-----\n"))
	h.wants(before, Expected{}, "ca-bundle only 1 of the 2")
}

func TestABrokenConfigIsReportedIfItWasValidBeforeTheRunOrItsProgramIsNew(t *testing.T) {
	h := newHost(t)
	h.w.Host.Secrets.AddText("correct-horse-battery")
	h.write("/etc/ssh/sshd_config", "Include /srv/ssh/*.conf\n")
	h.write("/srv/ssh/key.conf", "HostKey /srv/keys/host\n")
	without := h.look(anything)
	h.write("/usr/sbin/sshd", "")
	named, unaffected := h.look(Scope{Paths: []string{"/srv/keys/host"}}), h.look(Scope{Paths: []string{"/srv/keys/other"}})
	h.write("/etc/ssh/fault", "line 1: Bad configuration option: correct-horse-battery\nterminating\n")
	const want = "config:sshd line 1: Bad configuration option: (sensitive"
	h.wants(without, Expected{}, want)
	h.wants(named, Expected{}, want)
	h.wants(unaffected, Expected{})
	h.wants(h.look(anything), Expected{})
	h.w.Host.Sleep = func(context.Context, time.Duration) error { h.remove("/etc/ssh/fault"); return nil }
	h.wants(named, Expected{}) // it passes on the second look
}

func TestABrokenConfigBlocksARestartOnlyIfTheServerIsRunning(t *testing.T) {
	h := newHost(t)
	h.write("/usr/sbin/sshd", "")
	h.serve("ssh", "/usr/sbin/sshd -D")
	h.write("/etc/ssh/fault", "bad option\n")
	err := systemd.Restart(t.Context(), h.w, "ssh.service")
	if !errors.As(err, new(*systemd.RefusedError)) || host.Retryable(err) || h.Called("restart", "ssh.service") != 1 {
		t.Errorf("the restart was not refused for good: %v", err)
	}
	h.ctl("stop ssh.service")
	h.must(systemd.Restart(t.Context(), h.w, "ssh.service"))
	h.look(Scope{Ignore: []string{"config:*"}})
	h.must(systemd.Restart(t.Context(), h.w, "ssh.service"))
}

func TestACheckThatCannotRunIsReportedOnce(t *testing.T) {
	h := newHost(t)
	h.write("/usr/sbin/sshd", "")
	h.write("/usr/sbin/visudo", "")
	h.remove("/run/systemd/system")
	h.w.Host.UID = 1000
	before := h.look(anything)
	const want = "golem could not check units: systemd does not run this host. golem could not check config:sudo and config:sshd: that takes root."
	if got := strings.Join(before.Unseen, " "); got != want || h.calls != nil {
		t.Errorf("it says %q, and ran %q", got, h.calls)
	}
	h.wants(before, Expected{})
}
