package command

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func TestConformance(t *testing.T) {
	laws.Run(t, laws.Subject{
		Type:       Type(),
		Samples:    map[string]func(t *rapid.T) scrolls.Attrs{"command": sampleCommand},
		Host:       drawMade,
		Lost:       []string{"/made"},
		Unrecorded: []string{"/made"}, // the sample's undo removes it
		InMemory:   true,
		Drift: func(b *laws.Bench) string {
			b.Must(os.RemoveAll(b.Root + "/made"))
			return ""
		},
	})
}

// sampleCommand draws a command that makes a file, whose undo removes it, and that a guard
// keeps from doing either where the file was there before.
func sampleCommand(t *rapid.T) scrolls.Attrs {
	a := scrolls.Attrs{"name": "it", "run": []any{"put", "/made", "x"}, "undo": []any{"take", "/made"}}
	switch rapid.SampledFrom([]string{"creates", "unless", "both"}).Draw(t, "guard") {
	case "creates":
		a["creates"] = "/made"
	case "unless":
		a["unless"] = []any{"has", "/made", "x"}
	default:
		a["creates"], a["onlyif"] = "/made", []any{"has", "/asks", "yes"}
	}
	if rapid.Bool().Draw(t, "env") {
		a["env"] = map[string]any{"A": "b"}
	}
	return a
}

var madeDetails = regexp.MustCompile(`/made \d+ (\S+ ".*") \d+`)

// drawMade draws whether what the command makes is there before, and what a guard looks at.
func drawMade(b *laws.Bench) func() string {
	for _, file := range []struct{ name, text string }{{"made", "x"}, {"asks", "yes"}} {
		if rapid.Bool().Draw(b.T, file.name) {
			b.Must(os.WriteFile(filepath.Join(b.Root, file.name), []byte(file.text), 0o640))
		}
	}
	programs := fake.Programs{Root: b.Root}
	laws.Programs(b.World.Host, func(c host.Command) (fake.Answer, bool, error) {
		a, found := programs.Run(c.Argv...)
		return a, found, nil
	})
	// golem has no copy of a file that was there, and a repair runs the command, so the fingerprint lacks its time and mode.
	return func() string { return madeDetails.ReplaceAllString(b.PrintFiles(), "/made $1") }
}
