package modulecheck

import (
	"errors"
	"strings"

	"golem/reconcilers/host/rootfs"
)

const firewallProgram = "/usr/local/sbin/golem-firewall"

// openPortDir has a file of rules for each block of the module open-port.
const openPortDir = "/etc/golem-open-port"

// findFirewall returns an error unless the host has a module firewall that loads the rules of the module open-port. The cure is
// part of the message, because a failed validate shows no hint of its program.
func findFirewall(root rootfs.Root) error {
	switch {
	case root.Lacks(firewallProgram):
		return errors.New("open a port: this host lacks the module firewall; put its block above this one or into an earlier scroll, or remove this block")
	case !strings.Contains(root.Read(firewallProgram), openPortDir):
		return errors.New("open a port: this host's module firewall is older than open-port; run golem add --update firewall")
	}
	return nil
}

// openPortRules returns the text of all files of the module open-port.
func openPortRules(root rootfs.Root) string {
	var rules strings.Builder
	for _, file := range root.Glob(openPortDir + "/*.nft") {
		rules.WriteString(root.Read(file))
	}
	return rules.String()
}
