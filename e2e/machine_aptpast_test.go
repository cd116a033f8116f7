package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp/packet"
)

// vendorServer serves /srv/repo/vendor. It wants the login ci:pw while /srv/repo/vendor/closed exists.
const vendorServer = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:8419", Listen => 9, ReuseAddr => 1) or die;
exit if fork;
$SIG{PIPE} = "IGNORE";
while (my $c = $server->accept) {
  my $request = do { local $/ = "\r\n\r\n"; <$c> };
  my ($path) = $request =~ m{^GET ([^? ]*)};
  my ($status, $body) = ("404 Not Found", "");
  if (-e "/srv/repo/vendor/closed" && $request !~ /Y2k6cHc=/) { $status = "401 Unauthorized" }
  elsif (open my $f, "<", "/srv/repo/vendor$path") { local $/; ($status, $body) = ("200 OK", <$f>) }
  print $c "HTTP/1.0 $status\r\nConnection: close\r\nContent-Length: ", length($body), "\r\n\r\n", $body;
}`

const (
	vendorURL  = "http://127.0.0.1:8419/a"
	vendorList = "/etc/apt/sources.list.d/v.list"
	plainTool  = "apt \"tool\" {}\n"
	latestTool = "apt \"tool\" { version = \"latest\" }\n"
)

func vendorArchive(url, suite string) string {
	return fmt.Sprintf("repository \"v\" {\n  url = %q\n  suites = [%q]\n  key = file(\"a.asc\")\n}\n", url, suite)
}

var vendorRepo = oneAttempt + vendorArchive(vendorURL, "./")

// publish signs the vendor's archive in a directory with a new key, and puts that beside the scroll.
func (m *machine) publish(dir string, versions ...string) {
	m.t.Helper()
	var packages []tiny
	for _, version := range versions {
		packages = append(packages, tiny{Name: "tool", Version: version})
	}
	key, _ := m.signedRepo("/srv/repo/vendor/"+dir, packages...)
	m.write(site+"/a.asc", key)
}

func (m *machine) vendorLists() string {
	m.t.Helper()
	return m.sh("ls /var/lib/apt/lists | grep 127.0.0.1 || true")
}

func TestArchivesOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.write("/root/vendor.pl", vendorServer)
	m.sh("perl /root/vendor.pl >/dev/null 2>&1; echo 'Acquire::Retries 0;' >/etc/apt/apt.conf.d/9retries")
	all := []rule{
		{"ARepositoryNeverBreaksApt", testARepositoryNeverBreaksApt},
		{"TheRunThatMendsASourceIsNotStoppedByIt", testTheRunThatMendsASourceIsNotStoppedByIt},
		{"ADeadSourceStopsNoOtherArchive", testADeadSourceStopsNoOtherArchive},
		{"APinAboveAPackageCounts", testAPinAboveAPackageCounts},
		{"AnArchivesLoginMayComeInTheSameRun", testAnArchivesLoginMayComeInTheSameRun},
		{"AReleasePackageMayBringTheSource", testAReleasePackageMayBringTheSource},
		{"ListsAreKnownByAptsNames", testListsAreKnownByAptsNames},
		{"ListsThatAnotherSourceNeedsStay", testListsThatAnotherSourceNeedsStay},
		{"KeysAreTakenAsPeopleHaveThem", testKeysAreTakenAsPeopleHaveThem},
		{"RollbackReturnsToTheVersion", testRollbackReturnsToTheVersion},
		{"LatestWaitsForAPhasedUpdate", testLatestWaitsForAPhasedUpdate},
		{"AUnitThatItsPackageStartsIsReportedAsStarted", testAUnitThatItsPackageStartsIsReportedAsStarted},
		{"ThePlanNamesACopyOfTheSource", testThePlanNamesACopyOfTheSource},
		{"AChangedOriginGetsAHint", testAChangedOriginGetsAHint},
		{"AnUnmarkedPasswordInAnArchivesURLStaysPrivate", testAnUnmarkedPasswordStaysPrivate},
		{"ADownloadsCertificateMayComeInTheSameRun", testACertificateMayComeInTheSameRun},
		{"APackagesServerThatIsAwayStopsOnlyItsLeaf", testAPackagesServerIsAway},
		{"APatternKeepsPackagesAbsent", testAPatternKeepsPackagesAbsent},
		{"AnAbsentPackageDependsOnNoScrollBefore", testAnAbsentPackageDependsOnNoScrollBefore},
		{"AbsentPackagesComeBackInAnyOrder", testAbsentPackagesComeBackInAnyOrder},
		{"AHostWithoutListsGetsThem", testAHostWithoutListsGetsThem},
	}
	for i, r := range all {
		all[i].test = func(t *testing.T, m *machine) {
			m.sh("rm -rf /srv/repo/vendor /var/lib/apt/lists/127.* " + vendorList)
			m.publish("a", "1")
			r.test(t, m)
		}
	}
	m.rules(all...)
}

func testARepositoryNeverBreaksApt(t *testing.T, m *machine) {
	m.sh("cp " + site + "/a.asc /usr/share/keyrings/v.asc")
	m.write(vendorList, "deb [signed-by=/usr/share/keyrings/v.asc] "+vendorURL+" ./\n")
	m.declare("file \"/etc/before\" { content = \"x\" }\n" + vendorRepo)
	says(t, m.applyFails(1), vendorList+" has this archive with another Signed-By")

	// A step of the run writes the other file, so only the check after the write can find it.
	m.sh("mv " + vendorList + " /root/v.list")
	m.declare("file \"" + vendorList + "\" { content = file(\"/root/v.list\") }\n" + vendorRepo)
	says(t, m.applyFails(3), vendorList+" has this archive with another Signed-By")

	m.sh("mv /root/v.list " + vendorList)
	m.declare("file \"" + vendorList + "\" { ensure = \"absent\" }\n" + vendorRepo + plainTool)
	m.apply()
	m.has("tool=1")
	m.must("apt-get", "indextargets")
}

func testTheRunThatMendsASourceIsNotStoppedByIt(t *testing.T, m *machine) {
	m.declare(vendorRepo + latestTool)
	m.apply()
	m.publish("a", "2")
	m.apply()
	m.has("tool=2")
	m.sh("rm -r /srv/repo/vendor/a")
	m.publish("b", "3")
	m.declare(oneAttempt + vendorArchive("http://127.0.0.1:8419/b", "./") + "apt \"tool\" { version = \"3\" }\n")
	m.apply()
	m.has("tool=3")
	if lists := m.vendorLists(); strings.Contains(lists, "_a_") {
		t.Errorf("the lists of the old URL stay:\n%s", lists)
	}
}

func testADeadSourceStopsNoOtherArchive(t *testing.T, m *machine) {
	m.write(vendorList, "deb http://127.0.0.1:8419/dead ./\n")
	m.declare(vendorRepo + plainTool)
	m.apply()
	m.has("tool=1")
	m.declare(vendorRepo + latestTool)
	says(t, m.applyFails(1), "/dead ./ Release' does not have a Release file")
	m.declare("file \"" + vendorList + "\" { ensure = \"absent\" }\n" + vendorRepo + latestTool)
	says(t, m.apply().stdout, "version known during the run, after file:"+vendorList)
	m.has("tool=1")
}

func testAPinAboveAPackageCounts(t *testing.T, m *machine) {
	const pin = "file \"/etc/apt/preferences.d/tool\" { content = \"Package: tool\\nPin: version 1\\nPin-Priority: 900\\n\" }\n"
	m.publish("a", "1", "2")
	m.declare(pin + vendorRepo + plainTool)
	says(t, m.plan("--json"), `"known_during_run": true`)
	m.apply()
	m.has("tool=1")
	m.settled()
	m.destroy()
	m.repo(tiny{Name: "tool", Version: "1"}, tiny{Name: "tool", Version: "2"})
	m.declare(pin + plainTool)
	says(t, m.apply().stdout, "apt:tool install version known during the run, after file:/etc/apt/preferences.d/tool")
	m.has("tool=1")
}

func testAnArchivesLoginMayComeInTheSameRun(_ *testing.T, m *machine) {
	m.write("/srv/repo/vendor/closed", "")
	m.declare("file \"/etc/apt/auth.conf.d/v.conf\" { content = \"machine http://127.0.0.1:8419 login ci password pw\\n\" }\n" + vendorRepo + plainTool)
	m.apply()
	m.has("tool=1")
}

func testAReleasePackageMayBringTheSource(_ *testing.T, m *machine) {
	release := tiny{Name: "release", Files: map[string]string{vendorList: "deb [trusted=yes] " + vendorURL + " ./\n"}}
	m.check(release.build(m.inside(site)))
	m.declare("apt \"release\" { source = \"" + release.file() + "\" }\n" + plainTool)
	m.apply()
	m.has("tool=1")
}

func testListsAreKnownByAptsNames(t *testing.T, m *machine) {
	m.declare(vendorArchive("http://ci:pw@127.0.0.1:8419/a", "/"))
	m.apply()
	says(t, m.vendorLists(), "Packages")
	m.sh("rm -r /srv/repo/vendor/a")
	says(t, m.apply().stdout, "No changes.")
	m.destroy()
	if lists := m.vendorLists(); lists != "" {
		t.Errorf("the lists stay:\n%s", lists)
	}
}

func testListsThatAnotherSourceNeedsStay(t *testing.T, m *machine) {
	m.sh(`cd /srv/repo/vendor/a; for c in main extra; do d=dists/st/$c/binary-$(dpkg --print-architecture); mkdir -p $d; cp Packages $d; done`)
	m.write(vendorList, "deb [trusted=yes] "+vendorURL+" st main\n")
	m.declare("repository \"v\" {\n  url = \"" + vendorURL + "\"\n  suites = [\"st\"]\n  components = [\"extra\"]\n  options = { Trusted = \"yes\" }\n}\n")
	m.apply()
	m.sh("apt-get update -q")
	m.destroy()
	if lists := m.vendorLists(); !strings.Contains(lists, "_main_") || strings.Contains(lists, "_extra_") {
		t.Errorf("the lists are:\n%s", lists)
	}
}

func testKeysAreTakenAsPeopleHaveThem(t *testing.T, m *machine) {
	other, otherPrint := m.signedRepo("/srv/repo/vendor/b")
	own, ownPrint := m.signedRepo("/srv/repo/vendor/a")
	m.write(site+"/a.asc", strings.ReplaceAll(other+own, "\n", "\r\n"))
	m.declare(strings.Replace(vendorRepo, "  key =", fmt.Sprintf("  fingerprint = \"%s, %s\"\n  options = { Types = \"deb deb-src\" }\n  key =", ownPrint, otherPrint), 1))
	m.apply()
	says(t, m.read("/etc/apt/sources.list.d/v.sources"), "Types: deb deb-src URIs:")
	m.settled()
	m.destroy()

	past := &packet.Config{KeyLifetimeSecs: 3600, Time: func() time.Time { return time.Unix(1650000000, 0) }}
	expired, _ := m.signedRepoAs(past, "/srv/repo/vendor/a")
	m.write(site+"/a.asc", expired)
	m.declare(vendorRepo)
	if m.exists("/usr/bin/sqv") { // apt 3 accepts a signature that was made before its key expired
		says(t, m.plan(), "+ repository:v create")
	} else {
		says(t, m.golem(1, "plan", site).stderr, "The key has expired.")
	}

	m.write(site+"/a.asc", "\x99\x01\x0d\x04\x62\x56\x5f\x80\x01\x08\x00\xff")
	says(t, m.golem(1, "plan", site).stderr, "--export --armor")
}

func testRollbackReturnsToTheVersion(t *testing.T, m *machine) {
	m.declare(latestTool)
	for _, version := range []string{"1", "2"} {
		m.repo(tiny{Name: "tool", Version: version})
		m.apply()
	}
	says(t, m.plan(), "This plan uses apt's lists as they are.")
	m.repo(tiny{Name: "tool", Version: "3"})
	says(t, m.golem(0, "rollback", "--auto-approve", site).stdout, "the revision had another version; version 2 → 1")
	m.has("tool=1")
	says(t, m.golem(0, "rollback", "--auto-approve", "--to", "1", site).stdout, "No changes.")
}

func testLatestWaitsForAPhasedUpdate(t *testing.T, m *machine) {
	if strings.Contains(m.read("/etc/os-release"), "bullseye") {
		t.Skip("this apt has no phased upgrades")
	}
	m.repo(tiny{Name: "tool", Version: "1"})
	m.declare(latestTool)
	m.apply()
	m.repo(tiny{Name: "tool", Version: "2"})
	index := m.index()
	index["tool_2_all.deb"] = strings.Replace(index["tool_2_all.deb"], "Section:", "Phased-Update-Percentage: 0\nSection:", 1)
	m.setIndex(index)
	m.write("/etc/apt/apt.conf.d/9phased", "APT::Get::Never-Include-Phased-Updates true;\n") // or apt takes them in a container
	defer m.sh("rm /etc/apt/apt.conf.d/9phased")
	says(t, m.apply().stdout, "No changes.")
}

func testAHostWithoutListsGetsThem(t *testing.T, m *machine) {
	m.repo(tiny{Name: "needed"}, tiny{Name: "mentioned"})
	app := tiny{Name: "app", Depends: "needed", Conflicts: "mentioned (<< 1)"}
	m.check(app.build(m.inside(site)))
	const noLists = "rm -f /var/lib/apt/lists/_* /var/cache/apt/*.bin"
	m.sh(noLists)
	scroll := "apt \"app\" { source = \"" + app.file() + "\" }\n"
	m.declare(scroll)
	m.apply()
	m.has("needed=1.0")
	m.sh(noLists)
	m.declare(scroll + "apt \"mentioned\" {}\n")
	says(t, m.golem(1, "plan", site).stderr, "There are no lists on this host")
	m.apply()
	m.has("mentioned=1.0")
}

func testAUnitThatItsPackageStartsIsReportedAsStarted(t *testing.T, m *machine) {
	m.repo(unitPackage("tool"))
	m.declare(plainTool + "service \"tool.service\" { state = \"running\" }\n")
	says(t, m.apply().stdout, "1 installed, 1 started")
	says(t, m.must("sh", "-c", "setpriv --reuid=nobody env HOME=/nonexistent golem history 2>&1"), "root has one in /var/lib/golem")
}
