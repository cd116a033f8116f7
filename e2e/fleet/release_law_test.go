package fleet

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/steady"
)

// A releaseModel follows two hosts through a drawn life. Releases are numbered in the order of their commits.
type releaseModel struct {
	*office
	dice    *rand.Rand
	commits []string         // by release
	stacks  map[string][]int // the releases of each host, oldest first
	missed  map[string]int   // for each host, the newest release whose rollback it missed
	away    string           // the host that is not reached, or ""
}

func (m *releaseModel) top(host string) int { return m.stacks[host][len(m.stacks[host])-1] }

// live returns the release that each host really has.
func (m *releaseModel) live() map[string]int {
	all := map[string]int{}
	for host := range m.stacks {
		n, err := strconv.Atoi(m.Read("hosts/" + host + "/tree/etc/keys"))
		m.Must(err)
		all[host] = n
	}
	return all
}

// run runs golem unattended from the given machine.
func (m *releaseModel) run(from *office, hosts string, args ...string) harness.Answer {
	a := from.Finish(from.on(hosts, append(args, "--auto-approve")...))
	m.T.Logf("%v on %s: exit %d, %v\n%s%s", args, hosts, a.Code, m.live(), a.Stdout, a.Stderr)
	return a
}

func (m *releaseModel) merge() {
	m.commits = append(m.commits, m.commit("keys", fmt.Sprint(len(m.commits)), "app", "good"))
	m.files(fmt.Sprint("apply-", len(m.commits), ".log"), "a stray file")
}

// job runs "apply || rollback", which must undo the release that this apply brought, or nothing.
func (m *releaseModel) job(hosts string, args ...string) {
	applied := m.run(m.office, hosts, append([]string{"apply", "--ff-only", "--no-repeat", "--batch", fmt.Sprint(1 + m.dice.IntN(2))}, args...)...)
	brought := 0
	for host, release := range m.live() {
		if release != m.top(host) {
			m.stacks[host], brought = append(m.stacks[host], release), release
		}
	}
	if applied.Code != 0 {
		m.run(m.office, pair, "rollback")
		m.undo(brought, true)
	}
}

// undo takes a release, or none for 0, off the reached hosts of the model, and compares the model with the hosts.
func (m *releaseModel) undo(release int, isPlain bool) {
	m.T.Helper()
	for host, live := range m.live() {
		if release > 0 && host == m.away {
			m.missed[host] = max(m.missed[host], release)
		} else if release > 0 {
			m.stacks[host] = slices.DeleteFunc(m.stacks[host], func(r int) bool { return r == release })
			if isPlain {
				delete(m.missed, host)
			}
		}
		if live != m.top(host) {
			m.T.Fatalf("%s has release %d, want %v", host, live, m.stacks)
		}
	}
}

func (m *releaseModel) newest() (release int) {
	for host := range m.stacks {
		if host != m.away {
			release = max(release, m.top(host))
		}
	}
	return release
}

// rollBackElsewhere is a colleague's plain rollback, which no refused job may stop.
func (m *releaseModel) rollBackElsewhere() {
	release := m.newest()
	if strings.Contains(m.run(m.elsewhere(), pair, "rollback").Stdout, "The newest run of web failed") {
		harness.Says(m.T, m.want(3, pair, "status").Stdout, "the last apply failed") // a repair beside a blocked leaf
		m.undo(0, true)
		return
	}
	if release < max(m.missed["web1"], m.missed["web2"]) {
		release = 0
		maps.DeleteFunc(m.missed, func(host string, _ int) bool { return host != m.away })
	}
	m.undo(release, true)
}

func (m *releaseModel) step(event string) {
	host := []string{"web1", "web2"}[m.dice.IntN(2)]
	m.T.Logf("== %s (%s); %q is away", event, host, m.away)
	switch event {
	case "release":
		m.merge()
		m.job(pair)
	case "canary":
		m.merge()
		m.job(host)
		m.job(pair)
	case "repeated job":
		m.job(pair)
	case "drift":
		m.Write("hosts/"+host+"/tree/etc/app/release", "by hand")
		m.job(pair)
	case "load error":
		m.files("main.hcl", "file {")
		m.job(pair)
		m.job(pair)
		m.files("main.hcl", releaseScroll)
	case "refusal":
		m.job(pair, m.Dir+"/unrelated")
	case "pause":
		m.there(0, host, "pause", "hotfix")
		m.merge()
		m.job(pair)
		m.job(pair)
		m.rollBackElsewhere()
		m.there(0, host, "resume")
	case "rollback":
		m.rollBackElsewhere()
		m.rollBackElsewhere()
	case "rollback --commit":
		release := m.newest()
		for range 2 {
			m.run(m.office, pair, "rollback", "--commit", m.commits[release])
			m.undo(release, false)
		}
	}
}

// TestLawARollbackUndoesTheReleaseThatIsMeantOrNothing draws the events that leave no trace in a journal. The law in
// package apply draws the failures that do.
func TestLawARollbackUndoesTheReleaseThatIsMeantOrNothing(t *testing.T) {
	t.Parallel()
	for life := range steady.Tries(1, 8) {
		t.Run(fmt.Sprint(life), func(t *testing.T) {
			m := &releaseModel{office: releasedPair(t), dice: steady.Rand(t, uint64(life)), stacks: map[string][]int{"web1": {0}, "web2": {0}}, missed: map[string]int{}}
			m.commits = []string{m.git("repo", "rev-parse", "HEAD")}
			m.git(".", "clone", "-q", "repo", "unrelated")
			m.Write("unrelated/keys", "-1")
			m.git("unrelated", "commit", "-qam", "rewritten", "--amend")
			events := slices.Repeat([]string{"release", "canary", "repeated job", "drift", "load error", "refusal", "pause", "rollback", "rollback --commit"}, 2)
			m.dice.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
			for _, event := range events {
				m.away = ""
				for len(m.stacks["web1"]) < 3 { // a rollback that goes too far must have somewhere to go
					m.step("canary")
				}
				reconnect := func() {}
				if m.away = []string{"", "", "web1", "web2"}[m.dice.IntN(4)]; m.away != "" {
					reconnect = m.disconnect(m.away)
				}
				m.step(event)
				reconnect()
			}
		})
	}
}
