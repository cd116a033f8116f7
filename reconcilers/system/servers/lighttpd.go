package servers

var _ = add(&Server{
	Name: "lighttpd", Units: "lighttpd", Settings: "/etc/lighttpd/lighttpd.conf",
	Load: Load{Reach: SomeFiles},
})
