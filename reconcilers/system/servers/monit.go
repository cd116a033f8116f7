package servers

import "golem/internal/pattern"

var _ = add(&Server{
	Name: "Monit", Units: "monit", Settings: "/etc/monit/monitrc",
	Load: Load{Unasked: Reload},
	Log:  Log{Skips: pattern.Of(`http server -- cannot bind`)},
})
