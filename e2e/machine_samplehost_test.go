package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golem/e2e/steady"
)

// A kindSample is one glyph of a kind, for the laws that hold for every kind. Samples do not depend on each other, so
// any of them fit into one scroll, each as a leaf.
type kindSample struct {
	name    string // the name of its leaf: the kind, or "captured" for the captured command
	kind    string
	needs   sampleNeed
	server  string         // the engine of a database server that has to run; "" for none
	prepare func(*machine) // host set-up that a script cannot do; may be nil
	setup   string         // host set-up, as a shell script
	start   string         // a shell line that starts what the sample needs after a boot
	text    string         // the glyph; <a|b> stands for a in version 1 and for b in version 2
	drift   string         // a shell line after which either version needs a repair
	// arguments, where set, are those that this form of a kind treats in its own way. Another sample stands for the rest.
	arguments []string

	// Paths are those of version 1, as the machine sees them.
	files []string // text files that the glyph creates
	dirs  []string // directories that the glyph creates
	edits []string // text files that exist before the glyph changes them

	// TestOthersBytesSurvive writes into and beside those paths. A sample without any needs others.
	others   []othersWrite     // further ways in which somebody stores bytes in or beside the thing
	scripted []string          // files that the scroll's own script overwrites or deletes, unseen by golem
	mounted  map[string]string // for a mount point, the directory that has its files
}

// An othersWrite is three shell lines, in which MARK stands for a unique word.
type othersWrite struct {
	write, read, remove string
	path                string // the file that has the word; "" for none
}

// A sampleNeed is where a sample can run.
type sampleNeed int

const (
	needsHost   sampleNeed = iota // any booted machine
	needsPodman                   // a machine from bootPodman
	needsTree                     // golem with sampleTreeArgs: on a live host it would change the kernel that the tests run on
)

// sampleTreeArgs are golem's arguments for the samples that need a tree.
var sampleTreeArgs = []string{"--root", "/srv/tree", "--state", "/var/lib/golem/tree/planroom.db"}

// builtKinds returns the kinds that the built binary has, sorted.
func builtKinds(t testing.TB) []string {
	t.Helper()
	golem, err := built()
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(golem, "schema").Output()
	if err != nil {
		t.Fatalf("golem schema: %v", err)
	}
	var schema struct {
		Kinds map[string]json.RawMessage `json:"$defs"`
	}
	if err := json.Unmarshal(out, &schema); err != nil || len(schema.Kinds) == 0 {
		t.Fatalf("golem schema names no kinds: %v", err)
	}
	return slices.Sorted(maps.Keys(schema.Kinds))
}

// kindSamples returns the samples with one of the given needs, or all samples if none is given. It fails the test if a
// kind has no sample.
func kindSamples(t testing.TB, needs ...sampleNeed) []kindSample {
	t.Helper()
	all := slices.Concat(sampleTable, userUnitSamples, serverSamples())
	for _, kind := range builtKinds(t) {
		if !slices.ContainsFunc(all, func(s kindSample) bool { return s.kind == kind }) {
			t.Fatalf("the kind %s has no sample: add one to e2e/machine_samples_test.go", kind)
		}
	}
	return slices.DeleteFunc(all, func(s kindSample) bool {
		return len(needs) > 0 && !slices.Contains(needs, s.needs)
	})
}

var sampleChoice = regexp.MustCompile(`<([^<|>]*)\|([^<|>]*)>`)

// glyph returns the sample's block in version 1 or 2.
func (s kindSample) glyph(version int) string {
	return sampleChoice.ReplaceAllString(s.text, fmt.Sprintf("${%d}", version)) + "\n"
}

// sampleScroll returns a text for machine.declare, with one leaf for each sample, in version 1 or 2.
func sampleScroll(version int, samples ...kindSample) string {
	var text strings.Builder
	for _, s := range samples {
		fmt.Fprintf(&text, "scroll %q {\n%s}\n", s.name, s.glyph(version))
	}
	return text.String()
}

// setUpSamples gives the machine what the samples expect before their first apply.
func (m *machine) setUpSamples(samples ...kindSample) {
	m.t.Helper()
	m.must("mkdir", "-p", site)
	for _, s := range samples {
		m.startServer(s.server)
		if s.prepare != nil {
			s.prepare(m)
		}
		if s.setup != "" {
			m.sh(s.setup)
		}
		m.startFor(s)
	}
}

// startFor starts the programs that a sample needs, on a host that was set up for it.
func (m *machine) startFor(s kindSample) {
	m.t.Helper()
	if m.startServer(s.server); s.start != "" {
		m.sh(s.start)
	}
}

func TestEveryKindHasASample(t *testing.T) {
	t.Parallel()
	for _, s := range kindSamples(t) {
		if !strings.HasPrefix(s.text, s.kind+" ") || s.glyph(1) == s.glyph(2) || s.drift == "" {
			t.Errorf("the sample %s needs a %s block, two versions and a drift", s.name, s.kind)
		}
	}
}

// TestSamplesDoWhatTheirTableSays checks the table itself: the paths exist, version 2 is a change, the drift needs a
// repair, and destroy restores the host.
func TestSamplesDoWhatTheirTableSays(t *testing.T) {
	if !steady.Soaking && os.Getenv("GOLEM_SAMPLES") == "" {
		t.Skip("the laws run the samples; GOLEM_SAMPLES=1 or GOLEM_SOAK=1 checks their table, too")
	}
	t.Parallel()
	m := bootPodman(t)
	m.setUpSamples(kindSamples(t)...)
	found := m.print()
	m.checkSamples(kindSamples(t, needsHost, needsPodman))
	m.checkSamples(kindSamples(t, needsTree), sampleTreeArgs...)
	m.same("after destroy", found)
}

func (m *machine) checkSamples(samples []kindSample, args ...string) {
	applyChanges := func(why string) {
		m.t.Helper()
		changed := map[string]bool{}
		for _, c := range m.planJSON(args...)["changes"].([]any) {
			if change := c.(map[string]any); change["effect"] != "none" {
				changed[path.Base(fmt.Sprint(change["leaf"]))] = true
			}
		}
		for _, s := range samples {
			if !changed[s.name] {
				m.t.Errorf("%s changes nothing in the leaf %s, only in %v", why, s.name, changed)
			}
		}
		m.apply(args...)
		says(m.t, m.plan(args...), "No changes.")
	}
	m.declare(sampleScroll(1, samples...))
	applyChanges("version 1")
	for _, s := range samples {
		for _, name := range slices.Concat(s.files, s.dirs, s.edits) {
			if !m.exists(name) {
				m.t.Errorf("the sample %s has no %s", s.name, name)
			}
		}
	}
	m.declare(sampleScroll(2, samples...))
	applyChanges("version 2")
	for _, s := range samples {
		m.sh(s.drift)
	}
	applyChanges("the repair")
	m.golem(0, append([]string{"rollback", "--auto-approve", "--to", "1"}, args...)...)
	m.destroy(args...)
}
