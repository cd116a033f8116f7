package released

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// freshNeeds returns the needs of an example without any installed package, image or running server.
func freshNeeds(name string) []exampleNeeds {
	all := slices.Clone(needsOfExamples[name])
	if all == nil {
		return []exampleNeeds{{}}
	}
	if db := slices.IndexFunc(all, func(n exampleNeeds) bool { return n.below == "db" }); db >= 0 {
		all[db].prepare += "; ip address add 10.0.0.21/32 dev lo" // PostgreSQL listens on db1's address in the inventory
	}
	needs := &all[0]
	if name == "ansible" { // outside a checkout, the backup rightly names the playbook beside the scroll
		needs.prepare += "\napt-get install -y -qq --no-install-recommends git 2>&1; git init -q; git add ."
	}
	if needs.boot == nil || needs.isFresh {
		return all
	}
	needs.boot = func(t testing.TB) *machine.Machine { return machine.BootWithoutEngines(t) }
	if name == "container" {
		// The test's machine needs runc in place of crun.
		needs.prepare, needs.args = "apt-get install -y -qq --no-install-recommends runc 2>&1", []string{"--var", "image=" + machine.StandIn}
		return all
	}
	needs.prepare = strings.NewReplacer(
		"systemctl enable --now postgresql 2>&1", "", machine.PodImage+`", command: [serve, "80", one]`, machine.StandIn+`"`,
	).Replace(needs.prepare) + "\napt-get purge -y -qq --autoremove git 2>&1" // it only made the application's repository
	return all
}

func TestEachExampleAppliesOnAHostWithNothingInstalled(t *testing.T) {
	steady.Programs.Only(t, "it installs the packages of every example")
	t.Parallel()
	entries, err := os.ReadDir("../../examples")
	harness.NoError(t, err)
	isNotForDebian := func(e os.DirEntry) bool { return !e.IsDir() || e.Name() == "enterprise-linux" } // e2e/rpm applies that one
	for _, example := range slices.DeleteFunc(entries, isNotForDebian) {
		for _, needs := range freshNeeds(example.Name()) {
			t.Run(filepath.Join(example.Name(), needs.below), func(t *testing.T) {
				t.Parallel()
				if needs.boot == nil {
					needs.boot = func(t testing.TB) *machine.Machine { return machine.HostWithArchive(t, machine.ExamplePackages) }
				}
				m := needs.boot(t)
				dir := m.Example(example.Name())
				m.Sh("cd " + dir + "\n" + needs.prepare)
				args := append([]string{filepath.Join(dir, needs.below)}, needs.args...)
				m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...)
				m.Golem(0, append([]string{"plan", "--detailed-exitcode"}, args...)...)
				wantNoFalseAlarmOfTheBackup(m)
			})
		}
	}
}

// wantNoFalseAlarmOfTheBackup adds a backup to a host, and wants its check to pass after the first snapshot.
// It ignores only the test's own archive and file tree.
func wantNoFalseAlarmOfTheBackup(m *machine.Machine) {
	m.T.Helper()
	m.CopyTree(machine.ModulesDir+"/restic", "/root/backup/modules/restic")
	m.Write("/root/backup/main.hcl", `scroll "backup" {
  source     = "./modules/restic"
  repository = "/var/backups/restic"
  password   = "the example's password"
  ignore     = ["/srv/repo", "/srv/tree"]
}
`)
	m.Golem(0, "apply", "--auto-approve", "/root/backup")
	m.Golem(0, "restic", "run")
	m.Golem(0, "restic", "check")
}
