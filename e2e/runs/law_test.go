package runs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// lawPackages are packages with something between them: two that pull in a third, one
// with a conffile, one with a unit that its scripts enable and start.
func lawPackages() []machine.Package {
	return []machine.Package{
		{Name: "law-a", Depends: "law-c"},
		{Name: "law-b", Depends: "law-c, law-e"},
		{Name: "law-c"},
		{Name: "law-d", Files: map[string]string{"/etc/law-d.conf": "# of the package\n"}, Conffiles: []string{"/etc/law-d.conf"}},
		{Name: "law-e", Files: map[string]string{"/usr/share/law-e/data": "data\n"}},
		machine.UnitPackage("law-u"),
	}
}

// lawHost is a host of the law's: its packages in the archive, a unit that runs and one
// that does not, and a file.
func lawHost(t *testing.T) *machine.Machine {
	m := machine.Boot(t)
	m.Repo(lawPackages()...)
	for name, enable := range map[string]string{"law-busy": "systemctl -q enable --now law-busy.service", "law-idle": "true"} {
		m.Write("/etc/systemd/system/"+name+".service", "[Service]\nExecStart=/bin/sleep infinity\nExecReload=/bin/true\n[Install]\nWantedBy=multi-user.target\n")
		m.Sh("systemctl daemon-reload; " + enable)
	}
	m.Write("/etc/law.conf", "found=1\n")
	return m
}

// lawGlyphs draws the glyphs that a scroll may hold, each with something to draw.
func lawGlyphs(r *rand.Rand) []string {
	n := r.IntN(1000)
	return []string{
		"apt \"law-a\" {}", "apt \"law-b\" {}", "apt \"law-c\" {}", "apt \"law-d\" {}", "apt \"law-e\" {}", "apt \"law-u\" {}",
		fmt.Sprintf("file \"/etc/law-d.conf\" {\n  content = \"n=%d\\n\"\n}", n),
		fmt.Sprintf("file \"/etc/law.conf\" {\n  content = \"n=%d\\n\"\n}", n),
		fmt.Sprintf("file \"/etc/law/new/%d.conf\" {\n  content = \"\"\n}", n%3),
		"line \"l\" {\n  path = \"/etc/hosts\"\n  line = \"10.9.9.9 law\"\n}",
		fmt.Sprintf("service \"law-idle\" {\n  state     = \"running\"\n  enabled   = %v\n  reload_on = [\"file:/etc/law/**\"]\n}", n%2 == 0),
		"service \"law-busy\" {\n  state      = \"running\"\n  restart_on = [\"file:/etc/law.conf\"]\n}",
		fmt.Sprintf("process \"law-own\" {\n  command = [\"/bin/sleep\", \"infinity\"]\n  env     = { N = \"%d\" }\n}", n),
		fmt.Sprintf("user \"law-m\" {\n  uid     = 1500\n  home    = \"/srv/law/homes/m\"\n  comment = \"%d\"\n  groups  = %s\n}", n, []string{"[]", `["adm"]`}[n%2]),
		"file \"/srv/law/homes/m/.config/x\" {\n  content = \"x\"\n}",
		fmt.Sprintf("process \"law-timed\" {\n  command  = [\"/bin/true\"]\n  schedule = \"%s\"\n}", []string{"daily", "weekly"}[n%2]),
	}
}

// lawScroll draws a scroll: some of the glyphs, in some order, in one leaf to three.
// without is left out: of a package and a file that is its conffile, which comes first
// decides whether dpkg puts its own version beside the file, as TestConffile… have it.
func lawScroll(r *rand.Rand, without string) string {
	glyphs := slices.DeleteFunc(lawGlyphs(r), func(g string) bool { return strings.Contains(g, without) })
	r.Shuffle(len(glyphs), func(i, j int) { glyphs[i], glyphs[j] = glyphs[j], glyphs[i] })
	glyphs = glyphs[:1+r.IntN(len(glyphs)-1)]
	user := slices.IndexFunc(glyphs, func(g string) bool { return strings.HasPrefix(g, "user ") })
	if user >= 0 { // before what lies in its home
		glyphs[0], glyphs[user] = glyphs[user], glyphs[0]
	}
	leaves := 1 + r.IntN(3)
	var b strings.Builder
	for leaf := range leaves {
		part := glyphs[leaf*len(glyphs)/leaves : (leaf+1)*len(glyphs)/leaves]
		if len(part) == 0 {
			continue
		}
		fmt.Fprintf(&b, "scroll \"leaf%d\" {\n%s\n}\n", leaf, strings.Join(part, "\n"))
	}
	return b.String()
}

// testLawOnARealHost: whatever scrolls come one after another, in whatever order their
// packages, units, files and processes stand, the host after them is the host after the
// last alone, a second apply finds nothing to do, and destroy gives the host back.
func testLawOnARealHost(t *testing.T, m *machine.Machine) {
	rounds, most := steady.Tries(1, 3), steady.Tries(1, 3)
	r := steady.Rand(t, 1)
	found := m.Print()
	for round := range rounds {
		without := []string{`apt "law-d"`, `file "/etc/law-d.conf"`}[r.IntN(2)]
		last := lawScroll(r, without)
		settle := func(scroll string) {
			m.Declare(scroll)
			m.Apply()
			if plan := m.Plan(); !strings.Contains(plan, "No changes.") {
				t.Fatalf("round %d: a plan after apply finds\n%s\nof\n%s", round, plan, scroll)
			}
		}
		settle(last)
		alone := machine.WithoutTimes(m.Print())
		if steady.Search.Runs() { // else the others come upon it
			m.Destroy()
			m.Same(fmt.Sprintf("round %d, after destroy of the last alone,\n%s", round, last), found)
		}
		for range 1 + r.IntN(most) {
			settle(lawScroll(r, without))
		}
		settle(last)
		if diff := harness.Difference(alone, machine.WithoutTimes(m.Print())); diff != "" {
			t.Errorf("round %d: the host after several scrolls (is) is not the host after the last alone (was):\n%s\nof\n%s", round, diff, last)
		}
		m.Destroy()
		m.Same(fmt.Sprintf("round %d, after destroy of\n%s", round, last), found)
		if t.Failed() {
			return
		}
	}
}

// testExactReturnOfAWholeHost: nginx with a site, a process with a timer, and more packages with dependencies, in a soak ten.
func testExactReturnOfAWholeHost(t *testing.T, m *machine.Machine) {
	var ten []machine.Package
	var glyphs strings.Builder
	more := steady.Pick(steady.Soak, 3, 10)
	for i := range more {
		name := fmt.Sprintf("ten-%d", i)
		ten = append(ten, machine.Package{
			Name: name, Depends: fmt.Sprintf("ten-lib-%d, law-c", i%3),
			Files: map[string]string{"/etc/ten/" + name: "shipped\n", "/usr/share/ten/" + name: "data\n"}, Conffiles: []string{"/etc/ten/" + name},
		})
		fmt.Fprintf(&glyphs, "apt %q {}\n", name)
	}
	for i := range 3 {
		ten = append(ten, machine.Package{Name: fmt.Sprintf("ten-lib-%d", i)})
	}
	m.Repo(ten...)
	found := m.Print()
	m.Declare(sitePage("old", "old") + fmt.Sprintf("scroll \"ten\" {\n%s}\n", &glyphs) + `scroll "units" {
  process "law-timed" {
    command  = ["/bin/true"]
    schedule = "daily"
    bundle   = { "words" = "one\n" }
  }
}
`)
	m.Apply()
	harness.Says(t, m.Page(8080), "old")
	harness.Says(t, m.Plan(), "No changes.")
	m.Destroy()
	m.Same("after destroy", found)
}
