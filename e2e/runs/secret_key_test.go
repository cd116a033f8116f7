package runs

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	keyFile  = "/var/lib/golem/planroom.db.key"
	otherKey = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff\n"
)

// replacesKey is a command that replaces the key file with otherKey, as a restore does.
var replacesKey = `
command "fetch" {
  run     = ["sh", "-c", "umask 077; echo ` + strings.TrimSpace(otherKey) + ` >$0.tmp; cp $0 $0.replaced-1 && mv $0.tmp $0", host.key_file]
  timeout = "24h"
}
`

func testAKeyFileThatIsReplacedDuringARunWins(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("db", "") + replacesKey)
	if said := m.Apply("--target=web").Stdout; !strings.HasSuffix(said, "so apply again:\n  golem apply --auto-approve "+machine.Site+"\n") {
		t.Errorf("the output does not end with the next command:\n%s", said)
	}
	first := m.Read("/etc/pw")
	if m.Apply(); m.Read("/etc/pw") == first || m.Read(keyFile) != otherKey {
		t.Fatal("the second run did not use the new key")
	}
	if kept := m.Sh("cat " + keyFile + ".replaced-*"); len(kept) != len(otherKey) {
		t.Errorf("the replaced key is not kept exactly once: %q", kept)
	}

	m.Must("rm", keyFile) // as in a journal of an earlier release
	if harness.Says(t, m.Plan(), "No changes."); m.Exists(keyFile) {
		t.Error("a plan wrote the key file")
	}
	harness.Says(t, m.Apply().Stdout, "No changes.")
	harness.Says(t, m.Sh("stat -c %a "+keyFile+"; cat "+keyFile), "600\n"+otherKey)

	for _, damaged := range []string{"", otherKey[2:]} {
		m.Write(keyFile, damaged)
		harness.SaysAll(t, m.Golem(1, machine.ApplySite...).Stderr, keyFile+" is damaged", "golem state key import")
	}
	m.Must("rm", keyFile)
}

func testABackupHasTheCurrentKey(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("db", ""))
	m.Apply()
	first := m.Read(keyFile)
	m.Write(keyFile, otherKey)
	m.Golem(0, "state", "backup", "/dev/shm/golem.backup")
	m.Sh("rm /var/lib/golem/planroom.db")
	m.Write(keyFile, first)
	m.Golem(0, "state", "restore", "/dev/shm/golem.backup")
	harness.Says(t, m.Sh("cat "+keyFile+" "+keyFile+".replaced-*"), otherKey+first)
}

func testNoPlanOutlivesItsKey(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("db", ""))
	m.Apply()
	harness.Says(t, m.Apply().Stdout, "No changes.")
	m.Plan("--out", "/dev/shm/web.plan")
	first := m.Read(keyFile)
	m.Write(keyFile, otherKey)
	harness.Says(t, m.Golem(5, "apply", "/dev/shm/web.plan").Stderr, "data.secret.db is no longer")
	harness.Says(t, m.Apply().Stdout, "~ file:/etc/pw")
	harness.Says(t, m.Sh("cat "+keyFile+".replaced-*"), first)
}

// answer runs a shell command at a terminal, and answers its question. It returns what the terminal showed.
func answer(m *machine.Machine, code int, word, line string) string {
	m.T.Helper()
	const script = `: >/dev/shm/shown
{ until grep -q 'to continue\|^Script done' /dev/shm/shown; do sleep 0.05; done; echo "$0"; } | NO_COLOR=1 script -qefc "$1" /dev/shm/shown`
	a := m.Run("sh", "-c", script, word, line)
	if a.Code != code {
		m.T.Fatalf("%s exits %d, not %d:\n%s", line, a.Code, code, a.Stdout+a.Stderr)
	}
	return a.Stdout
}

func testAnUnattendedRunReplacesNoLostKey(t *testing.T, m *machine.Machine) {
	const variables = "/usr/local/lib/golem/shop.env"
	m.Declare(secretProcess(""))
	m.Apply()
	old := m.Read(variables)
	m.Sh("golem state backup /dev/shm/golem.backup; golem state key export >/dev/shm/key")
	for _, wayBack := range []string{"golem state key import - </dev/shm/key", "golem state restore /dev/shm/golem.backup"} {
		m.Sh("rm -r /var/lib/golem")
		harness.SaysAll(t, m.Golem(1, machine.ApplySite...).Stderr, "golem state restore FILE", "golem-restic key | golem state key import -")
		m.Plan("--out", "/dev/shm/web.plan")
		for _, again := range [][]string{{"apply", "/dev/shm/web.plan"}, machine.ApplySite} {
			harness.Says(t, m.Golem(1, again...).Stderr, "every generated secret would be replaced")
		}
		harness.Says(t, m.Golem(1, "state", "key", "export").Stderr, "none yet")
		m.Sh(wayBack)
		if said := m.Plan() + m.Apply().Stdout; strings.Contains(said, "new secret") {
			t.Errorf("after %s, golem warns:\n%s", wayBack, said)
		}
		m.Holds(variables, old)
	}
}

func testAKeyIsImportedInEveryForm(t *testing.T, m *machine.Machine) {
	windows := strings.TrimSpace(otherKey) + "\r\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(windows, ""), "\x00") + "\x00"
	for _, bad := range []string{"", otherKey[1:], otherKey + otherKey, strings.Repeat("x", 9000)} {
		m.Write("/dev/shm/key", bad)
		harness.Says(t, m.Golem(1, "state", "key", "import", "/dev/shm/key").Stderr, "it is neither a key")
	}
	if m.Exists("/var/lib/golem") {
		t.Error("a bad key left something")
	}
	for _, text := range []string{otherKey, "\ufeff" + windows, utf16} {
		m.Write("/dev/shm/key", text)
		m.Sh("rm -rf /var/lib/golem; golem state key import /dev/shm/key")
		harness.Says(t, m.Sh("stat -c %a /var/lib/golem /var/lib/golem/*; golem state key export"), "700\n600\n"+otherKey)
	}
	m.Declare(secretFile("db", ""))
	m.Apply()
	m.Sh("golem state backup /dev/shm/golem.backup; echo damaged >" + keyFile + "; golem state key import /dev/shm/golem.backup")
	m.Holds(keyFile, otherKey)
}

func testAKeyInUseIsReplacedOnlyWithApproval(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("db", ""))
	m.Apply()
	first := m.Sh("mv " + keyFile + " /dev/shm/first; golem state key export")
	m.Write("/dev/shm/key", otherKey)
	harness.Says(t, m.Golem(1, "state", "key", "import", "/dev/shm/key").Stderr, "--auto-approve")
	harness.Says(t, answer(m, 1, "no", "golem state key import /dev/shm/key"), "not approved")
	harness.Says(t, m.Plan(), "No changes.")
	answer(m, 0, "yes", "cat /dev/shm/key | golem state key import -")
	harness.Says(t, m.Sh("cat "+keyFile+" "+keyFile+".replaced-*"), otherKey+first)

	m.Declare(secretFile("db", "") + `command "locked" { run = ["golem", "state", "key", "import", "--auto-approve", "/dev/shm/first"] }`)
	harness.Says(t, m.Apply().Stdout, "The key for secrets changed")
	m.Holds(keyFile, first)

	// A guard runs after the secrets were derived, and before the first step.
	m.Declare(secretFile("db", "") + "command \"early\" {\nrun = [\"true\"]\nunless = [\"cp\", \"/dev/shm/key\", host.key_file]\n}")
	harness.Says(t, m.Golem(5, machine.ApplySite...).Stderr, "the key for secrets has changed")
}
