package enginetest

import (
	"strings"
	"testing"

	"golem/plan"
)

func TestACommandThatOnlyMovesIsNotRunAgain(t *testing.T) {
	use := func(label string) string { return block("scroll", label, "SOURCE") }
	token := command("c", "1", `creates = "/c"`)
	for _, c := range []struct{ rule, was, is string }{
		{"into a module", in("a", token), use("m")},
		{"out of a module", use("m"), in("a", token)},
		{"with its module", use("a"), in("group", use("b"))},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newBootedTree(t)
			source := h.module(in("inner", token))
			h.apply(strings.ReplaceAll(c.was, "SOURCE", source))
			h.changesOnlyTheJournal(strings.ReplaceAll(c.is, "SOURCE", source), true)
		})
	}
}

func TestACommandIsNotTakenForMovedIfItChangesOrHasTwoTwins(t *testing.T) {
	h := newBootedTree(t)
	source := h.module(command("c", "1"))
	h.apply(block("scroll", "a", source))
	equal(t, "another content", steps(h.plan(block("scroll", "b", h.module(command("c", "2"))))), "a -command:a/c, b +command:b/c")
	equal(t, "two new twins", steps(h.plan(block("scroll", "b", source)+block("scroll", "c", source))), "a -command:a/c, b +command:b/c, c +command:c/c")
	equal(t, "the old one stays", steps(h.plan(block("scroll", "a", source)+block("scroll", "b", source))), "b +command:b/c")
}

func TestARenamedCommandRunsAgainAndThePlanSuggestsMovedFrom(t *testing.T) {
	h := newBootedTree(t)
	old := command("c", "1")
	renamed := strings.Replace(old, `command "c"`, `command "d"`, 1)
	h.apply(old)
	says(t, h.planText(renamed), "command:c undo", "command:d run", `write moved_from = "command:c"`)
	h.changesOnlyTheJournal(strings.Replace(renamed, "{", "{\nmoved_from = \"command:c\"", 1), true)
}

func TestACommandThatMayRunIsNeitherFoldedAwayNorCalledCorrect(t *testing.T) {
	for rule, module := range map[string]string{
		"a guard after a change": file("/x", "1") + command("c", "1", `creates = "/c"`),
		"a later trigger":        command("c", "1", `creates = "/c"`, `triggered_by = ["file:/x"]`) + file("/x", "1"),
	} {
		t.Run(rule, func(t *testing.T) {
			h := newBootedTree(t)
			h.write("/c", "found")
			says(t, h.planText(block("scroll", "m", h.module(module))), "+ command:m/c may run", "Plan: 1 to create, 1 may run.")
		})
	}
}

func TestAKeyWithEscapesOrAPatternHasItsLabelBesideIt(t *testing.T) {
	h := newBootedTree(t)
	line := func(label string, more ...string) string { return block("line", label, append(more, `path = "/f"`)...) }
	text := h.planText(line("root", `line = "root: ops"`) + line("limit", `line = "max 1"`, `match = "^#? ?max"`) + line("plain", `line = "text"`))
	says(t, text, `line:/f:root%3A ops add line "root"`, `line:/f:^#? ?max add line "limit"`)
	if strings.Contains(text, "plain") {
		t.Errorf("a readable key has a label:\n%s", text)
	}
}

func TestAnOpenLineIsShownInAFileThatHasASecret(t *testing.T) {
	h := newBootedTree(t)
	h.write("/f", "maxmemory 64mb\nprivate neighbour\n")
	scroll := func(size string) string {
		return block("file", "/f", `mode = "0644"`) + block("line", "password", `path = "/f"`, `match = "^requirepass"`, `line = sensitive("requirepass hunter-22")`) +
			block("line", "memory", `path = "/f"`, `match = "^maxmemory"`, `line = "maxmemory `+size+`"`)
	}
	first := h.planText(scroll("128mb"))
	h.apply(scroll("128mb"))
	second := h.planText(scroll("256mb"))
	says(t, first, "-(the value on the host is hidden) +maxmemory 128mb")
	says(t, second, "-maxmemory 128mb +maxmemory 256mb")
	for _, hidden := range []string{"hunter", "64mb", "neighbour"} {
		if strings.Contains(first+second, hidden) {
			t.Errorf("a plan shows %q:\n%s%s", hidden, first, second)
		}
	}
}

func TestAnOpenUndoShowsTheWordsThatItSharesWithASensitiveRun(t *testing.T) {
	h := newBootedTree(t)
	for _, word := range []string{`"hunter-22"`, `sensitive("hunter-22")`} { // a secret that is marked later is not refused
		h.apply(block("command", "c", `run = ["put", "/c", `+word+`]`, `undo = ["take", "/c"]`))
	}
	says(t, printed(t, plan.Style{}, h.plan("").Text), "runs its undo: take /c")
}
