package manual

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheRecipesForApacheAndUfwWorkAsPasted(t *testing.T) {
	t.Parallel()
	m := machine.HostWithArchive(t, []string{"apache2", "ufw"})
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install -y apache2 ufw; ufw limit 80/tcp comment web")
	page := harness.ReadPage(t, "../../docs/software.md")
	const look = "apache2ctl -M; ls /etc/apache2; ufw show added"
	before, pid := m.Sh(look), m.PID("apache2.service")

	passwords := harness.Snippet(t, page, "password file")
	others := harness.Snippet(t, page, "apache modules") + passwords + harness.Snippet(t, page, "ufw")
	bob := strings.NewReplacer("data.secret.anna.value", `"bobs"`, "anna", "bob").Replace(passwords[strings.LastIndex(passwords, "command "):])
	m.Declare(others + bob)
	said := m.Apply("--verbose").Stdout
	harness.SaysAll(t, m.Sh(look), "rewrite_module", "headers_module", "ufw allow 443/tcp")
	if m.PID("apache2.service") == pid {
		t.Error("Apache was not restarted")
	}
	m.Sh("golem secret anna | runuser -u www-data -- htpasswd -iv /etc/apache2/staff.htpasswd anna")
	m.Sh("runuser -u nobody -- test ! -r /etc/apache2/staff.htpasswd")
	harness.Hides(t, strings.TrimSpace(m.Golem(0, "secret", "anna").Stdout), said)
	harness.Says(t, m.Plan(), "No changes.")

	const file = "/etc/apache2/staff.htpasswd"
	first := m.Read(file)
	m.Declare(strings.ReplaceAll(others, "data.secret.anna.value", `"annas"`) + bob)
	harness.Hides(t, "Not in effect", m.Apply().Stdout)
	m.Sh("htpasswd -bv " + file + " anna annas && htpasswd -bv " + file + " bob bobs")
	m.Golem(0, "rollback", "--auto-approve")
	m.Holds(file, first)
	m.Declare(others)
	m.Apply()
	m.Sh("golem secret anna | htpasswd -iv " + file + " anna && ! grep bob: " + file)

	others = strings.NewReplacer("chmod 640", "chmod 440", `"443/tcp"`, `"WWW Secure"`).Replace(others)
	m.Declare(others)
	m.Apply()
	harness.Says(t, m.Sh(look), "ufw allow 'WWW Secure'")
	for _, mishap := range []string{"true", "htpasswd -D " + file + " anna", "htpasswd -b " + file + " anna guessed", "rm " + file} {
		m.Sh(mishap)
		m.Apply()
		m.Sh("golem secret anna | htpasswd -iv " + file + " anna && test $(stat -c %a " + file + ") = 440")
	}

	if m.Destroy(); m.Sh(look) != before {
		t.Errorf("after the destroy, the host has\n%s\nand it had\n%s", m.Sh(look), before)
	}

	m.Sh("htpasswd -bc " + file + " anna older-than-the-scroll")
	for _, version := range []string{"{}", "{ version = 2 }"} {
		m.Declare(strings.Replace(passwords, `"anna" {}`, `"anna" `+version, 1))
		m.Apply()
		m.Sh("golem secret anna | htpasswd -iv " + file + " anna")
	}
}
