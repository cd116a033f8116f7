package servers

var _ = Add(&Server{
	Name: "lighttpd", Units: "lighttpd", Settings: "/etc/lighttpd/lighttpd.conf",
	Load: Load{Reach: SomeFiles},
})
