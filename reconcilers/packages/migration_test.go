package packages_test

import (
	"testing"

	"golem/apply"
	"golem/reconcilers/fake"
	"golem/reconcilers/suite/applytest"
	"golem/scrolls"
)

func shopAt(version string) *scrolls.Glyph {
	return applytest.Glyph("apt", scrolls.Attrs{"name": "shop", "version": version})
}

func TestNoUndoDeletesADumpThatAPackageMade(t *testing.T) {
	t.Parallel()
	failing := applytest.Glyph("command", scrolls.Attrs{"name": "fails", "run": []any{"probe"}, "undo": []any{"ldconfig"}})
	for name, undo := range map[string]func(*applytest.UpgradeHost) *apply.Report{
		"rollback --upgrade": func(h *applytest.UpgradeHost) *apply.Report {
			h.MustEnact(applytest.Upgrade())
			return h.MustEnact(h.RollbackUpgrade())
		},
		"an earlier version": func(h *applytest.UpgradeHost) *apply.Report {
			h.MustApply(h.T, applytest.Once(shopAt("2")))
			return h.MustApply(h.T, nil)
		},
		"a failed leaf": func(h *applytest.UpgradeHost) *apply.Report {
			h.IsWell = func() bool { return false }
			r, err := h.Enact(apply.Options{Scroll: applytest.Once(shopAt("2"), failing), Lineage: "web"})
			if err != nil {
				h.T.Fatal(err)
			}
			return r
		},
	} {
		t.Run(name, func(t *testing.T) {
			dumps := []string{"/var/cache/dbconfig-common/backups/shop_1.pgsql", "/var/backups/shop-1/rows"}
			old, next := applytest.Pkg("shop", "1"), applytest.Pkg("shop", "2")
			next.Postinst = "echo rows > " + dumps[0] + "\necho rows > " + dumps[1] + "\necho index > /var/cache/shop/index\n"
			h := applytest.NewUpgradeHost(t, []*fake.Package{old}, []*fake.Package{old, next})
			said := applytest.ReportText(t, undo(h))
			for _, dump := range dumps {
				h.Content(t, dump, "rows\n")
				applytest.Says(t, said, dump)
			}
			h.Content(t, "/var/cache/shop/index", "")
		})
	}
}
