package servers

var memcached = &Server{
	Name: "memcached", Units: "memcached", Settings: "/etc/memcached.conf",
	Load:            Load{Reach: NoSettings},
	ProgramPackages: "memcached",
}

var _ = Add(memcached)
