package servers

import "golem/reconcilers/system/settle"

var _ = add(&Server{
	Name: "Caddy", Units: "caddy", Settings: "/etc/caddy/Caddyfile",
	AtRest: settle.Server{Program: "caddy"},
})
