package servers

var _ = add(&Server{
	Name: "memcached", Units: "memcached", Settings: "/etc/memcached.conf",
	Load: Load{Reach: NoSettings},
})
