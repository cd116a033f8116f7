package enginetest

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAnEditOfTheHostsEnvIsAReleaseWithARollback(t *testing.T) {
	for name, env := range map[string]map[string]any{"Alone": nil, "WithGolemsLines": {"WORD": "golem"}} {
		t.Run(name, func(t *testing.T) {
			h, shop := newShopHost(t), project("shop", "db: {image: 'db:${VERSION}'}")
			if env != nil {
				shop = applytest.Glyph("compose", scrolls.Attrs{"name": "shop", "content": shop.Attrs["content"], "env": env})
			}
			s := applytest.Once(shop)
			edit := func(old, text string) {
				h.WriteFile(t, "/srv/shop/.env", strings.Replace(h.ReadFile(t, "/srv/shop/.env"), old, text, 1))
			}
			h.WriteFile(t, "/srv/shop/.env", "VERSION=1\n")
			h.MustApply(t, s)
			h.wantSettled(s)
			first := h.ReadFile(t, "/srv/shop/.env")

			edit("VERSION=1", "VERSION=2")
			edited := h.ReadFile(t, "/srv/shop/.env")
			applytest.Says(t, h.plan(s), ".env changed on the host", "recreate db: db:1 → db:2")
			h.MustApply(t, s)
			h.wantRunning("db:2")

			if report, err := h.ApplyAs(context.Background(), rollbackTo(1), nil); err != nil || report.Partial() {
				t.Fatalf("the rollback fails: %v %+v", err, applytest.Failures(report))
			}
			h.wantRunning("db:1")
			h.Content(t, "/srv/shop/.env", first)
			h.wantSettled(s)
			if backups := h.Backups(t); !slices.Contains(backups, edited) {
				t.Errorf("no backup has the edited file: %q", backups)
			}

			edit("VERSION", "UNUSED=1\nVERSION")
			applytest.Says(t, h.plan(s), ".env changed on the host; no service is touched")
			h.MustApply(t, s)
			h.wantSettled(s)
			h.MustApply(t, nil)
			h.Content(t, "/srv/shop/.env", "UNUSED=1\nVERSION=1\n")
		})
	}
}

func TestARollbackRemovesAnOverrideFileThatItsReleaseBeganToUse(t *testing.T) {
	h, s := newShopHost(t), applytest.Once(project("shop", "db: {image: 'db:1'}"))
	const override = "/srv/shop/docker-compose.override.yml"
	h.MustApply(t, s)
	h.WriteFile(t, override, "services: {db: {image: 'db:2'}}")
	h.MustApply(t, s)
	h.wantRunning("db:2")
	if _, err := h.ApplyAs(context.Background(), rollbackTo(1), nil); err != nil {
		t.Fatal(err)
	}
	h.wantRunning("db:1")
	h.wantAbsent(override)
	h.wantSettled(s)
}

func TestAnotherDirIsRefusedEvenAfterComposeDown(t *testing.T) {
	h, shop := newShopHost(t), project("shop", "db: {image: 'db:1', volumes: ['./data:/data']}")
	h.MustApply(t, applytest.Once(shop))
	h.WriteFile(t, "/srv/shop/data/rows", "a row")
	h.docker.Run(nil, "docker-compose", "--project-name=shop", "down")
	moved := applytest.Once(applytest.Glyph("compose", scrolls.Attrs{"name": "shop", "content": shop.Attrs["content"], "dir": "/srv/other"}))
	if _, _, err := h.Planned(moved, "run"); err == nil || !strings.Contains(err.Error(), "has data in /srv/shop/data") {
		t.Errorf("got %v, want a refusal", err)
	}
	if err := os.Rename(h.RootDir+"/srv/shop", h.RootDir+"/srv/other"); err != nil {
		t.Fatal(err)
	}
	h.MustApply(t, moved)
}

func TestAPrunedJobDoesNotRunAgain(t *testing.T) {
	h := newShopHost(t)
	s := applytest.Once(project("shop", "init: {image: 'db:1', command: done}",
		"web: {image: 'app:1', restart: always, depends_on: {init: {condition: service_completed_successfully}}}"))
	h.MustApply(t, s)
	h.docker.Run(nil, "docker", "rm", "shop-init-1")
	h.wantSettled(s)
	h.docker.Run(nil, "docker", "rm", "shop-web-1")
	applytest.Says(t, h.plan(s), "start init: its container is gone", "start web: its container is gone")
}
