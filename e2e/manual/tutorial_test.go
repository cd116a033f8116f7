package manual

import (
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheTutorialWorksAsPasted(t *testing.T) {
	t.Parallel()
	m := machine.ServerHost(t)
	p := openPage(t, "../../docs/tutorial.md")
	m.Write("/etc/motd", "the original\n")
	m.Write("/root/web.hcl", p.snippet("first scroll"))
	if machine.HasUbuntusWays { // apt's hook adds questions to debconf at its first run in a terminal, and no undo takes a hook's files
		paste(m, "needrestart -r l")
	}
	found := m.Print()
	harness.SaysAll(t, paste(m, p.snippet("first apply")), "file:/etc/motd", "Applied as revision 1", "No changes.")
	harness.SaysAll(t, paste(m, p.snippet("drift")), "repair", "changed by hand", "golem manages host1\nmy note")
	m.Holds("/etc/motd", "golem manages host1\n")

	m.Write("/root/web.hcl", p.snippet("scroll"))
	harness.SaysAll(t, paste(m, p.snippet("server")), "web - file:/etc/motd restore", "+ apt:nginx-light", "+ process:backup", "Checks")
	m.Holds("/etc/motd", "the original\n")
	harness.Says(t, m.Page(8080), "<h1>Hello from ")
	harness.Says(t, m.Sh("systemctl start backup.service; tar -tzf /var/backups/www.tgz; rm /var/backups/www.tgz"), "srv/www/index.html")
	paste(m, p.snippet("change"))
	harness.Says(t, m.Page(8080), "<h1>Welcome to ")
	paste(m, p.snippet("rollback"))
	harness.Says(t, m.Page(8080), "<h1>Hello from ")
	harness.SaysAll(t, paste(m, p.snippet("destroy")), "- service:nginx.service stops its package is removed", "Destroyed as revision", ": 4 removed.")

	// This snippet comes early, so that the comparison covers it: the certificate's key outlives a destroy of the modules.
	harness.SaysAll(t, paste(m, p.snippet("try")), "cron.service", "Applied as revision 1")
	m.Sh("rm -f /run/crond.pid /run/crond.reboot") // the daemon wrote them, not the command
	isScroll := func(line string) bool { return strings.HasPrefix(line, `"/root/web.hcl"`) }
	if diff := harness.Difference(slices.DeleteFunc(found, isScroll), slices.DeleteFunc(m.Print(), isScroll)); diff != "" {
		t.Errorf("after the tutorial's undo, the host is not as it was:\n%s", diff)
	}

	followModules(t, m, p.snippet("modules"))
	followPatchDayAndScan(t, p)
}
