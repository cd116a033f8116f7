package servers

import "golem/internal/pattern"

var _ = add(&Server{
	Name: "PgBouncer", Units: "pgbouncer", Settings: "/etc/pgbouncer/pgbouncer.ini",
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: iniSyntax,
		Starts: []Start{{What: "its addresses and ports", Names: "listen_addr listen_port"}},
	},
	Log: Log{Refuses: pattern.Of(`config file loading failed`)},
})
