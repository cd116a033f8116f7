package enginetest

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// newDataHost returns a host that has a place for checkpoints.
func newDataHost(t *testing.T) *shopHost {
	h := newShopHost(t)
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		opened.Checkpoints = "/checkpoints"
	}
	h.docker.Registry = append(h.docker.Registry, "postgres:16", "postgres:17", "redis:7")
	return h
}

func withData(version, store string) *scrolls.Glyph {
	return project("shop", "web: {image: 'app:"+version+"'}", "store: "+store)
}

const plainStore = "{image: 'db:1', volumes: ['/data:/data']}"

func TestANewImageGetsACheckpointOfTheDatabasesThatGolemFinds(t *testing.T) {
	for name, c := range map[string]struct {
		store, file string
		isLarge     bool
		want        []string
	}{
		"a server's path":     {"{image: 'db:1', volumes: ['/data:/var/lib/mysql']}", "rows", true, []string{"/data"}},
		"a server's file":     {plainStore, "17/docker/PG_VERSION", false, []string{"/data"}},
		"an unsaved Redis":    {"{image: 'redis:7', volumes: ['/data:/data']}", "other", false, []string{"/data"}},
		"SQLite":              {plainStore, "state/app.sqlite3", false, []string{"/data"}},
		"SQLite beside media": {plainStore, "state/app.db", true, []string{"/data/state/app.db"}},
		"a server and media":  {plainStore, "pg/PG_VERSION", true, []string{"/data/pg"}},
		"no database":         {plainStore, "photo.jpg", false, nil},
		"a read-only mount":   {"{image: 'db:1', volumes: ['/data:/data:ro']}", "app.db", false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			h := newDataHost(t)
			h.WriteFile(t, "/data/film", "")
			h.MustApply(t, applytest.Once(withData("1", c.store)))
			h.WriteFile(t, "/data/"+c.file, "rows")
			if c.isLarge {
				if err := os.Truncate(h.RootDir+"/data/film", 2<<30); err != nil {
					t.Fatal(err)
				}
			}
			p, _, err := h.Planned(applytest.Once(withData("2", c.store)), "run")
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, change := range p.Checkpoints {
				for _, item := range change.Data {
					got = append(got, item.Name)
				}
			}
			text := applytest.PlanText(t, p)
			if !slices.Equal(got, c.want) || strings.Contains(text, "restart store") != (c.want != nil) {
				t.Errorf("the checkpoint has %q, want %q:\n%s", got, c.want, text)
			}
		})
	}
}

func TestFoundDataRollsBackAlsoAfterAKill(t *testing.T) {
	update := func(killAt int) (h *shopHost, changes int) {
		h = newDataHost(t)
		h.WriteFile(t, "/data/.keep", "")
		h.MustApply(t, applytest.Once(withData("1", plainStore)))
		h.WriteFile(t, "/data/app.db", "old")
		applytest.Dies(func() {
			h.ApplyWith(applytest.Once(withData("2", plainStore)), "run", func(op, _ string) error {
				if changes++; changes == killAt {
					panic(applytest.Death{At: op})
				}
				return nil
			})
		})
		return h, changes
	}
	_, all := update(0)
	for _, n := range append(applytest.SomeOf(t, all, 3), 0) {
		h, _ := update(n)
		h.schema = "1"
		h.MustApply(t, applytest.Once(withData("2", plainStore)))
		h.WriteFile(t, "/data/app.db", "migrated")
		h.schema = "1"
		back := rollbackTo(0)
		taken, err := checkpoint.StoreOn(&host.Host{Root: h.RootDir, Checkpoints: "/checkpoints"}).List()
		if err != nil || len(taken) == 0 {
			t.Fatalf("after a kill at %d, there is no checkpoint: %v", n, err)
		}
		back.Back.WithData, back.Back.DataID = true, taken[0].ID
		if r, err := h.ApplyAs(context.Background(), back, nil); err != nil || r.Partial() {
			t.Fatalf("after a kill at %d, the rollback ends with %v", n, err)
		}
		h.Content(t, "/data/app.db", "old")
		h.wantRunning("db:1 app:1")
	}
}

func TestAnEmptyListOptsOutWithoutAWarning(t *testing.T) {
	h := newDataHost(t)
	h.WriteFile(t, "/data/app.db", "rows")
	declared := func(version string) *scrolls.Scroll {
		g := withData(version, plainStore)
		g.Attrs["checkpoint"] = []any{}
		return applytest.Once(g)
	}
	h.MustApply(t, declared("1"))
	if text := h.plan(declared("2")); strings.Contains(strings.ToLower(text), "checkpoint") || strings.Contains(text, "restart store") {
		t.Error(text)
	}
	h.wantSettled(applytest.Once(withData("1", plainStore)))
}

func TestAnotherMajorVersionOfPostgreSQLIsRefusedOnlyIfItsServerStartsOnTheOldData(t *testing.T) {
	declared := func(image, more string) *scrolls.Scroll {
		return applytest.Once(project("shop", "db: {image: '"+image+"', volumes: ['/data:/var/lib/postgresql/data']"+more+"}"))
	}
	h := newDataHost(t)
	h.WriteFile(t, "/data/PG_VERSION", "16\n")
	h.MustApply(t, declared("postgres:16", ""))
	for _, more := range []string{"", ", command: [postgres, -c, fsync=off]", ", environment: {PGDATA: /var/lib/postgresql/data/}"} {
		_, _, err := h.Planned(declared("postgres:17", more), "run")
		refusal, isRefused := errors.AsType[*plan.Refusal](err)
		if !isRefused {
			t.Fatalf("with %q, the plan ends with %v", more, err)
		}
		h.MustApply(t, declared(strings.TrimPrefix(refusal.Cures[0], "image: "), more))
		h.wantRunning("postgres:16")
	}
	for _, more := range []string{", entrypoint: [/upgrade]", ", command: [pg_upgrade]", ", environment: {PGDATA: /var/lib/postgresql/data/17}"} {
		applytest.Says(t, h.plan(declared("postgres:17", more)), "cannot read its data of version 16")
	}

	h.WriteFile(t, "/data/PG_VERSION", "17\n")
	revision := h.Snapshot(t).Revision("run")
	h.MustApply(t, declared("postgres:17", ""))
	r, err := h.ApplyAs(context.Background(), rollbackTo(revision), nil)
	if err != nil || r.Partial() {
		t.Fatalf("the rollback ends with %v", err)
	}
	applytest.Says(t, applytest.PlanText(t, r.Plan), "cannot read its data of version 17")
}
