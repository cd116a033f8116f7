package runs

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

const noWaiting = "policy { stays_up = \"0s\" }\n"

func TestFailMendApplyHoldsForEveryKind(t *testing.T) {
	steady.Failures.Only(t, "it takes nine runs for each kind")
	t.Parallel()
	m := machine.BootPodman(t)
	all := samples.All(t, samples.NeedsHost, samples.NeedsPodman) // no program runs in a tree
	samples.SetUp(m, all...)
	for _, s := range all {
		t.Run(s.Name, func(t *testing.T) {
			own := *m
			own.T = t
			own.Sh("rm -rf /var/lib/golem")
			own.Declare(noWaiting + samples.Scroll(1, s))
			own.FailMendApply(machine.Site+"/main.hcl", []string{s.Kind})
			own.Destroy()
		})
	}
}

// serverUnits has the unit of each server's package.
//
//nolint:misspell // mosquitto is a package
var serverUnits = map[string]string{
	"apache2": "apache2", "bind9": "named", "caddy": "caddy", "dnsmasq": "dnsmasq", "dovecot-imapd": "dovecot",
	"haproxy": "haproxy", "lighttpd": "lighttpd", "mariadb-server": "mariadb", "memcached": "memcached", "mosquitto": "mosquitto",
	"nginx": "nginx", "nsd": "nsd", "postfix": "postfix", "postgresql": "postgresql", "redis-server": "redis-server",
	"rsyslog": "rsyslog", "supervisor": "supervisor", "tinyproxy": "tinyproxy", "unbound": "unbound", "vsftpd": "vsftpd",
}

func TestFailMendApplyHoldsForTwentyServers(t *testing.T) {
	steady.Failures.Only(t, "it installs each server six times")
	t.Parallel()
	names := slices.Sorted(maps.Keys(serverUnits))
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := machine.HostWithArchive(t, names)
			m.Declare(noWaiting + fmt.Sprintf(`apt %q {}
directory "/srv/data" {}
file "/etc/site/site.conf" { content = "site\n" }
service %q {
  state      = "running"
  enabled    = true
  restart_on = ["file:/etc/site/site.conf"]
}
`, name, serverUnits[name]))
			m.FailMendApply(machine.Site+"/main.hcl", samples.BuiltKinds(t))
			m.Is(serverUnits[name] + " active")
		})
	}
}
