// Package samples has a small scroll of every kind, for the laws that hold for all kinds. The table is in table.go.
package samples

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

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// A Sample is one glyph of a kind, for the laws that hold for every kind. Samples do not depend on each other, so
// any of them fit into one scroll, each as a leaf.
type Sample struct {
	Name    string // the name of its leaf: the kind, or "captured" for the captured command
	Kind    string
	Needs   sampleNeed
	Server  string                 // the engine of a database server that has to run; "" for none
	prepare func(*machine.Machine) // host set-up that a script cannot do; may be nil
	setup   string                 // host set-up, as a shell script
	start   string                 // a shell line that starts what the sample needs after a boot
	Text    string                 // the glyph; <a|b> stands for a in version 1 and for b in version 2
	Drift   string                 // a shell line after which either version needs a repair
	// Arguments, where set, are those that this form of a kind treats in its own way. Another sample stands for the rest.
	Arguments []string

	// Paths are those of version 1, as the machine sees them.
	Files []string // text files that the glyph creates
	Dirs  []string // directories that the glyph creates
	Edits []string // text files that exist before the glyph changes them

	// TestOthersBytesSurvive writes into and beside those paths. A sample without any needs others.
	Others  []othersWrite     // further ways in which somebody stores bytes in or beside the thing
	Mounted map[string]string // for a mount point, the directory that has its files
}

// An othersWrite is three shell lines, in which MARK stands for a unique word.
type othersWrite struct {
	Write, Read, Remove string
	Path                string // the file that has the word; "" for none
}

// A sampleNeed is where a sample can run.
type sampleNeed int

const (
	NeedsHost   sampleNeed = iota // any booted machine
	NeedsPodman                   // a machine from BootPodman
	NeedsTree                     // golem with TreeArgs: on a live host it would change the kernel that the tests run on
)

// TreeArgs are golem's arguments for the samples that need a tree.
var TreeArgs = []string{"--root", "/srv/tree", "--state", "/var/lib/golem/tree/planroom.db"}

// BuiltKinds returns the kinds that the built binary has, sorted.
func BuiltKinds(t testing.TB) []string {
	t.Helper()
	golem, err := harness.Binary()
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

// DebianKinds is BuiltKinds without dnf, which no Debian host can apply. e2e/rpm tests that kind on a host of its own.
func DebianKinds(t testing.TB) []string {
	t.Helper()
	return slices.DeleteFunc(BuiltKinds(t), func(kind string) bool { return kind == "dnf" })
}

// All returns the samples with one of the given needs, or all samples if none is given. It fails the test if a
// kind has no sample. GOLEM_ONLY_SAMPLES="compose swap" leaves out all others, to try a law on a new sample.
func All(t testing.TB, needs ...sampleNeed) []Sample {
	t.Helper()
	all := slices.Concat(sampleTable, userUnitSamples, serverSamples())
	for _, kind := range DebianKinds(t) {
		if !slices.ContainsFunc(all, func(s Sample) bool { return s.Kind == kind }) {
			t.Fatalf("the kind %s has no sample: add one to e2e/internal/samples/table.go", kind)
		}
	}
	if machine.HasOldCompose() {
		t.Log("the kind compose is left out: golem refuses the compose of Debian 11")
		all = slices.DeleteFunc(all, func(s Sample) bool { return s.Kind == "compose" })
	}
	if only := strings.Fields(os.Getenv("GOLEM_ONLY_SAMPLES")); len(only) > 0 {
		all = slices.DeleteFunc(all, func(s Sample) bool { return !slices.Contains(only, s.Name) })
	}
	return slices.DeleteFunc(all, func(s Sample) bool {
		return len(needs) > 0 && !slices.Contains(needs, s.Needs)
	})
}

var sampleChoice = regexp.MustCompile(`<([^<|>]*)\|([^<|>]*)>`)

// Glyph returns the sample's block in version 1 or 2.
func (s Sample) Glyph(version int) string {
	return sampleChoice.ReplaceAllString(s.Text, fmt.Sprintf("${%d}", version)) + "\n"
}

// Scroll returns a text for machine.declare, with one leaf for each sample, in version 1 or 2.
func Scroll(version int, samples ...Sample) string {
	var text strings.Builder
	for _, s := range samples {
		fmt.Fprintf(&text, "scroll %q {\n%s}\n", s.Name, s.Glyph(version))
	}
	return text.String()
}

// SetUp gives the machine what the samples expect before their first apply.
func SetUp(m *machine.Machine, samples ...Sample) {
	m.T.Helper()
	m.Must("mkdir", "-p", machine.Site)
	for _, s := range samples {
		m.StartServer(s.Server)
		if s.prepare != nil {
			s.prepare(m)
		}
		if s.setup != "" {
			m.Sh(s.setup)
		}
		StartFor(m, s)
	}
}

// StartFor starts the programs that a sample needs, on a host that was set up for it.
func StartFor(m *machine.Machine, s Sample) {
	m.T.Helper()
	if m.StartServer(s.Server); s.start != "" {
		m.Sh(s.start)
	}
}

func Check(m *machine.Machine, samples []Sample, args ...string) {
	applyChanges := func(why string) {
		m.T.Helper()
		changed := map[string]bool{}
		for _, c := range m.PlanJSON(args...)["changes"].([]any) {
			if change := c.(map[string]any); change["effect"] != "none" {
				changed[path.Base(fmt.Sprint(change["leaf"]))] = true
			}
		}
		for _, s := range samples {
			if !changed[s.Name] {
				m.T.Errorf("%s changes nothing in the leaf %s, only in %v", why, s.Name, changed)
			}
		}
		m.Apply(args...)
		harness.Says(m.T, m.Plan(args...), "No changes.")
	}
	m.Declare(Scroll(1, samples...))
	applyChanges("version 1")
	for _, s := range samples {
		for _, name := range slices.Concat(s.Files, s.Dirs, s.Edits) {
			if !m.Exists(name) {
				m.T.Errorf("the sample %s has no %s", s.Name, name)
			}
		}
	}
	m.Declare(Scroll(2, samples...))
	applyChanges("version 2")
	for _, s := range samples {
		m.Sh(s.Drift)
	}
	applyChanges("the repair")
	m.Golem(0, append([]string{"rollback", "--auto-approve", "--to", "1"}, args...)...)
	m.Destroy(args...)
}

// CommandLine returns golem's arguments for a command on the sample.
func (s Sample) CommandLine(args ...string) []string {
	if s.Needs == NeedsTree {
		return slices.Concat(args, TreeArgs)
	}
	return args
}
