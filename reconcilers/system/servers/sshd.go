package servers

import "golem/reconcilers/system/settle"

var sshd = &Server{
	Name: "sshd", Units: "ssh sshd", Packages: "openssh-server", Settings: "/etc/ssh/sshd_config",
	// On SIGHUP sshd executes itself anew (sshd(8)), so it reads each setting. Logins stay. Its port is closed for some
	// milliseconds, which no setting avoids. Under ssh.socket the new process cannot bind the port, and exits.
	Load:   Load{Unasked: Reload, DiesUnderSocket: true},
	AtRest: settle.Server{Program: "sshd"},
	Tests: []ConfigTest{{
		Name: "sshd", Command: "/usr/sbin/sshd -t", Unit: "ssh.service", UnitOfRPM: "sshd.service", Options: "-f -o -h",
		Reads:    "/etc/ssh /etc/default/ssh /etc/sysconfig/sshd",
		Harmless: []string{"Missing privilege separation directory"}, // sshd tests this last; its unit creates the directory
	}},
}

var _ = Add(sshd)
