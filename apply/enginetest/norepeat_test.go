package enginetest

import (
	"context"
	"testing"
	"time"

	"golem/apply"
	"golem/apply/admin"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
	"golem/state"
)

// pull applies a scroll as the timer does, and compares the outcomes of its leaves.
func (h *shopHost) pull(s *scrolls.Scroll, outcomes string, changes ...func(*apply.Options)) *apply.Report {
	h.t.Helper()
	o := apply.Options{Scroll: s, Lineage: "run", Unattended: true, NoRepeat: true, Run: state.Run{Command: "apply", Digest: applytest.Describe(s)}}
	for _, change := range changes {
		change(&o)
	}
	r, err := h.ApplyAs(context.Background(), o, nil)
	if err != nil {
		h.t.Fatal(err)
	}
	if applytest.OutcomesOf(r) != outcomes {
		h.t.Fatalf("got %s, want %s:\n%s", applytest.OutcomesOf(r), outcomes, applytest.ReportText(h.t, r))
	}
	return r
}

func withAgain(o *apply.Options) { o.Again = true }

func withClockOffBy(d time.Duration) func(*apply.Options) {
	return func(o *apply.Options) { o.Now = func() time.Time { return time.Now().Add(d) } }
}

// shopWithApp is the shop with a password in the application alone, and more leaves. Any password but "old" fails the check.
func shopWithApp(password string, more ...*scrolls.Leaf) *scrolls.Scroll {
	return onWorse("", append([]*scrolls.Leaf{shop("", "old").Leaves[0], shop("", password).Leaves[1]}, more...)...)
}

func TestNoRepeatLeavesOutARolledBackLeafForSixHours(t *testing.T) {
	const tried, leftOut = "db settled, app rolled_back", "app skipped"
	h := newShopHost(t)
	h.pull(shopWithApp("old"), "db settled, app settled")
	h.pull(shopWithApp("bad"), tried)
	r := h.pull(shopWithApp("bad"), leftOut, withClockOffBy(5*time.Hour))
	applytest.Says(t, applytest.ReportText(t, r), "left out by --no-repeat", "run@2", "authentication", "--again")
	if !r.Partial() || r.Revision != 2 {
		t.Errorf("the barred run ended as %s, with revision %d", r.Outcome, r.Revision)
	}
	h.pull(shopWithApp("bad"), tried, func(o *apply.Options) { o.NoRepeat = false })
	h.pull(shopWithApp("bad"), tried, withAgain)
	h.pull(shopWithApp("bad"), leftOut)
	h.pull(shopWithApp("other"), tried)
	h.pull(shopWithApp("other"), tried, withClockOffBy(7*time.Hour))
	h.pull(shopWithApp("other"), tried) // the clock has jumped back

	unchecked := shopWithApp("other")
	unchecked.Leaves[1].Checks = nil
	h.pull(unchecked, "db settled, app settled")
}

func TestNoRepeatAppliesTheLeavesThatDoNotNeedTheBlockedLeaf(t *testing.T) {
	h := newShopHost(t)
	h.pull(shopWithApp("old"), "db settled, app settled")
	h.pull(shopWithApp("bad"), "db settled, app rolled_back")
	proxy := applytest.LeafOf("proxy", applytest.FileGlyph("/etc/proxy", "new"))
	proxy.Needs = []string{"app"}
	s := shopWithApp("bad", motdLeaf(), proxy)
	h.pull(s, "db settled, motd settled, app skipped, proxy skipped")
	h.Content(t, "/etc/motd", "hi\n")
	h.Content(t, "/etc/app", "old")
	h.pull(s, "app skipped, proxy skipped")
	h.CheckJournal(t)
}

func TestNoRepeatTriesALeafThatFailedBeforeItChangedAnything(t *testing.T) {
	h := newShopHost(t)
	h.WriteFile(t, "/etc/db", "one")
	h.WriteFile(t, "/etc/app", "other")
	refused := applytest.LeafOf("conf", applytest.Glyph("file", scrolls.Attrs{"path": "/etc/conf", "content": "x", "validate": []any{"site", "%s"}}))
	refused.Policy.Retry.MaxAttempts = 1
	for range 2 {
		h.pull(onWorse("", motdLeaf(), refused), "motd settled, conf rolled_back")
	}
}

func TestNoRepeatLeavesOutARunThatMadeTheHostWorse(t *testing.T) {
	h := newShopHost(t)
	s := onWorse("rollback", noShell(), motdLeaf())
	h.pull(s, "shell rolled_back, motd rolled_back")
	applytest.Says(t, applytest.ReportText(t, h.pull(s, "motd skipped, shell skipped")), "logins")
	h.pull(onWorse("rollback", motdLeaf()), "motd settled")
}

func TestNoRepeatDoesNotReapplyAManuallyRolledBackChange(t *testing.T) {
	const done = "motd settled, app settled"
	h := newShopHost(t)
	version := func(v string) *scrolls.Scroll {
		return applytest.ScrollOf(motdLeaf(), applytest.LeafOf("app", applytest.FileGlyph("/etc/app", v)))
	}
	h.pull(version("one"), done)
	h.pull(version("two"), done)
	if _, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil); err != nil {
		t.Fatal(err)
	}
	h.pull(version("two"), "app skipped")
	h.pull(version("two"), "app skipped", withClockOffBy(1000*time.Hour), func(o *apply.Options) { o.Run.Digest = "with a new comment" })

	h.WriteFile(t, "/etc/motd", "drift")
	h.pull(version("two"), "motd settled, app skipped")
	h.Content(t, "/etc/motd", "hi\n")
	h.pull(version("two"), "app skipped")
	h.Content(t, "/etc/app", "one")

	h.pull(version("three"), done)
	h.pull(version("two"), "app skipped")
	h.pull(version("two"), done, withAgain)
	h.pull(version("one"), done)
	h.pull(version("two"), done)
}

func TestACommitToAnotherLeafDoesNotReapplyARolledBackChange(t *testing.T) {
	const done, leftOut = "motd settled, db settled, app settled", "motd settled, app skipped, db skipped"
	h := newShopHost(t)
	version := func(motd, db, app string) *scrolls.Scroll {
		return applytest.ScrollOf(applytest.LeafOf("motd", applytest.FileGlyph("/etc/motd", motd)), applytest.LeafOf("db", applytest.FileGlyph("/etc/db", db)), applytest.LeafOf("app", applytest.FileGlyph("/etc/app", app)))
	}
	rollBack := func() {
		if _, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	h.pull(version("a", "1", "1"), done)
	h.pull(version("a", "2", "2"), done)
	rollBack()
	h.pull(version("b", "2", "2"), leftOut)
	h.pull(version("c", "2", "2"), leftOut)
	h.Content(t, "/etc/motd", "c")
	h.Content(t, "/etc/app", "1")
	h.pull(version("c", "2", "corrected"), done) // the release comes whole
	h.pull(version("d", "2", "2"), done)         // the host has gone on

	h.pull(version("d", "2", "3"), done)
	rollBack()
	corrected := version("d", "corrected", "3")
	corrected.Leaves[2].Needs = []string{"db"}
	h.pull(corrected, done)
}

func TestAgainRepeatsARunThatNobodyConfirmed(t *testing.T) {
	h, s := newShopHost(t), applytest.ScrollOf(motdLeaf())
	if _, err := h.Unconfirmed(s, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := h.TakenBack(nil); err != nil {
		t.Fatal(err)
	}
	h.pull(s, "motd settled", withAgain)
}

func TestNoRepeatSurvivesARename(t *testing.T) {
	for after, before := range map[string]string{"app": "app", "run": "run", "other": "run"} { // a flat scroll's leaf has the scroll's name
		h := newShopHost(t)
		h.WriteFile(t, "/etc/db", "old")
		leaf := shop("", "bad").Leaves[1]
		named := func(name, path string) *scrolls.Scroll {
			own := applytest.LeafOf(path, leaf.Glyphs...)
			own.Checks, own.Policy = leaf.Checks, leaf.Policy
			s := applytest.ScrollOf(own)
			s.Name = name
			return s
		}
		h.pull(named("run", before), before+" rolled_back")
		if err := h.On(nil, func(o apply.Options) error { return admin.Rename(o.Journal, "run", "other") }); err != nil {
			t.Fatal(err)
		}
		h.pull(named("other", after), after+" skipped", func(o *apply.Options) { o.Lineage = "other" })
	}
}
