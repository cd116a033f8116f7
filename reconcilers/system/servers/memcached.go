package servers

var _ = Add(&Server{
	Name: "memcached", Units: "memcached", Settings: "/etc/memcached.conf",
	Load:            Load{Reach: NoSettings},
	ProgramPackages: "memcached",
})
