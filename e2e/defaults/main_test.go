// Package defaults tests golem's promises with nothing set: no scroll here has a policy, and Debian's own servers judge the result.
package defaults

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

// serversHost boots a host, and installs some of the servers in its archive.
func serversHost(t testing.TB, packages ...string) *machine.Machine {
	m := machine.HostWithArchive(t, strings.Fields("nginx apache2 haproxy php-fpm redis-server curl python3"))
	m.Sh("DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet --no-install-recommends curl " + strings.Join(packages, " "))
	return m
}

func file(path, content string) string {
	return fmt.Sprintf("file %q { content = %q }\n", path, content)
}

// service takes "reload" or "restart".
func service(unit, action, path string) string {
	return fmt.Sprintf("service %q {\n  state = \"running\"\n  %s_on = [%q]\n}\n", unit, action, path)
}

func checkPort(port int) string {
	return fmt.Sprintf("check \"http\" { url = \"http://127.0.0.1:%d/\" }\n", port)
}

func leaf(name string, blocks ...string) string {
	return fmt.Sprintf("scroll %q {\n%s}\n", name, strings.Join(blocks, ""))
}

// statusAt returns the HTTP status of the first page on a port, as curl sees it. It is "000" without an answer.
func statusAt(m *machine.Machine, port int) string {
	return m.Run("curl", "--silent", "--output", "/dev/null", "--write-out", "%{http_code}", fmt.Sprintf("http://127.0.0.1:%d/", port)).Stdout
}

func wantAnswer(m *machine.Machine, port int, when string) {
	m.T.Helper()
	if status := statusAt(m, port); status != "200" {
		m.T.Fatalf("%s, port %d answers with %s", when, port, status)
	}
}
