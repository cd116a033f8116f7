package enginetest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/scrolls"
)

func TestMakeOrdersTheRun(t *testing.T) {
	for _, c := range []struct{ rule, was, is, want string }{
		{"glyphs come in source order", "", leaf("b", "/z", "/y") + leaf("a", "/x"), "b +/z, b +/y, a +/x"},
		{"glyphs go in reverse", leaf("a", "/x", "/z", "/y"), "", "a -/y, a -/z, a -/x"},
		{"leaves go in reverse", leaf("a", "/x") + leaf("b", "/y"), "", "b -/y, a -/x"},
		{"a leaf removes before it adds", leaf("a", "/x", "/y"), leaf("a", "/n", "/x=2"), "a -/y, a +/n, a ~/x"},
		{"a leaf that is gone comes first", leaf("a", "/x") + leaf("b", "/y"), leaf("a", "/x=2"), "b -/y, a ~/x"},
		{
			"later leaves remove before an earlier one does", leaf("a", "/x", "/k") + leaf("b", "/y", "/l"),
			leaf("a", "/k=2") + leaf("b", "/l=2"), "b -/y, a -/x, a ~/k, b ~/l",
		},
		{"parents go last, deepest first", leaf("a", "/d/e/x") + leaf("b", "/y"), leaf("b", "/y=2"), "a -/d/e/x, b ~/y, wave /d/e, wave /d"},
		{"a parent stays for another leaf", leaf("a", "/d/x") + leaf("b", "/d/y"), leaf("b", "/d/y"), "a -/d/x"},
		{"a glyph that changes its leaf changes nothing", leaf("a", "/x"), leaf("b", "/x"), ""},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newTree(t)
			h.apply(c.was)
			if got := steps(h.plan(c.is)); got != c.want {
				t.Errorf("the plan is %q, want %q", got, c.want)
			}
		})
	}
}

func TestMakeSplitsALeafThatRemovesEarly(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x", "/k") + leaf("b", "/y", "/l"))
	var parts []string
	for _, l := range h.plan(leaf("a", "/k") + leaf("b", "/l=2")).Leaves {
		parts = append(parts, fmt.Sprint(l.Path, " ", l.GoesOn))
	}
	if want := []string{"b true", "a false", "b false"}; !slices.Equal(parts, want) {
		t.Errorf("the parts, and whether each goes on, are %q, want %q", parts, want)
	}
}

func TestMakeWritesNothingAndIsDeterministic(t *testing.T) {
	h := newTree(t)
	var files []string
	for i := range 200 { // enough for several workers
		files = append(files, fmt.Sprintf("/d%d/f%d", i%7, i))
	}
	text := leaf("a", files[:100]...) + leaf("b", files[100:]...)
	first, err1 := h.plan(text).Prints()
	second, err2 := h.plan(text).Prints()
	if h.must(errors.Join(err1, err2)); len(first) <= len(files) || !slices.Equal(first, second) {
		t.Errorf("two plans of %d and %d fingerprints differ, or lack turns", len(first), len(second))
	}
	if made, err := os.ReadDir(h.root); err != nil || len(made) > 0 {
		t.Errorf("a plan left %v in the tree: %v", made, err)
	}
	if _, err := os.Lstat(h.journal); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a plan made a journal: %v", err)
	}
}

func TestMakeRepairsDriftUnlessItMustNotObserve(t *testing.T) {
	h, text := newTree(t), leaf("a", "/x", "/y")
	h.apply(text)
	if p := h.plan(text); !p.Empty() || p.Revision != 1 || p.Summary() != (plan.Summary{Unchanged: 2}) {
		t.Errorf("after the apply: revision %d, %+v", p.Revision, p.Summary())
	}
	h.write("/y", "by hand")
	if got := steps(h.plan(text)); got != "a !/y" {
		t.Errorf("with drift the plan is %q", got)
	}
	if p := h.plan(text, func(in *plan.Input) { in.NoObserve = true }); !p.Empty() {
		t.Errorf("without a look the plan is %q", steps(p))
	}
}

func TestMakePlansOnlyTheTargetedGlyphs(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x") + leaf("b", "/y"))
	for want, choice := range map[string]*plan.Choice{
		"a +/n":        plan.MakeChoice([]string{"file:/n"}, nil),
		"b -/y":        plan.MakeChoice([]string{"b"}, nil),
		"a ~/x, a +/n": plan.MakeChoice(nil, []string{"b"}),
	} {
		p := h.plan(leaf("a", "/x=2", "/n"), func(in *plan.Input) { in.Choice = choice })
		if got := steps(p); got != want || p.LeftOut == nil {
			t.Errorf("the plan is %q, want %q; left out: %+v", got, want, p.LeftOut)
		}
	}
}

func TestMakeReportsAllErrorsOfAPhaseWithTheirPositions(t *testing.T) {
	h := newTree(t)
	h.must(errors.Join(os.Mkdir(h.root+"/x", 0o755), os.Mkdir(h.root+"/y", 0o755)))
	_, err := h.make(leaf("a", "/x", "/fine", "/y"))
	wrong, ok := errors.AsType[*scrolls.Diagnostics](err)
	if !ok {
		t.Fatalf("files in the place of directories: %v", err)
	}
	var lines []int
	for _, d := range wrong.All {
		lines = append(lines, d.Subject.Start.Line)
	}
	if !slices.Equal(lines, []int{3, 5}) {
		t.Errorf("the mistakes are in lines %v: %v", lines, err)
	}
}

func TestMakeRefusesToRemoveAProtectedGlyph(t *testing.T) {
	h := newTree(t)
	h.apply("file \"/x\" {\ncontent = \"1\"\nprotect = true\n}")
	if _, err := h.make(""); err == nil || !strings.Contains(err.Error(), "file:/x is protected") || phrases.HintOf(err) == "" {
		t.Errorf("the error is %v", err)
	}
}

func TestMakeHidesSensitiveValues(t *testing.T) {
	var text strings.Builder
	h := newTree(t)
	p := h.plan(`file "/x" { content = sensitive("hunter2-secret") }` + "\n" + `file "/y" { content = "it is hunter2-secret" }`)
	h.must(errors.Join(p.Text(plan.NewPrinter(&text, plan.Style{Verbose: true})), p.JSON(&text), p.Markdown(&text), p.HTML(&text)))
	if strings.Contains(text.String(), "hunter2") || strings.Count(text.String(), "it is ") < 4 {
		t.Errorf("the plan is\n%s", &text)
	}
}

func TestMakeDetectsAScrollOfTheSameNameFromAnotherDirectory(t *testing.T) {
	h := newTree(t)
	h.apply(leaf("a", "/x"))
	for source, want := range map[string]string{"/srv/web": "", "/srv/web/b.hcl": "", "/home/a.hcl": "/srv/web/a.hcl"} {
		p := h.plan("", func(in *plan.Input) { in.Source, in.Snapshot.Lineages["web"].Source = source, "/srv/web/a.hcl" })
		equal(t, "the last source for "+source, p.LastSource, want)
	}
}

func TestMakeStopsWhenItsContextIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := newTree(t).make(leaf("a", "/x"), func(in *plan.Input) { in.Context = ctx }); !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
}

func TestMakeAdoptsALineOnlyIfItReplacesAnother(t *testing.T) {
	h := newTree(t)
	h.write("/f", "a=1\n")
	line := func(match string) string {
		return "line \"l\" {\npath = \"/f\"\nline = \"" + match + "=2\"\nmatch = \"^" + match + "=\"\n}\nadopt { key = \"line:/f:^" + match + "=\" }"
	}
	if c := h.plan(line("a")).Changes()[0]; !c.Adopts || !c.There || c.Reason != "adopted, and changed: replaces 1 line" {
		t.Errorf("a line that replaces another: %+v", c)
	}
	if _, err := h.make(line("b")); err == nil || !strings.Contains(err.Error(), "Nothing to adopt") {
		t.Errorf("a line that is only added: %v", err)
	}
}

func TestDriftShowsTheWholeCauseWithoutRemarks(t *testing.T) {
	h := newTree(t)
	text := `link "/l" { target = "/a" }` + "\nfile \"/f\" {\ncontent = \"1\"\nvalidate = [\"test\", \"-s\", \"%s\"]\n}"
	h.apply(text)
	h.must(errors.Join(os.Remove(h.root+"/f"), os.Remove(h.root+"/l"), os.Symlink("/a; old", h.root+"/l")))
	var found []string
	for _, moved := range plan.CompareDrift(h.plan(text), nil).Moved {
		found = append(found, moved.Found)
	}
	if want := []string{"changed by hand: it leads to " + host.Quoted("/a; old"), "removed by hand"}; !slices.Equal(found, want) {
		t.Errorf("the drift is %q, want %q", found, want)
	}
}
