package released

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestReleasedHostsStay: a released golem, built from this repository's history, puts on a
// booted host what no file tree can have, in two versions. Today's golem goes on from there:
// it plans no change, tells all that the release tells of it in JSON, brings a third version,
// rolls it back, and gives back the whole host.
func TestReleasedHostsStay(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	machine.Need(t)
	scrolls, err := filepath.Glob(releases + "/*/host.hcl")
	if err != nil || len(scrolls) < 2 { // one is that of the next release
		t.Fatalf("there is no released host in %s: %v", releases, err)
	}
	scrolls = slices.DeleteFunc(scrolls, func(scroll string) bool { return filepath.Base(filepath.Dir(scroll)) == "make" })
	if machine.Suite == "bullseye" {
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
	for script, scrolls := range hosts {
		t.Run("from "+filepath.Base(filepath.Dir(scrolls[0])), func(t *testing.T) {
			t.Parallel()
			m := hostFor(t, scrolls[0])
			m.Repo(machine.UnitPackage("found"), machine.UnitPackage("daemon"))
			m.Write(machine.Site+"/host.sh", script)
			// In a unit, because Debian 13's logind refuses a caller from outside the host's control groups.
			m.Must("systemd-run", "--quiet", "--wait", "--pipe", "--collect", "--setenv=HOME=/root", "--working-directory="+machine.Site, "sh", "-eu", "host.sh")
			found := m.Print()
			inTurn := [][]string{scrolls} // each release goes on from the one before, and also from a host without golem
			if len(scrolls) > 1 {
				for _, scroll := range scrolls {
					inTurn = append(inTurn, []string{scroll})
				}
			}
			for _, scrolls := range inTurn {
				last := scrolls[len(scrolls)-1]
				t.Run(filepath.Base(filepath.Dir(last)), func(t *testing.T) {
					own := *m
					own.T = t
					goesOnFrom(&own, t, scrolls, found)
				})
			}
		})
	}
}

// goesOnFrom has releases' golems put their scrolls on the host, one after the other, and today's go on from there.
func goesOnFrom(m *machine.Machine, t *testing.T, scrolls []string, found []string) {
	m.Sh("rm -rf /var/lib/golem") // no golem was here
	for _, scroll := range scrolls {
		installReleased(m, filepath.Base(filepath.Dir(scroll)))
		m.CopyIn(scroll, machine.Site+"/main.hcl")
		m.Must(oldGolem, "apply", "--auto-approve", "--var", "version=1", machine.Site)
	}
	m.Must(oldGolem, "apply", "--auto-approve", machine.Site)
	m.Golem(0, "state", "check")
	if m.Exists("/usr/lib/postgresql/17") && filepath.Base(filepath.Dir(scrolls[len(scrolls)-1])) == "36825164" {
		// CHANGELOG.md has this corrected result: that golem left MAINTAIN out of the level "all".
		harness.SaysAll(t, m.Apply().Stdout, "database_user:admin repair all does not cover all of purged", "Plan: 1 to repair.")
	}
	wantNoUnmatchedTrigger(t, m.Golem(0, "plan", "--detailed-exitcode", machine.Site))
	writeOnChange(m)
	for _, args := range [][]string{
		{"state", "export"},
		{"history", "--json"},
		{"show", "--json", "web@2"},
		{"plan", "--json", "--var", "version=3", machine.Site},
		{"plan", "--json", "--destroy", machine.Site},
	} {
		releasedAnswer{Args: args, Output: m.Must(append([]string{oldGolem}, args...)...)}.compare(t, m.Golem(0, args...).Stdout)
	}
	m.Apply("--var", "version=3")
	m.Golem(0, "rollback", "--auto-approve")
	m.Golem(0, "plan", "--detailed-exitcode", machine.Site)
	m.Destroy()
	if diff := harness.Difference(withoutListTimes(found), withoutListTimes(m.Print())); diff != "" {
		t.Errorf("after destroy, the host is not as it was:\n%s", diff)
	}
}

// harmfulCommand matches the first line of each command whose new version needs an on_change.
var harmfulCommand = regexp.MustCompile(`command "(input|shell-line)" \{\n`)

// writeOnChange takes the changelog's step in a scroll from before golem refused such versions.
func writeOnChange(m *machine.Machine) {
	const file, line = machine.Site + "/main.hcl", "on_change = \"replace\"\n"
	if scroll := m.Read(file); !strings.Contains(scroll, line) {
		m.Write(file, harmfulCommand.ReplaceAllString(scroll, "${0}"+line))
	}
}

// reinstalled matches dpkg's lists of the packages that a release removes and destroy installs again. dpkg writes them anew.
var reinstalled = regexp.MustCompile(`^"/var/lib/dpkg/info/(old-a|old-b|rival)\.(list|md5sums)" `)

func withoutListTimes(lines []string) []string {
	lines = slices.Clone(lines)
	for i, line := range lines {
		if reinstalled.MatchString(line) {
			lines[i] = machine.Timed.ReplaceAllString(line, "")
		}
	}
	return lines
}

// releasedAt is how many commits a scroll's release has: those of a later one are more.
func releasedAt(t *testing.T, scroll string) int {
	t.Helper()
	commit := filepath.Base(filepath.Dir(scroll))
	machine.NeedCommit(t, commit)
	out, err := machine.OfHistory("rev-list", "--count", commit).Output()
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
func hostFor(t *testing.T, scroll string) *machine.Machine {
	t.Helper()
	data, err := os.ReadFile(scroll)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(data), "\n  container ") {
		return machine.BootPodman(t)
	}
	return machine.Boot(t)
}

// oldGolem is where a machine has a released golem: no part of what is compared.
const oldGolem = "/srv/repo/released/golem"
