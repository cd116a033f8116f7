package e2e

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"
	"testing"
)

// These rules run in TestArchivesOnAHostWithAPast.

func testAChangedOriginGetsAHint(t *testing.T, m *machine) {
	release := func(origin string) {
		m.sh(`cd /srv/repo/vendor/a; rm -f InRelease
printf 'Origin: ` + origin + `\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" $(sha256sum <Packages | cut -c-64) $(wc -c <Packages) >Release`)
	}
	release("old")
	m.declare(oneAttempt + "repository \"v\" {\n url = \"" + vendorURL + "\"\n suites = [\"./\"]\n options = { Trusted = \"yes\" }\n}\n" + latestTool)
	m.apply()
	m.publish("a", "2")
	release("new")
	const accept = "apt-get update --allow-releaseinfo-change"
	saysAll(t, m.applyFails(1), "changed its 'Origin' value", accept)
	m.sh(accept)
	if treeRecipe.suite == "bullseye" { // its apt takes the old lists for those of the release that it has refused once
		m.sh("rm /var/lib/apt/lists/127.*")
	}
	m.apply()
	m.has("tool=2")
}

func testThePlanNamesACopyOfTheSource(t *testing.T, m *machine) {
	m.write(vendorList, "deb [trusted=yes] "+vendorURL+"/ ./\n")
	archive := "repository \"v\" {\n url = \"" + vendorURL + "\"\n suites = [\"./\"]\n options = { Trusted = \"yes\" }\n}\n"
	m.declare(archive)
	says(t, planSection(m.plan(), "Warnings"), vendorList+" has this archive, too")
	m.declare(archive + "file \"" + vendorList + "\" { ensure = \"absent\" }\n")
	if plan := m.plan(); strings.Contains(plan, "Warnings") {
		t.Errorf("it warns of a file that goes:\n%s", plan)
	}
}

func testAnUnmarkedPasswordStaysPrivate(t *testing.T, m *machine) {
	const password = "hunter2"
	m.declare(oneAttempt + vendorArchive("http://ci:"+password+"@127.0.0.1:8419/a", "./") + plainTool)
	outputs := []string{m.plan(), m.plan("--json"), m.apply().stdout, m.golem(0, "history").stdout, m.golem(0, "state", "show", "repository:v").stdout}
	says(t, m.sh("grep -rl "+password+" /etc /var/lib/apt /var/log | xargs stat -c '[ %a %n ]' | tr -d '\\n' | sed 's/.*/(&)/'"), "([ 600 /etc/apt/auth.conf.d/golem-v.conf ])")
	outputs = append(outputs, m.destroy().stdout)
	m.declare(oneAttempt + vendorArchive("http://ci:"+password+"@127.0.0.1:8419/gone", "./"))
	hides(t, password, strings.Join(append(outputs, m.applyFails(1)), "\n"))
}

// download returns a glyph whose source is a file of the vendor's on a server.
func (m *machine) download(block, server, file string) string {
	m.t.Helper()
	return fmt.Sprintf("%s {\n source = %q\n sha256 = \"%x\"\n}\n", block, server+"/"+file, sha256.Sum256([]byte(m.read("/srv/repo/vendor/"+file))))
}

func testACertificateMayComeInTheSameRun(t *testing.T, m *machine) {
	m.repo(tiny{Name: "needed"})
	app := tiny{Name: "app", Depends: "needed"}
	m.check(app.build(m.inside("/srv/repo/vendor")))
	m.sh("cd /srv/repo/vendor; echo text >note; tar cf notes.tar note; rm -f /var/lib/apt/lists/_* /var/cache/apt/*.bin")
	server := m.loopbackServer(http.FileServer(http.Dir(m.inside("/srv/repo/vendor"))).ServeHTTP)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	m.write(site+"/vendor.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	const trust = `command "trust" {
  run  = ["sh", "-c", "cp -p $0 /root/bundle; cat ` + site + `/vendor.crt >>$0", "/etc/ssl/certs/ca-certificates.crt"]
  undo = ["mv", "/root/bundle", "/etc/ssl/certs/ca-certificates.crt"]
}
`
	deb, archive := m.download(`apt "app"`, server.URL, app.file()), m.download(`archive "/srv/notes"`, server.URL, "notes.tar")
	m.declare(oneAttempt + deb)
	says(t, m.golem(1, "plan", site).stderr, "unknown authority")
	m.declare(oneAttempt + archive)
	says(t, planSection(m.applyFails(1), "Warnings"), "golem could not download it")

	m.declare(oneAttempt + trust + strings.Replace(deb, `"app"`, `"other"`, 1))
	says(t, m.applyFails(3), "has the package app, not other")

	m.declare(oneAttempt + trust + deb + archive + m.download(`file "/srv/note"`, server.URL, "note"))
	says(t, m.plan("--json"), `"known_during_run": true`)
	saysAll(t, m.apply().stdout, "package file known during the run, after command:trust", "contents known during the run, after command:trust")
	m.has("app=1.0")
	m.has("needed=1.0")
	says(t, m.sh("cat /srv/note /srv/notes/note"), "text text")
	server.Close()
	says(t, m.plan(), "No changes.")
	m.destroy()
	m.sh("test ! -e /srv/notes; test ! -e /srv/note; ! dpkg -s app && ! dpkg -s needed")
}

func testAPackagesServerIsAway(t *testing.T, m *machine) {
	server := m.loopbackServer(http.NotFound)
	server.StartTLS()
	server.Close()
	m.declare(oneAttempt + "scroll \"a\" {\n command \"c\" {\n run = [\"touch\", \"/srv/ran\"]\n undo = [\"rm\", \"/srv/ran\"]\n}\n}\n" +
		"scroll \"b\" {\n" + m.download(`apt "tool"`, server.URL, "a/tool_1_all.deb") + "}\n")
	says(t, m.golem(1, "plan", site).stderr, "Package cannot be downloaded")
	says(t, m.applyFails(3), "connection refused")
	m.sh("test -e /srv/ran")
}

func testAPatternKeepsPackagesAbsent(t *testing.T, m *machine) {
	m.repo(tiny{Name: "old-a", Depends: "old-b"}, tiny{Name: "old-b"}, tiny{Name: "old-c"}, tiny{Name: "old-kept"}, tiny{Name: "older"})
	m.sh("apt-get install -y -qq old-a old-kept older")
	installed := func(want string) {
		t.Helper()
		says(t, m.sh(`echo [ $(dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' 'old*' | sed -n 's/^ii //p') ]`), want)
	}
	m.declare("apt \"old-*\" { ensure = \"absent\" }\napt \"old-kept\" {}\napt \"none-*\" { ensure = \"absent\" }\n")
	saysAll(t, m.apply().stdout, "apt:old-a remove", "apt:old-b remove")
	installed("[ old-kept older ]")
	says(t, m.apply().stdout, "No changes.")
	m.sh("apt-get install -y -qq old-c")
	m.apply("--target", "apt:old-c")
	installed("[ old-kept older ]")
	m.destroy()
	installed("[ old-a old-b old-c old-kept older ]")

	m.declare("apt \"old-*\" {}\napt \"*\" { ensure = \"absent\" }\n")
	saysAll(t, m.applyFails(1), "Name each package to install", "matches nearly every package")
}

// testAnAbsentPackageDependsOnNoScrollBefore: one that golem installed goes whole. One that was there comes back after its rival.
func testAnAbsentPackageDependsOnNoScrollBefore(t *testing.T, m *machine) {
	m.repo(tiny{Name: "former"}, tiny{Name: "rival", Conflicts: "former"}, tiny{
		Name: "passing", Files: map[string]string{"/etc/passing.conf": "shipped\n"}, Conffiles: []string{"/etc/passing.conf"},
		Postinst: "echo made >/etc/passing.made\n",
	})
	m.sh("apt-get install -y -qq former")
	m.declare("apt \"passing\" {}\napt \"former\" { ensure = \"absent\" }\n")
	m.apply()
	m.declare("apt \"passing\" { ensure = \"absent\" }\napt \"rival\" {}\napt \"former\" { ensure = \"absent\" }\n")
	m.apply()
	m.settled()
	if m.exists("/etc/passing.conf") || m.exists("/etc/passing.made") {
		t.Error("the package that golem installed left files")
	}
	m.destroy()
	says(t, m.sh(`echo [ $(dpkg-query -W -f '${db:Status-Abbrev}${Package}\n' | grep -E ' (former|rival|passing)$') ]`), "[ ii former ]")
}

// testAbsentPackagesComeBackInAnyOrder: one waits for the absent one that it needs. A dependency that golem installed goes whole.
func testAbsentPackagesComeBackInAnyOrder(t *testing.T, m *machine) {
	m.repo(tiny{Name: "needed"}, tiny{Name: "needy", Depends: "needed"}, tiny{Name: "bringer", Depends: "brought"}, tiny{
		Name: "brought", Files: map[string]string{"/etc/brought.conf": "shipped\n"}, Conffiles: []string{"/etc/brought.conf"},
	})
	m.sh("apt-get install -y -qq needy")
	found := m.packages()
	m.declare("apt \"bringer\" {}\napt \"needy\" { ensure = \"absent\" }\napt \"needed\" { ensure = \"absent\" }\n")
	m.apply()
	m.declare("apt \"brought\" { ensure = \"absent\" }\napt \"needed\" { ensure = \"absent\" }\n")
	says(t, m.apply().stdout, "no longer declared absent")
	m.settled()
	if m.exists("/etc/brought.conf") {
		t.Error("the dependency that golem installed left its configuration")
	}
	m.destroy()
	if diff := difference(found, m.packages()); diff != "" {
		t.Errorf("destroy did not give the packages back:\n%s", diff)
	}
}
