package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// TestReleasedHostsStay: a released golem, built from this repository's history, puts on a
// booted host what no file tree can have, in two versions. Today's golem goes on from there:
// it plans no change, tells all that the release tells of it in JSON, brings a third version,
// rolls it back, and gives back the whole host.
func TestReleasedHostsStay(t *testing.T) {
	t.Parallel()
	needMachines(t)
	scrolls, err := filepath.Glob(releases + "/*/host.hcl")
	if err != nil || len(scrolls) < 2 { // one is that of the next release
		t.Fatalf("there is no released host in %s: %v", releases, err)
	}
	scrolls = slices.DeleteFunc(scrolls, func(scroll string) bool { return filepath.Base(filepath.Dir(scroll)) == "make" })
	if treeRecipe.suite == "bullseye" {
		t.Log("releases with a network are left out: their golem could not create one with podman 3")
		scrolls = slices.DeleteFunc(scrolls, func(scroll string) bool {
			text, err := os.ReadFile(scroll)
			return err == nil && strings.Contains(string(text), `network "`)
		})
	}
	slices.SortStableFunc(scrolls, func(a, b string) int { return releasedAt(t, a) - releasedAt(t, b) })
	hosts := map[string][]string{} // releases that begin with the same host share one
	for _, scroll := range scrolls {
		script, err := os.ReadFile(filepath.Join(filepath.Dir(scroll), "host.sh"))
		if err != nil {
			t.Fatal(err)
		}
		hosts[string(script)] = append(hosts[string(script)], scroll)
	}
	whole := scrolls[len(scrolls)-1] // the others go on to a plan and to destroy, but for a soak
	for script, scrolls := range hosts {
		t.Run("from "+filepath.Base(filepath.Dir(scrolls[0])), func(t *testing.T) {
			t.Parallel()
			m := hostFor(t, scrolls[0])
			m.repo(unitPackage("found"), unitPackage("daemon"))
			m.write(site+"/host.sh", script)
			m.sh("cd " + site + " && sh -eu host.sh")
			found := m.print()
			inTurn := [][]string{scrolls} // each release goes on from the one before, in a soak also from a host without golem
			if steady.Soaking && len(scrolls) > 1 {
				for _, scroll := range scrolls {
					inTurn = append(inTurn, []string{scroll})
				}
			}
			for _, scrolls := range inTurn {
				last := scrolls[len(scrolls)-1]
				t.Run(filepath.Base(filepath.Dir(last)), func(t *testing.T) {
					own := *m
					own.t = t
					own.goesOnFrom(t, scrolls, found, last == whole || steady.Soaking)
				})
			}
		})
	}
}

// goesOnFrom has releases' golems put their scrolls on the host, one after the other, and today's go on from there.
func (m *machine) goesOnFrom(t *testing.T, scrolls []string, found []string, wholly bool) {
	m.sh("rm -rf /var/lib/golem") // no golem was here
	for i, scroll := range scrolls {
		m.copyIn(releasedGolem(t, filepath.Base(filepath.Dir(scroll))), oldGolem)
		m.must("chmod", "755", oldGolem)
		m.copyIn(scroll, site+"/main.hcl")
		if wholly || i < len(scrolls)-1 {
			m.must(oldGolem, "apply", "--auto-approve", "--var", "version=1", site)
		}
	}
	m.must(oldGolem, "apply", "--auto-approve", site)
	m.golem(0, "state", "check")
	m.golem(0, "plan", "--detailed-exitcode", site)
	if wholly {
		for _, args := range [][]string{
			{"state", "export"},
			{"history", "--json"},
			{"show", "--json", "web@2"},
			{"plan", "--json", "--var", "version=3", site},
			{"plan", "--json", "--destroy", site},
		} {
			releasedAnswer{Args: args, Output: m.must(append([]string{oldGolem}, args...)...)}.compare(t, m.golem(0, args...).stdout)
		}
		m.apply("--var", "version=3")
		m.golem(0, "rollback", "--auto-approve")
		m.golem(0, "plan", "--detailed-exitcode", site)
	}
	m.destroy()
	m.same("after destroy", found)
}

// releasedAt is how many commits a scroll's release has: those of a later one are more.
func releasedAt(t *testing.T, scroll string) int {
	t.Helper()
	commit := filepath.Base(filepath.Dir(scroll))
	releasedGolem(t, commit) // it says what a clone without the commit lacks
	out, err := ofHistory("rev-list", "--count", commit).Output()
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// hostFor boots a host with podman only where a scroll needs that.
func hostFor(t *testing.T, scroll string) *machine {
	t.Helper()
	data, err := os.ReadFile(scroll)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(data), "\n  container ") {
		return bootPodman(t)
	}
	return boot(t)
}

// oldGolem is where a machine has a released golem: no part of what is compared.
const oldGolem = "/srv/repo/released/golem"

// copyIn copies a file of this machine into the test's.
func (m *machine) copyIn(from, to string) {
	m.t.Helper()
	data, err := os.ReadFile(from)
	m.check(err)
	m.write(to, string(data))
}
