package servers

import "golem/reconcilers/system/settle"

var dnsmasq = &Server{
	Name: "dnsmasq", Units: "dnsmasq", Settings: "/etc/dnsmasq.conf /etc/dnsmasq.d/*",
	Load:   Load{Reach: NoSettings},
	AtRest: settle.Server{Program: "dnsmasq"},
	Tests: []ConfigTest{{
		Name: "dnsmasq", Each: "/etc/default/dnsmasq", Command: "/usr/sbin/dnsmasq --test -7 /etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new",
		Unit: "dnsmasq.service", Reads: "/etc/dnsmasq.conf /etc/dnsmasq.d", Unable: []string{"cannot access directory /etc/dnsmasq.d"},
	}},
	ProgramPackages: "dnsmasq",
}

var _ = Add(dnsmasq)
