package modulecheck

import (
	"context"
	"fmt"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/systemd"
)

// objectToFirewalld returns the line for which the module firewall refuses a host: a port would have to be open in both firewalls.
// A host that has the module's rules already keeps them.
func objectToFirewalld(ctx context.Context, h *host.Host) []string {
	if !rootfs.Root(h.Root).Lacks(rulesFile) || !firewalldRuns(ctx, h) {
		return nil
	}
	return []string{"firewalld is in the way"}
}

// firewalldRuns asks systemd only if firewalld's directory in /run exists, so that other hosts start no program.
func firewalldRuns(ctx context.Context, h *host.Host) bool {
	if rootfs.Root(h.Root).Lacks("/run/firewalld") {
		return false
	}
	_, err := systemd.Query(ctx, h, "is-active", "--quiet", "firewalld.service")
	return err == nil
}

// warnOfFirewalld warns of a new port that a running firewalld does not list. It refuses nothing, because another zone, a
// service or a rich rule may open the port.
func (d *dropIn) warnOfFirewalld(ctx context.Context) []string {
	const usualPort = 22 // firewalld's service "ssh"
	isNew := d.port() != 0 && d.port() != usualPort && d.changesPort()
	if !isNew || !firewalldRuns(ctx, d.host) {
		return nil
	}
	if _, err := d.host.Query(ctx, host.QueryTimeout, "firewall-cmd", fmt.Sprintf("--query-port=%d/tcp", d.port())); err == nil {
		return nil
	}
	return []string{warning("firewalld does not list port %d, so this may lock you out. "+
		"First run: firewall-cmd --permanent --add-port=%[1]d/tcp && firewall-cmd --reload", d.port())}
}
