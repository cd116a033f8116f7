package servers

import "golem/reconcilers/system/settle"

var _ = Add(&Server{
	Name: "sshd", Units: "ssh sshd", Packages: "openssh-server", Settings: "/etc/ssh/sshd_config",
	// On SIGHUP sshd executes itself anew (sshd(8)), so it reads each setting. Logins stay. Its port is closed for some
	// milliseconds, which no setting avoids. Under ssh.socket the new process cannot bind the port, and exits.
	Load:   Load{Unasked: Reload, DiesUnderSocket: true},
	AtRest: settle.Server{Program: "sshd"},
})
