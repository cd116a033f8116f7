package modules

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const applyAndBackUp = "golem apply --auto-approve " + machine.Site + "; golem-restic run"

// applyServer applies the server of eight modules, and makes a backup.
func applyServer(m *machine.Machine) (scroll string) {
	scroll = addServer(m)
	m.Declare(scroll)
	m.Sh(applyAndBackUp)
	return scroll
}

// addServer returns the scroll of the server of eight modules. It creates the application, and has the host's golem add the modules.
func addServer(m *machine.Machine) (scroll string) {
	commit(m, "/srv/repo/shop", map[string]string{"index.html": "a\n", "migrate.py": "import os; open(os.environ['HOME'] + '/migrations', 'a').write('once')\n"})
	key := m.Sh("ssh-keygen -q -t ed25519 -N '' -f /root/key; cat /root/key.pub")
	scroll = serverOfEightModules(m, fmt.Sprintf("admins = { ops = [%q] }", strings.TrimSpace(key)))
	m.Sh("cd " + machine.Site + "; names=$(ls modules); rm -r modules; for name in $names; do golem add $name; done")
	return scroll
}

// traceApply returns strace's log of the programs that an apply starts, and of the files that they open.
func traceApply(m *machine.Machine) string {
	log, apply := m.T.TempDir()+"/calls", m.Command(append([]string{"golem"}, machine.ApplySite...)...)
	traced := exec.Command("strace", append([]string{"-fz", "--seccomp-bpf", "-e", "trace=execve,openat,openat2", "-o", log}, apply.Args...)...)
	traced.Env = apply.Env
	m.Check(harness.Quiet(traced))
	calls := harness.ReadPage(m.T, log)
	return calls[strings.Index(calls, `execve("/usr/local/bin/golem"`):]
}

func TestAServerWithNothingToDoStartsFewProgramsAndReadsNoCode(t *testing.T) {
	harness.NeedStrace(t)
	m := bootWhole(t)
	applyServer(m)
	wantLittleWork := func() {
		t.Helper()
		// To name edits, git must read the files that are as new as its index, or newer. A plan does not renew that index.
		m.Sh("sleep 1; git -C /srv/shop status")
		calls := traceApply(m)
		programs := regexp.MustCompile(`execve\(.*`).FindAllString(calls, -1)
		t.Logf("%d programs", len(programs))
		if len(programs) > 45 {
			t.Errorf("want at most 45 programs:\n%s", strings.Join(programs, "\n"))
		}
		if n := strings.Count(calls, `["find"`); n != 1 {
			t.Errorf("the code was listed %d times, want once", n)
		}
		if call := regexp.MustCompile(`.*(index\.html|migrate\.py).*`).FindString(calls); call != "" {
			t.Errorf("the code was read: %s", call)
		}
	}
	wantLittleWork()

	// An edit that keeps the size and the time is found. Once it is undone, the code is the old release again.
	const edit = "cd /srv/shop; touch -r index.html /root/time; echo %s >index.html; touch -r /root/time index.html"
	m.Sh(fmt.Sprintf(edit, "b"))
	harness.Says(t, m.Plan(), "switch to the release")
	m.Sh(fmt.Sprintf(edit, "a"))
	m.Settled()
	wantLittleWork()

	m.Must("rm", "/opt/app/shop/next")
	harness.Says(t, m.Apply().Stdout, "try the release")

	// A new version of a script is no new release.
	const state = "systemctl show -P InvocationID shop shop-spare; stat -c '%n %z' /opt/app/shop/releases/*/built"
	before := m.Sh(state)
	m.Sh("echo '# new' >>" + machine.Site + "/modules/app/release.sh")
	said := m.Apply().Stdout
	harness.Says(t, said, "switch to the release (only if needed)")
	harness.Hides(t, "migrate shop", said)
	harness.Says(t, m.Sh(state), before)
	m.Holds("/var/lib/shop/migrations", "once")

	// A place stays without a backup until its last file is gone, whichever file the backup's search found.
	m.Sh("mkdir /srv/notes; echo a >/srv/notes/a; golem-restic run")
	for _, name := range []string{"b", "c"} {
		harness.Says(t, m.Golem(3, "check").Stdout, "/srv/notes/")
		m.Sh("mv /srv/notes/* /srv/notes/" + name)
	}
	m.Must("rm", "/srv/notes/c")
	harness.Hides(t, "/srv/notes", m.Golem(3, "check").Stdout)
}

// BenchmarkServerOfModules runs golem 1.2.0 and today's in turn, each on its own host and with its own modules.
func BenchmarkServerOfModules(b *testing.B) {
	hosts := map[string]*machine.Machine{"released": machine.BootWhole(b), "today": machine.BootWhole(b)}
	hosts["released"].UseReleased("30cfcca3")
	scrolls := map[string]string{}
	for name, m := range hosts {
		scrolls[name] = applyServer(m)
	}
	for _, run := range []struct {
		name string
		args []string
		code int
	}{
		{"idle", machine.ApplySite, 0},
		{"change", machine.ApplySite, 0},
		{"status", []string{"status"}, 3}, // no backup covers the repository of the code
	} {
		took := map[string][]float64{}
		for i := range 15 {
			for name, m := range hosts { // in random order
				if run.name == "change" {
					m.Declare(strings.Replace(scrolls[name], `content = "a"`, fmt.Sprintf(`content = "%d"`, i), 1))
				}
				began := time.Now()
				if r := m.Run(append([]string{"golem"}, run.args...)...); r.Code != run.code {
					b.Fatalf("%s, %s: %+v", name, run.name, r)
				}
				took[name] = append(took[name], time.Since(began).Seconds()*1000)
			}
		}
		for name, all := range took {
			slices.Sort(all)
			b.ReportMetric(all[len(all)/2], name+"-ms/"+run.name)
		}
	}
}
