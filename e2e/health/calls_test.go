package health

import (
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// traceApply returns strace's log of the programs that an apply starts, and of the directories that it opens.
func traceApply(t *testing.T, m *machine.Machine) string {
	harness.NeedStrace(t)
	log, apply := t.TempDir()+"/calls", m.Command("golem", "apply", "--auto-approve", machine.Site)
	traced := exec.Command("strace", append([]string{"-f", "--seccomp-bpf", "-e", "trace=execve,openat2", "-o", log}, apply.Args...)...)
	traced.Env = apply.Env
	m.Check(harness.Quiet(traced))
	return harness.ReadPage(t, log)
}

func testCallsOfAReload(t *testing.T, m *machine.Machine) {
	declare(m, file(nginxConf, "# 1\n"), triggered("nginx", "reload", nginxConf))
	m.Apply()
	declare(m, file(nginxConf, "# 2\n"), triggered("nginx", "reload", nginxConf))
	calls := traceApply(t, m)
	for call, most := range map[string]int{
		`nginx", "-t"`:  2,
		`["systemctl"`:  7, // one of them only if a service has started in the last minutes
		`["journalctl"`: 1,
		`"etc/rc2.d"`:   4, // twice for each reading of the units' links
	} {
		if got := strings.Count(calls, call); got == 0 || got > most {
			t.Errorf("%d calls with %s, want 1 to %d", got, call, most)
		}
	}
	golem(m, 0, "destroy", machine.Site)
}

func testReloadThatWrites(t *testing.T, m *machine.Machine) {
	const dropIn = "/run/systemd/system/nginx.service.d/writes.conf"
	m.Write(dropIn, "[Service]\nExecReload=/bin/sh -c 'echo gzipp >"+nginxConf+"'\n")
	m.Must("systemctl", "daemon-reload")
	defer m.Sh("rm " + dropIn + " " + nginxConf + "; systemctl daemon-reload")
	declare(m, file("/etc/nginx/other", "x"), triggered("nginx", "reload", "/etc/nginx/other"))
	harness.Says(t, m.ApplyFails(3), "config:nginx")
}
