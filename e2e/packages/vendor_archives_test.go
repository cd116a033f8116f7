package packages

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// These rules run in TestArchivesOnAHostWithAPast.

func testAChangedOriginGetsAHint(t *testing.T, m *machine.Machine) {
	release := func(origin string) {
		m.Sh(`cd /srv/repo/vendor/a; rm -f InRelease
printf 'Origin: ` + origin + `\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" $(sha256sum <Packages | cut -c-64) $(wc -c <Packages) >Release`)
	}
	release("old")
	m.Declare(machine.OneAttempt + "repository \"v\" {\n url = \"" + vendorURL + "\"\n suites = [\"./\"]\n options = { Trusted = \"yes\" }\n}\n" + latestTool)
	m.Apply()
	publish(m, "a", "2")
	release("new")
	const accept = "apt-get update --allow-releaseinfo-change"
	harness.SaysAll(t, m.ApplyFails(1), "changed its 'Origin' value", accept)
	m.Sh(accept)
	if machine.Suite == "bullseye" { // its apt takes the old lists for those of the release that it has refused once
		m.Sh("rm /var/lib/apt/lists/127.*")
	}
	m.Apply()
	m.Has("tool=2")
}

func testThePlanNamesACopyOfTheSource(t *testing.T, m *machine.Machine) {
	m.Write(vendorList, "deb [trusted=yes] "+vendorURL+"/ ./\n")
	archive := "repository \"v\" {\n url = \"" + vendorURL + "\"\n suites = [\"./\"]\n options = { Trusted = \"yes\" }\n}\n"
	m.Declare(archive)
	harness.Says(t, machine.PlanSection(m.Plan(), "Warnings"), vendorList+" has this archive, too")
	m.Declare(archive + "file \"" + vendorList + "\" { ensure = \"absent\" }\n")
	if plan := m.Plan(); strings.Contains(plan, "Warnings") {
		t.Errorf("it warns of a file that goes:\n%s", plan)
	}
}

func testAnUnmarkedPasswordStaysPrivate(t *testing.T, m *machine.Machine) {
	const password = "hunter2"
	m.Declare(machine.OneAttempt + vendorArchive("http://ci:"+password+"@127.0.0.1:8419/a", "./") + plainTool)
	outputs := []string{m.Plan(), m.Plan("--json"), m.Apply().Stdout, m.Golem(0, "history").Stdout, m.Golem(0, "state", "show", "repository:v").Stdout}
	harness.Says(t, m.Sh("grep -rl "+password+" /etc /var/lib/apt /var/log | xargs stat -c '[ %a %n ]' | tr -d '\\n' | sed 's/.*/(&)/'"), "([ 600 /etc/apt/auth.conf.d/golem-v.conf ])")
	outputs = append(outputs, m.Destroy().Stdout)
	m.Declare(machine.OneAttempt + vendorArchive("http://ci:"+password+"@127.0.0.1:8419/gone", "./"))
	harness.Hides(t, password, strings.Join(append(outputs, m.ApplyFails(1)), "\n"))
}

// download returns a glyph whose source is a file of the vendor's on a server.
func download(m *machine.Machine, block, server, file string) string {
	m.T.Helper()
	return fmt.Sprintf("%s {\n source = %q\n sha256 = \"%x\"\n}\n", block, server+"/"+file, sha256.Sum256([]byte(m.Read("/srv/repo/vendor/"+file))))
}

func testACertificateMayComeInTheSameRun(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "needed"})
	app := machine.Package{Name: "app", Depends: "needed"}
	m.Check(app.Build(m.Inside("/srv/repo/vendor")))
	m.Sh("cd /srv/repo/vendor; echo text >note; tar cf notes.tar note; rm -f /var/lib/apt/lists/_* /var/cache/apt/*.bin")
	server := m.LoopbackServer(http.FileServer(http.Dir(m.Inside("/srv/repo/vendor"))).ServeHTTP)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	m.Write(machine.Site+"/vendor.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	const trust = `command "trust" {
  run  = ["sh", "-c", "cp -p $0 /root/bundle; cat ` + machine.Site + `/vendor.crt >>$0", "/etc/ssl/certs/ca-certificates.crt"]
  undo = ["mv", "/root/bundle", "/etc/ssl/certs/ca-certificates.crt"]
}
`
	deb, archive := download(m, `apt "app"`, server.URL, app.File()), download(m, `archive "/srv/notes"`, server.URL, "notes.tar")
	m.Declare(machine.OneAttempt + deb)
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "unknown authority")
	m.Declare(machine.OneAttempt + archive)
	harness.Says(t, machine.PlanSection(m.ApplyFails(1), "Warnings"), "golem could not download it")

	m.Declare(machine.OneAttempt + trust + strings.Replace(deb, `"app"`, `"other"`, 1))
	harness.Says(t, m.ApplyFails(3), "has the package app, not other")

	m.Declare(machine.OneAttempt + trust + deb + archive + download(m, `file "/srv/note"`, server.URL, "note"))
	harness.Says(t, m.Plan("--json"), `"known_during_run": true`)
	harness.SaysAll(t, m.Apply().Stdout, "package file known during the run, after command:trust", "contents known during the run, after command:trust")
	m.Has("app=1.0")
	m.Has("needed=1.0")
	harness.Says(t, m.Sh("cat /srv/note /srv/notes/note"), "text text")
	server.Close()
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Sh("test ! -e /srv/notes; test ! -e /srv/note; ! dpkg -s app && ! dpkg -s needed")
}

func testAPackagesServerIsAway(t *testing.T, m *machine.Machine) {
	server := m.LoopbackServer(http.NotFound)
	server.StartTLS()
	server.Close()
	m.Declare(machine.OneAttempt + "scroll \"a\" {\n command \"c\" {\n run = [\"touch\", \"/srv/ran\"]\n undo = [\"rm\", \"/srv/ran\"]\n}\n}\n" +
		"scroll \"b\" {\n" + download(m, `apt "tool"`, server.URL, "a/tool_1_all.deb") + "}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "Package cannot be downloaded")
	harness.Says(t, m.ApplyFails(3), "connection refused")
	m.Sh("test -e /srv/ran")
}

func testAPatternKeepsPackagesAbsent(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "old-a", Depends: "old-b"}, machine.Package{Name: "old-b"}, machine.Package{Name: "old-c"}, machine.Package{Name: "old-kept"}, machine.Package{Name: "older"})
	m.Sh("apt-get install -y -qq old-a old-kept older")
	installed := func(want string) {
		t.Helper()
		harness.Says(t, m.Sh(`echo [ $(dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' 'old*' | sed -n 's/^ii //p') ]`), want)
	}
	m.Declare("apt \"old-*\" { ensure = \"absent\" }\napt \"old-kept\" {}\napt \"none-*\" { ensure = \"absent\" }\n")
	harness.SaysAll(t, m.Apply().Stdout, "apt:old-a remove", "apt:old-b remove")
	installed("[ old-kept older ]")
	harness.Says(t, m.Apply().Stdout, "No changes.")
	m.Sh("apt-get install -y -qq old-c")
	m.Apply("--target", "apt:old-c")
	installed("[ old-kept older ]")
	m.Destroy()
	installed("[ old-a old-b old-c old-kept older ]")

	m.Declare("apt \"old-*\" {}\napt \"*\" { ensure = \"absent\" }\n")
	harness.SaysAll(t, m.ApplyFails(1), "Name each package to install", "matches nearly every package")
}

// testAnAbsentPackageDependsOnNoScrollBefore: one that golem installed goes whole. One that was there comes back after its rival.
func testAnAbsentPackageDependsOnNoScrollBefore(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "former"}, machine.Package{Name: "rival", Conflicts: "former"}, machine.Package{
		Name: "passing", Files: map[string]string{"/etc/passing.conf": "shipped\n"}, Conffiles: []string{"/etc/passing.conf"},
		Postinst: "echo made >/etc/passing.made\n",
	})
	m.Sh("apt-get install -y -qq former")
	m.Declare("apt \"passing\" {}\napt \"former\" { ensure = \"absent\" }\n")
	m.Apply()
	m.Declare("apt \"passing\" { ensure = \"absent\" }\napt \"rival\" {}\napt \"former\" { ensure = \"absent\" }\n")
	m.Apply()
	m.Settled()
	if m.Exists("/etc/passing.conf") || m.Exists("/etc/passing.made") {
		t.Error("the package that golem installed left files")
	}
	m.Destroy()
	harness.Says(t, m.Sh(`echo [ $(dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' | grep -E ' (former|rival|passing)$') ]`), "[ ii former ]")
}

// testAbsentPackagesComeBackInAnyOrder: one waits for the absent one that it needs. A dependency that golem installed goes whole.
func testAbsentPackagesComeBackInAnyOrder(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "needed"}, machine.Package{Name: "needy", Depends: "needed"}, machine.Package{Name: "bringer", Depends: "brought"}, machine.Package{
		Name: "brought", Files: map[string]string{"/etc/brought.conf": "shipped\n"}, Conffiles: []string{"/etc/brought.conf"},
	})
	m.Sh("apt-get install -y -qq needy")
	found := m.Packages()
	m.Declare("apt \"bringer\" {}\napt \"needy\" { ensure = \"absent\" }\napt \"needed\" { ensure = \"absent\" }\n")
	m.Apply()
	m.Declare("apt \"brought\" { ensure = \"absent\" }\napt \"needed\" { ensure = \"absent\" }\n")
	harness.Says(t, m.Apply().Stdout, "no longer declared absent")
	m.Settled()
	if m.Exists("/etc/brought.conf") {
		t.Error("the dependency that golem installed left its configuration")
	}
	m.Destroy()
	if diff := harness.Difference(found, m.Packages()); diff != "" {
		t.Errorf("destroy did not give the packages back:\n%s", diff)
	}
}
