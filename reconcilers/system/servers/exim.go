package servers

import "golem/internal/pattern"

var exim = &Server{
	Name: "Exim", Units: "exim4", Packages: "exim4*", Settings: "/etc/exim4/exim4.conf* /etc/exim4/update-exim4.conf.conf /etc/exim4/conf.d/*/*",
	ReadsCertificatesPerClient: true,
	// On SIGHUP the daemon closes its sockets and executes itself anew (src/daemon.c), so it reads each setting. Sessions go on.
	Load: Load{Unasked: Reload, Costs: []Cost{{Loss: "refuses new connections for a moment"}}},
	Log:  Log{Refuses: pattern.Of(`^[\d :.+-]+(\[\d+\] )?socket bind\(\) to port \d+ .* failed`), ClosedFile: "/var/log/exim4/mainlog"},
	Tests: []ConfigTest{
		{
			// Although --check generates no file, it would chmod an existing output file, so name a missing one. It also leaves a
			// rejected configuration in TMPDIR.
			Name: "exim", Unless: "/etc/exim4/exim4.conf", Command: "/usr/sbin/update-exim4.conf --check --output /run/golem-no-output",
			Unit: "exim4.service", Reads: "/etc/exim4 /etc/mailname", NeedsTempDir: true, Fatal: eximError,
		},
		{Name: "exim", Each: "/etc/exim4/exim4.conf", Command: "/usr/sbin/exim4 -bV", Unit: "exim4.service", Reads: "/etc/exim4", Fatal: eximError},
	},
}

var _ = Add(exim)

// eximError captures Exim's error without its location, which is usually a line of a generated file.
var eximError = pattern.Of(`Exim configuration error.*:\n(.*)`)
