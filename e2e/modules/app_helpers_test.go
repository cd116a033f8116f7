package modules

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

const (
	appFixtures = "/srv/fixtures"
	fromGit     = `repository = "` + shopRepository + `"`
	withSpare   = "port = 3000\nspare_port = 3001"
	// noWaits has golem neither watch a unit nor try a step again.
	noWaits = "policy {\nstays_up = \"0s\"\nretry { max_attempts = 1 }\n}\n"
	// checkBuild is a build step that fails as root, and for the fault "build".
	checkBuild    = `["sh", "-c", "if [ $(id -un) != shop ] || grep -q build fault; then echo planted fail''ure; exit 1; fi"]`
	expressInputs = fromGit + `
build = [` + checkBuild + `, ["npm", "ci", "--offline"]]
command = ["node", "server.js"]
static = { "/" = "public" }`
)

// An appHost has one application of testdata/apps, named shop. Each answers with the number of its release, logs the POSTs that it
// gets, and misbehaves as its file "fault" says.
type appHost struct {
	*machine.Machine
	path        string // the page that visitors ask for
	above       string // blocks above the application's
	afterCommit string // a script
	guideInputs string // inputs that declareFromGuide adds
	newest      int
	live        int
}

func newAppHost(m *machine.Machine, fixture string) *appHost {
	m.CopyTree("../testdata/apps", appFixtures)
	m.CopyTree("../testdata/apps/"+fixture, shopRepository)
	return &appHost{Machine: m, path: "/"}
}

func bootExpress(tb testing.TB) *appHost {
	h := newAppHost(machine.BootNode(tb), "express")
	h.Sh("cd " + appFixtures + "; node pack-express.js; tar -czf " + shopRepository + "/express.tgz package; cd " + shopRepository +
		"; npm install --offline --package-lock-only")
	return h
}

func (h *appHost) rule(name string, test func(t *testing.T)) {
	siteRule(h.T.(*testing.T), h.Machine, name, test)
}

func (h *appHost) declare(inputs ...string) {
	h.Declare(noWaits + h.above + use(h.Machine, "app", "app", append(inputs, `name = "shop"`, `health = "`+h.path+`"`)...) +
		use(h.Machine, "site", "site", `domains = ["shop.test"]`, "app = scroll.app.site", "policy {\nretry { max_attempts = 5 }\n}"))
}

func (h *appHost) commit(fault string) {
	h.newest++
	commit(h.Machine, shopRepository, map[string]string{"public/release": fmt.Sprint("release ", h.newest), "fault": fault})
	h.Sh(h.afterCommit)
}

// release commits and applies a good release.
func (h *appHost) release() {
	h.T.Helper()
	h.commit("")
	h.Apply()
	h.live = h.newest
	h.wantLive()
}

func (h *appHost) get(path string) string { return ask(h.Machine, 80, "shop.test", path) }

func (h *appHost) wantLive() {
	h.T.Helper()
	if answer := h.get(h.path); !strings.HasSuffix(answer, fmt.Sprint("release ", h.live)) {
		h.T.Fatalf("want release %d, got:\n%s", h.live, answer)
	}
}

// visit sends requests while work runs. Each must succeed, and each POST must arrive once. It returns the count of answers by release.
func (h *appHost) visit(work func()) map[int]int {
	h.T.Helper()
	h.Sh(": >/run/visits; truncate -cs 0 /var/lib/shop/posts")
	visitor := h.Start("sh", "-c", "exec node "+appFixtures+"/visitor.js shop.test "+h.path+" >>/run/visits")
	h.Until("a POST has its answer", func() bool { return strings.Contains(h.Read("/run/visits"), "POST") })
	work()
	h.Signal(visitor, syscall.SIGTERM)
	h.Check(visitor.Wait())
	var sent, lost []string
	answers := map[int]int{}
	for line := range strings.Lines(h.Read("/run/visits")) {
		var method, id string
		var release int
		if _, err := fmt.Sscanf(line, `%s %s "200 release %d"`, &method, &id, &release); err != nil {
			lost = append(lost, line)
		}
		answers[release]++
		if method == "POST" {
			sent = append(sent, id)
		}
	}
	if len(lost) > 0 {
		h.T.Errorf("%d requests were lost, first %s", len(lost), lost[0])
	}
	arrived := strings.Fields(h.Read("/var/lib/shop/posts"))
	slices.Sort(sent)
	slices.Sort(arrived)
	if !slices.Equal(sent, arrived) {
		h.T.Errorf("%d POSTs were sent, and %d arrived", len(sent), len(arrived))
	}
	h.T.Logf("answers by release: %v", answers)
	return answers
}

// fails wants an apply that is rolled back with a message.
func (h *appHost) fails(message string) {
	h.T.Helper()
	said := h.ApplyFails(3)
	harness.Says(h.T, said, message)
	harness.Says(h.T, said, "rolled back")
	h.wantLive()
}

// failsUnseen also wants the main instance to answer all visitors meanwhile, without a restart.
func (h *appHost) failsUnseen(message string) {
	h.T.Helper()
	pid := h.PID("shop")
	if answers := h.visit(func() { h.fails(message) }); len(answers) != 1 || h.PID("shop") != pid {
		h.T.Errorf("the application was restarted, or visitors saw the release: %v", answers)
	}
}

// testReleases tests the rules that hold in every language. fails is h.fails or h.failsUnseen.
func (h *appHost) testReleases(fails func(message string), crashMessage string) {
	h.rule("five releases and a rollback lose no request and repeat no POST", func(*testing.T) {
		h.visit(func() {
			for range 5 {
				h.release()
			}
			h.Settled()
			h.Golem(0, "rollback", "--auto-approve", "--name", "web")
			h.live--
			h.wantLive()
		})
	})
	for _, c := range [][2]string{{"build", "planted failure"}, {"crash", crashMessage}, {"500", "500"}} {
		h.rule("a bad release is gone in that run: "+c[0], func(*testing.T) {
			h.commit(c[0])
			fails(c[1])
		})
	}
	h.Reboot()
	h.wantLive()
	h.Golem(0, "check")
}

// wantUnreadable wants files to exist, and a user to be unable to read them.
func (h *appHost) wantUnreadable(user string, files ...string) {
	h.T.Helper()
	for _, file := range files {
		h.Must("test", "-e", file)
		harness.Says(h.T, h.Run("runuser", "-u", user, "cat", file).Stderr, "Permission denied")
	}
}
