package servers

var _ = add(&Server{
	Name: "rsyslog", Units: "rsyslog", Settings: "/etc/rsyslog.conf",
	Load: Load{Reach: NoSettings},
})
