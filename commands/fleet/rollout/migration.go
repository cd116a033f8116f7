package rollout

import (
	"context"
	"slices"
)

// This file lets a migration run on one host first (docs/design/rollouts.md).

// A MigrationResult says how far a migration got on a host.
type MigrationResult int

// The results.
const (
	NotBegun   MigrationResult = iota // another host may be the first
	Finished                          // the other hosts may go on
	Unfinished                        // the migration has failed, or may still run; the other hosts are skipped
)

// Migrations describes the hosts' migrations. A migration has the same name on all hosts.
type Migrations[H comparable] interface {
	// Of returns the migrations that a host's plan runs, or that another run may be running on the host.
	Of(H) []string
	// Result is asked before the rollout, and after the host's Apply.
	Result(host H, migration string) MigrationResult
	// Skip notes that a host does not begin, because a migration is Unfinished on the first host.
	Skip(host, first H, migration string)
}

// A migrationGate is a Hosts whose Each holds a host back until each of its migrations has finished on one host.
type migrationGate[H comparable] struct {
	Hosts[H]
	migrations   Migrations[H]
	isFinished   map[string]bool
	unfinishedOn map[string]H
}

// gatedHosts returns the Hosts for the pass that applies the plans.
func (r *Rollout[H]) gatedHosts() Hosts[H] {
	if r.Migrations == nil {
		return r.Hosts
	}
	g := &migrationGate[H]{Hosts: r.Hosts, migrations: r.Migrations, isFinished: map[string]bool{}, unfinishedOn: map[string]H{}}
	g.recordResults(r.Order.hosts)
	return g
}

// Each implements Hosts. It goes through the hosts again for as long as some have waited for a first host.
func (g *migrationGate[H]) Each(ctx context.Context, hosts []H, mayStart func(H) bool, do func(H)) {
	for len(hosts) > 0 {
		var started, waiting []H
		var running []string
		g.Hosts.Each(ctx, hosts, func(h H) bool {
			open := g.openMigrations(h)
			if slices.ContainsFunc(open, func(migration string) bool { return slices.Contains(running, migration) }) {
				waiting = append(waiting, h)
				return false
			}
			isSkipped := g.Status(h) == Pending && g.skips(h, open) // noted even if the host's group has stopped, too
			if !mayStart(h) || isSkipped {
				return false
			}
			started, running = append(started, h), append(running, open...)
			return true
		}, do)
		g.recordResults(started)
		hosts = waiting
	}
}

// openMigrations returns the host's migrations that have not finished on any host.
func (g *migrationGate[H]) openMigrations(h H) []string {
	return filter(g.migrations.Of(h), func(migration string) bool { return !g.isFinished[migration] })
}

// skips reports whether one of a host's open migrations is Unfinished on another host, and notes that.
func (g *migrationGate[H]) skips(h H, open []string) bool {
	for _, migration := range open {
		if first, isUnfinished := g.unfinishedOn[migration]; isUnfinished {
			g.migrations.Skip(h, first, migration)
			return true
		}
	}
	return false
}

func (g *migrationGate[H]) recordResults(hosts []H) {
	for _, h := range hosts {
		for _, migration := range g.openMigrations(h) {
			switch g.migrations.Result(h, migration) {
			case Finished:
				g.isFinished[migration] = true
			case Unfinished:
				g.unfinishedOn[migration] = h
			case NotBegun:
			}
		}
	}
}
