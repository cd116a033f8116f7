package enginetest

import (
	"os"
	"strings"
	"testing"

	"golem/plan"
	"golem/state"
)

// module writes a module, and returns the source argument for it.
func (h tree) module(text string) string {
	h.Helper()
	dir := h.TempDir()
	h.must(os.WriteFile(dir+"/main.hcl", []byte(text), 0o644))
	return `source = "` + dir + `"`
}

// changesOnlyTheJournal wants a scroll's plan and run to leave the host alone, and a later destroy to undo /c if undone is set.
func (h tree) changesOnlyTheJournal(scroll string, undone bool) {
	h.Helper()
	p := h.plan(scroll)
	if text := printed(h.T, plan.Style{}, p.Text); !p.Empty() && !strings.Contains(text, "nothing changes on the host") {
		h.Errorf("the plan changes the host:\n%s", text)
	}
	h.write("/c", "data")
	h.apply(scroll)
	content, _ := os.ReadFile(h.root + "/c")
	equal(h.T, "the command's file", string(content), "data")
	equal(h.T, "the next plan is empty", h.plan(scroll).Empty(), "true")
	h.apply("")
	if _, err := os.Stat(h.root + "/c"); (err != nil) != undone {
		h.Errorf("the command's file after the undo: %v", err)
	}
}

func TestMovedFromInAScrollBlockChangesNothingOnTheHost(t *testing.T) {
	use := func(label string, more ...string) string { return block("scroll", label, append(more, "SOURCE")...) }
	const from, each = `moved_from = "a"`, `for_each = toset(["x"])`
	for _, c := range []struct{ rule, was, is, argument string }{
		{"another label", use("a"), use("b", from), ""},
		{"a block around it", in("a", use("m")), block("scroll", "b", from, use("m")), ""},
		{"both", in("a", use("a")), block("scroll", "b", from, use("b", from)), ""},
		{"into a block", use("a"), in("group", use("b", from)), ""},
		{"into a block, with its label", use("a"), in("group", use("a", from)), ""},
		{"out of a block", in("group", use("a")), use("b", `moved_from = "group/a"`), ""},
		{"instances keep their keys", use("a", each), use("b", each, from), ""},
		{"it gets for_each", use("a"), use("a", each, from), ""},
		{"a command that is left", use("a"), use("b", from), `on_undeclare = "leave"`},
		{"a global command needs none", use("a"), use("b"), "global = true"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newBootedTree(t)
			source := h.module(command("c", "1", c.argument) + block("service", "web.service", `state = "running"`, `restart_on = ["command:c"]`))
			h.apply(strings.ReplaceAll(c.was, "SOURCE", source))
			h.changesOnlyTheJournal(strings.ReplaceAll(c.is, "SOURCE", source), !strings.Contains(c.argument, "leave"))
		})
	}
}

func TestACommandThatBecomesGlobalKeepsItsRecord(t *testing.T) {
	const named = "name = \"c-shop\"\nmoved_from = \"command:c\""
	for _, c := range []struct{ rule, arguments, label, from string }{
		{"with its name", "", "a", ""},
		{"with another name", named, "a", ""},
		{"in a renamed block", named, "b", `moved_from = "a"`},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newBootedTree(t)
			h.apply(block("scroll", "a", h.module(command("c", "1"))))
			h.changesOnlyTheJournal(block("scroll", c.label, c.from, h.module(in("inner", command("c", "1", "global = true", c.arguments)))), true)
		})
	}
}

func TestARenamedLeafKeepsItsShareOfAKey(t *testing.T) {
	h := newBootedTree(t)
	other := in("other", block("directory", "/d"), block("service", "web.service", `enabled = true`))
	source := h.module(command("c", "1", "global = true") + block("directory", "/d", `mode = "0700"`) + file("/f", "1") +
		block("service", "web.service", `state = "stopped"`, `reload_on = ["file:/f"]`))
	h.apply(other + block("scroll", "a", source))
	h.changesOnlyTheJournal(other+block("scroll", "b", source), true)
}

func TestAPendingTriggerFollowsItsRenamedCommand(t *testing.T) {
	h := newBootedTree(t)
	source := h.module(file("/f", "1") + command("c", "1", `triggered_by = ["file:/f"]`))
	h.apply(block("scroll", "a", source))
	p := h.plan(block("scroll", "b", source, `moved_from = "a"`), func(in *plan.Input) {
		in.Snapshot.Due = []state.Due{{Lineage: "web", Leaf: "a", Name: "command:a/c run"}}
	})
	says(t, printed(t, plan.Style{}, p.Text), "run command:b/c pending since an earlier run")
}
