package containers

import (
	"fmt"
	"slices"
	"strings"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// containersSurviveEveryKill kills golem and podman, in a soak, in every way at every call of an apply, of a change that makes a
// new container and a new network, and of a destroy. Recovery leaves the host as it was or as it is to be, and the next run
// settles. Other runs try one kill in each of the three.
func containersSurviveEveryKill(m *machine.Machine) {
	m.T.Helper()
	scroll := func(network, subnet, word string) string {
		return fmt.Sprintf("network %q {\n  subnet = %q\n}\ncontainer \"web\" {\n  image    = %q\n  networks = [%q]\n  env      = { WORD = %q }\n}\n", network, subnet, machine.PodImage, network, word)
	}
	hosts := map[string][]string{} // as each scroll leaves it
	settle := func(when, scroll string) {
		m.Declare(scroll)
		m.Apply()
		now := machine.WithoutTimes(m.Print())
		if was := hosts[scroll]; was != nil && !slices.Equal(was, now) {
			m.T.Fatalf("%s, and after the next apply:\n%s", when, harness.Difference(was, now))
		}
		hosts[scroll] = now
	}
	newNetwork := "lan"
	if machine.Suite == "bullseye" { // with podman 3, golem replaces a network in use only under another name
		newNetwork = "new-lan"
	}
	one, two := scroll("lan", "10.77.0.0/24", "one"), scroll(newNetwork, "10.78.0.0/24", "two")
	for _, scroll := range []string{one, two, ""} {
		settle("at first", scroll)
	}
	for _, act := range []struct{ from, to string }{{"", one}, {one, two}, {two, ""}} {
		for n, how := range machine.KillsOfShard(m.T) {
			settle("before a kill", act.from)
			m.Declare(act.to)
			struck := machine.Saboteur{M: m}.At(n, how, func() { m.Run("golem", "apply", "--auto-approve", machine.Site) })
			if struck == "" {
				break
			}
			at := fmt.Sprintf("%s at call %d (%s)", how, n, struck)
			m.T.Log(at)
			if how == machine.KilledMidway { // podman may have died between creating a temporary file and deleting it
				m.Sh("find /var/tmp -maxdepth 1 -type f -empty -regex '.*/[0-9]+' -delete")
			}
			m.Golem(0, "recover")
			// One that takes all away may have settled its leaf and died in the last wave: then it is between.
			if now := machine.WithoutTimes(m.Print()); act.to != "" && !slices.Equal(now, hosts[act.from]) && !slices.Equal(now, hosts[act.to]) {
				m.T.Fatalf("%s: neither as before nor as after. To before:\n%sTo after:\n%s", at, harness.Difference(hosts[act.from], now), harness.Difference(hosts[act.to], now))
			}
			settle(at, act.to)
		}
	}
}

// cutStopIsFinished kills podman while it waits for a container to end, which leaves the container "stopping". The run
// that this fails gives a running container back, and a later one leaves no process of it behind.
func cutStopIsFinished(m *machine.Machine) {
	t := m.T
	const standIn = "/usr/local/sbin/podman"
	m.Write(standIn, `#!/bin/sh
[ "$1" = stop ] && rm /dev/shm/cut-stop 2>/dev/null || exec /usr/bin/podman "$@"
said=$(/usr/bin/podman logs "$2")
/usr/bin/podman "$@" &
while kill -0 $! && [ "$(/usr/bin/podman logs "$2")" = "$said" ]; do sleep 0.1; done
kill -9 $!
wait $!
`)
	m.Must("chmod", "755", standIn)
	defer m.Must("rm", standIn)
	scroll := machine.OneAttempt + fmt.Sprintf(`container "slow" {
  image   = %q
  command = ["linger", "80", "here"]
  ports   = ["127.0.0.1:8080:80"]
}
`, machine.PodImage)
	m.Declare(scroll)
	m.Apply()
	id := m.Must("podman", "inspect", "--format", "{{.ID}}", "slow")

	m.Sh("touch /dev/shm/cut-stop")
	m.Declare(machine.OneAttempt)
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	m.Declare(scroll)
	m.Settled()
	anew := id != m.Must("podman", "inspect", "--format", "{{.ID}}", "slow")
	if said := answers(m, 8080); said != "here" || anew != (machine.Suite == "bullseye") {
		t.Errorf("it says %q, and was made anew: %v", said, anew)
	}

	cutByHand := func() {
		m.Sh("touch /dev/shm/cut-stop; podman stop slow || true")
		harness.Says(t, m.Must("podman", "inspect", "--format", "{{.State.Status}}", "slow"), "stopping")
	}
	cutByHand()
	if anew { // nobody has agreed to lose its writable layer now
		harness.Says(t, m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout, "podman rm --force slow")
	} else {
		harness.Says(t, m.Apply().Stdout, "it is not running; golem starts it")
		cutByHand()
	}
	m.Destroy()
	if left := m.Sh("grep -las 'l[i]nger' /proc/[0-9]*/cmdline || true"); left != "" {
		t.Errorf("its process is still there: %s", left)
	}
}

// halfMadeContainerGoes has podman die between making a container's storage and noting the container in its database.
func halfMadeContainerGoes(m *machine.Machine) {
	const standIn = "/usr/local/sbin/podman"
	m.Write(standIn, `#!/bin/sh
[ "$1" = create ] && rm /dev/shm/cut-create 2>/dev/null || exec /usr/bin/podman "$@"
db=$(ls /var/lib/containers/storage/libpod/bolt_state.db /var/lib/containers/storage/db.sql 2>/dev/null)
cp "$db" /dev/shm/db && /usr/bin/podman "$@" && cp /dev/shm/db "$db"
kill -9 $$
`)
	m.Must("chmod", "755", standIn)
	defer m.Must("rm", standIn)
	hasStorage := func() bool {
		return strings.Contains(m.Must("podman", "ps", "--all", "--external", "--format", "{{.Names}}"), "half")
	}
	m.Declare(machine.OneAttempt + fmt.Sprintf("container \"half\" {\n  image = %q\n}\n", machine.PodImage))
	m.Sh("touch /dev/shm/cut-create")
	m.Golem(3, "apply", "--auto-approve", machine.Site)
	if hasStorage() {
		m.T.Error("its storage is still there")
	}

	m.Sh("touch /dev/shm/cut-create; podman create --name half " + machine.PodImage + " || sleep 1")
	harness.Says(m.T, m.Golem(3, "apply", "--auto-approve", machine.Site).Stdout, "already in use")
	if !hasStorage() {
		m.T.Fatal("somebody's storage is gone")
	}
	m.Must("podman", "rm", "--force", "half")
}

// halfRemovedContainerIsMadeAnew has podman die between removing a container's storage and taking the container out of its
// database and its locks, in a change and in a destroy. The undo gives a running container of the old version back.
func halfRemovedContainerIsMadeAnew(m *machine.Machine) {
	const standIn = "/usr/local/sbin/podman"
	m.Write(standIn, `#!/bin/sh
[ "$1" = rm ] && rm /dev/shm/cut-rm 2>/dev/null || exec /usr/bin/podman "$@"
noted=$(ls /var/lib/containers/storage/libpod/bolt_state.db /var/lib/containers/storage/db.sql /dev/shm/libpod_lock 2>/dev/null)
tar -cPf /dev/shm/noted $noted && /usr/bin/podman "$@" && tar --overwrite -xPf /dev/shm/noted
kill -9 $$
`)
	m.Must("chmod", "755", standIn)
	defer m.Must("rm", standIn)
	scroll := func(word string) string {
		return machine.OneAttempt + fmt.Sprintf("container \"half\" {\n  image = %q\n  env   = { WORD = %q }\n}\n", machine.PodImage, word)
	}
	m.Declare(scroll("one"))
	m.Apply()
	for _, next := range []string{scroll("two"), machine.OneAttempt} {
		m.Declare(next)
		m.Sh("touch /dev/shm/cut-rm")
		m.Golem(3, "apply", "--auto-approve", machine.Site)
		now := m.Must("podman", "inspect", "--type", "container", "--format", "{{.State.Status}} {{.Config.Env}}", "half")
		harness.Says(m.T, now, "running")
		harness.Says(m.T, now, "WORD=one")
	}
	m.Destroy()
}
