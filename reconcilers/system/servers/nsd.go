package servers

import "golem/internal/pattern"

var _ = Add(&Server{
	Name: "NSD", Units: "nsd", Settings: "/etc/nsd/nsd.conf", Loads: pattern.Of(`^\s*zonefile:`),
	Load: Load{Reach: SomeFiles},
})
