package modulecheck

import (
	"context"
	"fmt"

	"golem/reconcilers/host"
)

// warnOfFirewalld warns of a new port that a running firewalld does not list. It refuses nothing, because another zone, a
// service or a rich rule may open the port.
func (d *dropIn) warnOfFirewalld(ctx context.Context) []string {
	const usualPort = 22 // firewalld's service "ssh"
	isNew := d.port() != 0 && d.port() != usualPort && d.changesPort()
	if !isNew || !d.systemctlAgrees(ctx, "is-active", "firewalld.service") {
		return nil
	}
	if _, err := d.host.Query(ctx, host.QueryTimeout, "firewall-cmd", fmt.Sprintf("--query-port=%d/tcp", d.port())); err == nil {
		return nil
	}
	return []string{warning("firewalld does not list port %d, so this may lock you out. "+
		"First run: firewall-cmd --permanent --add-port=%[1]d/tcp && firewall-cmd --reload", d.port())}
}
