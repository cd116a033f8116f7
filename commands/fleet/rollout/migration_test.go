package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// simMigrations adds migrations to a Hosts. All hosts that one call of Each starts count as running at the same time.
type simMigrations[H comparable] struct {
	Hosts[H]
	t       *rapid.T
	planned map[H][]string
	results map[H]MigrationResult // what each of a host's migrations comes to, once the host has run
	isBusy  map[H]bool            // another run may be running the host's migrations

	running, ended []H
	skippedFor     map[H]H
}

func drawMigrations[H comparable](t *rapid.T, inner Hosts[H], hosts []H) *simMigrations[H] {
	m := &simMigrations[H]{Hosts: inner, t: t, planned: map[H][]string{}, results: map[H]MigrationResult{}, isBusy: map[H]bool{}, skippedFor: map[H]H{}}
	for _, h := range hosts {
		m.planned[h] = rapid.SampledFrom([][]string{{"shop"}, {"shop"}, {"shop"}, nil, {"blog"}, {"blog", "shop"}}).Draw(t, "migrations")
		m.results[h] = rapid.SampledFrom([]MigrationResult{Finished, Finished, Finished, NotBegun, Unfinished}).Draw(t, "result")
	}
	return m
}

func (m *simMigrations[H]) Of(h H) []string              { return m.planned[h] }
func (m *simMigrations[H]) Skip(host, first H, _ string) { m.skippedFor[host] = first }

func (m *simMigrations[H]) Result(h H, _ string) MigrationResult {
	switch {
	case m.isBusy[h]:
		return Unfinished
	case slices.Contains(m.ended, h):
		return m.results[h]
	}
	return NotBegun
}

func (m *simMigrations[H]) Each(ctx context.Context, hosts []H, mayStart func(H) bool, do func(H)) {
	m.Hosts.Each(ctx, hosts, mayStart, do)
	m.ended, m.running = append(m.ended, m.running...), nil
}

func (m *simMigrations[H]) hasResult(migration string, result MigrationResult) bool {
	for h, migrations := range m.planned {
		if slices.Contains(migrations, migration) && m.Result(h, migration) == result {
			return true
		}
	}
	return false
}

// Apply checks the rule before it starts a host.
func (m *simMigrations[H]) Apply(ctx context.Context, h H) {
	if slices.Contains(m.running, h) || slices.Contains(m.ended, h) {
		m.t.Fatalf("%v runs twice", h)
	}
	for _, migration := range m.planned[h] {
		switch {
		case m.hasResult(migration, Finished):
		case m.hasResult(migration, Unfinished):
			m.t.Fatalf("%v runs %s, which has failed or still runs on another host", h, migration)
		case slices.ContainsFunc(m.running, func(other H) bool { return slices.Contains(m.planned[other], migration) }):
			m.t.Fatalf("%v runs %s beside one of %v, and no host has finished it", h, migration, m.running)
		}
	}
	m.running = append(m.running, h)
	m.Hosts.Apply(ctx, h)
}

// checkSkips fails if a host was skipped for a migration that is not Unfinished on the host that gets the blame.
func (m *simMigrations[H]) checkSkips() {
	for h, first := range m.skippedFor {
		isShared := slices.ContainsFunc(m.planned[h], func(migration string) bool { return slices.Contains(m.planned[first], migration) })
		if !isShared || m.Result(first, "") != Unfinished || slices.Contains(m.ended, h) {
			m.t.Fatalf("%v is said to be skipped for %v", h, first)
		}
	}
}

func TestLawAMigrationRunsOnOneHostFirst(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawFleet(t, Forward)
		m := drawMigrations(t, f, f.hosts)
		for _, h := range f.hosts {
			h.status, h.applyFails = Pending, m.results[h] != Finished
			if m.isBusy[h] = rapid.IntRange(0, 15).Draw(t, "is busy") == 15; m.isBusy[h] {
				h.status = Failed
			}
		}
		size, order := BatchSize{hosts: rapid.IntRange(0, 3).Draw(t, "batch")}, f.order()
		r := Rollout[*simHost]{
			Order: order, Hosts: m, Migrations: m, Batches: order.Batches(size, func(*simHost) bool { return true }), IsBatched: size.IsSet(), MaxFailures: -1,
		}
		r.Run(context.Background())
		m.checkSkips()
		for _, h := range f.hosts {
			needsUnfinished := slices.ContainsFunc(f.hosts, func(other *simHost) bool {
				return other != h && f.needs(h, other) && (!other.hasRun || other.applyFails)
			})
			if h.status == Pending && m.skippedFor[h] == nil && !needsUnfinished {
				t.Fatalf("%s was skipped without a reason", h)
			}
		}
	})
}

// waveLog is a Hosts that notes which hosts each call of Each starts.
type waveLog struct {
	*simFleet
	waves [][]string
}

func (w *waveLog) Each(ctx context.Context, hosts []*simHost, mayStart func(*simHost) bool, do func(*simHost)) {
	var wave []string
	w.simFleet.Each(ctx, hosts, mayStart, func(h *simHost) { do(h); wave = append(wave, h.name) })
	if len(wave) > 0 {
		w.waves = append(w.waves, wave)
	}
}

func TestOnlyTheHostsWithTheSameMigrationWaitAndOnlyForTheFirst(t *testing.T) {
	f := &waveLog{simFleet: &simFleet{}}
	m := &simMigrations[*simHost]{Hosts: f, planned: map[*simHost][]string{}, results: map[*simHost]MigrationResult{}}
	for _, pair := range [][2]string{{"web1", "shop"}, {"web2", "shop"}, {"blog1", "blog"}, {"web3", "shop"}, {"mail1", ""}} {
		h := &simHost{name: pair[0], status: Pending}
		f.hosts, m.planned[h], m.results[h] = append(f.hosts, h), strings.Fields(pair[1]), Finished
	}
	r := Rollout[*simHost]{Order: f.order(), Hosts: m, Migrations: m, Batches: [][]*simHost{f.hosts}, MaxFailures: -1}
	r.Run(t.Context())
	if got, want := fmt.Sprint(f.waves), "[[web1 blog1 mail1] [web2 web3]]"; got != want {
		t.Errorf("the hosts ran as %s, want %s", got, want)
	}
}
