package runs

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestGeneratedSecrets has one host for the rules of data "secret".
func TestGeneratedSecrets(t *testing.T) {
	t.Parallel()
	machine.BootServers(t).Rules(
		machine.Rule{Name: "ASecretIsUsedInTheFirstRunAndStays", Test: testASecretIsUsedInTheFirstRunAndStays},
		machine.Rule{Name: "TheCommandPrintsTheVersionInUse", Test: testTheCommandPrintsTheVersionInUse},
		machine.Rule{Name: "TheCommandPrintsTheVersionThatAHashWasMadeFrom", Test: testTheCommandPrintsTheVersionOfAHash},
		machine.Rule{Name: "ALostJournalCanBeGotOver", Test: testALostJournalCanBeGotOver},
		machine.Rule{Name: "AnApplyThatIsNotApprovedHindersNoRestore", Test: testAnUnapprovedApplyHindersNoRestore},
		machine.Rule{Name: "ASavedPlanHasTheRealSecret", Test: testASavedPlanHasTheRealSecret},
		machine.Rule{Name: "AKeyFileThatIsReplacedDuringARunWins", Test: testAKeyFileThatIsReplacedDuringARunWins},
		machine.Rule{Name: "ABackupHasTheCurrentKey", Test: testABackupHasTheCurrentKey},
		machine.Rule{Name: "NoPlanOutlivesItsKey", Test: testNoPlanOutlivesItsKey},
		machine.Rule{Name: "AnUnattendedRunReplacesNoLostKey", Test: testAnUnattendedRunReplacesNoLostKey},
		machine.Rule{Name: "AKeyIsImportedInEveryForm", Test: testAKeyIsImportedInEveryForm},
		machine.Rule{Name: "AKeyInUseIsReplacedOnlyWithApproval", Test: testAKeyInUseIsReplacedOnlyWithApproval},
		machine.Rule{Name: "AWireGuardKeyIsGeneratedInOneRun", Test: testAWireGuardKeyIsGeneratedInOneRun},
		machine.Rule{Name: "APublicKeyIsThatOfTheRealTool", Test: testAPublicKeyIsThatOfTheRealTool},
		machine.Rule{Name: "AProtectedFileInAnEnvironmentChangesNoUnit", Test: testAProtectedFileInAnEnvironmentChangesNoUnit},
		machine.Rule{Name: "MistakesInASecretAreRefused", Test: testMistakesInASecretAreRefused},
	)
}

// secretFile is a scroll that writes a secret with some arguments to /etc/pw.
func secretFile(label, arguments string) string {
	return "data \"secret\" \"" + label + "\" {\n" + arguments + "\n}\nfile \"/etc/pw\" {\n content = \"${data.secret." + label + ".value}\\n\"\n mode = \"0600\"\n}\n"
}

func testASecretIsUsedInTheFirstRunAndStays(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("db", ""))
	harness.SaysAll(t, m.Plan(), "data.secret.db (known during the run)", "+ file:/etc/pw")
	harness.Says(t, m.Plan("--json"), `"pending": true`)
	harness.Says(t, m.Golem(1, "secret", "db").Stderr, "this host has none yet")
	if m.Exists("/var/lib/golem") {
		t.Error("a plan wrote a journal")
	}
	said := m.Apply("--verbose").Stdout
	value := m.Read("/etc/pw")
	if !regexp.MustCompile(`^[A-Za-z0-9]{32}\n$`).MatchString(value) || m.Golem(0, "secret", "db").Stdout != value {
		t.Fatalf("the file has %q, and golem secret prints %q", value, m.Golem(0, "secret", "db").Stdout)
	}
	journal := m.Sh("cat /var/lib/golem/planroom.db* 2>/dev/null | sha256sum")
	harness.Says(t, m.Apply().Stdout, "No changes.")
	if m.Sh("cat /var/lib/golem/planroom.db* 2>/dev/null | sha256sum") != journal {
		t.Error("a second apply wrote to the journal")
	}
	harness.Hides(t, strings.TrimSpace(value), said+m.Plan("--json")+m.Golem(0, "state", "export").Stdout+m.Golem(0, "show").Stdout)

	m.Destroy()
	m.Write("/root/other/main.hcl", "name = \"other\"\nscroll \"app\" { source = \"./app\" }\n")
	m.Write("/root/other/app/main.hcl", secretFile("renamed", `id = "db"`))
	m.Golem(0, "apply", "--auto-approve", "/root/other")
	if now := m.Read("/etc/pw"); now != value || m.Golem(0, "secret", "renamed").Stdout != value || m.Golem(0, "secret").Stdout != "db\n" {
		t.Errorf("after destroy, another scroll gets %q for the id, not %q", now, value)
	}
	m.Golem(0, "destroy", "--auto-approve", "/root/other")

	m.Sh("rm -r /var/lib/golem /root/other")
	if m.Apply(); m.Read("/etc/pw") == value {
		t.Error("another journal has the same secret")
	}
}

func testTheCommandPrintsTheVersionInUse(t *testing.T, m *machine.Machine) {
	inUse := func(when string) string {
		t.Helper()
		printed := m.Golem(0, "secret", "db").Stdout
		if printed != m.Read("/etc/pw") {
			t.Errorf("%s, golem secret prints another value than the file has", when)
		}
		return printed
	}
	m.Declare(secretFile("db", "length = 8\nformat = \"hex\""))
	m.Apply()
	first := inUse("at first")
	m.Declare(secretFile("db", "length = 8\nformat = \"hex\"\nversion = 2") + machine.FailingCheck)
	m.Golem(3, machine.ApplySite...)
	inUse("after a failed leaf")
	m.Declare(secretFile("db", "length = 8\nformat = \"hex\"\nversion = 2"))
	m.Apply()
	if second := inUse("with version 2"); second == first || len(second) != 17 {
		t.Errorf("version 2 is %q, and version 1 %q", second, first)
	}
	m.Golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web")
	if inUse("after a rollback") != first {
		t.Error("the rollback has another secret")
	}
	harness.Says(t, m.Golem(1, "secret", "nothing").Stderr, "golem secret lists the ids")
}

func testTheCommandPrintsTheVersionOfAHash(t *testing.T, m *machine.Machine) {
	declare := func(version int, more string) {
		m.Declare(fmt.Sprintf(`
data "secret" "t" { version = %d }
locals { login = { app = sensitive("app:${data.secret.t.value}") } }
file "/etc/pw" {
  content = sha256(local.login.app)
  mode    = "0600"
}
`, version) + more)
	}
	inUse := func(when string) {
		t.Helper()
		printed := strings.TrimSpace(m.Golem(0, "secret", "t").Stdout)
		if fmt.Sprintf("%x", sha256.Sum256([]byte("app:"+printed))) != m.Read("/etc/pw") {
			t.Errorf("%s, the file was not made from the value that golem secret prints", when)
		}
	}
	declare(1, "")
	m.Apply()
	declare(2, machine.FailingCheck)
	m.Golem(3, machine.ApplySite...)
	inUse("after a failed leaf")
	declare(2, "")
	m.Apply()
	inUse("with version 2")
	m.Golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web")
	inUse("after a rollback")
}

// secretProcess is a scroll with a process that has a generated secret, and more arguments.
func secretProcess(arguments string) string {
	return `
data "secret" "db" {}
process "shop" {
  command = ["./run"]
  bundle  = { run = "#!/bin/sh\nexec sleep infinity\n" }
  env     = { PASSWORD = data.secret.db.value }
  ` + arguments + `
}
`
}

func testALostJournalCanBeGotOver(t *testing.T, m *machine.Machine) {
	const warning, variables = "this run sets a new secret", "/usr/local/lib/golem/shop.env"
	defer m.Must("rm", "-rf", "/usr/local/lib/golem", "/var/lib/systemd/timers") // only the lost journals knew these as golem's
	m.Declare(secretProcess(`schedule = "yearly"`))
	if said := m.Apply().Stdout; strings.Contains(said, warning) {
		t.Errorf("the first apply warns:\n%s", said)
	}
	old := m.Read(variables)

	m.Sh("rm -r /var/lib/golem")
	m.Declare(secretProcess(""))
	said := answer(m, 0, "yes", "golem apply "+machine.Site)
	harness.SaysAll(t, said, "process:shop has golem's mark", warning, "golem state restore", "is managed again",
		variables+" the journal has no record of this version")
	harness.Says(t, m.Read(variables), strings.TrimSpace(m.Golem(0, "secret", "db").Stdout))
	harness.Says(t, m.Golem(0, "backups", "show", "1").Stdout, old)
	if m.Active("shop.service") != "active" || m.Exists("/etc/systemd/system/shop.timer") {
		t.Error("the service does not run, or its old timer stays")
	}
	harness.Says(t, m.Plan(), "No changes.")

	m.Sh("rm -r /var/lib/golem")
	m.Declare(secretProcess("") + machine.FailingCheck)
	before := m.Read(variables)
	answer(m, 3, "yes", "golem apply "+machine.Site)
	if m.Active("shop.service") != "active" || m.Read(variables) != before {
		t.Error("after a failed leaf, the process is not as it was")
	}
	m.Declare(secretProcess(""))
	m.Apply()
	m.Destroy()
	if left := m.Sh("find /etc/systemd/system /usr/local/lib/golem -name 'shop.*' -o -name run"); left != "" {
		t.Errorf("after destroy, the host has\n%s", left)
	}
}

func testAnUnapprovedApplyHindersNoRestore(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("db", ""))
	m.Apply()
	m.Golem(0, "state", "backup", "/dev/shm/golem.backup")
	m.Sh("rm -r /var/lib/golem")
	harness.Says(t, m.Golem(1, "apply", machine.Site).Stderr, "--auto-approve")
	if !m.Exists("/var/lib/golem/planroom.db") {
		t.Fatal("the apply made no journal, so the test shows nothing")
	}
	m.Golem(0, "state", "restore", "/dev/shm/golem.backup")
	harness.Says(t, m.Plan(), "No changes.")
	harness.Says(t, m.Golem(1, "state", "restore", "/dev/shm/golem.backup").Stderr, "there is a journal")
}

func testASavedPlanHasTheRealSecret(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("db", ""))
	m.Plan("--out", "/dev/shm/web.plan")
	m.Golem(0, "apply", "/dev/shm/web.plan")
	harness.Says(t, m.Plan(), "No changes.")
	if value := m.Read("/etc/pw"); m.Golem(0, "secret", "db").Stdout != value || strings.Contains(m.Read("/dev/shm/web.plan"), strings.TrimSpace(value)) {
		t.Error("golem secret prints another value, or the plan file shows it")
	}
}

func testAWireGuardKeyIsGeneratedInOneRun(t *testing.T, m *machine.Machine) {
	m.Declare(`
data "secret" "wg0" { format = "base64" }
apt "wireguard-tools" {}
file "/etc/wireguard/wg0.conf" {
  content = "[Interface]\nPrivateKey = ${data.secret.wg0.value}\nListenPort = 51820\n"
  mode    = "0600"
}`)
	m.Apply()
	if public := m.Sh("wg-quick strip wg0 | sed -n 's/^PrivateKey = //p' | wg pubkey"); len(public) != 45 || public != m.Sh("golem secret wg0 | wg pubkey") {
		t.Errorf("the public key is %q", public)
	}
	harness.Says(t, m.Plan(), "No changes.")
}

func testAPublicKeyIsThatOfTheRealTool(t *testing.T, m *machine.Machine) {
	m.Declare(secretFile("ssh", `format = "ssh"`) + `
data "secret" "wg" { format = "wireguard" }
output "wg" { value = data.secret.wg.public_key }
output "ssh" { value = data.secret.ssh.public_key }
output "private" { value = data.secret.wg }
apt "wireguard-tools" {}
apt "openssh-client" {}
`)
	harness.Says(t, m.Golem(1, "output", "--scroll", machine.Site).Stderr, "no key for secrets yet")
	m.Apply()
	harness.SaysAll(t, m.Golem(0, "output", "--scroll", machine.Site).Stdout, "private = (sensitive value)",
		`wg = "`+strings.TrimSpace(m.Sh("golem secret wg | wg pubkey"))+`"`, `ssh = "`+strings.TrimSpace(m.Sh("ssh-keygen -y -f /etc/pw"))+`"`)
	m.Sh("echo text | ssh-keygen -Y sign -n test -f /etc/pw >/dev/shm/sig && echo text | ssh-keygen -Y check-novalidate -n test -s /dev/shm/sig")
	harness.Says(t, m.Plan(), "No changes.")
}

func testAProtectedFileInAnEnvironmentChangesNoUnit(t *testing.T, m *machine.Machine) {
	m.Write("/etc/token", "zq-token-1")
	m.Declare(`data "file" "token" { path = "/etc/token" }
process "nap" {
  command = ["/bin/sleep", "infinity"]
  env     = { TOKEN = data.file.token.content }
}`)
	m.Apply()
	m.Must("chmod", "0600", "/etc/token")
	m.Plan("--detailed-exitcode")
	m.Sh("printf zq-token-2 >/etc/token")
	said := m.Apply().Stdout
	harness.Says(t, said, "every user of the host can read this environment")
	harness.Hides(t, "zq-token-", said)
}

func testMistakesInASecretAreRefused(t *testing.T, m *machine.Machine) {
	for arguments, want := range map[string]string{
		"length = 0":       "Invalid length",
		`format = "words"`: "Unknown format",
		`default = "x"`:    "A secret always has a value",
		"}\ndata \"secret\" \"again\" {\nid = \"db\"": `Duplicate secret`,
	} {
		m.Declare(secretFile("db", arguments))
		harness.Says(t, m.Golem(1, "validate", machine.Site).Stderr, want)
	}
	m.Write(machine.Site+"/app/main.hcl", "data \"secret\" \"db\" {}\n")
	m.Declare("scroll \"a\" { source = \"./app\" }\nscroll \"b\" { source = \"./app\" }\n")
	harness.Says(t, m.Golem(1, "validate", machine.Site).Stderr, "give each its own id")

	m.Sh("mkdir -p /dev/shm/tree/etc")
	m.Declare("scroll \"other\" {\n directory \"/srv/other\" {}\n}\ndata \"secret\" \"db\" {}\n")
	harness.Says(t, m.Golem(1, "apply", "--auto-approve", "--root", "/dev/shm/tree", machine.Site).Stderr, "every copy of the tree would have the same secrets")
	if left := m.Sh("cd /dev/shm/tree; find . -mindepth 1"); left != "./etc\n" {
		t.Errorf("the tree has\n%s", left)
	}
}
