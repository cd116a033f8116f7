package servers

import "golem/reconcilers/system/settle"

var _ = add(&Server{
	Name: "sshd", Units: "ssh sshd", Packages: "openssh-server", Settings: "/etc/ssh/sshd_config",
	Load:   Load{Unasked: Reload, DiesUnderSocket: true},
	AtRest: settle.Server{Program: "sshd"},
})
