package apt_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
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

func TestOnlyAPackageWithACheckpointMakesAnUpgradeLookAtItsData(t *testing.T) {
	t.Parallel()
	// upgrade returns the programs that an upgrade runs, and its plan's checkpoints.
	upgrade := func(declared *scrolls.Glyph) (programs []string, checkpoints int) {
		h := applytest.NewUpgradeHost(t, []*fake.Package{applytest.Pkg("shop", "1")}, []*fake.Package{applytest.Pkg("shop", "2")})
		h.WriteFile(t, "/var/lib/shop/rows", "first\n")
		h.MustApply(t, applytest.Once(declared))
		arrange := h.Arrange
		h.Arrange = func(opened *host.Host) {
			arrange(opened)
			opened.Checkpoints = "/checkpoints"
			exec, mu := opened.Exec, sync.Mutex{}
			opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
				mu.Lock()
				programs = append(programs, c.Argv[0])
				mu.Unlock()
				return exec(ctx, c)
			}
		}
		checkpoints = len(h.MustEnact(applytest.Upgrade()).Plan.Checkpoints)
		if _, err := os.Stat(h.RootDir + "/checkpoints"); (err == nil) != (checkpoints > 0) {
			t.Errorf("the plan has %d checkpoints, but their directory: %v", checkpoints, err)
		}
		return slices.Sorted(slices.Values(programs)), checkpoints
	}
	undeclared, _ := upgrade(applytest.FileGlyph("/etc/motd", "hello\n"))
	plain, none := upgrade(applytest.Glyph("apt", scrolls.Attrs{"name": "shop"}))
	_, one := upgrade(applytest.Glyph("apt", scrolls.Attrs{"name": "shop", "checkpoint": []any{"/var/lib/shop"}}))
	if none != 0 || one != 1 {
		t.Errorf("the plans have %d and %d checkpoints", none, one)
	}
	if len(plain) == 0 || !slices.Equal(plain, undeclared) {
		t.Errorf("an upgrade without a checkpoint runs %q, not %q", plain, undeclared)
	}
}

func TestOnlyThePackageThatMayHaveMigratedStaysWhenItsLeafFails(t *testing.T) {
	t.Parallel()
	at := func(version string) []*fake.Package {
		return []*fake.Package{applytest.Pkg("shop", version, "depends dbconfig-common"), applytest.Pkg("tool", version), applytest.Pkg("dbconfig-common", "1")}
	}
	h := applytest.NewUpgradeHost(t, at("1"), slices.Concat(at("1"), at("2")[:2]))
	h.IsWell = func() bool { return false }
	s := applytest.Once(applytest.FileGlyph("/etc/motd", "new\n"), shopAt("2"), applytest.Glyph("apt", scrolls.Attrs{"name": "tool", "version": "2"}),
		applytest.Glyph("command", scrolls.Attrs{"name": "fails", "run": []any{"probe"}, "undo": []any{"ldconfig"}}))
	r, err := h.Enact(apply.Options{Scroll: s, Lineage: s.Name})
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "shop stays at 2")
	if is := h.Print(); is["package shop"] != "install installed 2" || is["package tool"] != "install installed 1" {
		t.Errorf("shop is %q, and tool %q", is["package shop"], is["package tool"])
	}
	h.Content(t, "/etc/motd", "")
	h.CheckJournal(t)
}

func TestARollbackWarnsOfConvertedDataAtThePackageThatHasIt(t *testing.T) {
	t.Parallel()
	h := applytest.NewUpgradeHost(t, []*fake.Package{applytest.Pkg("mariadb-server", "10.11")},
		[]*fake.Package{applytest.Pkg("mariadb-server", "11.8", "depends libaio1t64"), applytest.Pkg("libaio1t64", "1")})
	h.WriteFile(t, "/var/lib/mysql/ibdata1", "rows\n")
	h.MustEnact(applytest.Upgrade())
	var warned []scrolls.Key
	for _, c := range h.MustEnact(h.RollbackUpgrade()).Plan.Leaves[0].Turns[0].Changes {
		if len(c.Irreversible) > 0 {
			warned = append(warned, c.Key)
		}
	}
	if !slices.Equal(warned, []scrolls.Key{"apt:mariadb-server"}) {
		t.Errorf("the warnings are at %q", warned)
	}
}

// newShopWithData returns a host with shop 1 and its data. before may fail each command line.
func newShopWithData(t *testing.T, before func(line string) error) *applytest.UpgradeHost {
	h := applytest.NewUpgradeHost(t, []*fake.Package{applytest.Pkg("shop", "1")}, []*fake.Package{applytest.Pkg("shop", "1"), applytest.Pkg("shop", "2")})
	h.WriteFile(t, "/var/lib/shop/rows", "first\n")
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		exec := opened.Exec
		opened.Checkpoints = "/checkpoints"
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if err := before(strings.Join(c.Argv, " ")); err != nil {
				return host.Output{}, &host.CommandError{Argv: c.Argv, Code: 100, Message: err.Error(), Err: err}
			}
			return exec(ctx, c)
		}
	}
	return h
}

func TestAFailedDownloadLeavesNoCheckpointToRecommend(t *testing.T) {
	t.Parallel()
	h := newShopWithData(t, func(line string) error {
		if strings.Contains(line, "download") {
			return host.ErrText("E: Failed to fetch shop  404  Not Found")
		}
		return nil
	})
	s := applytest.Once(applytest.Glyph("apt", scrolls.Attrs{"name": "shop", "version": "2", "checkpoint": []any{"/var/lib/shop"}}))
	r, err := h.Enact(apply.Options{Scroll: s, Lineage: s.Name})
	if err != nil || len(r.Plan.Checkpoints) != 1 {
		t.Fatalf("the plan has no checkpoint: %v", err)
	}
	if text := applytest.ReportText(t, r); !strings.Contains(text, "404") || strings.Contains(text, "rollback --data") {
		t.Error(text)
	}
}

func TestARecoveryBeginsNoMigrationWithoutItsCheckpoint(t *testing.T) {
	t.Parallel()
	migrations, isDoomed := 0, false
	h := newShopWithData(t, func(line string) error {
		if line == "ldconfig migrate" {
			migrations++
		}
		if line == "ldconfig kills" && isDoomed {
			panic(applytest.Death{})
		}
		return nil
	})
	release := func(version string, more ...*scrolls.Glyph) *scrolls.Scroll {
		migrate := applytest.Command("migrate", "run", "ldconfig migrate", "triggered_by", "/opt/shop", "checkpoint", []any{"/var/lib/shop"})
		return applytest.Leaves([]*scrolls.Glyph{applytest.FileGlyph("/opt/shop/code", version)},
			append([]*scrolls.Glyph{applytest.FileGlyph("/opt/shop/conf", version), migrate}, more...))
	}
	h.MustApply(t, release("1"))
	migrations, isDoomed = 0, true
	if !applytest.Dies(func() {
		h.MustApply(t, release("2", applytest.Command("kills", "run", "ldconfig kills", "undo", "ldconfig")))
	}) {
		t.Fatal("the release was not killed")
	}
	if _, err := h.Recover(); err != nil || migrations != 0 {
		t.Fatalf("the recovery ends with %v, after %d migrations", err, migrations)
	}
	if r := h.MustApply(t, release("2")); migrations != 1 || len(r.Checkpoints) != 1 {
		t.Errorf("the repeated release migrates %d times, with %d checkpoints", migrations, len(r.Checkpoints))
	}
}

func TestAnUndoBeginsNoMigrationWithoutItsCheckpoint(t *testing.T) {
	t.Parallel()
	migrations := 0
	h := newShopWithData(t, func(line string) error {
		if line == "ldconfig migrate" {
			migrations++
		}
		return nil
	})
	release := func(version string, more ...*scrolls.Glyph) *scrolls.Scroll {
		migrate := applytest.Command("migrate", "run", "ldconfig migrate", "triggered_by", "/opt/shop", "checkpoint", []any{"/var/lib/shop"})
		return applytest.Leaves([]*scrolls.Glyph{applytest.FileGlyph("/opt/shop/code", version)},
			append([]*scrolls.Glyph{applytest.FileGlyph("/opt/shop/conf", version), migrate}, more...))
	}
	h.MustApply(t, release("1"))
	migrations, h.IsWell = 0, func() bool { return false }
	s := release("2", applytest.Command("fails", "run", "probe", "undo", "ldconfig"))
	r, err := h.Enact(apply.Options{Scroll: s, Lineage: s.Name})
	if err != nil || applytest.OutcomesOf(r) != "a settled, b rolled_back" || migrations != 0 {
		t.Fatalf("the run ends with %v, %s, after %d migrations", err, applytest.OutcomesOf(r), migrations)
	}
	if h.MustApply(t, release("2")); migrations != 1 {
		t.Errorf("the mended release migrates %d times", migrations)
	}
}
