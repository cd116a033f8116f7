package enginetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/plan"
	"golem/state"
)

func (h tree) prints(text string) []plan.Fingerprint {
	h.Helper()
	prints, err := h.plan(text).Prints()
	h.must(err)
	return prints
}

func TestASavedPlanIsStaleIfItsResourcesOrRecordsChanged(t *testing.T) {
	const edited, recorded = ": it changed on the host", ": its record in the journal changed"
	saved := leaf("a", "/x=2", "/k")
	for _, c := range []struct {
		rule         string
		meanwhile    func(h tree)
		want, onHost string
	}{
		{"another file does not count", func(h tree) { h.write("/other", "1") }, "", ""},
		{"a file that it changes", func(h tree) { h.write("/x", "3") }, "file:/x" + edited, "file:/x" + edited},
		{"a file that it leaves", func(h tree) { h.write("/k", "3") }, "file:/k" + edited, "file:/k" + edited},
		{"another run changed a glyph", func(h tree) { h.apply(leaf("a", "/x=3", "/k", "/y")) }, "file:/x" + recorded, ""},
		{"another run removed a glyph", func(h tree) { h.apply(leaf("a", "/x", "/k")) }, "file:/y: there is nothing left to do", ""},
	} {
		t.Run(c.rule, func(t *testing.T) {
			h := newTree(t)
			h.apply(leaf("a", "/x", "/k", "/y"))
			was := h.prints(saved)
			c.meanwhile(h)
			equal(t, "the reasons", strings.Join(plan.Moved(was, h.prints(saved)), "\n"), c.want)
			equal(t, "the reasons on the host", strings.Join(plan.MovedOnHost(was, h.prints(saved)), "\n"), c.onHost)
		})
	}
}

func TestASavedPlanIsStaleIfTheRunWouldDoMore(t *testing.T) {
	h := newBootedTree(t)
	scroll := file("/x", "1") + web(`reload_on = ["file:/x"]`)
	h.apply(scroll)
	was := h.prints(scroll)
	pending, err := h.plan(scroll, func(in *plan.Input) {
		in.Snapshot.Due = []state.Due{{Lineage: "web", Leaf: "web", Name: "service:web.service reload"}}
	}).Prints()
	h.must(err)
	equal(t, "with a trigger", plan.Moved(was, pending), "[pending triggers, checks and records: the run would do something else]")
	h.apply(scroll + file("/n", "1"))
	says(t, strings.Join(plan.Moved(was, h.prints(scroll)), "\n"), "file:/n: the plan does not include it")
}

func TestAPlanIsStaleIfOnlyItsOrderChanged(t *testing.T) {
	a, b := plan.Fingerprint{Name: "a"}, plan.Fingerprint{Name: "b"}
	equal(t, "the reasons", plan.Moved([]plan.Fingerprint{a, b}, []plan.Fingerprint{b, a}), "[the order changed]")
}

func TestAStalePlanDoesNotBlameAResourceForHavingTwoTurns(t *testing.T) {
	h := newBootedTree(t)
	h.apply(file("/x", "1") + command("c", "1") + file("/k", "1"))
	saved := command("c", "2") + file("/k", "2") // the command's old version is undone in a turn of its own
	was := h.prints(saved)
	h.write("/k", "3")
	equal(t, "the reasons", plan.Moved(was, h.prints(saved)), "[file:/k: it changed on the host]")
}

func TestSavingAPlanReplacesOnlyAPlanFile(t *testing.T) {
	older, key := savedFile(t)
	head := plan.SavedHead{Lineage: "newer", View: &plan.View{}}
	refuses(t, plan.Save(older, head, plan.SavedBody{}, key), "")
	if saved, err := plan.OpenSaved(older); err != nil || saved.Head.Lineage != "newer" {
		t.Errorf("the older plan file stays: %v", err)
	}
	for _, text := range []string{"", "name = \"web\"\n", "golem-planet 1\n"} {
		other := filepath.Join(t.TempDir(), "web.hcl")
		refuses(t, os.WriteFile(other, []byte(text), 0o600), "")
		refuses(t, plan.Save(other, head, plan.SavedBody{}, key), "something else is there already, and stays")
		if now, err := os.ReadFile(other); err != nil || string(now) != text {
			t.Errorf("%q has become %q (%v)", text, now, err)
		}
	}
}

func TestAPlanFileSaysWhyItDoesNotOpen(t *testing.T) {
	for text, want := range map[string]string{
		"name = \"web\"\n":  "it is none of golem's",
		"golem-pl":          "it is cut short",
		"golem-plan 2 16\n": "it has format version 2, and this golem reads 1",
		"golem-plan 1 99\n": "it is cut short: it has 16 of 99 bytes",
		"golem-plan 1 10\n": "it has 16 bytes, not 10; golem plan --out makes a new one",
	} {
		name := filepath.Join(t.TempDir(), "web.plan")
		refuses(t, os.WriteFile(name, []byte(text), 0o600), "")
		_, err := plan.OpenSaved(name)
		refuses(t, err, want)
	}
}

func TestOnlyAPlanWithoutChangesOrMessagesIsCached(t *testing.T) {
	h := newBootedTree(t)
	scroll := leaf("a", "/x", "/y")
	h.apply(scroll)
	p := h.plan(scroll)
	memory, ok := p.Nothing()
	if !ok {
		t.Fatal("a plan with nothing to do is not remembered")
	}
	again, err := plan.TellNothing(memory)
	h.must(err)
	says(t, printed(t, plan.Style{}, again.Text), "revision 1 No changes. 2 glyphs match the scroll.")

	others := map[string]*plan.Plan{
		"a change":           h.plan(leaf("a", "/x=2", "/y")),
		"a journal's update": h.plan(leaf("b", "/x", "/y")),
		"a part":             h.plan(scroll, choose("file:/x", "")),
		"another golem":      h.plan(scroll, func(in *plan.Input) { in.Snapshot.Busy = &state.Holder{PID: 7} }),
	}
	scroll += in("c", command("c", "1"))
	h.apply(scroll)
	others["a kind that is not traced"] = h.plan(scroll)
	for with, p := range others {
		if _, ok := p.Nothing(); ok {
			t.Errorf("a plan with %s is remembered", with)
		}
	}
}
