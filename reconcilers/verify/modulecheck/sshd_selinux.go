package modulecheck

import "golem/reconcilers/host/selinux"

const sshPortType = "ssh_port_t"

// checkPortLabel fails if SELinux would keep sshd from listening on the text's port. Each policy gives sshd only port 22.
func (d *dropIn) checkPortLabel() error {
	if d.port() == 22 || !d.host.IsUp() || !selinux.ChecksPort(d.host, d.port()) {
		return nil
	}
	isConfined := selinux.TypeOf(d.host, d.root.Real(d.root.Program("sshd"))) == "sshd_exec_t"
	switch portType := selinux.LocalPortType(d.host, d.port()); {
	case !isConfined || portType == sshPortType:
		return nil
	case portType != "":
		return object("SELinux has given port %d the type %s, so sshd could not start. Choose another port, or first run: semanage port -m -t %s -p tcp %[1]d",
			d.port(), portType, sshPortType)
	}
	return object("SELinux does not let sshd listen on port %d. First run: semanage port -a -t %s -p tcp %[1]d (with -m for -a, if that port is already defined)",
		d.port(), sshPortType)
}
