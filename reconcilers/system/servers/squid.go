package servers

import "golem/internal/pattern"

var _ = add(&Server{
	Name: "Squid", Units: "squid", Settings: "/etc/squid/squid.conf", Loads: pattern.Of(`^\s*acl\s`),
	Log: Log{Skips: pattern.Of(`cannot bind socket`)},
})
