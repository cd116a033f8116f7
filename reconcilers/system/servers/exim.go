package servers

import "golem/internal/pattern"

var _ = Add(&Server{
	Name: "Exim", Units: "exim4", Packages: "exim4*", Settings: "/etc/exim4/exim4.conf* /etc/exim4/update-exim4.conf.conf /etc/exim4/conf.d/*/*",
	ReadsCertificatesPerClient: true,
	// On SIGHUP the daemon closes its sockets and executes itself anew (src/daemon.c), so it reads each setting. Sessions go on.
	Load: Load{Unasked: Reload, Costs: []Cost{{Loss: "refuses new connections for a moment"}}},
	Log:  Log{Refuses: pattern.Of(`^[\d :.+-]+(\[\d+\] )?socket bind\(\) to port \d+ .* failed`), ClosedFile: "/var/log/exim4/mainlog"},
})
