package servers

import "golem/internal/pattern"

var tinyproxy = &Server{
	Name: "Tinyproxy", Units: "tinyproxy", Settings: "/etc/tinyproxy/tinyproxy.conf", Loads: pattern.Of(`(?i)^\s*filter\s`),
	Load: Load{Reach: SomeFiles},
}

var _ = Add(tinyproxy)
