package fleet

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"golem/apply"
	"golem/commands/fleet/rollout"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file tells package rollout about the hosts' migrations, and explains its decisions on them (docs/design/rollouts.md).

// A Migration is a command with `retry = false` and no `undo` that a plan runs.
type Migration struct {
	Key  scrolls.Key `json:"Key"`
	Leaf string      `json:"Leaf"`
	// Run is a hash of the command line, with its input, environment, user and directory.
	Run string `json:"Run"`
	// Record is the Name of the command's plan.Fingerprint.
	Record string `json:"Record"`
}

// migrationsIn lists the migrations that a plan runs, as a change or by a trigger.
func migrationsIn(p *plan.Plan) (all []Migration) {
	add := func(g *scrolls.Glyph, leaf, sort, resource string) {
		if !port.IsMigration(g) || slices.ContainsFunc(all, func(m Migration) bool { return m.Key == g.Key }) {
			return
		}
		sum := sha256.Sum256(host.Encode(port.TraitsOf(g.Kind).Migration(g)))
		all = append(all, Migration{Key: g.Key, Leaf: leaf, Run: fmt.Sprintf("%x", sum[:12]), Record: host.RecordKey(sort, resource)})
	}
	for _, leaf := range p.Leaves {
		for _, t := range leaf.Turns {
			if t.Acts && len(t.Set) > 0 {
				add(t.Set[0], leaf.Path, t.Sort, t.Resource)
			}
		}
	}
	for _, due := range p.Due {
		add(due.Glyph, due.Leaf, due.Sort, due.Resource)
	}
	return all
}

// A HostMigration is a migration in a host's plan. Its Result is set after the run.
type HostMigration struct {
	Migration
	Scroll string                  `json:"Scroll"`
	Result rollout.MigrationResult `json:"Result"`
}

// RecordMigrations records the migrations that a plan runs.
func (j *Job) RecordMigrations(p *plan.Plan) {
	j.Outcome.Migrations = convertEach(migrationsIn(p), func(m Migration) HostMigration {
		return HostMigration{Migration: m, Scroll: p.Name}
	})
}

// recordMigrationResults records how far each migration got in a run.
func (j *Job) recordMigrationResults(r *apply.Report) {
	j.RecordMigrations(r.Plan)
	for i, m := range j.Outcome.Migrations {
		j.Outcome.Migrations[i].Result = migrationResult(r, m.Migration)
	}
	for _, leaf := range r.Leaves {
		// A migration that was cut off is left out of the plan. Another host would repeat it on a shared database.
		if leaf.Outcome == apply.Skipped && len(leaf.Failures) > 0 && leaf.Failures[0].Key != "" {
			m := Migration{Key: scrolls.Key(leaf.Failures[0].Key), Leaf: leaf.Leaf}
			j.Outcome.Migrations = append(j.Outcome.Migrations, HostMigration{Migration: m, Scroll: r.Name, Result: rollout.Unfinished})
		}
	}
}

// migrationResult judges a migration by its leaf, since a release that fails its checks must not reach the other hosts either.
// A rollback goes on unless the migration itself has failed.
func migrationResult(r *apply.Report, m Migration) rollout.MigrationResult {
	outcome := r.Outcome
	for _, leaf := range r.Leaves {
		if slices.ContainsFunc(leaf.Failures, func(f apply.Failure) bool { return f.Key == string(m.Key) }) {
			return rollout.Unfinished
		}
		if leaf.Leaf == m.Leaf {
			outcome = leaf.Outcome
		}
	}
	switch {
	case outcome == apply.Settled:
		return rollout.Finished
	case outcome == apply.Skipped, r.Plan.Back != 0:
		return rollout.NotBegun
	}
	return rollout.Unfinished
}

// fleetMigrations implements rollout.Migrations. Two hosts have the same migration if it has the same key in the same scroll,
// or the same command line.
type fleetMigrations struct {
	names     map[string]string      // a migration's name, by each of its aliases
	keys      map[string]scrolls.Key // by name
	hostCount map[string]int         // by name
	byScroll  map[string][]string    // the names of each scroll's migrations
}

func (m HostMigration) aliases() []string { return []string{m.Scroll + " " + string(m.Key), m.Run} }

// noteMigrations sets f.migrations, and adds to f.notes which host runs each migration first.
func (f *Fleet) noteMigrations() {
	f.migrations = findMigrations(f.targets)
	f.notes = append(f.notes, f.migrations.notes(slices.Concat(f.order.Stages()...))...)
}

// findMigrations collects the migrations in the hosts' plans.
func findMigrations(targets []*target) *fleetMigrations {
	all := &fleetMigrations{names: map[string]string{}, keys: map[string]scrolls.Key{}, hostCount: map[string]int{}, byScroll: map[string][]string{}}
	for _, t := range targets {
		for _, m := range t.plannedMigrations() {
			aliases := m.aliases()
			name := cmp.Or(all.names[aliases[0]], all.names[aliases[1]], aliases[0])
			for _, alias := range aliases {
				all.names[alias] = cmp.Or(all.names[alias], name)
			}
			all.keys[name] = cmp.Or(all.keys[name], m.Key)
			all.hostCount[name]++
			if !slices.Contains(all.byScroll[m.Scroll], name) {
				all.byScroll[m.Scroll] = append(all.byScroll[m.Scroll], name)
			}
		}
	}
	return all
}

func (t *target) plannedMigrations() []HostMigration {
	if t.firstOutcome == nil {
		return nil
	}
	return t.firstOutcome.Migrations
}

// isBusy reports whether another run has the host's journal, like the run of a killed job.
func (t *target) isBusy() bool { return t.exitCode() == exitLocked && !t.isPaused() }

func (all *fleetMigrations) namesOf(m HostMigration) []string {
	return slices.Compact(convertEach(m.aliases(), func(alias string) string { return all.names[alias] }))
}

// Of implements rollout.Migrations.
func (all *fleetMigrations) Of(h *hostRun) (names []string) {
	for _, t := range h.targets() {
		if h.isBusy() && t.applyOutcome == nil {
			names = append(names, all.byScroll[t.scrollName]...)
			continue
		}
		for _, m := range t.plannedMigrations() {
			names = append(names, all.namesOf(m)...)
		}
	}
	return names
}

// Result implements rollout.Migrations.
func (all *fleetMigrations) Result(h *hostRun, name string) rollout.MigrationResult {
	if h.hasTarget((*target).mayStillRun) {
		return rollout.Unfinished
	}
	result := rollout.NotBegun
	for _, t := range h.targets() {
		for _, m := range cmp.Or(t.applyOutcome, &Outcome{}).Migrations {
			if slices.Contains(all.namesOf(m), name) {
				result = max(result, m.Result)
			}
		}
	}
	return result
}

// mayStillRun reports whether another run, or this one over a lost connection, may be at work on the host.
func (t *target) mayStillRun() bool { return t.isBusy() || (t.hasStarted && t.applyOutcome == nil) }

// Skip implements rollout.Migrations.
func (all *fleetMigrations) Skip(h, first *hostRun, name string) {
	why := "its release failed on " + first.Name
	if first.hasTarget((*target).mayStillRun) {
		why = first.Name + " may still be running it"
	}
	h.skippedFor = fmt.Sprintf("No further host ran the migration %s, because %s.", all.keys[name], why)
}

// sharedRecords returns JobOptions.SharedMigrations for a host. all is nil before the hosts are planned.
func (all *fleetMigrations) sharedRecords(t *target) (records []string) {
	if all == nil {
		return nil
	}
	for _, m := range t.plannedMigrations() {
		if slices.ContainsFunc(all.namesOf(m), func(name string) bool { return all.hostCount[name] > 1 }) {
			records = append(records, m.Record)
		}
	}
	return records
}

// notes says, for the plan, which host runs each shared migration first. It takes the hosts in the order of the rollout.
func (all *fleetMigrations) notes(ordered []*hostRun) (notes []string) {
	var names []string
	hostsWith := map[string][]*hostRun{}
	for _, h := range filter(ordered, func(h *hostRun) bool { return !h.hasTarget(func(t *target) bool { return t.err != nil }) }) {
		for _, name := range all.Of(h) {
			if hostsWith[name] == nil {
				names = append(names, name)
			}
			hostsWith[name] = slices.Compact(append(hostsWith[name], h))
		}
	}
	for _, name := range names {
		hosts, key := hostsWith[name], all.keys[name]
		if busy := filter(hosts, (*hostRun).isBusy); len(busy) > 0 {
			idle := slices.DeleteFunc(slices.Clone(hosts), (*hostRun).isBusy)
			notes = append(notes, fmt.Sprintf("Another run on %s may be running the migration %s, so golem skips %s. Apply again when that run has ended.",
				abbreviateNames(busy), key, abbreviateNames(idle)))
		} else if len(hosts) > 1 {
			notes = append(notes, fmt.Sprintf("The migration %s runs on %s first, and then again on %s. If it fails on %[2]s, the others are skipped.",
				key, hosts[0].Name, abbreviateNames(hosts[1:])))
		}
	}
	return notes
}

// migrationSkips says, for the report, which migrations have kept hosts from starting.
func migrationSkips(hosts []*hostRun) []string {
	groups := groupBy(hosts, func(h *hostRun) string { return h.skippedFor })
	return convertEach(groups, func(g *group[*hostRun]) string { return plan.Printable(g.key) })
}
