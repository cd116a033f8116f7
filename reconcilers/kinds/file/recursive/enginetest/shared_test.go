package enginetest

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/plan"
	"golem/reconcilers/testkit/applytest"
)

// sharing is a leaf that declares /srv/app with some lines.
func sharing(leaf string, lines ...string) string {
	return "scroll \"" + leaf + "\" {\ndirectory \"/srv/app\" {\n" + strings.Join(lines, "\n") + "\n}\n}\n"
}

const recursive = "recursive = true"

// applyOnly applies one leaf of a scroll.
func (s *site) applyOnly(leaf, text string) {
	s.t.Helper()
	o := apply.Options{Scroll: s.scroll(text), Lineage: "run", Choice: plan.MakeChoice([]string{leaf}, nil)}
	if r, err := s.ApplyAs(s.t.Context(), o, nil); err != nil || r.Partial() {
		s.t.Fatal(err, applytest.Failures(r))
	}
}

func TestOwnerGroupAndModeFromSeparateDeclarationsAllApplyToADirectorysContents(t *testing.T) {
	owner, group, modes := sharing("a", `owner = "1001"`, recursive), sharing("b", `group = "1002"`), sharing("c", `file_mode = "0640"`, recursive)
	s := newSite(t, "")
	was := s.print()
	s.apply(owner + group + modes)
	s.has("in/data 640 1001:1002")
	s.apply(owner + modes)
	s.has("in/data 640 1001:8")
	s.apply(group + modes)
	s.has("in/data 640 7:1002")
	s.destroy()
	s.same("after the destroy", was)
}

func TestASecondDeclarationOfARecursiveDirectoryAlsoChangesItsContents(t *testing.T) {
	owner := sharing("a", `owner = "1001"`, recursive)
	s := newSite(t, "")
	s.apply(owner)
	applytest.Says(t, s.apply(owner+sharing("b", `group = "1002"`)), "3 paths beneath it: owner 1001, group 1002")
	s.applyOnly("b", owner+sharing("b", `group = "1003"`))
	s.has("in/data 600 1001:1003")
	applytest.Says(t, s.apply(owner), "3 paths beneath it: owner 1001")
	s.has("in/data 600 1001:8")
}

func TestDirectoryContentsAreUnchangedUntilTheRecursiveDeclarationIsApplied(t *testing.T) {
	owner, group := sharing("a", `owner = "1001"`, recursive), sharing("b", `group = "1002"`)
	s := newSite(t, "")
	s.applyOnly("b", owner+group)
	s.has(". 755 0:1002", "in/data 600 7:8")
	s.applyOnly("a", owner+group)
	s.has("in/data 600 1001:1002")
	s.applyOnly("a", group)
	s.has(". 755 0:1002", "in/data 600 7:8")
}

func TestDestroyKeepsTheNewOwnersIfAnyDeclarationOfTheDirectoryOptsOutOfUndo(t *testing.T) {
	s := newSite(t, "")
	s.apply(sharing("a", `owner = "1001"`, recursive) + sharing("b", `on_undeclare = "leave"`))
	s.destroy()
	s.has(". 755 1001:0", "in/data 600 1001:8")
}

func TestLawSeveralDeclarationsOfADirectoryActLikeOneWithAllTheirArguments(t *testing.T) {
	newSite(t, "") // it skips without root
	applytest.TryLawIn(t, 10, func(r *rapid.T, met *struct{ laterLeafAddsTheOwner bool }) {
		s, twin := newSite(t, ""), newSite(t, "")
		was := s.print()
		for range rapid.IntRange(0, 3).Draw(r, "runs") {
			text, _, leaves := drawSharing(r)
			if rapid.Bool().Draw(r, "whole") {
				s.apply(text)
			} else {
				s.applyOnly(rapid.SampledFrom(leaves).Draw(r, "target"), text)
			}
		}
		text, sum, _ := drawSharing(r)
		firstLeaf, _, _ := strings.Cut(text, "}")
		met.laterLeafAddsTheOwner = strings.Contains(sum, "owner") && !strings.Contains(firstLeaf, "owner")
		s.apply(text)
		twin.apply(sum)
		if diff := applytest.Compare(twin.Fingerprint(r, false), s.Fingerprint(r, false)); diff != "" {
			r.Fatalf("the host is not as if one leaf had declared the sum:\n%s", diff)
		}
		s.destroy()
		s.same("after the destroy", was)
	})
}

// drawSharing returns a scroll whose leaves share /srv/app, and one that declares their sum.
func drawSharing(t *rapid.T) (text, sum string, leaves []string) {
	choices := []string{
		rapid.SampledFrom([]string{`owner = "1001"`, `owner = "1003"`}).Draw(t, "owner"),
		rapid.SampledFrom([]string{`group = "1002"`, `group = "1004"`}).Draw(t, "group"),
		rapid.SampledFrom([]string{`mode = "0750"`, `mode = "0700"`}).Draw(t, "mode"),
		recursive,
		rapid.SampledFrom([]string{`file_mode = "0640"`, `file_mode = "0444"`}).Draw(t, "file_mode"),
	}
	written := make([]string, len(choices))
	leaves = rapid.Permutation([]string{"a", "b", "c"}).Draw(t, "leaves")[:rapid.IntRange(1, 3).Draw(t, "how many")]
	for _, leaf := range leaves {
		var lines []string
		for i, line := range choices {
			if rapid.Bool().Draw(t, line) {
				lines, written[i] = append(lines, line), line
			} else if line == recursive {
				break // file_mode needs it
			}
		}
		text += sharing(leaf, lines...)
	}
	return text, sharing("sum", written...), leaves
}

func TestASharedRecursiveDirectoryIsRecheckedOncePerDeclaringScroll(t *testing.T) {
	const instances = 40
	var text string
	for i := range instances {
		text += fmt.Sprintf("scroll \"i%d\" {\n%sfile \"/srv/app/f%[1]d\" { content = \"x\" }\n}\n", i, app)
	}
	s := newSite(t, "")
	was := s.print()
	if due := s.MustApply(t, s.scroll(text)).Plan.Due; len(due) != instances {
		t.Errorf("%d instances check the directory %d times", instances, len(due))
	}
	s.has("f0 640 1001:1002", "f39 640 1001:1002")
	shared, _ := s.Snapshot(t).InForce("directory:/srv/app")
	stored, err := shared.Glyph.MarshalStored()
	if err != nil || len(shared.Leaves()) != instances || strings.Count(string(stored), "file_mode") > 2 {
		t.Errorf("the journal does not have the equal shares of all leaves once: %v\n%s", err, stored)
	}
	s.destroy()
	s.same("after the destroy", was)
}
