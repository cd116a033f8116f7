package enginetest

import (
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

const (
	wikiCode  = "/etc/wiki"
	wikiPages = "/srv/wiki/pages"
	wikiLogin = "/etc/password"
)

// A site is a shop whose scroll also has the leaves wiki, with a migration of wikiData, and base.
type site struct {
	*shop
	wikiData string
}

func newSite(t *testing.T, wikiData string) site {
	s := site{newShop(t, newUnit), wikiData}
	s.WriteFile(t, wikiPages, "old")
	s.succeeds(s.release("1", "1", "old"))
	s.write()
	return s
}

func (s site) release(shop, wiki, password string) (*apply.Report, error) {
	scroll := s.scrollOf(shop)
	own := scroll.Leaves[0]
	scroll.Leaves = nil
	addLeaf := func(path string, glyphs ...*scrolls.Glyph) {
		for _, g := range glyphs {
			g.Leaf = path
		}
		scroll.Leaves = append(scroll.Leaves, &scrolls.Leaf{Path: path, Policy: own.Policy, Glyphs: glyphs})
	}
	addLeaf("base", applytest.FileGlyph(wikiLogin, password))
	addLeaf("wiki", applytest.FileGlyph(wikiCode, wiki),
		applytest.Command("wiki", "run", "update-wiki", "triggered_by", "file:"+wikiCode, "checkpoint", []any{s.wikiData}))
	addLeaf("shop", own.Glyphs...)
	return s.run(apply.Options{Scroll: scroll})
}

// updatedSite has updated both applications in revision 3, and both have written since.
func updatedSite(t *testing.T) site {
	s := newSite(t, "/srv/wiki")
	s.succeeds(s.release("2", "2", "old"))
	s.write()
	s.WriteFile(t, wikiPages, "new")
	return s
}

func (s site) wantOthers(want string) {
	s.t.Helper()
	if got := s.read(wikiCode) + " " + s.read(wikiPages) + " " + s.read(wikiLogin); got != want {
		s.t.Fatalf("the wiki's code and pages, and the password, are %q, want %q", got, want)
	}
}

func TestATargetRollsBackOnlyItsLeafWithItsData(t *testing.T) {
	t.Parallel()
	s := updatedSite(t)
	says(t, s.planOf("golem rollback --data").Notes, "golem rollback --data --target wiki")
	s.succeeds(s.release("2", "2", "new"))
	r, err := s.runCommand("golem rollback --data --target shop")
	s.succeeds(r, err)
	s.wantState(beforeUpdate)
	s.wantOthers("2 new new")
	if p := s.planOf("golem rollback --data --target shop"); !p.Empty() {
		t.Errorf("the repeat does something:\n%s", applytest.PlanText(t, p))
	}
	if command := s.wayBack(); command != "" {
		t.Errorf("the wiki counts as undone: %s", command)
	}

	s.succeeds(s.runCommand("golem rollback --data-from 3 --target wiki"))
	s.wantOthers("1 old new")
	says(t, r.Notes, "golem rollback --data-from 5 --target shop")
	s.succeeds(s.runCommand("golem rollback --data-from 5 --target shop"))
	s.wantState(afterUpdate)
	s.wantOthers("1 old new")
}

func TestAChoiceHasATargetIfALaterReleaseChangedAnotherLeaf(t *testing.T) {
	t.Parallel()
	s := newSite(t, "/srv/wiki")
	s.succeeds(s.release("2", "1", "old"))
	s.succeeds(s.release("2", "1", "new"))
	_, err := s.rollBack(0)
	says(t, err, "--data-from 3 --target shop  today")
}

func TestAWholeRollbackLeavesTheDataThatATargetHasRestored(t *testing.T) {
	t.Parallel()
	s := updatedSite(t)
	s.succeeds(s.runCommand("golem rollback --data --target shop"))
	s.write()
	s.succeeds(s.rollBack(0))
	s.wantState("code 1, schema 1, [row000 row002]")
	s.wantOthers("1 old old")
}

func TestTheWayBackOfOneFailedApplicationLeavesTheOtherAlone(t *testing.T) {
	t.Parallel()
	s := newSite(t, "/srv/wiki")
	says(t, s.fails(s.release("2-"+halfway, "2", "old")), "run: golem rollback --data --target shop]")
	s.WriteFile(t, wikiPages, "new")
	s.succeeds(s.runCommand(s.wayBack()))
	s.wantState(beforeUpdate)
	s.wantOthers("2 new old")
}

func TestAKilledRollbackOfATargetIsFinishedForThatLeafAlone(t *testing.T) {
	t.Parallel()
	const command = "golem rollback --data --target shop"
	counted := updatedSite(t)
	for _, step := range applytest.SomeOf(t, counted.countSteps(func() { counted.succeeds(counted.runCommand(command)) }), 2*killEvery) {
		s := updatedSite(t)
		s.killedAt(step, func() { s.succeeds(s.runCommand(command)) })
		_, err := s.recover()
		s.must(err)
		s.wantOthers("2 new old")
		s.succeeds(s.runCommand(command))
		s.wantState(beforeUpdate)
		s.wantOthers("2 new old")
	}
}

func TestABadTargetIsRefusedBeforeAnythingStops(t *testing.T) {
	t.Parallel()
	s := newSite(t, rowsDir)
	s.succeeds(s.release("2", "1", "new"))
	s.write()
	for command, want := range map[string]string{
		"golem rollback --data --target base":            "--target base names no leaf with a checkpoint",
		"golem rollback --data --target nothing":         "--target nothing names no leaf with a checkpoint",
		"golem rollback --data --target command:migrate": "names no leaf with a checkpoint",
		"golem rollback --data-from 3 --target wiki":     "revision 3 has no checkpoint of --target wiki",
		"golem rollback --data --target shop":            "command:wiki of the leaf wiki uses /srv/data too",
	} {
		var err error
		if steps := s.countSteps(func() { _, err = s.runCommand(command) }) - s.countSteps(func() { s.must(s.On(s.fault, func(apply.Options) error { return nil })) }); steps > 0 {
			t.Errorf("%s has made %d changes", command, steps)
		}
		says(t, err, want)
	}
	s.wantState(afterUpdate)
}
