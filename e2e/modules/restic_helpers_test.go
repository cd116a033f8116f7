package modules

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	resticPassword = "it's $0 correct, horse"
	inDirectory    = `repository = "/mnt/store/prod"`
	withPassword   = `password = "` + resticPassword + `"`
	takingOver     = "restore = \"latest\"\ntake_over = true"

	// wiki is a server that was written by hand, without needs. Each of its starts logs the page and the secret that it finds.
	wiki = `data "secret" "wiki" {}
scroll "wiki" {
  user "wiki" { system = true }
  directory "/srv/wiki" { owner = "wiki" }
  process "wiki" {
    command = ["/bin/sh", "-c", "echo \"$(cat /srv/wiki/page) $KEY\" >>/tmp/starts; exec sleep infinity"]
    user    = "wiki"
    env     = { KEY = data.secret.wiki.value }
  }
}
`
	wikiPaths = "paths = [\"/srv/wiki\", \"/etc/wiki key\"]\nignore = [\"/srv/repo\"]"

	writeWiki = `cd /srv/wiki; echo saved >page; mkdir -m 2750 'a dir' empty; echo key >'/etc/wiki key'; chmod 640 '/etc/wiki key'
for name in 'two words' '-rf' '*' "$(printf 'line\nbreak')" "$(printf 'latin\351')" .hidden; do echo "$name" | tee "./$name" >"a dir/$name"; done
ln -s /nowhere dangling; chown -hR wiki: . '/etc/wiki key'; find . '/etc/wiki key' -type f -exec touch --date=2020-02-02 {} +`
	listWiki = `find /srv/wiki '/etc/wiki key' -printf '%p %y %m %u %g %l\n' -type f -printf '%p %Ts\n' -exec md5sum {} + | sort`
)

// bootWithStore boots a host with a machine id of its own, on which a directory of the test is /mnt/store.
// In a test, that directory has the repository of inDirectory already, with a cheap key. A benchmark measures a real key.
func bootWithStore(tb testing.TB, store string, args ...string) *machine.Machine {
	tb.Helper()
	machine.Need(tb)
	if _, isTest := tb.(*testing.T); isTest {
		createCheapRepository(tb, store+"/prod")
	}
	m := machine.ServerHost(tb, append(args, "--bind="+store+":/mnt/store")...)
	m.NewMachineID()
	return m
}

// declareWiki declares the wiki, and below it the backup.
func declareWiki(m *machine.Machine, inputs ...string) {
	m.T.Helper()
	m.Declare(hurried + wiki + use(m, "backup", "restic", append(inputs, inDirectory, withPassword, wikiPaths)...))
}

// bootWiki boots a host whose wiki has data, and no backup yet.
func bootWiki(t *testing.T, store string, inputs ...string) *machine.Machine {
	t.Helper()
	m := bootWithStore(t, store)
	declareWiki(m, inputs...)
	m.Apply()
	m.Sh(writeWiki)
	return m
}

// restoreByTwoApplies wants both applies of a restore to name the snapshot's age.
func restoreByTwoApplies(m *machine.Machine) {
	m.T.Helper()
	harness.SaysAll(m.T, oneLine(m.ApplyFails(3)), "Ready to restore snapshot", " old (", "Apply again")
	harness.Says(m.T, m.Apply().Stdout, " old (")
	m.Settled()
}

// fetchKey runs the first command of a rebuild, and wants it to succeed.
func fetchKey(m *machine.Machine) {
	m.T.Helper()
	said := m.Golem(0, "apply", "--auto-approve", machine.Site, "--target", "backup").Stdout
	harness.SaysAll(m.T, said, "done", "Ready to restore snapshot", " old (", "apply again")
	if strings.Contains(said, "failed") {
		m.T.Errorf("the first command speaks of a failure:\n%s", said)
	}
}

// backUpWhole wants a whole backup, after which the status is OK.
func backUpWhole(m *machine.Machine) {
	m.T.Helper()
	harness.Says(m.T, m.Must("golem", "restic", "run"), " is whole")
	m.Golem(0, "status")
}

// declareWithBackup declares some leaves, and below them a backup without the input paths.
func declareWithBackup(m *machine.Machine, leaves string, inputs ...string) {
	m.T.Helper()
	m.Declare(hurried + leaves + use(m, "backup", "restic", append(inputs, inDirectory, withPassword, `ignore = ["/srv/repo"]`)...))
}

// datasetLeaf is a leaf with a dataset for /srv/NAME.
func datasetLeaf(name string, arguments ...string) string {
	return fmt.Sprintf("scroll %q {\ndataset %[1]q {\npaths = [\"/srv/%[1]s\"]\n%s\n}\n}\n", name, strings.Join(arguments, "\n"))
}

func installPython(m *machine.Machine) {
	m.T.Helper()
	m.Sh("apt-get install -y -qq --no-install-recommends python3 >/dev/null 2>&1")
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// resticRefuses wants golem-restic to fail with one line, which has a text and not the password.
func resticRefuses(m *machine.Machine, want string, args ...string) {
	m.T.Helper()
	a := m.Run(append([]string{"golem-restic"}, args...)...)
	isOneMessage := strings.Count(a.Stderr, "\n") == 1 && strings.Contains(a.Stderr, want)
	if a.Code != 1 || !isOneMessage || strings.Contains(a.Stdout+a.Stderr, resticPassword) {
		m.T.Errorf("golem-restic %v: exit %d, want one line with %q\n%s%s", args, a.Code, want, a.Stdout, a.Stderr)
	}
	m.T.Logf("golem-restic %v: %s", args, a.Stderr)
}

func statusFails(m *machine.Machine, want string) {
	m.T.Helper()
	harness.Says(m.T, oneLine(m.Golem(3, "status").Stdout), want)
}

func snapshotFiles(m *machine.Machine) []string {
	m.T.Helper()
	return strings.Fields(m.Must("ls", "/mnt/store/prod/snapshots"))
}

func wantOutput(m *machine.Machine, script, want string) {
	m.T.Helper()
	if got := m.Sh(script); got != want {
		m.T.Errorf("%s prints:\n%s\nwant:\n%s", script, got, want)
	}
}

func copyStore(from, to *machine.Machine) {
	to.T.Helper()
	to.Check(harness.Quiet(exec.Command("cp", "-a", from.Inside("/mnt/store"), to.Inside("/mnt"))))
}
