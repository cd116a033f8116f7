package effect

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	caFile   = "/usr/local/share/ca-certificates/office.crt"
	caBundle = "/etc/ssl/certs/ca-certificates.crt"
)

// makeAuthorities leaves the host with the one authority 0, which makes each update quick.
const makeAuthorities = `: >/etc/ca-certificates.conf; find /etc/ssl/certs -type l -delete
cd /root; for n in 0 1 2; do openssl req -x509 -newkey ed25519 -nodes -subj /CN=office$n -keyout key -out $n.crt; done
sed -i 's/$/\r/' 2.crt; sed '1s/^/\xef\xbb\xbf/' 2.crt >marked # as Notepad saves it
cp 0.crt /usr/local/share/ca-certificates/; update-ca-certificates`

func TestTheStoreOfAuthorities(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(makeAuthorities)
	m.Rules(
		machine.Rule{Name: "AnAuthorityComesAndGoesUnaskedWhileClientsVerify", Test: testUnaskedAuthority},
		machine.Rule{Name: "AFailedLeafAndAKilledRunLeaveNoTrust", Test: testUndoneAuthority},
		machine.Rule{Name: "AnUpdateThatWouldHarmTheBundleIsRefused", Test: testHarmfulUpdate},
		machine.Rule{Name: "AWrittenCommandLoadsAlone", Test: testWrittenLoader},
		machine.Rule{Name: "TheRunLoadsWithAToolThatItInstalls", Test: testInstalledLoader},
	)
}

func authority(n int) string { return fmt.Sprintf("file %q { source = \"/root/%d.crt\" }", caFile, n) }

// trusts wants the host to trust just some authorities besides 0, by its bundle and by its directory.
func trusts(m *machine.Machine, want string) {
	m.T.Helper()
	for _, store := range []string{"-no-CApath -CAfile " + caBundle, "-no-CAfile -CApath /etc/ssl/certs"} {
		got := m.Sh("for n in 0 1 2; do if openssl verify -no-CAstore " + store + " /root/$n.crt >&2; then printf $n; fi; done")
		if got != "0"+want {
			m.T.Errorf("with %s, the host trusts %q, want %q", store, got, "0"+want)
		}
	}
}

func storeOf(m *machine.Machine) string {
	return m.Sh("find /etc/ssl/certs -printf '%p %l\n' | sort; cat " + caBundle)
}

func testUnaskedAuthority(t *testing.T, m *machine.Machine) {
	before := storeOf(m)
	client := m.Start("sh", "-ec", "until test -e /run/done; do openssl verify /root/0.crt; done")
	declare(m, "", authority(1), `check "command" { run = ["openssl", "verify", "/root/1.crt"] }`)
	harness.Says(t, m.Plan(), "update-ca-certificates")
	apply(m, 0).warns()
	trusts(m, "1")
	declare(m, "", authority(2))
	apply(m, 0).warns()
	trusts(m, "2")
	ask(m, 0, "report", "rollback", "--auto-approve").warns()
	trusts(m, "1")
	ask(m, 0, "report", machine.DestroySite...).warns()
	m.Write("/run/done", "")
	if err := client.Wait(); err != nil {
		t.Errorf("a client has lost its authority: %v\n%s", err, client.Stderr)
	}
	if diff := harness.Difference(strings.Split(before, "\n"), strings.Split(storeOf(m), "\n")); diff != "" {
		t.Errorf("the destroy leaves:\n%s", diff)
	}
}

func testUndoneAuthority(_ *testing.T, m *machine.Machine) {
	const once = "retry { max_attempts = 1 }"
	declare(m, once, authority(1), `check "command" { run = ["false"] }`)
	apply(m, 3)
	trusts(m, "")
	declare(m, once, authority(1), `check "command" { run = ["sh", "-c", "! openssl verify /root/1.crt || pkill -KILL -x golem"] }`)
	m.Run(append([]string{"golem"}, machine.ApplySite...)...)
	trusts(m, "1")
	m.Golem(0, "recover")
	trusts(m, "")
}

func testHarmfulUpdate(t *testing.T, m *machine.Machine) {
	m.Sh("cd /root; openssl x509 -in 1.crt -outform DER -out der; cat 1.crt key >both")
	for source, says := range map[string]string{"der": "no certificate in PEM format", "both": "it has a key", "marked": "byte order mark"} {
		declare(m, "", fmt.Sprintf("file %q {\n source = \"/root/%s\"\n mode = \"0600\"\n}", caFile, source))
		if cure := refused(m, says); cure != "" {
			t.Errorf("golem offers to load the file by:\n%s", cure)
		}
	}
	declare(m, "", m.Downloaded(caFile, m.Read("/root/both"), `mode = "0600"`))
	harness.Says(t, m.ApplyFails(3), "it has a key")
	trusts(m, "")

	m.Sh("cat /root/2.crt >>" + caBundle)
	declare(m, "", authority(1))
	declare(m, "", authority(1), refused(m, "drops an authority"))
	apply(m, 0).warns()
	trusts(m, "1")
}

func testWrittenLoader(t *testing.T, m *machine.Machine) {
	m.Sh("update-ca-certificates --fresh")
	before := m.Paths()
	declare(m, "", authority(1), "command \"load\" {\n run = [\"update-ca-certificates\"]\n triggered_by = [\""+caFile+"\"]\n capture = true\n}")
	lacks(t, m.Apply().Stdout+m.Destroy().Stdout, "unasked")
	if diff := harness.Difference(before, m.Paths()); diff != "" {
		t.Errorf("the destroy leaves:\n%s", diff)
	}
}

func testInstalledLoader(_ *testing.T, m *machine.Machine) {
	m.Must("mv", "/usr/sbin/update-ca-certificates", "/root/tool")
	declare(m, "", `command "install" { run = ["cp", "/root/tool", "/usr/sbin/update-ca-certificates"] }`, authority(1))
	apply(m, 0).warns()
	trusts(m, "1")
}
