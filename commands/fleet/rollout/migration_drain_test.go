package rollout

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// migrate gives the next run of a fleet some migrations. Their results follow from each host's faults.
func (f *servedFleet) migrate(planned map[*servedHost][]string) {
	m := &simMigrations[*servedHost]{Hosts: f, t: f.t, planned: planned, results: map[*servedHost]MigrationResult{}, skippedFor: map[*servedHost]*servedHost{}}
	for _, h := range f.hosts {
		switch {
		case h.journalErr != nil || h.beforeErr != nil:
		case h.breaks || h.rollsBack:
			m.results[h] = Unfinished
		default:
			m.results[h] = Finished
		}
	}
	f.migrations = m
}

// simMigrations.Apply checks the migration's rule, and servedFleet.checkRound that a fit host serves.
func TestLawAMigrationsFirstHostAndAGroupsLastHostNeverBlockEachOther(t *testing.T) {
	t.Cleanup(steady.Cases(2000, 50000))
	rapid.Check(t, func(t *rapid.T) {
		f := drawServedFleet(t)
		planned := drawMigrations(t, f, f.hosts).planned
		f.migrate(planned)
		f.run()
		f.migrations.checkSkips()

		f.maxFailures, f.rollbackAll = -1, false
		f.migrate(planned)
		for _, h := range f.hosts {
			f.migrations.results[h] = Finished
		}
		spared := f.repeat()
		for _, h := range f.hosts {
			waits := slices.ContainsFunc(f.hosts, func(needed *servedHost) bool {
				return needed.status != Done && slices.Contains(h.Needs, needed.Groups[0])
			})
			if h.status == Pending && !waits && !slices.Contains(spared, h) {
				t.Fatalf("the repetition has not reached %s", h)
			}
		}
	})
}

func TestABrokenHostMigratesFirstAndTheLastFitHostFollows(t *testing.T) {
	f := &servedFleet{maxFailures: -1}
	planned := map[*servedHost][]string{}
	for _, name := range []string{"web1", "web2", "web3"} {
		h := &servedHost{name: name, Member: Member{Groups: []string{"web"}}, changes: true, isBroken: name == "web2", isMended: true}
		f.hosts, planned[h] = append(f.hosts, h), []string{"shop"}
	}
	f.groups = []Group[*servedHost]{{Name: "web", Hosts: f.hosts, IsComplete: true}}
	f.migrate(planned)
	f.run()
	if got, want := fmt.Sprint(f.migrations.ended), "[web2 web1 web3]"; got != want {
		t.Errorf("the hosts ran as %s, want %s", got, want)
	}
}
