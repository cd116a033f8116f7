package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// TestGeneratedSecrets has one host for the rules of data "secret".
func TestGeneratedSecrets(t *testing.T) {
	t.Parallel()
	bootServers(t).rules(
		rule{"ASecretIsUsedInTheFirstRunAndStays", testASecretIsUsedInTheFirstRunAndStays},
		rule{"TheCommandPrintsTheVersionInUse", testTheCommandPrintsTheVersionInUse},
		rule{"ASavedPlanHasTheRealSecret", testASavedPlanHasTheRealSecret},
		rule{"AWireGuardKeyIsGeneratedInOneRun", testAWireGuardKeyIsGeneratedInOneRun},
		rule{"MistakesInASecretAreRefused", testMistakesInASecretAreRefused},
	)
}

// secretFile is a scroll that writes a secret with some arguments to /etc/pw.
func secretFile(label, arguments string) string {
	return "data \"secret\" \"" + label + "\" {\n" + arguments + "\n}\nfile \"/etc/pw\" {\n content = \"${data.secret." + label + ".value}\\n\"\n mode = \"0600\"\n}\n"
}

func testASecretIsUsedInTheFirstRunAndStays(t *testing.T, m *machine) {
	m.declare(secretFile("db", ""))
	saysAll(t, m.plan(), "data.secret.db (known during the run)", "+ file:/etc/pw")
	says(t, m.plan("--json"), `"pending": true`)
	says(t, m.golem(1, "secret", "db").stderr, "this host has none yet")
	if m.exists("/var/lib/golem") {
		t.Error("a plan wrote a journal")
	}
	said := m.apply("--verbose").stdout
	value := m.read("/etc/pw")
	if !regexp.MustCompile(`^[A-Za-z0-9]{32}\n$`).MatchString(value) || m.golem(0, "secret", "db").stdout != value {
		t.Fatalf("the file has %q, and golem secret prints %q", value, m.golem(0, "secret", "db").stdout)
	}
	journal := m.sh("cat /var/lib/golem/planroom.db* 2>/dev/null | sha256sum")
	says(t, m.apply().stdout, "No changes.")
	if m.sh("cat /var/lib/golem/planroom.db* 2>/dev/null | sha256sum") != journal {
		t.Error("a second apply wrote to the journal")
	}
	hides(t, strings.TrimSpace(value), said+m.plan("--json")+m.golem(0, "state", "export").stdout+m.golem(0, "show").stdout)

	m.destroy()
	m.write("/root/other/main.hcl", "name = \"other\"\nscroll \"app\" { source = \"./app\" }\n")
	m.write("/root/other/app/main.hcl", secretFile("renamed", `id = "db"`))
	m.golem(0, "apply", "--auto-approve", "/root/other")
	if now := m.read("/etc/pw"); now != value || m.golem(0, "secret", "renamed").stdout != value || m.golem(0, "secret").stdout != "db\n" {
		t.Errorf("after destroy, another scroll gets %q for the id, not %q", now, value)
	}
	m.golem(0, "destroy", "--auto-approve", "/root/other")

	m.sh("rm -r /var/lib/golem /root/other")
	if m.apply(); m.read("/etc/pw") == value {
		t.Error("another journal has the same secret")
	}
}

func testTheCommandPrintsTheVersionInUse(t *testing.T, m *machine) {
	inUse := func(when string) string {
		t.Helper()
		printed := m.golem(0, "secret", "db").stdout
		if printed != m.read("/etc/pw") {
			t.Errorf("%s, golem secret prints another value than the file has", when)
		}
		return printed
	}
	m.declare(secretFile("db", "length = 8\nformat = \"hex\""))
	m.apply()
	first := inUse("at first")
	m.declare(secretFile("db", "length = 8\nformat = \"hex\"\nversion = 2") + failingCheck)
	m.golem(3, applySite...)
	inUse("after a failed leaf")
	m.declare(secretFile("db", "length = 8\nformat = \"hex\"\nversion = 2"))
	m.apply()
	if second := inUse("with version 2"); second == first || len(second) != 17 {
		t.Errorf("version 2 is %q, and version 1 %q", second, first)
	}
	m.golem(0, "rollback", "--auto-approve", "--to", "1", "--name", "web")
	if inUse("after a rollback") != first {
		t.Error("the rollback has another secret")
	}
	says(t, m.golem(1, "secret", "nothing").stderr, "golem secret lists the ids")
}

func testASavedPlanHasTheRealSecret(t *testing.T, m *machine) {
	m.declare(secretFile("db", ""))
	m.plan("--out", "/dev/shm/web.plan")
	m.golem(0, "apply", "/dev/shm/web.plan")
	says(t, m.plan(), "No changes.")
	if value := m.read("/etc/pw"); m.golem(0, "secret", "db").stdout != value || strings.Contains(m.read("/dev/shm/web.plan"), strings.TrimSpace(value)) {
		t.Error("golem secret prints another value, or the plan file shows it")
	}
}

func testAWireGuardKeyIsGeneratedInOneRun(t *testing.T, m *machine) {
	m.declare(`
data "secret" "wg0" { format = "base64" }
apt "wireguard-tools" {}
file "/etc/wireguard/wg0.conf" {
  content = "[Interface]\nPrivateKey = ${data.secret.wg0.value}\nListenPort = 51820\n"
  mode    = "0600"
}`)
	m.apply()
	if public := m.sh("wg-quick strip wg0 | sed -n 's/^PrivateKey = //p' | wg pubkey"); len(public) != 45 || public != m.sh("golem secret wg0 | wg pubkey") {
		t.Errorf("the public key is %q", public)
	}
	says(t, m.plan(), "No changes.")
}

func testMistakesInASecretAreRefused(t *testing.T, m *machine) {
	for arguments, want := range map[string]string{
		"length = 0":       "Not a length",
		`format = "words"`: "Unknown format",
		`default = "x"`:    "A secret always has a value",
		"}\ndata \"secret\" \"again\" {\nid = \"db\"": `Duplicate secret`,
	} {
		m.declare(secretFile("db", arguments))
		says(t, m.golem(1, "validate", site).stderr, want)
	}
	m.write(site+"/app/main.hcl", "data \"secret\" \"db\" {}\n")
	m.declare("scroll \"a\" { source = \"./app\" }\nscroll \"b\" { source = \"./app\" }\n")
	says(t, m.golem(1, "validate", site).stderr, "give each its own id")

	m.sh("mkdir -p /dev/shm/tree/etc")
	m.declare("scroll \"other\" {\n directory \"/srv/other\" {}\n}\ndata \"secret\" \"db\" {}\n")
	says(t, m.golem(1, "apply", "--auto-approve", "--root", "/dev/shm/tree", site).stderr, "every copy of the tree would have the same secrets")
	if left := m.sh("cd /dev/shm/tree; find . -mindepth 1"); left != "./etc\n" {
		t.Errorf("the tree has\n%s", left)
	}
}
