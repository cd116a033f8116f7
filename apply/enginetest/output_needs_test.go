package enginetest

import (
	"fmt"
	"os"
	"testing"
	"testing/fstest"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// appAndSite loads a scroll whose leaves "above", "site", "old" and "gate" use the port of the module "app".
func appAndSite(t *testing.T, release string, port int, siteText string) *scrolls.Scroll {
	t.Helper()
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"app/main.hcl": {Data: fmt.Appendf(nil, "file \"/etc/code\" { content = %q }\noutput \"port\" { value = %d }\n", release, port)},
		"main.hcl": {Data: fmt.Appendf(nil, `
scroll "above" {
  file "/etc/above" { content = scroll.app.port }
}
scroll "app" { source = "./app" }
scroll "site" {
  file "/etc/site" { content = "${scroll.app.port}%s" }
}
scroll "old" {
  file "/etc/stays" { content = "" }
  file "/etc/old" {
    when    = scroll.app.port == 80
    content = "old"
  }
}
scroll "gate" {
  for_each = toset([tostring(scroll.app.port)])
  file "gate" {
    path    = "/etc/gate${each.key}"
    content = "open"
  }
}
scroll "other" {
  file "/etc/other" { content = %q }
}
`, siteText, release)},
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Name: "run"})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestALeafWaitsForTheOutputsThatChangeIt(t *testing.T) {
	h := applytest.HostWith(t, nil)
	failApp := func(o apply.Options) *apply.Report {
		t.Helper()
		o.Lineage = "run"
		r, err := h.ApplyAs(t.Context(), o, failsAt("/etc/code", unix.ENOSPC))
		if err != nil || !r.Partial() {
			t.Fatalf("%v: %+v", err, r)
		}
		return r
	}
	h.MustApply(t, appAndSite(t, "one", 80, ""))

	t.Log("With the same output, neither a change nor its rollback waits.")
	failApp(apply.Options{Scroll: appAndSite(t, "two", 80, " gzip")})
	h.Content(t, "/etc/site", "80 gzip")
	h.MustApply(t, appAndSite(t, "two", 80, " gzip"))
	failApp(apply.Options{Back: &revisions.Back{To: 1}})
	h.Content(t, "/etc/site", "80")

	t.Log("A new output holds back its later users, in each run until the module settles.")
	for range 2 {
		r := failApp(apply.Options{Scroll: appAndSite(t, "three", 81, "")})
		applytest.Says(t, applytest.PlanText(t, r.Plan), "site (needs app)")
		for path, want := range map[string]string{"/etc/site": "80", "/etc/old": "old", "/etc/gate80": "open", "/etc/above": "81", "/etc/other": "three"} {
			h.Content(t, path, want)
		}
	}
	h.MustApply(t, appAndSite(t, "three", 81, ""))
	h.Content(t, "/etc/site", "81")
	h.Content(t, "/etc/gate80", "")

	t.Log("A rollback to the old output waits, too.")
	failApp(apply.Options{Back: &revisions.Back{To: 1}})
	h.Content(t, "/etc/site", "81")
}

func TestAJournalWithoutOutputUsesPlansNothingNew(t *testing.T) {
	h := applytest.HostWith(t, nil)
	old := appAndSite(t, "one", 80, "")
	for _, g := range old.Glyphs() {
		g.Uses = nil
	}
	h.MustApply(t, old)
	r := h.MustApply(t, appAndSite(t, "one", 80, ""))
	for _, leaf := range r.Plan.Leaves {
		if len(leaf.Needs) > 0 || r.Revision != 1 {
			t.Errorf("%s needs %v in revision %d", leaf.Path, leaf.Needs, r.Revision)
		}
	}
}

// proxyOfApp is a leaf that uses an output of the module "app".
func proxyOfApp() *scrolls.Leaf {
	g := applytest.FileGlyph("/etc/proxy", "new")
	g.Uses = []scrolls.OutputUse{{Attr: "content", Module: "app"}}
	return applytest.LeafOf("proxy", g)
}

func TestNoRepeatLeavesOutTheUsersOfABlockedModule(t *testing.T) {
	h := newShopHost(t)
	h.pull(shopWithApp("old"), "db settled, app settled")
	h.pull(shopWithApp("bad"), "db settled, app rolled_back")
	s := shopWithApp("bad", proxyOfApp())
	s.Leaves[1].Glyphs[0].Uses = []scrolls.OutputUse{{Module: "db"}} // as after an upgrade of golem, which lifts no block
	h.pull(s, "app skipped, proxy skipped")
}

func TestTheUsersOfAModuleThatCannotBePlannedAreLeftOut(t *testing.T) {
	h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("there", "1.0")}, "there=1.0!")
	h.Machine.Unreachable = true
	app := applytest.LeafOf("app", applytest.Glyph("apt", scrolls.Attrs{"name": "new"}))
	r, err := h.Apply(applytest.ScrollOf(app, proxyOfApp(), motdLeaf()), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.OutcomesOf(r), "proxy skipped", "motd settled")
}

func TestAFailedLeafWithItsOwnKeepPolicyDoesNotBlockItsModulesUsers(t *testing.T) {
	for modulePolicy, want := range map[string]string{"rollback": "proxy settled", "keep": "proxy skipped"} {
		order := applytest.LeafOf("app/order", applytest.FileGlyph("/etc/code", "x"))
		order.Policy.OnExhaust = "keep"
		s := applytest.ScrollOf(motdLeaf(), order, proxyOfApp())
		s.Policies = map[string]scrolls.Policy{"app": {OnExhaust: modulePolicy}}
		r, err := applytest.HostWith(t, nil).ApplyWith(s, "run", failsAt("/etc/code", unix.ENOSPC))
		if err != nil {
			t.Fatal(err)
		}
		applytest.Says(t, applytest.OutcomesOf(r), want)
	}
}

// gateOfApp is a leaf that exists because of an output of the module "app".
func gateOfApp() *scrolls.Leaf {
	g := applytest.FileGlyph("/etc/gate", "open")
	g.Uses = []scrolls.OutputUse{{Module: "app", Hash: "old"}}
	return applytest.LeafOf("gate", g)
}

func TestALeafThatAnOutputRemovesStaysWithoutItsModule(t *testing.T) {
	for name, next := range map[string]*scrolls.Leaf{
		"fails after a removal": applytest.LeafOf("app", applytest.FileGlyph("/etc/code", "x")),
		"cannot be planned":     applytest.LeafOf("app", applytest.Glyph("apt", scrolls.Attrs{"name": "new"})),
		"lacks data":            {Path: "app", Lacks: "its data cannot be read"},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("there", "1.0")}, "there=1.0!")
			h.Machine.Unreachable = true
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("app", applytest.FileGlyph("/etc/old-code", "x")), gateOfApp()))
			r, err := h.ApplyWith(applytest.ScrollOf(next, motdLeaf()), "run", failsAt("/etc/code", unix.ENOSPC))
			if err != nil {
				t.Fatal(err)
			}
			applytest.Says(t, applytest.OutcomesOf(r), "motd settled")
			h.Content(t, "/etc/gate", "open")
			h.CheckJournal(t)
		})
	}
	t.Run("is blocked", func(t *testing.T) {
		h := newShopHost(t)
		h.pull(shopWithApp("old", gateOfApp()), "db settled, app settled, gate settled")
		h.pull(shopWithApp("bad"), "db settled, app rolled_back, gate skipped")
		h.pull(shopWithApp("bad"), "app skipped, gate skipped")
	})
}
