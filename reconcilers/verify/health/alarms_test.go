package health

import (
	"os"
	"strings"
	"testing"
)

func TestAPackagedUnitIsNotCheckedAfterItsProgramIsUninstalled(t *testing.T) {
	h := newHost(t)
	h.write("/usr/sbin/web", "")
	h.serve("web", "/usr/sbin/web")
	before := h.look(anything)
	h.remove("/usr/sbin/web")
	h.wants(before, Expected{}, "start:web.service")
	h.wants(before, Expected{Removed: []string{"web"}})
}

func TestAUnitThatIsStoppedAndDisabledMayExitWithAnError(t *testing.T) {
	h := newHost(t)
	h.serve("web", "/fake/stuck")
	before := h.look(anything)
	h.ctl("stop web.service")
	h.wants(before, Expected{}, "unit:web.service it failed")
	h.ctl("disable web.service")
	before.StartFailed(t.Context(), h.w, Expected{})
	h.wants(before, Expected{}, "web.service stopped cleanly")
}

func TestARunningUnitThatLostItsFileFailsItsCheck(t *testing.T) {
	h := newHost(t)
	h.serve("web", "/fake/run")
	before := h.look(anything)
	h.remove(unitDir + "web.service")
	h.wants(before, Expected{}, "unit:web.service it runs, but a boot would no longer start it")
}

func TestTheConfigurationOfAStoppedAndDisabledServerIsIgnored(t *testing.T) {
	h := newHost(t)
	h.write("/usr/sbin/sshd", "")
	h.serve("ssh", "/usr/sbin/sshd -D")
	h.ctl("stop ssh.service", "disable ssh.service")
	before := h.look(anything)
	h.write("/etc/ssh/fault", "bad option\n")
	h.wants(before, Expected{})
	h.ctl("enable ssh.service")
	h.wants(before, Expected{}, "config:sshd")
}

func TestAFailedCheckNeverQuotesAFileThatMayHoldSecrets(t *testing.T) {
	const file, text = "/etc/web.conf", "some words and SEKRET\n"
	for _, protect := range []func(*testHost){
		func(h *testHost) { h.must(os.Chmod(h.Root+file, 0o600)) },
		func(h *testHost) { h.w.Host.Secrets.AddText(text) },
	} {
		h := newHost(t)
		h.write("/usr/sbin/sshd", "")
		h.write(file, text)
		protect(h)
		h.serve("web", "/fake/dies", "EnvironmentFile=-"+file)
		before := h.look(anything)
		h.ctl("restart web.service")
		h.write("/etc/ssh/fault", file+": line 1: Bad configuration option: SEKRET\n")
		h.wants(before, upgrade, "config:sshd "+file+":1: error; the file may hold secrets, so see: /usr/sbin/sshd -t",
			"unit:web.service it failed (result exit-code, exit status 1); see journalctl")
	}
}

func TestAnUnknownTestInIgnoreChecksIsReported(t *testing.T) {
	said := Look(t.Context(), newHost(t).w, Scope{Ignore: []string{"config:ssh", "config:ng*", "unit:x"}}).Unseen
	if len(said) != 1 || !strings.HasPrefix(said[0], `"config:ssh" in ignore_checks matches no test; there are tests for apache, apt,`) {
		t.Errorf("golem says %q", said)
	}
}

func TestAnErrorInAPackagesDefaultConfigFailsOnlyIfTheConfigWasValidBeforeTheRun(t *testing.T) {
	h := newHost(t)
	without := h.look(anything)
	h.write("/usr/bin/fail2ban-client", "")
	passing := h.look(anything)
	h.write("/etc/fail2ban/fault", "fail2ban [1234]: ERROR   Failed during configuration: Have not found any log file for sshd jail\n")
	h.wants(without, Expected{})
	h.wants(passing, Expected{}, "config:fail2ban Failed during configuration")
}
