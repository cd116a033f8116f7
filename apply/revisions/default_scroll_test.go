package revisions

import (
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A pastHost is a HistoryReader with one revision for each run, oldest first.
type pastHost []*state.Revision

func (h pastHost) Revisions(string) ([]*state.Revision, error) { return h, nil }

func (h pastHost) Revision(lineage string, number int) (*state.Revision, error) {
	return h[slices.IndexFunc(h, func(r *state.Revision) bool { return r.Lineage == lineage && r.Number == number })], nil
}

func (pastHost) StepsOf(int64) ([]*state.Step, error) { return nil, nil }

// hostAfter returns the history of runs like "apply:web destroy:web crash:db".
func hostAfter(runs string) (h pastHost, snap *state.Snapshot) {
	snap = &state.Snapshot{Lineages: map[string]*state.Lineage{}}
	for run := range strings.FieldsSeq(runs) {
		verb, name, _ := strings.Cut(run, ":")
		lineage := &state.Lineage{Name: name, Revision: snap.Revision(name)}
		snap.Lineages[name] = lineage
		if verb == "crash" {
			snap.Dead = &state.Dead{Run: state.Run{Lineage: name}}
			continue
		}
		lineage.Revision++
		rev := &state.Revision{Lineage: name, Number: lineage.Revision, Run: state.Run{Lineage: name}, Counts: map[state.Op]int{state.Replace: 1}}
		if verb == "apply" {
			rev.Declared = []state.Declared{{Checks: []*scrolls.Glyph{{}}}}
		}
		h = append(h, rev)
	}
	return h, snap
}

func TestACommandWithoutANameMeansTheScrollsInUse(t *testing.T) {
	for runs, want := range map[string]string{
		"apply:web apply:db":                          "db, web",
		"apply:web apply:demo destroy:demo":           "demo (destroyed), web",
		"apply:demo destroy:demo apply:web":           "web",
		"apply:web apply:demo destroy:demo crash:web": "web",
		"apply:web apply:demo destroy:demo crash:db":  "db, web",

		"apply:demo destroy:demo apply:" + port.UpgradeLineage: "demo (destroyed)",
	} {
		if got, err := ReadCandidates(hostAfter(runs)); err != nil || got.String() != want {
			t.Errorf("after %s: %q, %v; want %q", runs, got, err, want)
		}
	}
}

func TestABareRollbackPointsToTheUpgradesOnlyIfThereIsNoScroll(t *testing.T) {
	upgrade := "apply:" + port.UpgradeLineage
	for runs, want := range map[string]string{"": "nothing was applied", upgrade: "no scroll was applied", "apply:web " + upgrade: "web"} {
		h, snap := hostAfter(runs)
		all, err := ReadCandidates(h, snap)
		if err != nil {
			t.Fatal(err)
		}
		got, err := all.ForRollback(snap)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("after %q: %q, want %q", runs, got, want)
		}
	}
}
