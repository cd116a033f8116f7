package runs

import (
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A pairPart is a glyph of the law of pairs. In an inner one, DIR stands for the directory of the outer one.
type pairPart struct {
	name, dir, text string
	// find makes the thing before golem does, and clear removes it again.
	find, clear string
}

var (
	outerParts = []pairPart{
		{name: "directory", dir: "/srv/o", text: `directory "/srv/o" { mode = "0751" }`, find: "mkdir -m 755 /srv/o", clear: "rm -r /srv/o"},
		{name: "checkout", dir: "/srv/o", text: `git "/srv/o" { source = "/srv/up" }`, find: "git clone -q /srv/up /srv/o", clear: "rm -r /srv/o"},
		{name: "home", dir: "/home/pat", text: `user "pat" {}`, find: "useradd -m pat", clear: "userdel pat; rm -r /home/pat"},
		{
			name: "mount", dir: "/srv/o", text: "mount \"/srv/o\" {\n  source = \"/srv/disk\"\n  type = \"none\"\n  options = \"bind\"\n}",
			find: "mkdir /srv/o; mount --bind /srv/disk /srv/o", clear: "rm -rf /srv/o/in; umount /srv/o; rmdir /srv/o",
		},
	}
	innerParts = []pairPart{
		{name: "file", text: `file "DIR/in/conf" { content = "new" }`, find: "mkdir DIR/in; echo old >DIR/in/conf"},
		{name: "directory", text: `directory "DIR/in" { mode = "0750" }`, find: "mkdir DIR/in"},
		{name: "link", text: `link "DIR/in" { target = "new" }`, find: "ln -s old DIR/in"},
		{name: "line", text: "line \"l\" {\n  path = \"DIR/in\"\n  line = \"new\"\n}", find: "echo old >DIR/in"},
		{name: "checkout", text: `git "DIR/in" { source = "/srv/up" }`, find: "git clone -q /srv/up DIR/in"},
	}
	// everydayPairs are those of a normal run. The shards of a soak have all.
	everydayPairs = []string{
		"new file in new checkout", "new checkout in new home", "new directory in new mount", "found line in found checkout",
		"new checkout in found directory",
	}
)

// TestPairsOfKindsSettleAndComeBack is the law for one glyph inside another: one run settles, the next plan is empty, destroy does
// as it plans, and the host is as before.
func TestPairsOfKindsSettleAndComeBack(t *testing.T) {
	t.Parallel()
	var all []machine.Rule
	pairs := 0
	for _, outer := range outerParts {
		for _, inner := range innerParts {
			for _, past := range [][2]string{{"new", "new"}, {"found", "new"}, {"found", "found"}} {
				name := past[1] + " " + inner.name + " in " + past[0] + " " + outer.name
				pairs++
				if steady.InShard(t, pairs) || slices.Contains(everydayPairs, name) {
					all = append(all, machine.Rule{Name: name, Test: func(_ *testing.T, m *machine.Machine) {
						tryPair(m, outer, inner, past[0] == "found", past[1] == "found")
					}})
				}
			}
		}
	}
	machine.GitRules(t, all...)
}

func tryPair(m *machine.Machine, outer, inner pairPart, outerFound, innerFound bool) {
	m.Sh("mkdir -p /srv/disk /run/mount") // mount(8) creates the second at its first call
	if outerFound {
		m.Sh(outer.find)
		defer m.Sh(outer.clear)
	}
	if innerFound {
		m.Sh(strings.ReplaceAll(inner.find, "DIR", outer.dir))
	}
	found := m.Print()
	m.Declare(machine.OneAttempt + outer.text + "\n" + strings.ReplaceAll(inner.text, "DIR", outer.dir) + "\n")
	m.Apply()
	m.Settled()
	m.Destroy()
	m.Same("after destroy", found)
}
