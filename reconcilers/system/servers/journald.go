package servers

// systemd holds journald's sockets, and the output streams of all services, across a restart: systemd-journald.service(8),
// "Stream logging".
var journald = &Server{
	Name: "journald", Units: "systemd-journald", Packages: "systemd",
	Settings: "/etc/systemd/journald.conf /etc/systemd/journald.conf.d/*.conf", HasSemicolonComments: true,
	Load: Load{Unasked: Restart, Reach: NoSettings},
}

var _ = Add(journald)
