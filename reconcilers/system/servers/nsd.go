package servers

import "golem/internal/pattern"

var nsd = &Server{
	Name: "NSD", Units: "nsd", Settings: "/etc/nsd/nsd.conf", Loads: pattern.Of(`^\s*zonefile:`),
	Load: Load{Reach: SomeFiles},
}

var _ = Add(nsd)
