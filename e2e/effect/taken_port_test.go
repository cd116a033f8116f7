package effect

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// sshd and PostgreSQL keep running on IPv6 if another program has their port on IPv4.
func TestAPortThatIsTakenOnOneAddressFailsTheLeaf(t *testing.T) {
	t.Parallel()
	m := machine.BootServers(t)
	m.Unit("other.socket", "[Socket]\nListenStream=127.0.0.1:7070\nListenStream=127.0.0.9:5432\n")
	m.Unit("other.service", "[Service]\nExecStart=/bin/sleep infinity\n")
	m.Must("systemctl", "start", "other.socket", "ssh")
	m.StartServer("postgresql")
	const sshd = "/etc/ssh/sshd_config.d/port.conf"
	postgresql := "/etc/postgresql/" + machine.PostgreSQLVersion() + "/main/conf.d/port.conf"
	restart := triggered(machine.ServerUnit("postgresql"), "restart", postgresql)
	isUndone := func(policy, path, text, trigger, port string) {
		t.Helper()
		declare(m, policy+"retry { max_attempts = 1 }", file(path, text), trigger)
		harness.SaysAll(t, apply(m, 3).text, "Address already in use", "free "+port+"/tcp, which systemd has")
		if m.Exists(path) {
			t.Errorf("%s stays", path)
		}
	}

	isUndone("", sshd, "Port 7070\n", "", "127.0.0.1:7070")
	harness.Says(t, m.Must("ss", "-Hltn"), "0.0.0.0:22 ")
	isUndone(noWatch, postgresql, "port = 7070\n", restart, "127.0.0.1:7070")
	isUndone(noWatch, postgresql, "listen_addresses = '*'\n", restart, "127.0.0.9:5432") // neither the file nor the log's error names the port
	harness.Says(t, m.SQL("postgresql", "postgres", "SHOW listen_addresses"), "localhost")

	// A server that meets its own socket logs the same error.
	twice := file(sshd, "# not 7070\nPort 22\nPort 22\n") + "\n" + file(postgresql, "port = 5433\nlisten_addresses = 'localhost, 127.0.0.1'\n")
	declare(m, fullWatch, twice, restart)
	harness.SaysAll(t, fmt.Sprint(apply(m, 0).warns().LoggedErrors), "Bind to port 22", "could not bind IPv4")

	// No setting asks for this port, as when a client of sshd wants to forward it.
	conf := toy(m, "forwarder")
	declare(m, shortWatch, file(conf, "echo error: bind [127.0.0.1]:$((70 * 101)): Address already in use"),
		triggered("forwarder", "reload", conf), twice, restart)
	apply(m, 0).quotes(":7070: Address already in use")
}
