package git

import (
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
	"golem/state"
)

func TestARemovedCheckoutIsRestoredEvenIfItsRemoteIsGone(t *testing.T) {
	g, store := newGitTree(t), laws.Store{}
	g.w.Blobs = store
	const fingerprint = `cd srv/app; cat f; git status --porcelain; git log --format=%H; git fsck 2>&1; stat -c '%a %n' . f`
	commit := g.sh(`mkdir srv; git init -q up; cd up; echo 1 >f; git add f; git -c user.name=a -c user.email=a@b commit -qm x
git rev-parse HEAD`)
	checkout := Checkout{Commit: strings.TrimSpace(commit), Source: g.w.Host.Root + "/up"}
	glyph := &scrolls.Glyph{Kind: "git", Attrs: scrolls.Attrs{"path": "/srv/app", "source": checkout.Source}}
	removal := &state.Step{Sort: Kind.Sort, Resource: "/srv/app", Glyphs: []state.StepGlyph{{Old: glyph}}}
	removal.Before = &state.Record{Layers: []state.Layer{{Glyph: glyph}}}
	clone := single.Change[Checkout]{Resource: "/srv/app", To: checkout, Glyph: glyph, Step: &state.Step{}}
	remove := single.Change[Checkout]{Resource: "/srv/app", From: checkout, Glyph: glyph, Reverse: true, Step: removal}
	g.must(checkouts{}.Enact(t.Context(), g.w, noBackups{}, clone))
	was := g.sh(fingerprint)
	g.sh("rm -rf up")

	for way, back := range map[string]func() error{
		"an undo": func() error {
			removal.Expect = host.Encode(Checkout{})
			return Reconciler.Undo(t.Context(), g.w, noBackups{}, removal)
		},
		"a rollback": func() error {
			g.w.TakenBack = []*state.Step{removal}
			defer func() { g.w.TakenBack = nil }()
			return checkouts{}.Enact(t.Context(), g.w, noBackups{}, clone)
		},
	} {
		g.must(checkouts{}.Capture(t.Context(), g.w, store, remove))
		g.must(checkouts{}.Enact(t.Context(), g.w, noBackups{}, remove))
		g.sh("test ! -e srv/app")
		g.must(back())
		if now := g.sh(fingerprint); now != was {
			t.Errorf("after %s the checkout is\n%s\nwant\n%s", way, now, was)
		}
	}
}
