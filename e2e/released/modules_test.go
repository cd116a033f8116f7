package released

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// moduleChanges has a change of the example server for each module, and a script that succeeds only while the change is in force.
var moduleChanges = map[string]struct{ old, new, shows string }{
	"admins":       {"admins = var.admins", "admins = var.admins\ngroups = [\"staff\"]", "id -Gn ada | grep -w staff"},
	"sshd":         {`/sshd"`, "/sshd\"\nroot_login = false", "grep -rix 'PermitRootLogin no' /etc/ssh"},
	"firewall":     {"443]", "443, 4711]", "nft list ruleset | grep -w 4711"},
	"auto-updates": {`/auto-updates"`, "/auto-updates\"\nexclude = [\"frozen\"]", "apt-config dump | grep frozen"},
	"postgresql":   {`/postgresql"`, "/postgresql\"\ndump_schedule = \"2099-01-01\"", "systemctl cat dump-shop.timer | grep 2099-01-01"},
	"python-app":   {"{ DATABASE_URL", `{ COLOUR = "red", DATABASE_URL`, "grep COLOUR=red /proc/$(systemctl show -P MainPID shop)/environ"},
	"certificate": {
		"domains = [var.domain]", `domains = [var.domain, "shop.test"]`,
		"openssl s_client -connect localhost:443 </dev/null | openssl x509 -noout -text | grep shop.test",
	},
	"site":    {`/site"`, "/site\"\nmax_body_size = \"47m\"", "nginx -T | grep -w 47m"},
	"compose": {`file("compose.yaml")`, `replace(file("compose.yaml"), "one]", "two]")`, "docker ps --no-trunc | grep '80 two'"},
}

// notInExample are the modules that the example server does not apply by default. e2e/modules restores the released backups of restic.
var notInExample = []string{"pull", "app", "mariadb", "open-port", "restic"}

// A released golem applies its example server, which has all other modules. Today's golem plans no change there, changes each
// module, goes on to today's modules, and destroys all.
func TestAHostOfTheReleasedModulesIsChangedAndDestroyed(t *testing.T) {
	machine.NeedReleased(t)
	machine.NeedCompose(t)
	t.Parallel()
	for _, release := range withUpgradesAndModules {
		t.Run(release, func(t *testing.T) { changeAndDestroyModulesOf(t, release) })
	}
}

func changeAndDestroyModulesOf(t *testing.T, release string) {
	examples, needs := examplesOf(t, release), needsOfExamples["server"][0]
	m := needs.boot(t)
	installReleased(m, release)
	dir := m.ExampleFrom(examples, "server")
	m.Sh("cd " + dir + "\n" + needs.prepare)
	m.Write(dir+"/test.auto.vars.hcl", `repository = "/srv/repo/shop"
admins = { ada = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJx0vXq0n5q8bQnX3eYt5g6rVh8b0Yd2n9u3kQw1cM7p ada@desk"] }
`)
	m.Sh("apt-get install -y -qq sudo") // the module admins would leave it
	found := withoutLeftovers(m.Print())
	wantChanges := func(when string, want bool) {
		t.Helper()
		for module, change := range moduleChanges {
			if a := m.Run("sh", "-c", change.shows); (a.Code == 0) != want {
				t.Errorf("%s, the change of %s is in force: %t\n%s%s", when, module, !want, a.Stdout, a.Stderr)
			}
		}
	}
	apply := func(when string) {
		t.Helper()
		m.Golem(0, "apply", "--auto-approve", dir)
		m.Golem(0, "plan", "--detailed-exitcode", dir)
		wantChanges(when, true)
	}
	m.Must(oldGolem, "apply", "--auto-approve", dir)
	renewCopyOfGolem(m, dir)
	m.Golem(0, "plan", "--detailed-exitcode", dir)
	wantChanges("as released", false)

	m.Write(dir+"/scroll.hcl", withEachModuleChanged(t, release, examples, m.Read(dir+"/scroll.hcl")))
	apply("with the released modules")
	m.CopyTree("../../examples/server/modules", dir+"/modules")
	apply("with today's modules")

	harness.Says(t, m.Golem(0, "destroy", "--auto-approve", dir).Stdout, "left /etc/certificates")
	wantChanges("after destroy", false)
	m.Golem(0, "state", "check")
	if diff := harness.Difference(found, withoutLeftovers(m.Print())); diff != "" {
		t.Errorf("after destroy, the host is not as it was:\n%s", diff)
	}
}

// leftovers matches the scroll, which the test edits, and the keys, which the module certificate never deletes.
var leftovers = regexp.MustCompile(`^"/(root/server|etc/certificates)["/]`)

func withoutLeftovers(lines []string) []string {
	return slices.DeleteFunc(machine.WithoutTimes(lines), leftovers.MatchString)
}

// withEachModuleChanged returns the example server with moduleChanges. It fails if they leave a module of the release out.
func withEachModuleChanged(t *testing.T, release, examples, scroll string) string {
	t.Helper()
	_, place, _ := strings.Cut(machine.ModulesOf(release), ":")
	modules, err := os.ReadDir(filepath.Join(examples, "..", place))
	harness.NoError(t, err)
	for _, module := range modules {
		if !module.IsDir() || slices.Contains(notInExample, module.Name()) {
			continue
		}
		change := moduleChanges[module.Name()]
		if strings.Count(scroll, change.old) != 1 {
			t.Fatalf("the example has no single place to change the module %s", module.Name())
		}
		scroll = strings.Replace(scroll, change.old, change.new, 1)
	}
	return scroll
}
