package servers

import (
	"golem/internal/pattern"
	"golem/reconcilers/system/settle"
)

// Bind also has the directories in which golem looks for zones.
var Bind = add(&Server{
	Name: "BIND", Units: "named", Packages: "bind9", Settings: "/etc/bind/named.conf /etc/named.conf",
	RelativeTo: "/var/cache/bind /var/lib/bind /var/named", Loads: pattern.Of(`\bfile\s+"`), ReadsAsUser: true,
	Load:   Load{Unasked: Reload},
	Log:    Log{Refuses: pattern.Of(`reloading configuration failed`), Skips: pattern.Of(`not loaded due to errors|address in use`)},
	AtRest: settle.Server{Program: "named"},
})
