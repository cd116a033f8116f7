package apt_test

import (
	"path/filepath"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

func TestAKnownMigrationGetsACheckpointUnlessTheScrollDeclinesIt(t *testing.T) {
	t.Parallel()
	const sqlite = "dbc_install='true'\ndbc_dbtype='sqlite3'\ndbc_basepath='/var/lib/shop'\ndbc_dbname='rows'\n"
	for name, c := range map[string]struct {
		pkg, to, settings string
		isDeclined        bool
		want              string // the copied data
		warns             bool
	}{
		"a new series":         {pkg: "redis-server", to: "8.0.1", want: "/var/lib/redis"},
		"the same series":      {pkg: "redis-server", to: "7.0.2"},
		"declined":             {pkg: "redis-server", to: "8.0.1", isDeclined: true},
		"dbconfig":             {pkg: "shop", to: "8.0.1", settings: sqlite, want: "/var/lib/shop/rows"},
		"a database elsewhere": {pkg: "shop", to: "8.0.1", settings: sqlite + "dbc_dbserver='db1'\n", warns: true},
	} {
		for _, way := range []string{"apply", "upgrade"} {
			t.Run(name+" by "+way, func(t *testing.T) {
				at := func(version string) []*fake.Package {
					if c.settings == "" {
						return []*fake.Package{applytest.Pkg(c.pkg, version)}
					}
					return []*fake.Package{applytest.Pkg(c.pkg, version, "depends dbconfig-common"), applytest.Pkg("dbconfig-common", "1")}
				}
				h := applytest.NewUpgradeHost(t, at("7.0.1"), at(c.to))
				arrange := h.Arrange
				h.Arrange = func(opened *host.Host) {
					arrange(opened)
					opened.Checkpoints = "/checkpoints"
				}
				h.WriteFile(t, "/var/lib/redis/dump.rdb", "keys")
				h.WriteFile(t, "/var/lib/shop/rows", "rows")
				h.WriteFile(t, "/etc/dbconfig-common/shop.conf", c.settings)
				declared := func(attrs scrolls.Attrs) *scrolls.Scroll {
					if attrs["name"] = c.pkg; c.isDeclined {
						attrs["checkpoint"] = []any{}
					}
					return applytest.Once(applytest.Glyph("apt", attrs))
				}
				var r *apply.Report
				if way == "apply" {
					r = h.MustApply(t, declared(scrolls.Attrs{"version": c.to}))
				} else {
					if c.isDeclined {
						h.MustApply(t, applytest.Once(applytest.Glyph("apt", scrolls.Attrs{"name": c.pkg})))
						h.MustApply(t, declared(scrolls.Attrs{}))
					}
					r = h.MustEnact(applytest.Upgrade())
				}
				got, text := "", applytest.PlanText(t, r.Plan)
				if len(r.Plan.Checkpoints) > 0 {
					got = r.Plan.Checkpoints[0].Data[0].Name
				}
				taken, _ := filepath.Glob(h.RootDir + "/checkpoints/c*/0")
				if got != c.want || len(taken) != len(r.Plan.Checkpoints) || strings.Contains(text, "may convert its data") != c.warns {
					t.Errorf("the run copies %q to %q, want %q:\n%s", got, taken, c.want, text)
				}
			})
		}
	}
}
