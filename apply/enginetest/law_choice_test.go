package enginetest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// drawParts cuts a scroll's keys, and those in force, into parts in any order.
func drawParts(h *applytest.TempHost, t *rapid.T, s *scrolls.Scroll, lineage string) [][]string {
	var names []string
	if s != nil {
		for _, g := range s.Glyphs() {
			names = append(names, string(g.Key))
		}
	}
	for _, a := range h.Snapshot(t).Applied {
		if a.Lineage == lineage && !slices.Contains(names, string(a.Key)) {
			names = append(names, string(a.Key))
		}
	}
	if len(names) == 0 {
		return nil
	}
	const contents = ":recursive" // the key of a directory's contents goes with that of the directory
	all := slices.Clone(names)
	names = slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, contents) })
	names = rapid.Permutation(names).Draw(t, "order")
	var parts [][]string
	for len(names) > 0 {
		n := rapid.IntRange(1, len(names)).Draw(t, "part")
		part := slices.Clone(names[:n])
		for _, name := range names[:n] {
			if slices.Contains(all, name+contents) {
				part = append(part, name+contents)
			}
		}
		parts, names = append(parts, part), names[n:]
	}
	return parts
}

// applyPart applies a part of a scroll. It is nil for one that is refused.
func applyPart(h *applytest.TempHost, t *rapid.T, s *scrolls.Scroll, lineage string, part []string) *apply.Report {
	was := h.Snapshot(t)
	report, err := h.ApplyAs(context.Background(), apply.Options{Scroll: s, Lineage: lineage, Choice: &plan.Choice{Targets: escaped(part)}}, nil)
	t.Logf("only %q: %v", part, err)
	if errors.As(err, new(*scrolls.Diagnostics)) || err != nil && strings.Contains(err.Error(), "which this run leaves out") {
		return nil
	}
	if err != nil {
		t.Fatalf("apply %q: %v %v", part, err, applytest.Failures(report))
	}
	leftAlone(h, t, was, part)
	return report
}

// TestLawUnitsAreRestoredAfterTargetedRuns: units are given back whatever was chosen on the way.
func TestLawUnitsAreRestoredAfterTargetedRuns(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *applytest.UnitDiff) {
		h := applytest.LawUnitHost(t, applytest.DrawFound(t))
		found, stopped := h.Print(), map[string]bool{}
		h.RunChecked(t, applytest.DrawUnitScroll(t), stopped)
		for _, s := range []*scrolls.Scroll{applytest.DrawUnitScroll(t), nil} {
			*met = applytest.DiffUnits(found, h.Print())
			for _, part := range drawParts(h.TempHost, t, s, "run") {
				was := h.Print()
				r := applyPart(h.TempHost, t, s, "run", part)
				if r == nil {
					continue
				}
				if r.Partial() {
					t.Skip("granted in part")
				}
				h.NoteStops(s, was, stopped)
			}
		}
		h.RunChecked(t, nil, stopped)
		applytest.SameBut(t, found, h.Print(), stopped)
		h.CheckJournal(t)
	})
}

func TestAUnitStartedAsADependencyInATargetedRunIsStoppedAgain(t *testing.T) {
	h := applytest.NewUnitHost(t)
	found := h.Print()
	s := applytest.ScrollOf(applytest.LeafOf("one", applytest.Service("docker.service", "state", "stopped"), applytest.Service("needs.service", "state", "running")))
	for _, key := range []string{"service:docker.service", "service:needs.service"} {
		if _, err := h.ApplyAs(context.Background(), apply.Options{Scroll: s, Lineage: "run", Choice: &plan.Choice{Targets: []string{key}}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	h.Is("docker.service", "active")
	h.MustApply(t, nil)
	h.Same("destroyed", found)
}

// TestLawPackagesAreRestoredAfterTargetedRuns: packages are given back whatever was chosen on the way.
func TestLawPackagesAreRestoredAfterTargetedRuns(t *testing.T) {
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *applytest.PackageDiff) {
		h := applytest.NewPkgHost(t)
		defer h.Remove()
		h.DrawPackages(t, false)
		found := h.Print(t)
		t.Logf("found: %v", found)
		for _, p := range h.Machine.Archive {
			t.Logf("archive: %+v", *p)
		}
		h.RunChecked(t, h.DrawPackageScroll(t, "law", applytest.Everything), "law")
		for _, s := range []*scrolls.Scroll{h.DrawPackageScroll(t, "law", applytest.Everything), nil} {
			*met = applytest.DiffPackages(found, h.Print(t))
			for _, part := range drawParts(h.TempHost, t, s, "law") {
				if r := applyPart(h.TempHost, t, s, "law", part); r != nil {
					if r.Partial() {
						t.Fatalf("%q: %v\n%s", part, applytest.Failures(r), h.Told(r))
					}
					h.Note(r)
				}
			}
		}
		h.RunChecked(t, nil, "law")
		if diff := applytest.Compare(h.Less(found), h.Print(t)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}
