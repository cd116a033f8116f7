package servers

import (
	"golem/internal/pattern"
	"golem/reconcilers/system/settle"
)

var _ = add(&Server{
	Name: "nginx", Units: "nginx", Packages: "nginx*", Settings: "/etc/nginx/nginx.conf",
	Load:   Load{Unasked: Reload, BlocksHangUp: true},
	Log:    Log{Refuses: pattern.Of(`\[emerg\] .*((bind|listen|open|socket)\(\)|while previously|cannot|could not|not found|zone| in /)`)},
	AtRest: settle.Server{Program: "nginx", HasWorkers: true, ReplacesWorkers: true},
})
