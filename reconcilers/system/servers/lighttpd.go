package servers

import (
	"golem/internal/pattern"
)

var lighttpd = &Server{
	Name: "lighttpd", Units: "lighttpd", Settings: "/etc/lighttpd/lighttpd.conf",
	Load: Load{Reach: SomeFiles},
	Tests: []ConfigTest{{
		Name: "lighttpd", Command: "/usr/sbin/lighttpd -tt", Unit: "lighttpd.service", Options: "-f -m", Fallback: "-f /etc/lighttpd/lighttpd.conf",
		Reads: "/etc/lighttpd", Creates: "/var/cache/lighttpd/compress", AnyExit: true, Tolerated: pattern.Of(`WARNING: (unknown config-key: .*)`),
		Fatal: pattern.Of(`\.c\.\d+\) (source: .*|.*\s*\z)`),
	}},
	ProgramPackages: "lighttpd",
}

var _ = Add(lighttpd)
