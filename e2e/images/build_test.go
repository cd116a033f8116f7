package images

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// guide returns a snippet of the guide, with the tests' place for the scroll.
func guide(t testing.TB, name string) string {
	t.Helper()
	return strings.ReplaceAll(harness.Snippet(t, harness.ReadPage(t, "../../docs/images.md"), name), "/etc/golem/host", machine.Site)
}

// A way builds an image of a tree as the guide says. declare writes the scroll, and prepares the base.
type way func(t *testing.T, tree string, declare func(*machine.Machine)) *machine.Machine

// makeContext is a script for a builder. It enters a directory with golem and the image's scroll, which it takes out of the image.
const makeContext = "mkdir /root/context; cd /root/context; cp /usr/local/bin/golem .; mv " + machine.ChrootDir + machine.Site + " host\n"

func inChroot(t *testing.T, tree string, declare func(*machine.Machine)) *machine.Machine {
	image, builder := machine.Chroot(t, tree)
	declare(image)
	for _, dir := range []string{"/proc", "/sys", "/dev"} {
		image.Unshare(dir)
	}
	out := builder.Sh(makeContext + "tree=" + machine.ChrootDir + "\n" + guide(t, "chroot"))
	harness.Says(t, out, "Waits for the boot")
	builder.Cut()
	return image
}

func inDockerfile(t *testing.T, tree string, declare func(*machine.Machine)) *machine.Machine {
	image, builder := machine.Dockerfile(t, tree, declare)
	builder.Write("/root/Dockerfile", guide(t, "dockerfile"))
	out := builder.Sh(makeContext + "docker build --network=none --tag built --file /root/Dockerfile . 2>&1")
	harness.Says(t, out, "Waits for the boot")
	image.Export("built")
	builder.Cut()
	return image
}

// ownToEachHost has the paths whose content differs between any two hosts, as patterns for them and the directories above them.
var ownToEachHost = []string{
	"/run", "/etc/machine-id", "/var/lib/dbus/machine-id", "/etc/ssl/private", "/etc/ssl/certs", "/etc/certificates/*/self-signed/*",
	"/etc/shadow", "/opt/app/shop/env", "/opt/app/shop/releases", "/opt/app/shop/current", "/opt/app/shop/next", "/opt/app/shop/history",
	"/opt/app/shop/migrated", "/srv/shop/.git", "/srv/code", "/var/backups/repository", "/var/lib/golem-restic", "/var/cache/golem-restic",
	"/usr/lib/python3.9/__pycache__", "/usr/lib/python3.9/*/__pycache__", // Debian 11's Python compiles one source to different bytes
}

// comparablePrint is a host's fingerprint without times and ownToEachHost.
func comparablePrint(m *machine.Machine) []string {
	return slices.DeleteFunc(machine.WithoutTimes(m.Print()), func(line string) bool {
		for at, _, _ := strings.Cut(strings.TrimPrefix(line, `"`), `"`); path.IsAbs(at) && at != "/"; at = path.Dir(at) {
			if slices.ContainsFunc(ownToEachHost, func(pattern string) bool { matches, _ := path.Match(pattern, at); return matches }) {
				return true
			}
		}
		return false
	})
}

// ofMetapackage matches the debconf answers of Debian 13's package postgresql. A booted host keeps them with the cluster.
// After a Dockerfile, golem does not know of that tie, and purges the package, whose script deletes nothing else.
var ofMetapackage = regexp.MustCompile(`^("/var/lib/dpkg/info/postgresql\.|debconf \w+ postgresql/|package postgresql:)`)

// buildsLikeABootedHost wants build, boot, apply and destroy to give the hosts that boot, apply and destroy give.
// atFirstBoot looks at the image before golem has run there, and works looks at it after the apply.
func buildsLikeABootedHost(t *testing.T, tree string, declare, atFirstBoot, works func(*machine.Machine)) {
	reference := machine.BootOver(t, tree)
	declare(reference)
	reference.Apply()
	applied := comparablePrint(reference)
	reference.Destroy()
	destroyed := comparablePrint(reference)
	reference.Cut()

	for name, build := range map[string]way{"chroot": inChroot, "Dockerfile": inDockerfile} {
		m := build(t, tree, declare)
		m.LeaveChroot()
		atFirstBoot(m)
		packages := m.Packages()
		if a := m.Run("sh", "-ec", guide(t, "boot")); a.Code != 0 || a.Stderr != "" {
			t.Fatalf("the first apply on the image of a %s: exit %d\n%s%s", name, a.Code, a.Stdout, a.Stderr)
		}
		same(t, "the packages of the image of a "+name+", after the first apply", packages, m.Packages())
		m.Settled()
		works(m)
		same(t, "the image of a "+name+", after the first apply", applied, comparablePrint(m))
		m.Destroy()
		left, want := comparablePrint(m), destroyed
		if name == "Dockerfile" { // golem cannot watch the scripts of packages there, so it leaves their configuration
			want = slices.DeleteFunc(slices.Clone(destroyed), ofMetapackage.MatchString)
			added := harness.Without(left, destroyed)
			left = harness.Without(left, slices.DeleteFunc(added, func(line string) bool { return strings.Contains(line, " install ok installed ") }))
		}
		same(t, "the image of a "+name+", after the destroy", want, left)
		m.Cut()
	}
}

func readmesScroll(t testing.TB) string {
	return harness.Snippet(t, harness.ReadPage(t, "../../README.md"), "scroll")
}

func TestTheReadmesScrollBuiltAndBootedEqualsItAppliedOnABootedHost(t *testing.T) {
	t.Parallel()
	declare := func(m *machine.Machine) { m.Write(machine.Site+"/main.hcl", readmesScroll(t)) }
	answers := func(m *machine.Machine) { harness.Says(t, m.Page(8080), "Hello from") }
	buildsLikeABootedHost(t, "", declare, answers, answers)
}

const adminKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHk2p9zqf0b1m3n5o7q9s1u3w5y7a9c1e3g5i7k9m1o3 ops@desk"

// serversModules has python-app, too, because app links to its files.
var serversModules = []string{"admins", "sshd", "firewall", "postgresql", "app", "python-app", "certificate", "site", "restic"}

// server uses serversModules, and the code of writeCode.
const server = machine.NoWatch + `
scroll "base" {
  file "/etc/motd" { content = "a" }
}
scroll "admins" {
  source = "./modules/admins"
  admins = { ops = ["` + adminKey + `"] }
}
scroll "sshd" { source = "./modules/sshd" }
scroll "firewall" {
  source = "./modules/firewall"
  tcp    = [22, 80, 443]
}
scroll "database" {
  source = "./modules/postgresql"
  name   = "shop"
}
scroll "app" {
  source     = "./modules/app"
  name       = "shop"
  repository = "/srv/code"
  packages   = ["python3"]
  command    = ["python3", "app.py"]
  migrate    = [["python3", "-c", "pass"]]
  env        = { DATABASE_URL = scroll.database.url }
  port       = 8000
  spare_port = 8001
  health     = "/"
}
scroll "certificate" {
  source  = "./modules/certificate"
  domains = ["shop.test"]
}
scroll "site" {
  source      = "./modules/site"
  domains     = ["shop.test"]
  app         = scroll.app.site
  certificate = scroll.certificate.files
}
scroll "backup" {
  source     = "./modules/restic"
  repository = "/var/backups/repository"
  password   = "a-long-test-password"
}
`

// writeCode installs git, and commits an application to /srv/code.
func writeCode(m *machine.Machine) {
	m.Write("/srv/code/app.py", `import os, http.server as h
h.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), h.SimpleHTTPRequestHandler).serve_forever()
`)
	m.Write("/srv/code/index.html", "the shop\n")
	m.Sh(`DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends git 2>&1
cd /srv/code; git init -q -b main; git add -A; git -c user.name=t -c user.email=t@example.invalid commit -qm one`)
}

func TestAServerOfEightModulesBuiltAndBootedEqualsItAppliedOnABootedHost(t *testing.T) {
	t.Parallel()
	declare := func(m *machine.Machine) {
		writeCode(m)
		m.AddModules(serversModules...)
		m.Declare(server)
	}
	atFirstBoot := func(m *machine.Machine) {
		harness.SaysAll(t, m.Must("nft", "list", "table", "inet", "golem"), "policy drop", "443")
		if found := m.Sh("find /etc/certificates /var/lib/golem -name '*.pem' -o -name '*.key'"); found != "" {
			t.Errorf("the image has keys:\n%s", found)
		}
	}
	const ask = `import ssl, urllib.request as r
request = r.Request("https://127.0.0.1/", headers={"Host": "shop.test"})
print(r.urlopen(request, context=ssl._create_unverified_context()).read())`
	works := func(m *machine.Machine) { harness.Says(t, m.Must("python3", "-c", ask), "the shop") }
	buildsLikeABootedHost(t, machine.ServerTree(t), declare, atFirstBoot, works)
}

// BenchmarkDockerfile measures the step of a Dockerfile that applies the README's scroll, beside one with bare commands. A
// build with a watch of a minute shows that golem does not sleep.
func BenchmarkDockerfile(b *testing.B) {
	_, builder := machine.Dockerfile(b, "", func(m *machine.Machine) {
		m.Write("/root/web.hcl", readmesScroll(b))
		m.Write("/root/slow.hcl", readmesScroll(b)+`policy { stays_up = "1m" }`)
		m.Write("/root/index.html", "<h1>Hello</h1>\n")
		m.Write("/root/site.conf", "server { listen 8080; root /srv/www; }\n")
		m.Sh("cp /usr/local/bin/golem /root/golem")
	})
	took := machine.Timings{}
	for b.Loop() {
		for unit, step := range map[string]string{
			"golem-ms":      "/root/golem apply --for-image --auto-approve /root/web.hcl",
			"long-watch-ms": "/root/golem apply --for-image --auto-approve /root/slow.hcl",
			"bare-ms": "DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends nginx-light && " +
				"mkdir /srv/www && cp /root/index.html /srv/www && cp /root/site.conf /etc/nginx/conf.d",
		} {
			builder.Write("/root/Dockerfile", "FROM "+machine.BaseImage+"\nRUN "+step+"\n")
			took.Add(unit, builder.Milliseconds("docker build --no-cache --network=none - </root/Dockerfile"))
		}
	}
	took.Report(b)
}
