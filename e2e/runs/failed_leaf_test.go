package runs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// everyGlyph are the glyphs of a leaf that holds every kind, in one of two versions: each is
// another in the second.
func everyGlyph(version string) []string {
	second := version == "2"
	state, schedule, mode := "running", "daily", "0711"
	if second {
		state, schedule, mode = "stopped", "weekly", "0750"
	}
	return []string{
		fmt.Sprintf("directory \"/etc/fl\" {\n  mode = %q\n}", mode),
		fmt.Sprintf("file \"/etc/fl/conf\" {\n  content = \"conf %s\\n\"\n}", version),
		fmt.Sprintf("service \"fl-busy\" {\n  state = %q\n}", state),
		fmt.Sprintf("apt \"fl-a\" {\n  version         = \"%s.0\"\n  allow_downgrade = true\n}", version),
		fmt.Sprintf("link \"/etc/fl-found\" {\n  target = \"to-%s\"\n}", version),
		fmt.Sprintf("service \"fl-idle\" {\n  state     = \"running\"\n  enabled   = %v\n  reload_on = [\"file:/etc/fl/conf\"]\n}", second),
		fmt.Sprintf("line \"l\" {\n  path  = \"/etc/hosts\"\n  line  = \"10.9.9.9 fl-%s\"\n}", version),
		fmt.Sprintf("process \"fl-own\" {\n  command  = [\"/bin/true\"]\n  schedule = %q\n  bundle   = { word = \"%s\\n\" }\n}", schedule, version),
	}
}

// whatBreaks are glyphs that cannot be enacted, and what is told of each.
var whatBreaks = [][2]string{
	{`apt "fl-broken" {}`, "fl-broken cannot be set up"},
	{"service \"fl-fails\" {\n  state = \"running\"\n}", "no such device"},
	{"process \"fl-ends\" {\n  command = [\"/bin/sh\", \"-c\", \"echo out of paper; exit 7\"]\n  restart = \"no\"\n}", "exit status 7"},
}

// failHost is a host for it.
func failHost(t *testing.T) *machine.Machine {
	m := machine.Boot(t)
	m.Repo(machine.Package{Name: "fl-a", Version: "1.0", Depends: "fl-lib", Files: map[string]string{"/etc/fl-a.conf": "1\n"}, Conffiles: []string{"/etc/fl-a.conf"}},
		machine.Package{Name: "fl-a", Version: "2.0", Depends: "fl-lib, fl-more", Files: map[string]string{"/etc/fl-a.conf": "2\n"}, Conffiles: []string{"/etc/fl-a.conf"}},
		machine.Package{Name: "fl-lib"}, machine.Package{Name: "fl-more"},
		machine.Package{Name: "fl-broken", Depends: "fl-more", Postinst: "echo fl-broken cannot be set up >&2\nexit 1\n"})
	m.Unit("fl-busy.service", machine.Sleeper)
	m.Unit("fl-idle.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecReload=/bin/cp /etc/fl/conf /run/fl-idle.read\n[Install]\nWantedBy=multi-user.target\n")
	m.Unit("fl-fails.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo no such device; exit 1'\n")
	m.Sh("systemctl start fl-busy; ln -s found /etc/fl-found; touch -h -d @1000000000 /etc/fl-found; touch /run/fl-idle.read")
	return m
}

// wholeScroll is that leaf and a sibling, which shares a file with it.
func wholeScroll(onExhaust string, glyphs []string, sibling int) string {
	leaf := ""
	if len(glyphs) > 0 {
		leaf = fmt.Sprintf("scroll \"whole\" {\npolicy {\non_exhaust = %q\nretry {\nmax_attempts = 1\n}\n}\n%s\n}\n", onExhaust, strings.Join(glyphs, "\n"))
	}
	return leaf + fmt.Sprintf(`scroll "sibling" {
file "/etc/sibling" {
content = "sibling %d\n"
}
line "s" {
path = "/etc/hosts"
line = "10.9.9.8 sibling-%d"
}
}
`, sibling, sibling)
}

// less is a fingerprint without what the sibling makes, and without the times of what dpkg
// notes of a package anew when that comes back.
func less(lines []string) []string {
	var out []string
	for _, line := range lines {
		switch {
		case strings.Contains(line, "/etc/sibling") || strings.Contains(line, "/etc/hosts"):
		case strings.Contains(line, "/var/lib/dpkg/info/fl-"):
			out = append(out, machine.WithoutTimes([]string{line})...)
		default:
			out = append(out, line)
		}
	}
	return out
}

// fails applies a scroll whose leaf fails with what is told, and wants the leaf's part of
// the host as it was to the last time stamp, and the sibling's new.
func fails(m *machine.Machine, at, scroll, told string, sibling int, hosts, before []string) {
	m.T.Helper()
	m.Declare(scroll)
	a := m.Golem(3, "apply", "--auto-approve", machine.Site)
	said := strings.Join(strings.Fields(a.Stdout), " ")
	for _, want := range []string{told, "rolled back whole: it failed; its changes were undone", "done sibling:"} {
		if !strings.Contains(said, want) {
			m.T.Errorf("%s: it does not tell %q:\n%s", at, want, a.Stdout)
		}
	}
	if diff := harness.Difference(before, less(m.Print())); diff != "" {
		m.T.Errorf("%s: the leaf is not what it was:\n%s", at, diff)
	}
	lines := strings.Split(m.Read("/etc/hosts"), "\n")
	for _, want := range append(hosts, fmt.Sprintf("10.9.9.8 sibling-%d", sibling)) {
		if !slices.Contains(lines, want) {
			m.T.Errorf("%s: /etc/hosts has no %q: %q", at, want, lines)
		}
	}
	if slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, "10.9.9.9") && !slices.Contains(hosts, l) }) {
		m.T.Errorf("%s: /etc/hosts is %q", at, lines)
	}
	if got := m.Read("/etc/sibling"); got != fmt.Sprintf("sibling %d\n", sibling) {
		m.T.Errorf("%s: the sibling's file is %q", at, got)
	}
	if leaks := m.Run("sh", "-c", "find / -xdev -name '.golem-*' | grep .").Stdout; leaks != "" {
		m.T.Errorf("%s: left behind: %s", at, leaks)
	}
}

// with puts a glyph into a list.
func with(glyphs []string, at int, glyph string) []string {
	return slices.Insert(slices.Clone(glyphs), at, glyph)
}

// mended applies a scroll that nothing is wrong with any more, and takes all back.
func mended(m *machine.Machine, scroll string, found []string) {
	m.T.Helper()
	m.Declare(scroll)
	m.Apply()
	harness.Says(m.T, m.Plan(), "No changes.")
	m.Destroy()
	m.Sh("systemctl start fl-busy; systemctl reset-failed") // golem starts nothing on the way out
	m.Same("mended, and destroyed", found)
}

// A leaf of every kind fails at every place in it, as it is installed, replaced and
// removed: it is then what it was, and its sibling is new.
func testALeafThatFailsAnywhereIsWhatItWas(t *testing.T, m *machine.Machine) {
	situations := map[string]func(*machine.Machine) func(k int, broken string) ([]string, []string){
		"fresh": func(*machine.Machine) func(int, string) ([]string, []string) {
			return func(k int, broken string) ([]string, []string) { return with(everyGlyph("1"), k, broken), nil }
		},
		"replace": func(m *machine.Machine) func(int, string) ([]string, []string) {
			m.Declare(wholeScroll("rollback", everyGlyph("1"), 0))
			m.Apply()
			return func(k int, broken string) ([]string, []string) {
				return with(everyGlyph("2"), k, broken), []string{"10.9.9.9 fl-1"}
			}
		},
		"remove": func(m *machine.Machine) func(int, string) ([]string, []string) {
			m.Declare(wholeScroll("rollback", everyGlyph("1"), 0))
			m.Apply()
			return func(k int, broken string) ([]string, []string) { // from the k-th on they leave
				return append(everyGlyph("1")[:k], broken), []string{"10.9.9.9 fl-1"}
			}
		},
	}
	names := slices.Sorted(maps.Keys(situations))
	for _, i := range steady.Outer(t, len(names), 1) {
		name, begin := names[i], situations[names[i]]
		found := m.Print()
		glyphs := begin(m)
		before := less(m.Print())
		pid := m.Must("systemctl", "show", "-P", "MainPID", "fl-busy.service")
		places := len(everyGlyph("1")) + 1
		for _, k := range steady.Some(t, places, 1) {
			broken := whatBreaks[k%len(whatBreaks)]
			scroll, hosts := glyphs(k, broken[0])
			at := fmt.Sprintf("%s, %q at %d", name, broken[1], k)
			fails(m, at, wholeScroll("rollback", scroll, k+1), broken[1], k+1, hosts, before)
			if k < 3 || name != "replace" { // from there on it was stopped, then started again
				if now := m.Must("systemctl", "show", "-P", "MainPID", "fl-busy.service"); now != pid {
					t.Errorf("%s: fl-busy was started anew", at)
				}
			}
			if read := m.Read("/run/fl-idle.read"); name == "replace" && k >= 2 && read != "conf 1\n" {
				t.Errorf("%s: fl-idle has last read %q", at, read)
			}
			if t.Failed() {
				return
			}
		}
		mended(m, wholeScroll("rollback", everyGlyph("2"), 100), found)
	}
}

// Under keep, what stands before the glyph that failed stays, and nothing after it is
// begun; the next run goes on from there.
func testALeafThatIsKeptStandsUpToWhatFailed(t *testing.T, m *machine.Machine) {
	found := m.Print()
	for _, n := range steady.Some(t, 3, 1) {
		k := 4 * n
		broken := whatBreaks[n]
		m.Declare(wholeScroll("keep", with(everyGlyph("1"), k, broken[0]), 1))
		a := m.Golem(3, "apply", "--auto-approve", machine.Site)
		harness.Says(t, a.Stdout, broken[1])
		harness.Says(t, strings.Join(strings.Fields(a.Stdout), " "), "done sibling:")
		kept := machine.WithoutTimes(m.Print())
		if n := strings.Count(m.Golem(0, "state", "list", "--json").Stdout, `"key"`); n != k+2 {
			t.Errorf("kept at %d: %d keys are in force", k, n)
		}
		m.Declare(wholeScroll("keep", everyGlyph("1"), 1))
		m.Apply()
		m.Destroy()
		m.Same(fmt.Sprintf("kept at %d, mended and destroyed", k), found)
		m.Declare(wholeScroll("keep", everyGlyph("1")[:k], 1))
		m.Apply()
		if diff := harness.Difference(machine.WithoutTimes(m.Print()), kept); diff != "" {
			t.Errorf("kept at %d (is), and what stands before that alone (was):\n%s", k, diff)
		}
		m.Destroy()
	}
	m.Same("in the end", found)
}
