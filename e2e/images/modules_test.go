package images

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const release140 = "914d66eb"

var allModules = slices.Concat(serversModules, []string{"auto-updates", "compose", "mariadb", "pull"})

// everyModule uses allModules. The leaver "gone" has the uid of a user who runs a process on the builder.
var everyModule = strings.Replace(server, "  admins =", "  leavers = [\"gone\"]\n  admins =", 1) + `
scroll "auto-updates" { source = "./modules/auto-updates" }
scroll "compose" {
  source  = "./modules/compose"
  project = "site"
  compose = "services: { web: { image: \"` + machine.PodImage + `\" } }"
}
scroll "mariadb" {
  source = "./modules/mariadb"
  name   = "blog"
}
scroll "pull" {
  source     = "./modules/pull"
  repository = "/srv/code"
}
scroll "python-app" {
  source       = "./modules/python-app"
  name         = "blog"
  repository   = "/srv/code"
  requirements = null
  command      = ["python", "app.py"]
  port         = 8100
}
scroll "ordered" {
  source  = "./modules/certificate"
  domains = ["blog.test"]
  acme    = "https://localhost:14000/dir"
}
`

// addReleasedModules puts the modules of a released commit beside the scroll.
func addReleasedModules(m *machine.Machine, commit string) {
	machine.NeedCommit(m.T, commit)
	archive, err := machine.OfHistory("archive", "--prefix=modules/", machine.ModulesOf(commit)).Output()
	m.Check(err)
	m.Must("mkdir", "-p", machine.Site)
	unpack := exec.Command("tar", "-C", m.Inside(machine.Site), "-x")
	unpack.Stdin = bytes.NewReader(archive)
	m.Check(harness.Quiet(unpack))
}

// leavesTheBuilderAlone applies and destroys all modules in a chroot that has the builder's /run, too. more has further blocks.
func leavesTheBuilderAlone(t *testing.T, more string, addModules func(*machine.Machine)) {
	image, builder := machine.Chroot(t, machine.WholeTree(t), "/run")
	writeCode(image)
	addModules(image)
	image.Declare(everyModule + more)
	image.Sh("useradd --uid 1500 gone; mkdir -p /run/sshd")
	builder.Must("systemd-run", "--unit=other", "setpriv", "--reuid=1500", "sleep", "infinity")
	builder.PrintBuilder() // podman's first call makes some paths
	before := append(builder.PrintBuilder(), builder.Must("nft", "list", "ruleset"))
	isAsBefore := func(when string) {
		same(t, "the builder, "+when, before, append(builder.PrintBuilder(), builder.Must("nft", "list", "ruleset")))
	}

	image.Apply("--exclude", "service:*", "--exclude", "process:*")
	isAsBefore("after an apply without units")
	image.Apply()
	isAsBefore("after the apply")
	for _, name := range []string{"nginx", "restic", "certbot", "unattended-upgrades", "sudo"} {
		harness.Says(t, image.Installed(name), "install ok installed")
	}
	for _, file := range []string{
		"/etc/golem-firewall.nft", "/etc/ssh/sshd_config.d/00-golem.conf", "/etc/sudoers.d/50-admins", "/etc/golem-restic/settings",
		"/etc/systemd/system/timers.target.wants/golem-pull.timer", "/etc/systemd/system/sysinit.target.wants/golem-firewall.service",
		"/opt/python-app/blog/release", "/opt/app/shop/release", "/etc/apt/apt.conf.d/52-auto-updates", "/etc/certificates/shop.test/manage",
	} {
		image.Must("ls", file)
	}
	if image.Exists("/var/backups/repository") {
		t.Error("the build has opened the backup's repository")
	}
	image.Destroy()
	isAsBefore("after the destroy")
}

func TestEveryModuleInAChrootLeavesTheBuilderAsItWas(t *testing.T) {
	t.Parallel()
	machine.NeedCompose(t)
	const openPort = "scroll \"open-port\" {\n  source = \"./modules/open-port\"\n  name = \"blog\"\n  tcp = [8100]\n}\n"
	leavesTheBuilderAlone(t, openPort, func(m *machine.Machine) { m.AddModules(append([]string{"open-port"}, allModules...)...) })
}

func TestEveryReleasedModuleInAChrootLeavesTheBuilderAsItWas(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	machine.NeedCompose(t)
	leavesTheBuilderAlone(t, "", func(m *machine.Machine) { addReleasedModules(m, release140) })
}

func TestAScrollThatAReleaseAppliedInAChrootGoesOn(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	image, _ := machine.Chroot(t, "")
	image.Sh(forgetMachineID)
	image.Declare(secretInAFile + `
apt "cron" {}
user "ada" { system = true }
line "db" {
  path = "/etc/hosts"
  line = "192.0.2.9 db"
}
`)
	image.ApplyAsRelease(release140)
	built, secret := image.Paths(), image.Read(secretFile)
	image.Settled()
	image.Apply()
	same(t, "the image, after today's apply", built, image.Paths())

	image.LeaveChroot()
	harness.SaysAll(t, image.Apply().Stderr, "may share", "the generated secrets wg")
	image.Holds(secretFile, secret)
	image.Destroy()
	image.Has("cron-")
	if image.Exists(secretFile) || image.Run("id", "ada").Code == 0 {
		t.Error("the destroy has left the release's file or user")
	}
}
