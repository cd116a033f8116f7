package enginetest

import (
	"strings"
	"testing"

	"golem/plan"
)

func TestABriefFileIsOneLineWhenItIsCreatedButNotWhenItChanges(t *testing.T) {
	h := newTree(t)
	const brief = `diff = "brief"`
	shows := func(style plan.Style, path, content string) bool {
		return strings.Contains(printed(t, style, h.plan(file(path, content, brief)).Text), "+"+content)
	}
	h.write("/found", "mine")
	equal(t, "a new file", shows(plan.Style{}, "/x", "one"), "false")
	equal(t, "with --verbose", shows(plan.Style{Verbose: true}, "/x", "one"), "true")
	equal(t, "over a file of the host", shows(plan.Style{}, "/found", "one"), "true")
	h.apply(file("/x", "one"))
	equal(t, "the argument alone", steps(h.plan(file("/x", "one", brief))), "")
	equal(t, "a change", shows(plan.Style{}, "/x", "two"), "true")
}

func TestTheScrollsOwnLeafIsNeverCalledRemoved(t *testing.T) {
	h := newTree(t)
	const nested = `scroll "inner" {` + "\n" + `file "/y" { content = "1" }` + "\n}\n"
	h.apply(file("/x", "one"))
	if text := printed(t, plan.Style{}, h.plan(nested).Text); !strings.Contains(text, "- file:/x") || strings.Contains(text, "no longer") {
		t.Errorf("want the removal under the plain name of the scroll:\n%s", text)
	}
	h.apply(nested)
	says(t, printed(t, plan.Style{}, h.plan(file("/x", "one")).Text), "inner (no longer in the scroll)")
}

func TestABriefFileIsOneLineWhenItIsDeletedAsGolemWroteIt(t *testing.T) {
	h := newTree(t)
	const brief = `diff = "brief"`
	h.write("/found", "mine")
	h.apply(file("/x", "one", brief) + file("/edited", "two", brief) + file("/found", "three", brief) + file("/full", "four"))
	h.write("/edited", "by hand")
	p := h.plan(file("/other", "1"))
	text := printed(t, plan.Style{}, p.Text)
	equal(t, "the content is shown", strings.Contains(text, "-one"), "false")
	for _, want := range []string{"file:/x", "-by hand", "-three", "-four"} {
		says(t, text, want)
	}
	says(t, printed(t, plan.Style{Verbose: true}, p.Text), "-one")
}

func TestOnlyVerboseListsDataThatIsEmpty(t *testing.T) {
	h := newTree(t)
	h.write("/empty", "")
	p := h.plan("data \"file\" \"e\" { path = \"/empty\" }\n" + file("/x", "1"))
	equal(t, "the plan lists it", strings.Contains(printed(t, plan.Style{}, p.Text), "Data"), "false")
	says(t, printed(t, plan.Style{Verbose: true}, p.Text), "Data data.file.e (empty)")
}
