package modules

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// authorityScript makes an authority that the host trusts, with an intermediate certificate.
const authorityScript = `mkdir /root/ca; cd /root/ca
new="openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
$new -x509 -subj /CN=root -keyout root.key -out root.pem 2>&1
$new -subj /CN=intermediate -keyout middle.key -out request 2>&1
echo basicConstraints=critical,CA:TRUE >extensions
openssl x509 -req -in request -CA root.pem -CAkey root.key -set_serial 1 -extfile extensions -out middle.pem 2>&1
cp root.pem /usr/local/share/ca-certificates/test.crt; update-ca-certificates 2>&1`

// issueScript writes a certificate with its issuer's into the scroll's directory, and its key into a file of variables.
const issueScript = `cd /root/ca
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=%[2]s -keyout key -out request 2>&1
echo 'subjectAltName=%[3]s' >extensions
openssl x509 -req -in request %[4]s -set_serial $$ -extfile extensions -out own.pem 2>&1
cat own.pem %[5]s >%[1]s/chain.pem
{ echo 'tls_key = <<END'; cat key; echo END; } >%[1]s/key.auto.vars.hcl`

// No scroll here has a policy, except for the loss that is meant. No run has a flag.
func TestADomainKeepsItsValidCertificate(t *testing.T) {
	t.Parallel()
	m := machine.BootProxied(t)
	m.Sh(authorityScript)
	m.AddModules("site")
	recipe := harness.Snippet(t, harness.ReadPage(t, "../../docs/modules/site.md"), "bought")
	const both, signed, selfSigned = "DNS:example.org,DNS:*.example.org", "-CA middle.pem -CAkey middle.key -days ", "-signkey key -days 90"
	issue := func(name, domains, signature, intermediate string) {
		m.Sh(fmt.Sprintf(issueScript, machine.Site, name, domains, signature, intermediate))
	}
	visit := func(flags ...string) string {
		a := m.Run(append([]string{"curl", "-sSv", "--connect-to", "::127.0.0.1:", "https://example.org"}, flags...)...)
		if a.Code != 0 {
			t.Fatalf("curl refuses the site:\n%s", a.Stderr)
		}
		return a.Stderr
	}
	// besideOthers returns the scroll with a leaf above and one below, which both change.
	besideOthers := func(version string) string {
		const leaf = "scroll %q {\nfile \"/etc/%[1]s\" { content = %q }\n}\n"
		return fmt.Sprintf(leaf, "above", version) + recipe + fmt.Sprintf(leaf, "below", version)
	}

	for _, name := range []string{"homemade", "again"} {
		issue(name, both, selfSigned, "")
		m.Declare(besideOthers("first"))
		m.Apply()
		harness.Says(t, visit("--insecure"), "CN="+name)
	}
	issue("bought", both, signed+"90", "middle.pem")
	m.Apply()
	m.Golem(0, "rollback", "--auto-approve")
	harness.Says(t, visit("--insecure"), "CN=again")
	m.Apply()
	files := m.Sh("cat /etc/ssl/example.org/*")

	movesRoot := strings.NewReplacer("/var/www/html", "/var/www")
	for _, c := range []struct{ name, domains, signature, intermediate, scroll, fault string }{
		{"wildcard", "DNS:*.example.org", signed + "90", "middle.pem", besideOthers("first"), "is only for *.example.org"},
		{"lonely", both, signed + "90", "", besideOthers("lonely"), "an intermediate certificate is missing"},
		{"expired", both, signed + "0", "middle.pem", movesRoot.Replace(besideOthers("expired")), "expired on"},
	} {
		issue(c.name, c.domains, c.signature, c.intermediate)
		m.Declare(c.scroll)
		said := oneLine(m.ApplyFails(3))
		harness.SaysAll(t, said, "example.org has a valid certificate now", c.fault)
		harness.Says(t, visit(), "CN=bought")
		if m.Sh("cat /etc/ssl/example.org/*") != files {
			t.Fatalf("%s: the old files are not back:\n%s", c.name, said)
		}
	}
	m.Holds("/etc/above", "expired")
	m.Holds("/etc/below", "expired")

	issue("renewed", both, signed+"90", "middle.pem")
	m.Apply()
	harness.Says(t, visit(), "CN=renewed")

	issue("meant", both, selfSigned, "")
	m.Declare("policy { ignore_checks = [\"certificate:*example.org\"] }\n" + recipe)
	m.Apply()
	harness.Says(t, visit("--insecure"), "CN=meant")
}
