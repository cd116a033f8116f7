package sandbox

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// listHome lists the user's files, except for podman's and golem's own directories.
const listHome = `find /home/dev /tmp /var/tmp \( -name containers -o -name golem -o -name cni \) -prune -o -type f -printf '%p %s %T@\n' | sort`

func TestAnOrdinaryUserTestsAScroll(t *testing.T) {
	w := boot(t)
	w.rule(t, "TheReadmesScrollPassesAndTheCallerIsUnchanged", func(t *testing.T) {
		w.declare(harness.Snippet(t, harness.ReadPage(t, "../../README.md"), "scroll"))
		packages, files := w.Packages(), w.Sh(listHome+"; find /etc /usr /srv -type f -newer "+machine.ImageFile)
		w.testJSON(0, "apply plan restart check plan destroy")
		now := w.Sh(listHome + "; find /etc /usr /srv -type f -newer " + machine.ImageFile)
		if diff := harness.Difference(packages, w.Packages()); diff != "" || now != files || w.Exists("/var/lib/golem") {
			t.Errorf("the caller has changed: %s\nbefore:\n%safter:\n%s", diff, files, now)
		}
	})
	w.rule(t, "WithNothingSetAnUpdateToAWrongRootFails", func(t *testing.T) {
		scroll := harness.Snippet(t, harness.ReadPage(t, "../../README.md"), "scroll")
		w.declare(scroll)
		w.MustAsDev("git init -q -b main .; git add -A; git commit -qm one")
		w.declare(strings.Replace(scroll, "root /srv/www;", "root /srv/ww;", 1))
		harness.SaysAll(t, w.test(3, "--from main"), "passed  from", "404", "at the step apply")
	})
	w.rule(t, "AChangeThatIsNotInEffectFailsAndPackagesAreKept", func(t *testing.T) {
		downloads := w.Downloads.Load()
		w.declare(hurried + `apt "nginx-light" {}
file "/etc/nginx/conf.d/site.conf" { content = "server { listen 8080; }\n" }
command "loads nothing" {
  run          = ["true"]
  triggered_by = ["/etc/nginx"]
}`)
		harness.SaysAll(t, w.test(3), "from the cache", "a change is not in effect", "reload_on", "at the step apply")
		if downloads == 0 || w.Downloads.Load() != downloads {
			t.Errorf("the first test downloaded %d packages, and both %d", downloads, w.Downloads.Load())
		}
	})
	w.rule(t, "BadInputGetsOneMessageWithTheNextStep", func(t *testing.T) {
		w.declare(hurried + `file "/etc/motd" { content = "" }`)
		harness.SaysAll(t, w.exits(1, "golem test --image localhost/none"), "find the image localhost/none", "hint: check the name")
		harness.SaysAll(t, w.test(1, "--from main"), `find the commit "main"`, "must be in a git clone")
		w.MustAsDev("git init -q .; git add -A; git commit -qm one")
		harness.SaysAll(t, w.test(1, "--from 0123abcd"), "has no such commit", "hint: git log")
		harness.SaysAll(t, w.test(1, "--host web1"), "there is no inventory")
		harness.SaysAll(t, w.test(1, "--on web1"), "--host NAME")
		harness.SaysAll(t, w.Sh("useradd --system --create-home guest; cd /home/guest; cp "+machine.WorkDir+"/main.hcl .; ! runuser -u guest golem test 2>&1"),
			"guest has no range", "usermod --add-subuids")
		harness.SaysAll(t, w.Sh("mv /usr/bin/podman /root; golem test "+machine.WorkDir+" 2>&1 || echo exit $?; mv /root/podman /usr/bin"),
			"find podman: it is not installed", "apt-get install podman", "exit 1")
	})
}

func TestAnOldPodmanIsRefusedBeforeAnyContainerExists(t *testing.T) {
	if !hasOldPodman() {
		t.Skip("only Debian 11 has podman 3; GOLEM_SUITE=bullseye runs this")
	}
	w := workstation{machine.BootWorkstation(t)}
	w.ImportBaseTree()
	w.declare(hurried + `file "/etc/motd" { content = "" }`)
	harness.SaysAll(t, w.test(1), "its version is 3.0.1, and golem test needs 4 or later", "hint: run the test on")
	w.hasContainers(0)
}

// signalDuringApply starts a test whose apply never ends, and signals golem twice while that apply runs.
func (w workstation) signalDuringApply(signal string, code int, meanwhile string) {
	w.T.Helper()
	w.write("endless.hcl", hurried+`command "wait" { run = ["sleep", "4711"] }`)
	w.exits(code, `env --default-signal `+golemTest+` endless.hcl &
until pgrep -f '^[a-z/]*sleep 4711'; do kill -0 $!; sleep .2; done
`+meanwhile+`
kill -`+signal+` $!; sleep .05; kill -`+signal+` $! || true; wait $!`)
}

func TestTheStepsOfATest(t *testing.T) {
	w := boot(t)
	w.rule(t, "CtrlCLeavesNoContainerAndAnotherTestRemovesNoLiveOne", func(*testing.T) {
		w.write("empty.hcl", hurried)
		w.signalDuringApply("INT", 130, golemTest+" empty.hcl; pgrep -f '^[a-z/]*sleep 4711'")
	})
	w.rule(t, "TheNextTestRemovesTheContainerOfAKilledOne", func(t *testing.T) {
		w.signalDuringApply("KILL", 137, "")
		w.hasContainers(1)
		w.declare(hurried + `directory "/run/shop" {}`)
		harness.SaysAll(t, w.test(3, "main.hcl"), "the restart has undone", "! directory:/run/shop")
	})
	w.rule(t, "AKeptContainerIsUnprivilegedAndOutlivesLaterTests", func(t *testing.T) {
		w.declare(hurried + `file "/etc/motd" { content = "test: ${host.test}, at ${host.address}" }`)
		_, enter, _ := strings.Cut(w.test(0, "--keep"), "podman exec -it ")
		name := strings.Fields(enter)[0]
		w.test(0)
		harness.SaysAll(t, w.exits(0, `podman inspect --format 'privileged={{.HostConfig.Privileged}} mounts={{range .Mounts}}{{.Type}},{{.RW}}{{end}}.' `+name+`
podman exec `+name+` sh -ec 'xargs </proc/1/uid_map; golem rollback --auto-approve; cat /etc/motd'; podman rm -f `+name),
			"privileged=false mounts=volume,false.", "0 1000 1", "test: true, at 192.0.2.10")
	})
	w.rule(t, "AStepThatLacksTheNetworkSaysSo", func(t *testing.T) {
		w.declare(hurried + `apt "git" {}
git "/srv/app" { source = "https://git.example.invalid/app.git" }`)
		harness.Says(t, w.test(3), "This step needs a network")
		w.declare(hurried + `command "install" { run = ["apt-get", "install", "--yes", "sl"] }`)
		harness.Says(t, w.test(3), "This step needs a network")
		w.declare(hurried + `apt "ngnix" {}`)
		harness.SaysAll(t, w.test(3), "the mirror cannot provide ngnix", "know ngnix")
		if w.testJSON(3, "apply").Steps[3].NeedsNetwork {
			t.Error("golem blames the network for a misspelt package")
		}
	})
	w.rule(t, "AUnitThatFailsAtTheRestartFailsTheTest", func(t *testing.T) {
		w.declare(hurried + `file "/etc/systemd/system/once.service" {
  content = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/mkdir /srv/once\n[Install]\nWantedBy=multi-user.target\n"
}
service "once" {
  state   = "running"
  enabled = true
}`)
		harness.SaysAll(t, w.test(3), "at the step restart", "once.service", "File exists")
	})
	w.rule(t, "AProcessThatCrashesSoonAfterTheRestartFailsTheTest", func(t *testing.T) {
		w.declare(`command "once" { run = ["touch", "/run/ready"] }
process "app" { command = ["sh", "-ec", "sleep 2; test -e /run/ready; exec sleep infinity"] }`)
		harness.SaysAll(t, w.test(3), "passed  apply", "app.service")
	})
	w.rule(t, "APackagesServiceThatCrashesSoonAfterTheRestartFailsTheTest", func(t *testing.T) {
		w.write("p/lib/systemd/system/app.service", "[Service]\nExecStart=/bin/sh -ec 'sleep 2; . /etc/app.conf; exec sleep infinity'\n[Install]\nWantedBy=multi-user.target\n")
		w.write("p/DEBIAN/control", "Package: app\nVersion: 1\nArchitecture: all\nMaintainer: m\nDescription: d\n")
		w.Sh("cd " + machine.WorkDir + "; dpkg-deb --build p app.deb; rm -r p")
		w.declare(`apt "app" { source = "app.deb" }
command "once" { run = ["touch", "/run/ready"] }
file "/etc/app.conf" { content = "test -e /run/ready\n" }
service "app" {
  state      = "running"
  enabled    = true
  restart_on = ["/etc/app.conf"]
}`)
		harness.SaysAll(t, w.test(3), "passed  apply", "at the step restart", "app.service")
	})
	w.rule(t, "FromAppliesTheCommitWithItsInventoryAndRollsBack", func(t *testing.T) {
		w.declare(hurried + `variable "release" {}
file "/etc/release" {
  content = var.release
  protect = true
}
command "upgrade" {
  when = var.release != "1"
  run  = ["grep", "-x", "1", "/etc/first"]
  undo = ["test", var.release, "=", "2"]
}
command "first" { run = ["cp", "/etc/release", "/etc/first"] }`)
		w.MustAsDev(`echo 'host "web1" { vars = { release = "1" } }' >golem.hosts.hcl; git init -q .; git add -A; git commit -qm one
sed -i 's/"1"/"2"/' golem.hosts.hcl`)
		files := w.Sh(listHome)
		w.testJSON(0, "from apply plan restart check plan rollback check plan destroy", "--from HEAD")
		if now := w.Sh(listHome); now != files {
			t.Errorf("the clone has changed: %s", harness.Difference(strings.Split(files, "\n"), strings.Split(now, "\n")))
		}
		w.MustAsDev(`sed -i 's/"2"/"3"/' golem.hosts.hcl`)
		harness.Says(t, w.test(3, "--from HEAD"), "the change cannot be rolled back")
	})
	w.rule(t, "GlyphsThatAContainerCannotHoldAreSkippedAndNamed", func(t *testing.T) {
		w.declare(hurried + `hostname "shop" {}
line "self" {
  path = "/etc/hosts"
  line = "127.0.1.1 shop"
}
sysctl "vm.swappiness" { value = "10" }
mount "/srv/data" {
  source = "LABEL=data"
  type   = "ext4"
}
command "fill" { run = ["sh", "-ec", "touch /srv/data/ready; ip link show ${host.interface}; ip link show eth0"] }
command "load" {
  run          = ["false"]
  triggered_by = ["sysctl:*"]
}
service "cron" { state = "running" }
process "idle" {
  command    = ["sleep", "infinity"]
  restart_on = ["sysctl:vm.swappiness"]
}
check "command" {
  run     = ["false"]
  monitor = true
}`)
		harness.SaysAll(t, w.test(0), "sysctl:vm.swappiness", "mount:/srv/data", "command:load", "a monitor check")
	})
	w.rule(t, "CaptureAndMountWorkInAUserNamespace", func(t *testing.T) {
		w.declare(hurried + `command "install" {
  run     = ["sh", "-ec", "rm -r /etc/skel; mkdir /etc/skel /opt/new; echo x >/opt/new/x; echo x >>/etc/issue; mv /etc/terminfo /etc/moved"]
  capture = true
}
check "command" { run = ["sh", "-ec", "test ! -e /etc/skel/.bashrc; test ! -e /etc/terminfo; cat /opt/new/x /etc/moved/README"] }`)
		name := w.testJSON(0, "apply plan restart check plan destroy", "--keep").Container
		w.write("mount.hcl", "mount \"/srv/tmp\" {\n  source = \"tmpfs\"\n  type = \"tmpfs\"\n}")
		harness.Says(t, w.exits(0, `trap 'podman rm -f `+name+`' EXIT; podman exec -i `+name+` <mount.hcl sh -ec 'cat >/root/m.hcl; test ! -e /opt/new
cat /etc/skel/.bashrc /etc/terminfo/README >/dev/null; golem plan /root/m.hcl'`), "+ mount:/srv/tmp")
	})
	w.rule(t, "APackageFileGetsItsDependencies", func(*testing.T) {
		w.MustAsDev(`mkdir -p p/DEBIAN; printf 'Package: own\nVersion: 1\nArchitecture: all\nMaintainer: m\nDescription: d\nDepends: libglib2.0-0\n' >p/DEBIAN/control
dpkg-deb --root-owner-group --build p own.deb`)
		w.declare(hurried + `apt "own" { source = "own.deb" }`)
		w.test(0)
	})
	w.rule(t, "RootsContainerHasAUserNamespaceToo", func(t *testing.T) {
		w.declare(hurried + `apt "libglib2.0-0" {}
check "command" { run = ["grep", "2000000000", "/proc/self/uid_map"] }`)
		harness.Says(t, w.AsRoot("podman import --quiet "+machine.ImageFile+" "+machine.DebianImage+"; "+golemTest), "Passed")
	})
}
