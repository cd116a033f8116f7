package defaults

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// Redis has no configuration test, and does not start with the typo.
const (
	redisDir  = "/etc/redis/conf.d/"
	redisTypo = "1,5gb"
)

// redisHost has a redis that includes the files of redisDir. Debian 11's redis knows no pattern, so there it includes those of some leaves.
func redisHost(t *testing.T, leaves ...string) *machine.Machine {
	m := serversHost(t, "redis-server")
	m.Must("mkdir", redisDir)
	if machine.Suite == "bullseye" {
		m.Sh("for leaf in " + strings.Join(leaves, " ") + "; do touch " + redisDir + "$leaf.conf; echo include " + redisDir + "$leaf.conf; done >>/etc/redis/redis.conf")
	} else {
		m.Sh("echo 'include " + redisDir + "*.conf' >>/etc/redis/redis.conf")
	}
	return m
}

func memoryLeaf(name, size string) string {
	return leaf(name, file(redisDir+name+".conf", "maxmemory "+size+"\n"))
}

func wantMemory(m *machine.Machine, megabytes int, when string) {
	m.T.Helper()
	if said := m.Run("redis-cli", "config", "get", "maxmemory"); !strings.Contains(said.Stdout, fmt.Sprint(megabytes<<20)) {
		m.T.Fatalf("%s, redis says %q%s", when, said.Stdout, said.Stderr)
	}
}

func TestAChangeIsUnprovenUntilItsTriggerHasPassed(t *testing.T) {
	t.Parallel()
	m, version := redisHost(t, "mem"), 0
	running := service("redis-server", "restart", "/etc/redis")
	declare := func(size, unit string) {
		version++
		job := fmt.Sprintf("command \"job\" {\n  run = \"touch /run/began; while test -e /run/hold; do sleep 0.1; done # %d\"\n  undo = \"true\"\n}\n", version)
		m.Declare(memoryLeaf("mem", size) + leaf("job", job) + leaf("unit", unit))
	}
	cutBy := func(sig syscall.Signal) func() {
		return func() {
			m.Sh("rm -f /run/began; touch /run/hold")
			run := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
			m.Until("the command runs", func() bool { return m.Exists("/run/began") })
			m.Signal(run, sig)
			m.Must("rm", "/run/hold")
			if err := run.Wait(); err == nil {
				t.Fatal("the run has ignored the signal")
			}
		}
	}
	target := func() {
		harness.Says(t, m.Apply("--target", "mem").Stdout, "Its trigger is pending")
		if said := m.Run("golem", "status").Stdout; !strings.Contains(said, "golem apply") || strings.Contains(said, "systemctl restart") {
			t.Errorf("status advises a restart on the unproven change:\n%s", said)
		}
	}
	andReboot := func(cut func()) func() { return func() { cut(); m.RebootDegraded() } }
	for _, c := range []struct {
		name, unit string
		cut        func()
	}{
		{"SIGTERM", running, cutBy(syscall.SIGTERM)},
		{"SIGKILL", running, cutBy(syscall.SIGKILL)},
		{"--target and a reboot", running, andReboot(target)},
		{"SIGKILL and a reboot", `service "redis-server" { restart_on = ["/etc/redis"] }` + "\n", andReboot(cutBy(syscall.SIGKILL))},
	} {
		declare("100mb", c.unit)
		m.Apply()
		declare(redisTypo, c.unit)
		c.cut()
		m.Holds(redisDir+"mem.conf", "maxmemory "+redisTypo+"\n")
		harness.Says(t, m.Plan(), "If a pending trigger fails, golem undoes the change")
		harness.SaysAll(t, m.ApplyFails(3), "rolled back  mem", "golem has undone the change of mem from revision")
		m.Holds(redisDir+"mem.conf", "maxmemory 100mb\n")
		wantMemory(m, 100, "after "+c.name)
	}
	m.Golem(0, "rollback", "--auto-approve")
	wantMemory(m, 100, "after a rollback")
}

func TestATriggerIsNotLostOnAUnitThatIsStarting(t *testing.T) {
	t.Parallel()
	m := redisHost(t, "mem")
	declare := func(size string) {
		m.Declare("policy {\n  retry { max_attempts = 1 }\n}\n" + memoryLeaf("mem", size) + leaf("unit", `service "redis-server" { restart_on = ["/etc/redis"] }`+"\n"))
	}
	const dropIn = "/etc/systemd/system/redis-server.service.d/slow.conf"
	declare("100mb")
	m.Apply()

	// Redis has read its files, and its start outlasts the wait for a stable unit.
	m.Write(dropIn, "[Service]\nExecStartPost=+/bin/sh -c 'rm /run/slow || exit 0; sleep 14'\n")
	m.Sh("systemctl daemon-reload; touch /run/slow; systemctl restart --no-block redis-server")
	m.Until("redis has read its files", func() bool { return !m.Exists("/run/slow") })
	declare("200mb")
	harness.Says(t, m.Plan(), "restart")
	m.Apply()
	wantMemory(m, 200, "after a slow start")

	// After the boot, redis is in a restart loop that hardly pauses.
	m.Write(dropIn, "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestartSec=5ms\nExecStartPre=+/bin/sleep 0.7\n")
	m.Must("systemctl", "daemon-reload")
	declare(redisTypo)
	m.Apply("--target", "mem")
	m.RebootDegraded()
	m.Until("redis is in its loop", func() bool { return m.Must("systemctl", "show", "--value", "-pNRestarts", "redis-server") != "0\n" })
	harness.Says(t, m.Plan(), "it went down in an earlier run")
	harness.Says(t, m.ApplyFails(3), "golem has undone the change of mem from revision")
	wantMemory(m, 200, "after a restart loop")
}

func TestARecoveryAfterARebootBringsTheServiceBack(t *testing.T) {
	t.Parallel()
	m := redisHost(t, "a", "b", "c")
	declare := func(first, second, third string) {
		m.Declare(memoryLeaf("a", first) + memoryLeaf("b", second) + memoryLeaf("c", third) + leaf("unit", `service "redis-server" { restart_on = ["/etc/redis"] }`+"\n"))
	}
	declare("10mb", "20mb", "30mb")
	m.Apply()
	m.Write("/etc/systemd/system/redis-server.service.d/hold.conf", "[Service]\nExecStartPre=+/bin/sh -c 'touch /run/began; while test -e /run/hold; do sleep 0.1; done'\n")
	m.Sh("systemctl daemon-reload; touch /run/hold")
	declare("11mb", redisTypo, "31mb")
	run := m.Start(append([]string{"golem"}, machine.ApplySite...)...)
	m.Until("the restart begins", func() bool { return m.Exists("/run/began") })
	m.Signal(run, syscall.SIGKILL)
	m.Must("rm", "/run/hold")
	m.RebootDegraded()

	harness.SaysAll(t, m.ApplyFails(3), "so golem undid those leaves, too", "rolled back  b")
	wantMemory(m, 31, "after the recovery and its apply")
	m.Holds(redisDir+"b.conf", "maxmemory 20mb\n")
}

func TestATypoInOneOfThirtyLeavesCostsFewRestarts(t *testing.T) {
	t.Parallel()
	const leaves, sick = 30, 7
	var names []string
	for i := range leaves {
		names = append(names, fmt.Sprintf("m%02d", i))
	}
	m, unit := redisHost(t, names...), service("redis-server", "restart", "/etc/redis")
	m.Write("/usr/local/bin/systemctl", "#!/bin/sh\ncase $* in *start\\ --\\ redis*) echo \"$*\" >>/run/starts;; esac\nexec /usr/bin/systemctl \"$@\"\n")
	m.Must("chmod", "+x", "/usr/local/bin/systemctl")
	for round, isInEachLeaf := range []bool{false, true} {
		size := func(release, i int) string { return fmt.Sprint(1000*round+100*release+i, "mb") }
		declare := func(release int) {
			text := ""
			for i := range leaves {
				setting := size(release, i)
				if i == sick && release == 2 {
					setting = redisTypo
				}
				text += leaf(fmt.Sprintf("m%02d", i), file(fmt.Sprintf("%sm%02d.conf", redisDir, i), "maxmemory "+setting+"\n"), map[bool]string{true: unit}[isInEachLeaf])
			}
			m.Declare(text + leaf("unit", unit))
		}
		declare(1)
		m.Apply()
		m.Write("/run/starts", "")
		declare(2)
		said := m.ApplyFails(3)
		if starts := strings.Count(m.Read("/run/starts"), "\n"); starts < 2 || starts > 15 {
			t.Errorf("golem has started redis %d times:\n%s", starts, said)
		}
		for i := range leaves {
			m.Holds(fmt.Sprintf("%sm%02d.conf", redisDir, i), "maxmemory "+size(map[bool]int{true: 1, false: 2}[i == sick], i)+"\n")
		}
		wantMemory(m, 1000*round+200+leaves-1, "after the search")
		t.Log(strings.Count(m.Read("/run/starts"), "\n"), "starts")
	}
}
