package host

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// inNamespace runs a command as root of a user namespace. Its first argument is the line for uid_map and gid_map.
const inNamespace = `#!/bin/bash
map=$1; shift
unshare --user --keep-caps bash -c 'until grep -q . /proc/self/gid_map; do sleep 0.05; done; exec setpriv --reuid=0 --regid=0 --keep-groups "$@"' bash "$@" &
while [ "$(readlink /proc/$!/ns/user)" = "$(readlink /proc/self/ns/user)" ]; do sleep 0.05; done
echo "$map" >/proc/$!/uid_map; echo "$map" >/proc/$!/gid_map
wait $!
`

func TestGolemOutsideAServersRootShell(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AUserWithAJournalIsToldOfRoots", Test: testAUserWithAJournalIsToldOfRoots},
		machine.Rule{Name: "APlanFileBelongsToSudosCaller", Test: testAPlanFileBelongsToSudosCaller},
		machine.Rule{Name: "AnUnprivilegedContainerLosesAUser", Test: testAnUnprivilegedContainerLosesAUser},
		machine.Rule{Name: "AContainerGetsAdviceThatWorks", Test: testAContainerGetsAdviceThatWorks},
		machine.Rule{Name: "AHostWithoutAptIsToldSo", Test: testAHostWithoutAptIsToldSo},
	)
}

// saidBy returns the output of a script that may fail, in one line.
func saidBy(m *machine.Machine, script string) string {
	a := m.Run("sh", "-c", script)
	m.T.Log(a.Stdout + a.Stderr)
	return strings.Join(strings.Fields(a.Stdout+a.Stderr), " ")
}

const asRunner = "setpriv --reuid=4321 --regid=4322 --clear-groups env HOME=/tmp/runner "

func testAUserWithAJournalIsToldOfRoots(t *testing.T, m *machine.Machine) {
	m.Declare(`file "/tmp/of-root" { content = "a" }`)
	m.Apply()
	m.Write("/tmp/runner/own/main.hcl", `file "/tmp/runner/file" { content = "a" }`)
	m.Sh("chown -R 4321 /tmp/runner; cd /tmp; " + asRunner + "golem apply --auto-approve runner/own")
	for _, command := range []string{"pause incident", "status", "resume"} {
		harness.Says(t, m.Sh("cd /tmp; "+asRunner+"golem "+command+" 2>&1"), "does not cover root's journal")
	}
	harness.Hides(t, "root's", m.Sh("cd /tmp; "+asRunner+"golem history 2>&1"))
	m.Destroy()
	m.Sh("rm -r /tmp/runner")
}

func testAPlanFileBelongsToSudosCaller(t *testing.T, m *machine.Machine) {
	m.Declare(`file "/tmp/planned" { content = "a" }`)
	const underSudo = "SUDO_UID=4321 SUDO_GID=4322 golem plan " + machine.Site + " --out "
	m.Sh("cd /tmp; golem plan --out roots.plan " + machine.Site + "; ln roots.plan own.plan; ln -s roots.plan link.plan; " + underSudo + "own.plan")
	harness.Says(t, saidBy(m, underSudo+"/tmp/link.plan"), "something else is there")
	harness.Says(t, saidBy(m, "stat -c %u:%g:%a /tmp/own.plan /tmp/roots.plan"), "4321:4322:600 0:0:600")
	for _, file := range []string{"roots.plan", "/root/hidden.plan"} {
		harness.Says(t, saidBy(m, "cd /tmp; "+asRunner+"golem show "+file), file+": permission denied")
	}
	m.Golem(0, "apply", "/tmp/own.plan")
	m.Destroy()
	m.Sh("rm /tmp/*.plan")
}

func testAnUnprivilegedContainerLosesAUser(t *testing.T, m *machine.Machine) {
	m.Write("/tmp/in-namespace", inNamespace)
	m.Sh("install -d -m 700 -o 70000 -g 70000 /srv/lost+found")
	m.Declare(`user "ada" {}`)
	m.Apply()
	saidBy(m, "bash /tmp/in-namespace '0 0 65536' golem destroy --auto-approve "+machine.Site)
	if m.Run("id", "ada").Code == 0 {
		t.Error("the account is still there")
	}
	m.Sh("rm -r /srv/lost+found /tmp/in-namespace")
}

func testAContainerGetsAdviceThatWorks(t *testing.T, m *machine.Machine) {
	m.Write("/tmp/in-namespace", inNamespace)
	const unprivileged = "cd /tmp; bash in-namespace '0 100000 65536' golem --state /tmp/inner/planroom.db "
	for scroll, want := range map[string]string{
		`sysctl "vm.swappiness" { value = 7 }`:  "a container has the parameters of the machine that it runs on",
		`swap "/tmp/swapfile" { size = "64M" }`: "unprivileged container has the swap space of the machine",
	} {
		m.Write("/tmp/scroll/main.hcl", scroll)
		harness.Says(t, saidBy(m, unprivileged+"plan scroll"), want)
	}
	harness.Says(t, saidBy(m, "bash /tmp/in-namespace '0 0 65536' golem try --auto-approve -- touch /tmp/tried"), "golem try --live")
	harness.Says(t, saidBy(m, "setpriv --bounding-set=-sys_admin,-sys_ptrace golem try --auto-approve --live -- touch /tmp/tried"), "needs CAP_SYS_ADMIN, also without --live")
	m.Sh("rm -rf /tmp/in-namespace /tmp/scroll /tmp/inner")
}

func testAHostWithoutAptIsToldSo(t *testing.T, m *machine.Machine) {
	m.Sh("mkdir /tmp/hidden; mv /usr/bin/apt-get /usr/bin/dpkg-query /tmp/hidden")
	defer m.Sh("mv /tmp/hidden/* /usr/bin; rmdir /tmp/hidden")
	harness.Says(t, saidBy(m, "golem upgrade --auto-approve"), "golem upgrade needs apt")
	m.AddModules("site")
	m.Declare("scroll \"site\" {\nsource = \"./modules/site\"\ndomains = [\"a.test\"]\nroot = \"/srv\"\n}\n")
	harness.SaysAll(t, saidBy(m, "golem plan "+machine.Site), `apt "nginx"`, "There is no dpkg here")
}
