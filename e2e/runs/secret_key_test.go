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
	m.Apply()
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
