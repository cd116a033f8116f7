package servers

import "golem/internal/pattern"

var _ = add(&Server{
	Name: "HAProxy", Units: "haproxy", Settings: "/etc/haproxy/haproxy.cfg", Loads: pattern.Of(`errorfile|lua-load|\s-f\s|\bmap\w*\(`),
})
