package packages

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestACommandsUndoOnAHostThatMovedOn has one host for rules of captured commands whose work others have built on.
func TestACommandsUndoOnAHostThatMovedOn(t *testing.T) {
	t.Parallel()
	bootForToys(t, "site").Rules(
		machine.Rule{Name: "FilesThatToolsWriteAnewKeepWhatIsOthers", Test: testFilesOfACommandsPackageKeepWhatIsOthers},
		machine.Rule{Name: "TheCABundleKeepsTheCertificatesOfOthers", Test: testACommandsCertificateGoesAlone},
		machine.Rule{Name: "AnAccountThatPeopleRelyOnStays", Test: testACommandsAccountThatPeopleRelyOnStays},
		machine.Rule{Name: "ASuccessorKeepsTheKeyThatItUses", Test: testTheSuccessorOfACommandsPackageKeepsItsKey},
		machine.Rule{Name: "APackageKeepsTheKeyOfTheInstallerBeforeIt", Test: testAPackageKeepsTheKeyOfTheInstallerBeforeIt},
	)
}

func captured(script string) string {
	return fmt.Sprintf("command \"setup\" {\n  run     = [\"sh\", \"-ec\", %q]\n  capture = true\n}\n", script)
}

func testFilesOfACommandsPackageKeepWhatIsOthers(_ *testing.T, m *machine.Machine) {
	own, later := twoToys("all", "local diversion", "pam", "certificate", "index", "trigger", "alternative")
	for _, p := range []*machine.Package{&own, &later} { // a list with a count, which no merge gets right
		const count = "(ls /usr/share/base/menu | wc -l; ls /usr/share/base/menu) >/etc/base/counted\n"
		p.Postinst, p.Postrm = p.Postinst+count, p.Postrm+count
	}
	m.Write("/etc/base/counted", "1\nbase\n")
	destroyBeside(m, captured(aptGet+"install "+own.Name), own, later,
		"/var/lib/dpkg/diversions", "/etc/pam.d/common-auth", "/var/lib/pam/auth", "/etc/ssl/certs/ca-certificates.crt",
		"/etc/base/menu", "/etc/base/counted", "/var/lib/base/plugins", "/var/lib/dpkg/alternatives/toy")
}

func testACommandsCertificateGoesAlone(t *testing.T, m *machine.Machine) {
	m.Write("/root/own.crt", certificate("own"))
	m.Declare(captured("cp /root/own.crt /usr/local/share/ca-certificates/; update-ca-certificates"))
	m.Apply()
	m.Write("/usr/local/share/ca-certificates/later.crt", certificate("later"))
	m.Must("update-ca-certificates")
	m.Destroy()
	works(m, "after destroy")
	bundle := m.Read("/etc/ssl/certs/ca-certificates.crt")
	harness.Says(m.T, bundle, certificate("later"))
	m.Must("update-ca-certificates", "--fresh")
	if fresh := m.Read("/etc/ssl/certs/ca-certificates.crt"); len(fresh) != len(bundle) {
		m.T.Errorf("the bundle has %d bytes, and a new one %d", len(bundle), len(fresh))
	}
}

func testACommandsAccountThatPeopleRelyOnStays(t *testing.T, m *machine.Machine) {
	m.Declare(captured("groupadd --system crew; useradd --system runner; useradd --system idle"))
	m.Apply()
	m.Write("/etc/cron.d/mine", "17 * * * * runner /bin/true\n")
	accounts := m.Sh("usermod -aG crew ann; getent group crew; id runner")
	said := m.Destroy().Stdout
	harness.Says(t, m.Sh("getent group crew; id runner"), accounts)
	if !saysItStays(said, "crew") || !saysItStays(said, "/etc/cron.d/mine") {
		t.Errorf("the plan does not say that crew and runner stay:\n%s", said)
	}
	if m.Run("id", "idle").Code == 0 {
		t.Errorf("the user idle, which nothing uses, stayed:\n%s", said)
	}
}

func testTheSuccessorOfACommandsPackageKeepsItsKey(t *testing.T, m *machine.Machine) {
	agent := toy{name: "agent", traits: []string{"conffile", "key", "account"}}
	m.Repo(agent.named("agent4", 4), agent.named("agent5", 5, "agent4"))
	m.Declare(captured(aptGet + "install agent4"))
	m.Apply()
	key := m.Read("/etc/agent/key")
	byHand(m, "install agent5")
	user, conffile := m.Must("id", "agent"), m.Read("/etc/agent/agent.conf")
	said := m.Destroy().Stdout
	works(m, "after destroy")
	m.Has("agent5=5")
	m.Holds("/etc/agent/key", key)
	m.Holds("/etc/agent/agent.conf", conffile)
	m.Holds("/usr/bin/agent", "#!/bin/sh\necho agent 5\n")
	harness.Says(t, m.Sh("id agent || true"), user)
	if !saysItStays(said, "agent5") {
		t.Errorf("the plan does not say what stays for agent5:\n%s", said)
	}
}

func testAPackageKeepsTheKeyOfTheInstallerBeforeIt(t *testing.T, m *machine.Machine) {
	m.Declare(captured("mkdir /etc/mesh /etc/mesh.d; echo 1 | tee /etc/mesh/key /etc/mesh.d/own /usr/local/bin/mesh; useradd --system mesh"))
	m.Apply()
	official := toy{name: "mesh", traits: []string{"conffile", "key", "account"}}.version(1)
	official.Files["/etc/mesh.d/README"] = "for everybody\n"
	m.Repo(official)
	byHand(m, "install mesh")
	said := m.Destroy().Stdout
	m.Holds("/etc/mesh/key", "1\n")
	m.Sh("id mesh; test ! -e /etc/mesh.d/own; test ! -e /usr/local/bin/mesh")
	if !saysItStays(said, "/etc/mesh/key") || !saysItStays(said, "mesh") {
		t.Errorf("the plan does not say that the key and the user stay:\n%s", said)
	}
}
