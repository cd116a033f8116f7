package released

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// An exampleNeeds says how an example is applied where its defaults and a plain host are not enough.
type exampleNeeds struct {
	boot    func(t testing.TB) *machine.Machine
	prepare string // a script that runs in the example's directory
	below   string // the scroll's directory in the example
	args    []string
	isFresh bool // the host that boot returns has nothing installed
}

func bootPodman(t testing.TB) *machine.Machine { return machine.BootPodman(t) }

func bootWhole(t testing.TB) *machine.Machine {
	m := machine.BootWhole(t)
	m.StartDocker()
	return m
}

// fleetHost applies a part of the example fleet as the timer of a host in its inventory does.
func fleetHost(name, scroll string) exampleNeeds {
	return exampleNeeds{
		prepare: "hostname " + name + "; echo " + name + " >/etc/hostname; chmod 600 example-key.txt", below: scroll,
		args: []string{"--inventory", "/root/fleet/golem.hosts.hcl", "--identity", "/root/fleet/example-key.txt"},
	}
}

var needsOfExamples = map[string][]exampleNeeds{
	"accounts": {{prepare: `useradd --create-home ada; sed -i 's/"daily"/"2099-01-01"/' *.hcl`}}, // no job is to start at midnight
	"ansible":  {{below: "scroll"}},
	"compose": {{boot: machine.BootDocker, args: []string{
		"--var", `compose={ version: "2.4", services: { web: { image: "` + machine.PodImage + `", command: [serve, "80", one] } } }`,
	}}},
	"container": {{
		boot: bootPodman, args: []string{"--var", "image=localhost/site:1"},
		prepare: `tar -C /srv/repo/pod -cf - pod | podman import --quiet --change 'ENTRYPOINT ["/pod", "serve", "80", "one"]' - localhost/site:1`,
	}},
	"dns":        {{boot: machine.ServerExamplesHost, isFresh: true}},
	"mail":       {{boot: machine.ServerExamplesHost, isFresh: true}},
	"monitoring": {{boot: machine.ServerExamplesHost, isFresh: true, prepare: "mkdir -p /run/udev/data"}}, // its exporter misses udev
	"dotfiles":   {{args: []string{"--var", "home=/root"}}},
	"fleet":      {fleetHost("web1", "web"), fleetHost("db1", "db")},
	"hardening":  {{args: []string{"--var", `parameters={ "net.ipv4.conf.all.accept_redirects" = "0" }`}}}, // the others are the shared kernel's
	"image":      {{prepare: "mkdir -p /srv/tree/etc; cp /etc/passwd /etc/group /srv/tree/etc", args: []string{"--root", "/srv/tree", "--state", "/var/lib/golem/tree.db"}}},
	"server": {{boot: bootWhole, args: []string{"--var", "repository=/srv/repo/shop"}, prepare: `systemctl enable --now postgresql 2>&1
apt-get install -y -qq --no-install-recommends git >/dev/null 2>&1
echo '{ services: { web: { image: "` + machine.PodImage + `", command: [serve, "80", one] } } }' >compose.yaml
mkdir /srv/repo/shop; cd /srv/repo/shop; : >requirements.txt; : >health
echo 'import http.server as s; s.HTTPServer(("127.0.0.1", 8000), s.SimpleHTTPRequestHandler).serve_forever()' >app.py
git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm first`}},
	"web-app": {{boot: machine.BootServers, args: []string{"--var", "repository=/srv/repo/shop"}, prepare: `systemctl enable --now postgresql 2>&1
apt-get install -y -qq --no-install-recommends git >/dev/null 2>&1
cp -r app /srv/repo/shop; cd /srv/repo/shop; git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm first`}},
}

// TestAnUpgradeAloneChangesNoHostOfAnExample has each released golem apply each of its own examples. Today's golem then
// changes nothing, and all processes stay. No refusal stops an undo of the newest release. The test draws three
// examples of each release; with GOLEM_SOAK=1 it takes all.
func TestAnUpgradeAloneChangesNoHostOfAnExample(t *testing.T) {
	machine.NeedReleased(t)
	t.Parallel()
	machine.Need(t)
	trees, err := filepath.Glob(releases + "/*/settled.tar.gz")
	if err != nil || len(trees) == 0 {
		t.Fatalf("there is no release in %s: %v", releases, err)
	}
	for _, tree := range trees {
		commit := filepath.Base(filepath.Dir(tree))
		t.Run(commit, func(t *testing.T) {
			dir := examplesOf(t, commit)
			entries, err := os.ReadDir(dir)
			harness.NoError(t, err)
			entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return !e.IsDir() })
			for _, i := range steady.Some(t, len(entries), 3) {
				example := entries[i]
				all := needsOfExamples[example.Name()]
				if all == nil {
					all = []exampleNeeds{{}}
				}
				for _, needs := range all {
					t.Run(filepath.Join(example.Name(), needs.below), func(t *testing.T) {
						t.Parallel()
						upgradeExample(t, commit, dir, example.Name(), needs)
					})
				}
			}
		})
	}
}

// examplesOf returns a directory with the examples of a commit.
func examplesOf(t *testing.T, commit string) string {
	t.Helper()
	machine.NeedCommit(t, commit)
	dir := t.TempDir()
	archive := filepath.Join(dir, "examples.tar")
	// Examples link to the modules, whose place differs by release.
	harness.NoError(t, harness.Quiet(machine.OfHistory("archive", "--output="+archive, commit)))
	harness.NoError(t, harness.Quiet(exec.Command("tar", "-C", dir, "-xf", archive)))
	return filepath.Join(dir, "examples")
}

func upgradeExample(t *testing.T, commit, examples, name string, needs exampleNeeds) {
	if name == "server" {
		machine.NeedCompose(t)
	}
	if needs.boot == nil {
		needs.boot = func(t testing.TB) *machine.Machine { return machine.Boot(t) }
	}
	m := needs.boot(t)
	installReleased(m, commit)
	dir := m.ExampleFrom(examples, name)
	m.Sh("cd " + dir + "\n" + needs.prepare)
	args := append([]string{filepath.Join(dir, needs.below)}, needs.args...)
	for range 2 { // an older golem may need a second run to settle
		m.Must(slices.Concat([]string{oldGolem, "apply", "--auto-approve"}, args)...)
	}
	before := processes(m)
	renewCopyOfGolem(m, args...)
	wantNoUnmatchedTrigger(t, m.Golem(0, append([]string{"plan", "--detailed-exitcode"}, args...)...))
	harness.Says(t, m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...).Stdout, "No changes.")
	if now := processes(m); now != before {
		t.Errorf("the processes were\n%s\nand are\n%s", before, now)
	}
	if commit == withUpgradesAndModules[len(withUpgradesAndModules)-1] {
		wantNoRefusalOfAnUndo(m, args)
	}
}

// wantNoRefusalOfAnUndo destroys a scroll, and rolls that back, which creates each of its glyphs anew.
func wantNoRefusalOfAnUndo(m *machine.Machine, args []string) {
	m.T.Helper()
	if said := m.Run("golem", "validate", args[0]).Stderr; strings.Contains(said, "Refused") { // it may lack a variable
		m.T.Error(said)
	}
	for _, command := range []string{"destroy", "rollback"} {
		m.Golem(0, append([]string{command, "--auto-approve"}, args...)...)
	}
	m.Golem(0, append([]string{"plan", "--detailed-exitcode"}, args...)...)
}

// renewCopyOfGolem applies the only change that a new golem makes by itself: it replaces the older golem that makes the dumps.
func renewCopyOfGolem(m *machine.Machine, args ...string) {
	m.T.Helper()
	const user = "postgresql-shop"
	if !m.Exists("/usr/local/lib/golem-"+user) || m.Run("golem", "for-module", "is-installed", user).Code == 0 {
		return
	}
	said := m.Golem(0, append([]string{"apply", "--auto-approve"}, args...)...).Stdout
	harness.SaysAll(m.T, said, "command:golem-for-"+user+" run", "this golem is newer than its copy")
}

// installReleased puts a released golem at oldGolem.
func installReleased(m *machine.Machine, commit string) {
	m.T.Helper()
	m.CopyIn(machine.ReleasedGolem(m.T, commit), oldGolem)
	m.Must("chmod", "755", oldGolem)
}

// processes lists the main process of each running service, and the programs in containers. systemd's own helpers come and go.
func processes(m *machine.Machine) string {
	m.T.Helper()
	return m.Sh(`systemctl show --property=Id,MainPID $(systemctl list-units --type=service --state=running --plain --no-legend |
	cut -d' ' -f1 | grep -v '^systemd-' | sort)
ps -e -o pid=,comm= | sed -n '/ pod$/p'`)
}
