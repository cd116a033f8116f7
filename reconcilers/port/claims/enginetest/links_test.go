package enginetest

import (
	"cmp"
	"fmt"
	"os"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/linktest"
	"golem/scrolls"
)

// A follower is a feature that follows linktest.Link.
type follower struct {
	name    string
	declare func() *scrolls.Glyph
	leaves  string // a file of the target, or of the catalog for data
	isData  bool
}

var followers = []follower{
	{name: "file", leaves: "/it", declare: func() *scrolls.Glyph { return applytest.FileGlyph(linktest.Link+"/it", "x") }},
	{name: "line", leaves: "/it", declare: func() *scrolls.Glyph { return applytest.LineGlyph(linktest.Link+"/it", "x") }},
	{name: "archive", leaves: "/lib/a", declare: func() *scrolls.Glyph { return applytest.Archive(linktest.Link, "app-2.tar.gz", nil) }},
	{name: "checkout", leaves: "/code/" + trackedFile, declare: func() *scrolls.Glyph {
		return applytest.Glyph("git", scrolls.Attrs{"path": linktest.Link + "/code", "source": "/repo"})
	}},
	{name: "checkpoint", leaves: "/c1/0/rows", isData: true, declare: func() *scrolls.Glyph {
		return applytest.Command("migrate", "run", []any{"migrate"}, "checkpoint", []any{linktest.Link})
	}},
}

// applyOrRefuse returns the messages of a run; "" if it succeeds.
func (h *appHost) applyOrRefuse(glyphs ...*scrolls.Glyph) string {
	r, err := h.Apply(applytest.Once(glyphs...), "run")
	if err == nil && !r.Partial() {
		return ""
	}
	return fmt.Sprint(err, applytest.Failures(r))
}

func TestEachFeatureFollowsTheSameLinks(t *testing.T) {
	t.Parallel()
	for _, f := range followers {
		t.Run(f.name, func(t *testing.T) {
			linktest.Each(t, func(t *testing.T, row linktest.Row) {
				h := newAppHost(t, way{}, row.Target)
				row.Create(t, h.RootDir, linktest.Dir)
				var glyphs []*scrolls.Glyph
				if row.IsDeclared {
					glyphs = append(glyphs, applytest.Glyph("link", scrolls.Attrs{"path": linktest.Link, "target": row.Text()}))
				}
				refusal, left := row.Refusal, row.Target+f.leaves
				if f.isData {
					refusal, left = cmp.Or(row.RefusalOfData, refusal), catalog+f.leaves
				}
				said := h.applyOrRefuse(append(glyphs, f.declare())...)
				if _, err := os.Stat(h.RootDir + left); (err == nil) != (refusal == "") || (said == "") != (refusal == "") {
					t.Errorf("%s: %v; the run says: %s", left, err, said)
				}
				if refusal != "" {
					row.Check(t, said, refusal)
				}
			})
		})
	}
}

func TestALinkThatGolemHasFollowedStaysOpenUntilItsTargetChanges(t *testing.T) {
	t.Parallel()
	for _, f := range followers {
		t.Run(f.name, func(t *testing.T) {
			h := newAppHost(t, way{}, linktest.Outside)
			linktest.Row{Target: linktest.Outside}.Create(t, h.RootDir, linktest.Dir)
			h.MustApply(t, applytest.Once(f.declare()))
			linktest.Mount(t, h.RootDir, linktest.Dir)
			next := applytest.FileGlyph(linktest.Link+"/next", "x")
			if f.isData {
				next = applytest.Command("next", "run", []any{"migrate", "2"}, "checkpoint", []any{linktest.Link})
			}
			h.MustApply(t, applytest.Once(f.declare(), next))

			h.WriteFile(t, "/data/other/rows", firstText)
			if err := cmp.Or(os.Remove(h.RootDir+linktest.Link), os.Symlink("../other", h.RootDir+linktest.Link)); err != nil {
				t.Fatal(err)
			}
			if f.isData {
				next = applytest.Command("next", "run", []any{"migrate", "3"}, "checkpoint", []any{linktest.Link})
			}
			applytest.Says(t, h.applyOrRefuse(f.declare(), next), "container may have made the link")
		})
	}
}

func TestTheJournalKnowsTheWritableMountsOfAProject(t *testing.T) {
	t.Parallel()
	for option, isRefused := range map[string]bool{"": true, ":ro": false} {
		h := newAppHost(t, way{}, linktest.Outside)
		h.docker = &fake.Compose{Root: h.RootDir, Registry: []string{"app:1"}}
		linktest.Row{Target: linktest.Outside}.Create(t, h.RootDir, linktest.Dir)
		content := "services: {web: {image: 'app:1', volumes: ['" + linktest.Dir + ":/photos" + option + "']}}"
		project := func() *scrolls.Glyph {
			return applytest.Glyph("compose", scrolls.Attrs{"name": "shop", "content": content})
		}
		h.MustApply(t, applytest.Once(project()))
		if said := h.applyOrRefuse(project(), followers[0].declare()); (said != "") != isRefused {
			t.Errorf("with the option %q, the run says: %s", option, said)
		}
	}
}
