package packages

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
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

var vendorRepo = machine.OneAttempt + vendorArchive(vendorURL, "./")

// publish signs the vendor's archive in a directory with a new key, and puts that beside the scroll.
func publish(m *machine.Machine, dir string, versions ...string) {
	m.T.Helper()
	var packages []machine.Package
	for _, version := range versions {
		packages = append(packages, machine.Package{Name: "tool", Version: version})
	}
	key, _ := m.SignedRepo("/srv/repo/vendor/"+dir, packages...)
	m.Write(machine.Site+"/a.asc", key)
}

func vendorLists(m *machine.Machine) string {
	m.T.Helper()
	return m.Sh("ls /var/lib/apt/lists | grep 127.0.0.1 || true")
}

func TestArchivesOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Write("/root/vendor.pl", vendorServer)
	m.Sh("perl /root/vendor.pl >/dev/null 2>&1; echo 'Acquire::Retries 0;' >/etc/apt/apt.conf.d/9retries")
	all := []machine.Rule{
		{Name: "ARepositoryNeverBreaksApt", Test: testARepositoryNeverBreaksApt},
		{Name: "TheRunThatMendsASourceIsNotStoppedByIt", Test: testTheRunThatMendsASourceIsNotStoppedByIt},
		{Name: "ADeadSourceStopsNoOtherArchive", Test: testADeadSourceStopsNoOtherArchive},
		{Name: "APinAboveAPackageCounts", Test: testAPinAboveAPackageCounts},
		{Name: "AnArchivesLoginMayComeInTheSameRun", Test: testAnArchivesLoginMayComeInTheSameRun},
		{Name: "AReleasePackageMayBringTheSource", Test: testAReleasePackageMayBringTheSource},
		{Name: "ListsAreKnownByAptsNames", Test: testListsAreKnownByAptsNames},
		{Name: "ListsThatAnotherSourceNeedsStay", Test: testListsThatAnotherSourceNeedsStay},
		{Name: "KeysAreTakenAsPeopleHaveThem", Test: testKeysAreTakenAsPeopleHaveThem},
		{Name: "RollbackReturnsToTheVersion", Test: testRollbackReturnsToTheVersion},
		{Name: "LatestWaitsForAPhasedUpdate", Test: testLatestWaitsForAPhasedUpdate},
		{Name: "AUnitThatItsPackageStartsIsReportedAsStarted", Test: testAUnitThatItsPackageStartsIsReportedAsStarted},
		{Name: "ThePlanNamesACopyOfTheSource", Test: testThePlanNamesACopyOfTheSource},
		{Name: "AChangedOriginGetsAHint", Test: testAChangedOriginGetsAHint},
		{Name: "AnUnmarkedPasswordInAnArchivesURLStaysPrivate", Test: testAnUnmarkedPasswordStaysPrivate},
		{Name: "ADownloadsCertificateMayComeInTheSameRun", Test: testACertificateMayComeInTheSameRun},
		{Name: "APackagesServerThatIsAwayStopsOnlyItsLeaf", Test: testAPackagesServerIsAway},
		{Name: "APatternKeepsPackagesAbsent", Test: testAPatternKeepsPackagesAbsent},
		{Name: "AnAbsentPackageDependsOnNoScrollBefore", Test: testAnAbsentPackageDependsOnNoScrollBefore},
		{Name: "AbsentPackagesComeBackInAnyOrder", Test: testAbsentPackagesComeBackInAnyOrder},
		{Name: "AHostWithoutListsGetsThem", Test: testAHostWithoutListsGetsThem},
	}
	for i, r := range all {
		all[i].Test = func(t *testing.T, m *machine.Machine) {
			m.Sh("rm -rf /srv/repo/vendor /var/lib/apt/lists/127.* " + vendorList)
			publish(m, "a", "1")
			r.Test(t, m)
		}
	}
	m.Rules(all...)
}

func testARepositoryNeverBreaksApt(t *testing.T, m *machine.Machine) {
	m.Sh("cp " + machine.Site + "/a.asc /usr/share/keyrings/v.asc")
	m.Write(vendorList, "deb [signed-by=/usr/share/keyrings/v.asc] "+vendorURL+" ./\n")
	m.Declare("file \"/etc/before\" { content = \"x\" }\n" + vendorRepo)
	harness.Says(t, m.ApplyFails(1), vendorList+" has this archive with another Signed-By")

	// A step of the run writes the other file, so only the check after the write can find it.
	m.Sh("mv " + vendorList + " /root/v.list")
	m.Declare("file \"" + vendorList + "\" { content = file(\"/root/v.list\") }\n" + vendorRepo)
	harness.Says(t, m.ApplyFails(3), vendorList+" has this archive with another Signed-By")

	m.Sh("mv /root/v.list " + vendorList)
	m.Declare("file \"" + vendorList + "\" { ensure = \"absent\" }\n" + vendorRepo + plainTool)
	m.Apply()
	m.Has("tool=1")
	m.Must("apt-get", "indextargets")
}

func testTheRunThatMendsASourceIsNotStoppedByIt(t *testing.T, m *machine.Machine) {
	m.Declare(vendorRepo + latestTool)
	m.Apply()
	publish(m, "a", "2")
	m.Apply()
	m.Has("tool=2")
	m.Sh("rm -r /srv/repo/vendor/a")
	publish(m, "b", "3")
	m.Declare(machine.OneAttempt + vendorArchive("http://127.0.0.1:8419/b", "./") + "apt \"tool\" { version = \"3\" }\n")
	m.Apply()
	m.Has("tool=3")
	if lists := vendorLists(m); strings.Contains(lists, "_a_") {
		t.Errorf("the lists of the old URL stay:\n%s", lists)
	}
}

func testADeadSourceStopsNoOtherArchive(t *testing.T, m *machine.Machine) {
	m.Write(vendorList, "deb http://127.0.0.1:8419/dead ./\n")
	m.Declare(vendorRepo + plainTool)
	m.Apply()
	m.Has("tool=1")
	m.Declare(vendorRepo + latestTool)
	harness.Says(t, m.ApplyFails(1), "/dead ./ Release' does not have a Release file")
	m.Declare("file \"" + vendorList + "\" { ensure = \"absent\" }\n" + vendorRepo + latestTool)
	harness.Says(t, m.Apply().Stdout, "version known during the run, after file:"+vendorList)
	m.Has("tool=1")
}

func testAPinAboveAPackageCounts(t *testing.T, m *machine.Machine) {
	const pin = "file \"/etc/apt/preferences.d/tool\" { content = \"Package: tool\\nPin: version 1\\nPin-Priority: 900\\n\" }\n"
	publish(m, "a", "1", "2")
	m.Declare(pin + vendorRepo + plainTool)
	harness.Says(t, m.Plan("--json"), `"known_during_run": true`)
	m.Apply()
	m.Has("tool=1")
	m.Settled()
	m.Destroy()
	m.Repo(machine.Package{Name: "tool", Version: "1"}, machine.Package{Name: "tool", Version: "2"})
	m.Declare(pin + plainTool)
	harness.Says(t, m.Apply().Stdout, "apt:tool install version known during the run, after file:/etc/apt/preferences.d/tool")
	m.Has("tool=1")
}

func testAnArchivesLoginMayComeInTheSameRun(_ *testing.T, m *machine.Machine) {
	m.Write("/srv/repo/vendor/closed", "")
	m.Declare("file \"/etc/apt/auth.conf.d/v.conf\" { content = \"machine http://127.0.0.1:8419 login ci password pw\\n\" }\n" + vendorRepo + plainTool)
	m.Apply()
	m.Has("tool=1")
}

func testAReleasePackageMayBringTheSource(_ *testing.T, m *machine.Machine) {
	release := machine.Package{Name: "release", Files: map[string]string{vendorList: "deb [trusted=yes] " + vendorURL + " ./\n"}}
	m.Check(release.Build(m.Inside(machine.Site)))
	m.Declare("apt \"release\" { source = \"" + release.File() + "\" }\n" + plainTool)
	m.Apply()
	m.Has("tool=1")
}

func testListsAreKnownByAptsNames(t *testing.T, m *machine.Machine) {
	m.Declare(vendorArchive("http://ci:pw@127.0.0.1:8419/a", "/"))
	m.Apply()
	harness.Says(t, vendorLists(m), "Packages")
	m.Sh("rm -r /srv/repo/vendor/a")
	harness.Says(t, m.Apply().Stdout, "No changes.")
	m.Destroy()
	if lists := vendorLists(m); lists != "" {
		t.Errorf("the lists stay:\n%s", lists)
	}
}

func testListsThatAnotherSourceNeedsStay(t *testing.T, m *machine.Machine) {
	m.Sh(`cd /srv/repo/vendor/a; for c in main extra; do d=dists/st/$c/binary-$(dpkg --print-architecture); mkdir -p $d; cp Packages $d; done`)
	m.Write(vendorList, "deb [trusted=yes] "+vendorURL+" st main\n")
	m.Declare("repository \"v\" {\n  url = \"" + vendorURL + "\"\n  suites = [\"st\"]\n  components = [\"extra\"]\n  options = { Trusted = \"yes\" }\n}\n")
	m.Apply()
	m.Sh("apt-get update -q")
	m.Destroy()
	if lists := vendorLists(m); !strings.Contains(lists, "_main_") || strings.Contains(lists, "_extra_") {
		t.Errorf("the lists are:\n%s", lists)
	}
}

func testKeysAreTakenAsPeopleHaveThem(t *testing.T, m *machine.Machine) {
	other, otherPrint := m.SignedRepo("/srv/repo/vendor/b")
	own, ownPrint := m.SignedRepo("/srv/repo/vendor/a")
	m.Write(machine.Site+"/a.asc", strings.ReplaceAll(other+own, "\n", "\r\n"))
	m.Declare(strings.Replace(vendorRepo, "  key =", fmt.Sprintf("  fingerprint = \"%s, %s\"\n  options = { Types = \"deb deb-src\" }\n  key =", ownPrint, otherPrint), 1))
	m.Apply()
	harness.Says(t, m.Read("/etc/apt/sources.list.d/v.sources"), "Types: deb deb-src URIs:")
	m.Settled()
	m.Destroy()

	past := &packet.Config{KeyLifetimeSecs: 3600, Time: func() time.Time { return time.Unix(1650000000, 0) }}
	expired, _ := m.SignedRepoAs(past, "/srv/repo/vendor/a")
	m.Write(machine.Site+"/a.asc", expired)
	m.Declare(vendorRepo)
	if m.Exists("/usr/bin/sqv") { // apt 3 accepts a signature that was made before its key expired
		harness.Says(t, m.Plan(), "+ repository:v create")
	} else {
		harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "The key has expired.")
	}

	m.Write(machine.Site+"/a.asc", "\x99\x01\x0d\x04\x62\x56\x5f\x80\x01\x08\x00\xff")
	harness.SaysAll(t, m.Golem(1, "plan", machine.Site).Stderr, "not UTF-8 text at line 1, column 1", "filebase64")
	m.Declare(strings.Replace(vendorRepo, `file("a.asc")`, `filebase64("a.asc")`, 1))
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "--export --armor")
}

func testRollbackReturnsToTheVersion(t *testing.T, m *machine.Machine) {
	m.Declare(latestTool)
	for _, version := range []string{"1", "2"} {
		m.Repo(machine.Package{Name: "tool", Version: version})
		m.Apply()
	}
	harness.Says(t, m.Plan(), "This plan uses apt's lists as they are.")
	m.Repo(machine.Package{Name: "tool", Version: "3"})
	harness.Says(t, m.Golem(0, "rollback", "--auto-approve", machine.Site).Stdout, "the revision had another version; version 2 → 1")
	m.Has("tool=1")
	harness.Says(t, m.Golem(0, "rollback", "--auto-approve", "--to", "1", machine.Site).Stdout, "No changes.")
}

func testLatestWaitsForAPhasedUpdate(t *testing.T, m *machine.Machine) {
	if strings.Contains(m.Read("/etc/os-release"), "bullseye") {
		t.Skip("this apt has no phased upgrades")
	}
	m.Repo(machine.Package{Name: "tool", Version: "1"})
	m.Declare(latestTool)
	m.Apply()
	m.Repo(machine.Package{Name: "tool", Version: "2"})
	index := m.Index()
	index["tool_2_all.deb"] = strings.Replace(index["tool_2_all.deb"], "Section:", "Phased-Update-Percentage: 0\nSection:", 1)
	m.SetIndex(index)
	m.Write("/etc/apt/apt.conf.d/9phased", "APT::Get::Never-Include-Phased-Updates true;\n") // or apt takes them in a container
	defer m.Sh("rm /etc/apt/apt.conf.d/9phased")
	harness.Says(t, m.Apply().Stdout, "No changes.")
}

func testAHostWithoutListsGetsThem(t *testing.T, m *machine.Machine) {
	m.Repo(machine.Package{Name: "needed"}, machine.Package{Name: "mentioned"})
	app := machine.Package{Name: "app", Depends: "needed", Conflicts: "mentioned (<< 1)"}
	m.Check(app.Build(m.Inside(machine.Site)))
	const noLists = "rm -f /var/lib/apt/lists/_* /var/cache/apt/*.bin"
	m.Sh(noLists)
	scroll := "apt \"app\" { source = \"" + app.File() + "\" }\n"
	m.Declare(scroll)
	m.Apply()
	m.Has("needed=1.0")
	m.Sh(noLists)
	m.Declare(scroll + "apt \"mentioned\" {}\n")
	harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "There are no lists on this host")
	m.Apply()
	m.Has("mentioned=1.0")
}

func testAUnitThatItsPackageStartsIsReportedAsStarted(t *testing.T, m *machine.Machine) {
	m.Repo(machine.UnitPackage("tool"))
	m.Declare(plainTool + "service \"tool.service\" { state = \"running\" }\n")
	harness.Says(t, m.Apply().Stdout, "1 installed, 1 started")
	harness.Says(t, m.Must("sh", "-c", "setpriv --reuid=nobody env HOME=/nonexistent golem history 2>&1"), "root has one in /var/lib/golem")
}
