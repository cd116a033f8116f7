package firstboot

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// The tests' kinds are named after their conduct before the boot. In a tree, only "starts" waits.
func init() {
	declareKind("works", port.Works, port.Works)
	declareKind("starts", port.StartsLater, port.StartsLater)
	declareKind("follows", port.Refuses, port.Follows)
	declareKind("waits", port.Refuses, port.Waits)
}

func declareKind(name string, inTree, notBooted port.Conduct) {
	triggers := func(g *scrolls.Glyph) []port.Trigger {
		if g.Key.Parts()[0] == "reloaded" {
			return []port.Trigger{{Action: "reload"}}
		}
		return nil
	}
	starts := func(g *scrolls.Glyph) bool { return g.Key.Parts()[0] == "running" }
	traits := port.Traits{Boot: port.BootRule{Tree: inTree, NotBooted: notBooted, Starts: starts}}
	port.Register(func() *port.ResourceType {
		return &port.ResourceType{Name: name, Kinds: []*port.Kind{{Kind: scrolls.Kind{Name: name}, Triggers: triggers, Traits: traits}}}
	})
}

func tree() *host.Host   { return &host.Host{} }
func chroot() *host.Host { return &host.Host{Booted: true, IsChroot: true} }
func image() *host.Host  { return &host.Host{Booted: true, ForImage: true} }
func booted() *host.Host { return &host.Host{Booted: true} }

// glyphOf reads a key. Some names give the glyph an output of the module m, a postponed secret, or a module's command line.
func glyphOf(key string) *scrolls.Glyph {
	kind, name, _ := strings.Cut(key, ":")
	g := &scrolls.Glyph{Kind: kind, Key: scrolls.Key(key), Attrs: scrolls.Attrs{"run": []any{"true"}}}
	switch name {
	case "output":
		g.Uses = []scrolls.OutputUse{{Module: "m"}}
	case "secret":
		g.Uses = []scrolls.OutputUse{{Module: "none", Hash: scrolls.StandIn}}
	case "firewall":
		g.Attrs["run"] = []any{"/usr/local/sbin/golem-firewall", "load"}
	case "key":
		g.Attrs["run"] = []any{"/etc/certificates/web/manage", "self-sign"}
	}
	return g
}

// scrollOf reads leaves like "a KEY KEY; b<a KEY", where b needs a.
func scrollOf(text string) *scrolls.Scroll {
	s := &scrolls.Scroll{}
	for leafText := range strings.SplitSeq(text, ";") {
		words := strings.Fields(leafText)
		names := strings.Split(words[0], "<")
		leaf := &scrolls.Leaf{Path: names[0], Needs: names[1:]}
		for _, key := range words[1:] {
			leaf.Glyphs = append(leaf.Glyphs, glyphOf(key))
		}
		s.Leaves = append(s.Leaves, leaf)
	}
	return s
}

func TestWhichGlyphsAndStartsWaitForTheBoot(t *testing.T) {
	for _, c := range []struct {
		rule         string
		host         *host.Host
		scroll, want string
	}{
		{"nothing waits on a booted host", booted(), "a waits:1 starts:running follows:firewall", ""},
		{"a glyph that waits holds no file back", chroot(), "a waits:1 works:1", "waits:1"},
		{"a command runs before the first glyph that waits", chroot(), "a follows:1 waits:1", "waits:1"},
		{"a command waits after a glyph, with the rest of its leaf", chroot(), "a waits:1 follows:1 works:1; b works:2", "waits:1 follows:1 works:1"},
		{"a command waits after a start", chroot(), "a starts:running follows:1", "start starts:running follows:1"},
		{"a command waits after a trigger", chroot(), "a starts:reloaded follows:1", "follows:1"},
		{"a unit that is only enabled holds nothing back", chroot(), "a starts:enabled follows:1", ""},
		{"a unit that waits whole has no start of its own", chroot(), "a waits:1 follows:1 starts:running", "waits:1 follows:1 starts:running"},
		{"a command waits for the leaves that it needs", chroot(), "a waits:1; b<a works:1; c<b follows:1; d follows:2", "waits:1 follows:1"},
		{"a glyph waits for a module that lacks a glyph", chroot(), "m/db waits:1; a works:1 works:output works:2", "waits:1 works:output works:2"},
		{"a module's start holds only commands back", chroot(), "m starts:running; a works:output follows:1", "start starts:running follows:1"},
		{"a leaf with a similar name is no part of the module", chroot(), "m2 waits:1; a works:output follows:1", "waits:1"},
		{"a postponed secret waits", image(), "a works:secret works:1", "works:secret works:1"},
		{"a module's step on the running system waits", chroot(), "a follows:firewall", "follows:firewall"},
		{"an image gets no private key", image(), "a follows:key", "follows:key"},
		{"a chroot gets its private key", chroot(), "a follows:key", ""},
		{"only starts wait in a tree", tree(), "a starts:running works:secret works:firewall", "start starts:running"},
		{"a newer golem's kind works", chroot(), "a unknown:1 follows:1", ""},
	} {
		t.Run(c.rule, func(t *testing.T) {
			s := scrollOf(c.scroll)
			list := Of(c.host, s)
			var waiting []string
			for _, g := range s.Glyphs() {
				if list.Holds(g) {
					waiting = append(waiting, string(g.Key))
				}
				if list.HoldsStart(g) {
					waiting = append(waiting, "start", string(g.Key))
				}
			}
			if got := strings.Join(waiting, " "); got != c.want {
				t.Errorf("%q wait, want %q", got, c.want)
			}
		})
	}
}

func TestARemovalWaitsOnlyIfItsKindDoes(t *testing.T) {
	list := Of(chroot(), nil)
	for key, want := range map[string]bool{"waits:1": true, "follows:1": false, "starts:running": false} {
		if got := list.Holds(glyphOf(key)); got != want {
			t.Errorf("the removal of %s waits: %v", key, got)
		}
	}
}

func TestOnlyACommandOfAReadyLeafIsCheckedBeforeTheBoot(t *testing.T) {
	s := scrollOf("ready works:1; unready starts:running")
	command, http := glyphOf("command:1"), &scrolls.Glyph{Kind: "http"}
	for _, c := range []struct {
		host  *host.Host
		leaf  string
		check *scrolls.Glyph
		want  bool
	}{
		{chroot(), "ready", command, false},
		{chroot(), "ready", http, true},
		{chroot(), "ready", glyphOf("command:firewall"), true},
		{chroot(), "unready", command, true},
		{tree(), "ready", http, false},
		{tree(), "unready", http, true},
		{booted(), "unready", http, false},
	} {
		if got := Of(c.host, s).HoldsCheck(c.leaf, c.check); got != c.want {
			t.Errorf("in the state %d, the check %+v of the leaf %s waits: %v", c.host.BootState(), c.check, c.leaf, got)
		}
	}
}

func TestTheTriggersOfUnitsAndOfWaitingKindsNeedTheBoot(t *testing.T) {
	for key, want := range map[string]bool{"starts:1": true, "waits:1": true, "follows:1": false, "works:1": false} {
		if g := glyphOf(key); HoldsTriggers(chroot(), g) != want || HoldsTriggers(booted(), g) {
			t.Errorf("the triggers of %s should wait in a chroot: %v, and never on a booted host", key, want)
		}
	}
}

func TestTheStoredWorkCompletesARevisionsScroll(t *testing.T) {
	waiting, err := WaitingOf([]Item{
		{Leaf: "a", Key: "waits:old", Action: "remove"},
		{Leaf: "a", Key: "starts:running", Action: "start", Glyph: glyphOf("starts:running")},
		{Leaf: "a", Key: "works:1", Action: "reload"},
		{Leaf: "new", Key: "waits:new", Action: "apply", Glyph: glyphOf("waits:new")},
	})
	s := scrollOf("a works:1 waits:old starts:running")
	if err = errors.Join(err, Complete(s, waiting)); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, leaf := range s.Leaves {
		for _, g := range leaf.Glyphs {
			got = append(got, leaf.Path+" "+string(g.Key))
		}
	}
	if want := []string{"a works:1", "a starts:running", "new waits:new"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARowCountsChecksAndShortensOnlyALongList(t *testing.T) {
	var items []Item
	add := func(leaf, action, keys string) {
		for key := range strings.FieldsSeq(keys) {
			items = append(items, Item{Leaf: leaf, Action: action, Key: key})
		}
	}
	add("a", "apply", "1 2 3 4 5")
	add("b", "start", "1 2 3 4 5 6")
	add("a", "check", "1")
	add("b", "check", "1 2")
	for listsAll, want := range map[bool]string{false: "b: start 1, 2, 3, 4, and 2 more; 2 checks", true: "b: start 1, 2, 3, 4, 5, 6; 2 checks"} {
		got := Rows(items, listsAll, func(leaf, text string) string { return leaf + ": " + text })
		if !slices.Equal(got, []string{"a: apply 1, 2, 3, 4, 5; 1 check", want}) {
			t.Errorf("with listsAll %v: %q", listsAll, got)
		}
	}
}
