package enginetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// questionsOf lists the commands that a run starts which finds nothing to do.
func questionsOf(h *applytest.TempHost, t *testing.T, s *scrolls.Scroll) []string {
	t.Helper()
	h.MustApply(t, s)
	all, report := h.CommandsOf(t, s)
	if !report.Plan.Empty() {
		t.Fatalf("there is something to do:\n%s", applytest.PlanText(t, report.Plan))
	}
	return all
}

// TestAllPackagesOrUnitsAreReadWithOneQuery, however many packages or units there are.
func TestAllPackagesOrUnitsAreReadWithOneQuery(t *testing.T) {
	t.Parallel()
	packages := func(t *testing.T, n int) []string {
		var archive []*fake.Package
		var names []string
		for i := range n {
			names = append(names, fmt.Sprint("tool", i))
			archive = append(archive, applytest.Pkg(names[i], "1.0"))
		}
		return questionsOf(applytest.AptHost(t, archive).TempHost, t, applytest.WantsOf(names...))
	}
	units := func(t *testing.T, n int) []string {
		h := applytest.NewUnitHost(t)
		var glyphs []*scrolls.Glyph
		for i := range n {
			name := fmt.Sprintf("tool%d.service", i)
			if err := h.Write(applytest.LibUnits+name, applytest.UnitFiles["docker.service"]); err != nil {
				t.Fatal(err)
			}
			glyphs = append(glyphs, applytest.Glyph("service", scrolls.Attrs{"unit": name, "state": "running", "enabled": true}))
		}
		return questionsOf(h.TempHost, t, applytest.ScrollOf(applytest.LeafOf("units", glyphs...)))
	}
	for program, asks := range map[string]func(*testing.T, int) []string{"dpkg-query": packages, "systemctl": units} {
		t.Run(program, func(t *testing.T) {
			for _, n := range []int{1, 9} {
				asked := asks(t, n)
				if len(asked) != 1 || !slices.Contains(strings.Fields(asked[0]), program) {
					t.Errorf("for %d of them, golem starts\n%s", n, strings.Join(asked, "\n"))
				}
			}
		})
	}
}
