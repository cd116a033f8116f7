package defaults

import (
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// beforeProofs is the last release that asked a check at once, and that remembered no break.
const beforeProofs = "0f131158"

func checkedSite(root string) string { return site(root) + checkPort(8080) }

// hostWithTwoGolems serves a checked site, and has the release beforeProofs as /root/released.
func hostWithTwoGolems(t testing.TB) *machine.Machine {
	machine.NeedCommit(t, beforeProofs)
	m := serversHost(t, "nginx")
	m.Write("/srv/www/index.html", "hello\n")
	m.CopyIn(machine.ReleasedGolem(t, beforeProofs), "/root/released")
	m.Sh("chmod +x /root/released; ln -s www /srv/same")
	m.Declare(checkedSite("/srv/www"))
	m.Must("/root/released", "apply", "--auto-approve", machine.Site)
	return m
}

func TestAnIdleRunStartsNoMoreProgramsThanBefore(t *testing.T) {
	t.Parallel()
	m := hostWithTwoGolems(t)
	m.Sh(`for name in systemctl journalctl nginx sshd dpkg dpkg-query apt-get ss; do real=$(command -v $name) || continue
printf '#!/bin/sh\necho %s "$*" >>/run/calls\nexec %s "$@"\n' $name $real >/usr/local/sbin/$name; chmod +x /usr/local/sbin/$name; done`)
	calls := func(golem string) string {
		m.Write("/run/calls", "")
		for range 3 { // the later runs may use a cached plan
			m.Must(golem, "apply", "--auto-approve", machine.Site)
		}
		return m.Read("/run/calls")
	}
	before, now := calls("/root/released"), calls("golem")
	if before == "" || strings.Count(now, "\n") > strings.Count(before, "\n") {
		t.Errorf("golem starts\n%s\nand %s started\n%s", now, beforeProofs, before)
	}
}

// BenchmarkCheckedReload makes a good change of a site that has a reload and a check.
func BenchmarkCheckedReload(b *testing.B) {
	m, took := hostWithTwoGolems(b), machine.Timings{}
	for b.Loop() {
		for _, run := range [][3]string{{"golem", "golem", "/srv/same"}, {"released", "/root/released", "/srv/www"}} {
			m.Declare(checkedSite(run[2]))
			took.Add(run[0]+"-ms", m.Milliseconds(run[1]+" apply --auto-approve "+machine.Site))
			wantAnswer(m, 8080, "after the change")
		}
	}
	took.Report(b)
}
