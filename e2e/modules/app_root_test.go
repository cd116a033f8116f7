package modules

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	// canaryEnv makes each program that gets it run the application's code. glibc's libpcprofile.so creates PCPROFILE_OUTPUT when it
	// is loaded, and only root can create a file in that directory.
	canaryEnv = `{
PATH = "/var/lib/shop/bin:/usr/bin:/bin"
BASH_ENV = "/var/lib/shop/bashrc"
LD_PRELOAD = "/var/lib/shop/canary.so"
PCPROFILE_OUTPUT = "/run/as-root/preload"
}`

	// plantCanaries runs as the application's user. Each canary notes its name in a file named after the user who runs it.
	plantCanaries = `cd /var/lib/shop; mkdir bin; cp /usr/lib/*/libpcprofile.so canary.so
echo 'echo bashrc >>/var/tmp/canary-$EUID' >bashrc
for name in bash cat cksum env find grep mv readlink rm sha256sum sleep sort stat systemctl; do
	printf '#!/bin/sh\necho %s >>/var/tmp/canary-$(/usr/bin/id -u)\nexec /usr/bin/%s "$@"\n' $name $name >bin/$name
done; chmod +x bin/*`

	// canaryModule is a Python module that shadows one of the standard library.
	canaryModule = "import os\nopen(f'/var/tmp/canary-{os.getuid()}', 'a').write('venv.py')\n"
)

func TestRootRunsNothingOfAnApplicationAndItsUnitsAreConfined(t *testing.T) {
	t.Parallel()
	for module, own := range map[string]string{
		"app":        "spare_port = 3001\npackages = [\"python3\"]",
		"python-app": "requirements = null",
	} {
		t.Run(module, func(t *testing.T) {
			h := &appHost{Machine: bootWithStore(t, t.TempDir())}
			h.Sh("useradd --system shop; install -d -m 750 -o shop /var/lib/shop; mkdir /run/as-root")
			h.Must("runuser", "-u", "shop", "--", "sh", "-ec", plantCanaries)
			h.Write(shopRepository+"/venv.py", canaryModule)
			declare := func(inputs ...string) {
				declareWithBackup(h.Machine, use(h.Machine, "app", module, append(inputs, own, `name = "shop"`, fromGit, "port = 3000",
					`health = "/public/release"`, `command = ["sh", "-c", "exec python3 -m http.server --bind 127.0.0.1 $PORT"]`,
					`workers = { mail = ["bash", "-c", "sleep 1d"] }`, `jobs = { tidy = { schedule = "2099-01-01", command = ["find", "fault"] } }`,
					"env = "+canaryEnv, "build_env = "+canaryEnv)...))
			}
			h.commit("")
			declare()
			h.testCanaries()
			h.testConfinement(declare)
		})
	}
}

func (h *appHost) testCanaries() {
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"the first release", func() { h.Apply() }},
		{"a release", func() { h.commit(""); h.Apply() }},
		{"a restart", func() { h.Must("systemctl", "restart", "shop", "shop-mail", "shop-tidy") }},
		{"a rollback", func() { h.Golem(0, "rollback", "--auto-approve", "--name", "web") }},
		{"a backup", func() { h.Must("golem-restic", "run") }},
	} {
		h.rule(step.name+" runs no canary as root", func(t *testing.T) {
			step.run()
			if ran := h.Sh("ls /run/as-root; test ! -e /var/tmp/canary-0 || sort -u /var/tmp/canary-0; rm -f /run/as-root/* /var/tmp/canary-0"); ran != "" {
				t.Errorf("root ran:\n%s", ran)
			}
		})
	}
	h.rule("the application runs the canaries, and root would", func(t *testing.T) {
		harness.SaysAll(t, h.Sh("cat /var/tmp/canary-$(id -u shop)"), "bashrc", "sleep", "find")
		harness.Says(t, h.Sh("cat /proc/$(systemctl show -P MainPID shop)/maps"), "/var/lib/shop/canary.so")
		h.Sh("LD_PRELOAD=/var/lib/shop/canary.so PCPROFILE_OUTPUT=/run/as-root/preload /bin/true; rm /run/as-root/preload")
	})
}

var exposureLevel = regexp.MustCompile(`Overall exposure level for \S+: ([0-9.]+)`)

func (h *appHost) testConfinement(declare func(inputs ...string)) {
	ofWorker := func(file string) string { return h.Sh("cat /proc/$(systemctl show -P MainPID shop-mail)/" + file) }
	const readOnlyEtc = " /etc ro,"
	h.rule("systemd rates each unit's exposure at 6.0 or less", func(t *testing.T) {
		for _, unit := range []string{"shop", "shop-mail", "shop-tidy"} {
			level, err := strconv.ParseFloat(exposureLevel.FindStringSubmatch(h.Must("systemd-analyze", "security", "--no-pager", unit))[1], 64)
			if t.Log(unit, level); err != nil || level > 6.0 {
				t.Errorf("%s has the level %.1f: %v", unit, level, err)
			}
		}
		harness.Says(t, ofWorker("mountinfo"), readOnlyEtc)
		harness.Says(t, ofWorker("status"), fmt.Sprintf("CapBnd:\t%016x", 0))
	})
	h.rule("settings override the module's, and add to its commands", func(t *testing.T) {
		declare(`settings = { ProtectSystem = false, ProtectKernelLogs = null, LimitNOFILE = 777, MemoryMax = "1G",
AmbientCapabilities = "CAP_NET_BIND_SERVICE", ExecStartPre = "/bin/touch /var/lib/shop/%N" }`)
		h.Apply()
		h.Settled()
		if strings.Contains(ofWorker("mountinfo"), readOnlyEtc) {
			t.Error("/etc is still read-only")
		}
		harness.Says(t, ofWorker("limits"), "777")
		harness.Says(t, ofWorker("status"), fmt.Sprintf("CapEff:\t%016x", 1<<10))
		harness.SaysAll(t, h.Must("systemctl", "show", "shop"), "ProtectKernelLogs=no", "MemoryMax=1073741824", "/release link")
		h.Must("test", "-e", "/var/lib/shop/shop", "-a", "-e", "/var/lib/shop/shop-mail")
		harness.Says(t, ofWorker("status"), "NoNewPrivs:\t1")
	})
	h.rule("NoNewPrivileges = false lets setuid programs work", func(t *testing.T) {
		declare(`settings = { NoNewPrivileges = false }`)
		h.Apply()
		harness.SaysAll(t, ofWorker("status"), "NoNewPrivs:\t0", strings.TrimSpace(h.Sh("grep CapBnd /proc/1/status")))
		harness.Says(t, ofWorker("mountinfo"), readOnlyEtc)
	})
}

func TestAnEnvThatComesBackRestartsAPythonApplicationAndAnUntestedOneReachesNoUnit(t *testing.T) {
	t.Parallel()
	h := &appHost{Machine: machine.ServerHost(t)}
	h.commit("")
	declare := func(word string) {
		h.Declare(noWaits + use(h.Machine, "app", "python-app", `name = "shop"`, fromGit, "requirements = null",
			`command = ["sh", "-c", "echo $WORD >>~/starts; exec sleep 1d"]`, `env = { WORD = "`+word+`" }`, "policy { stays_up = \"1s\" }"))
	}
	for _, word := range []string{"first", "second", "first"} {
		declare(word)
		h.Apply()
	}
	h.Sh("sed -i s/first/untested/ " + shopDir + "/env; systemctl restart shop")
	h.Until("the application has started again", func() bool { return len(strings.Fields(h.Read("/var/lib/shop/starts"))) == 4 })
	h.Holds("/var/lib/shop/starts", "first\nsecond\nfirst\nfirst\n")
}
