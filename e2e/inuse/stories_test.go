package inuse

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// Each story ends with its undo. The next one begins on the same host.
func TestEverydayWorkLeavesAHostInUseWorking(t *testing.T) {
	t.Parallel()
	m := machine.BootInUse(t)
	undone := func(name string, story func(*testing.T, *machine.Machine)) machine.Rule {
		return machine.Rule{Name: name, Test: func(t *testing.T, m *machine.Machine) {
			before := append(m.Print(), m.Catalogs()...)
			story(t, m)
			m.Works("after the undo")
			if diff := harness.Difference(before, append(m.Print(), m.Catalogs()...)); diff != "" {
				t.Errorf("after the undo, the host is not as it was:\n%s", diff)
			}
		}}
	}
	m.Rules(
		undone("TheFirstScrollOfTheReadme", firstScroll),
		undone("ATryOfOneFileChangesNoPackage", tryOneFile),
		undone("ATryInstallsAPackageAndWritesToEveryFileSystem", tryEverywhere()),
		undone("ALiveTryDoesTheSame", tryEverywhere("--live")),
		undone("ANewVersionOfACapturedCommandReplacesTheOldOnEveryFileSystem", replaceCaptured),
		undone("ATryThatMovesAMountOrChangesTheBootLoaderIsRefused", refusedTries),
		undone("ATrySeesTheSameFilesInABindMountAndItsSource", tryBindMount),
		undone("AHomeBehindALinkIsNotRemoved", removeHome),
		undone("APurgeTakesNothingFromAHomeBehindALink", purgeFromHome),
		undone("AnUpgradeOfTheServers", upgradeServers),
	)
	m.Reboot()
	m.Works("after a reboot")
}

func firstScroll(t *testing.T, m *machine.Machine) {
	scroll := harness.Snippet(t, harness.ReadPage(t, "../../docs/tutorial.md"), "scroll")
	page := func() string { return m.Must("curl", "-sS", "http://127.0.0.1:8080/") }
	m.Write(machine.Site+"/main.hcl", scroll)
	if machine.Suite == "bullseye" { // the flavours of nginx conflict there, and the host runs nginx-core
		harness.Says(t, m.Golem(1, "apply", "--auto-approve", machine.Site).Stderr, "would remove nginx-core")
		scroll = strings.Replace(scroll, "nginx-light", "nginx-core", 1)
		m.Write(machine.Site+"/main.hcl", scroll)
	}
	m.Apply()
	m.Works("after the apply")
	m.Settled()
	m.Write(machine.Site+"/main.hcl", strings.Replace(scroll, "Hello from", "Welcome to", 1))
	m.Apply()
	harness.Says(t, page(), "Welcome to host1")
	m.Golem(0, "rollback", "--auto-approve")
	harness.Says(t, page(), "Hello from host1")
	m.Destroy()
}

func tryOneFile(t *testing.T, m *machine.Machine) {
	said := m.Try("one", "touch /etc/y").Stdout
	harness.Says(t, said, "+ /etc/y")
	if strings.Contains(said, "package") {
		t.Errorf("the plan names packages:\n%s", said)
	}
	m.Holds("/etc/y", "")
	m.Works("after the try")
	m.Untry("one")
}

// places are a directory on each file system, one behind a link, and one behind a bind mount.
const places = "/etc /var/lib /srv/shop /home/alice /var/www/uploads"

func tryEverywhere(flags ...string) func(*testing.T, *machine.Machine) {
	return func(t *testing.T, m *machine.Machine) {
		logged := len(m.Read("/var/log/dpkg.log"))
		said := m.Try("all", `apt-get install -qq --yes logrotate
useradd --create-home bob
for dir in `+places+`; do mkdir $dir/new; echo new >$dir/new/file; done
echo '# more' >>/home/alice/.profile
mv /var/www/html /srv/html
setfacl -m u:bob:rx /srv/shop`, flags...).Stdout
		harness.SaysAll(t, said, "libpopt0", "+ /var/lib/new/", "+ /srv/home/alice/new/", "user:bob")
		harness.Says(t, m.Read("/var/log/dpkg.log")[logged:], "status installed logrotate")
		harness.Says(t, m.Installed("logrotate"), "install ok installed")
		for dir := range strings.FieldsSeq(places) {
			m.Holds(dir+"/new/file", "new\n")
		}
		m.Works("after the try")
		m.Untry("all")
	}
}

func replaceCaptured(t *testing.T, m *machine.Machine) {
	for _, version := range []string{"1", "2"} {
		m.Declare(`command "install" {
  run     = ["sh", "-ec", "for dir in ` + places + `; do mkdir $dir/app; touch $dir/app/` + version + `; done"]
  capture = true
}`)
		m.Apply()
		for dir := range strings.FieldsSeq(places) {
			if got := m.Must("ls", dir+"/app"); got != version+"\n" {
				t.Errorf("%s/app has %q, want only %s", dir, got, version)
			}
		}
	}
	m.Settled()
	m.Destroy()
}

func refusedTries(t *testing.T, m *machine.Machine) {
	for line, why := range map[string]string{
		"mv /var/www /var/old": "it moves /var/www/uploads, on which something is mounted",
		"dpkg --purge $(dpkg --get-selections 'grub-*-bin' | cut -f1)": "which a copy of the host cannot make bootable",
	} {
		a := m.Golem(1, "try", "--auto-approve", "--", "sh", "-ec", line)
		harness.Says(t, a.Stdout+a.Stderr, why)
	}
}

func tryBindMount(_ *testing.T, m *machine.Machine) {
	m.Try("both", "echo one >>/srv/uploads/picture.txt; echo two >>/var/www/uploads/picture.txt")
	m.Holds("/var/www/uploads/picture.txt", "a picture\none\ntwo\n")
	m.Untry("both")
}

func removeHome(t *testing.T, m *machine.Machine) {
	for _, dir := range []string{"/home/alice", "/srv/home"} {
		m.Declare("directory \"" + dir + "\" {\n ensure = \"absent\"\n purge = true\n}")
		harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "is the home of alice")
	}
}

func purgeFromHome(_ *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "chat", Postrm: `[ "$1" != purge ] || rm -r /home/alice/.chat`})
	m.Declare(`apt "chat" {}`)
	m.Apply()
	m.Write("/home/alice/.chat/history", "hello\n")
	m.Destroy()
	m.Holds("/home/alice/.chat/history", "hello\n")
	m.Must("rm", "-rf", "/home/alice/.chat")
}

func upgradeServers(t *testing.T, m *machine.Machine) {
	var later []string
	for _, name := range []string{"nginx", "postgresql-" + postgresVersion, "postfix", "cron", "openssh-server"} {
		later = append(later, name+"="+m.RepoRebuild(name, "mkdir -p usr/share/later; touch usr/share/later/"+name))
	}
	m.Golem(0, "upgrade", "--auto-approve")
	m.Has(later...)
	m.Works("after the upgrade")
	const visits = "SELECT count(*) FROM visits"
	written := m.SQL("postgresql", "shop", visits)
	m.Golem(0, "rollback", "--upgrade", "--auto-approve")
	if got := m.SQL("postgresql", "shop", visits); got != written {
		t.Errorf("the rollback leaves %s of %s rows", got, written)
	}
}

// postgresVersion is the major version of the host's PostgreSQL.
var postgresVersion = strings.TrimSuffix(strings.TrimPrefix(machine.ServerUnit("postgresql"), "postgresql@"), "-main.service")
