package servers

import "golem/reconcilers/system/settle"

var _ = Add(&Server{
	Name: "dnsmasq", Units: "dnsmasq", Settings: "/etc/dnsmasq.conf /etc/dnsmasq.d/*",
	Load:   Load{Reach: NoSettings},
	AtRest: settle.Server{Program: "dnsmasq"},
})
