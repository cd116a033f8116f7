package enginetest

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

func (h *shopHost) refusal(s *scrolls.Scroll) *plan.Refusal {
	h.t.Helper()
	_, _, err := h.Planned(s, "run")
	refusal, isRefused := errors.AsType[*plan.Refusal](err)
	if !isRefused {
		h.t.Fatalf("the plan ends with %v", err)
	}
	return refusal
}

func TestNewOptionsOfAnExistingVolumeAreRefused(t *testing.T) {
	h := newShopHost(t)
	inspected := fake.Answer{Out: `[{"Driver": "local", "Options": {"type": "tmpfs"}}]`}
	h.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
			if slices.Equal(c.Argv[1:], []string{"volume", "inspect", "shop_data"}) {
				return inspected, true, nil
			}
			a, found := h.docker.Run(c.Stdin, c.Argv...)
			return a, found, nil
		})
	}
	declared := func(volume string) *scrolls.Scroll {
		content := "services: {db: {image: 'db:1'}}\nvolumes:\n  data:\n    " + volume + "\n"
		return applytest.Once(applytest.Glyph("compose", scrolls.Attrs{"name": "shop", "content": content}))
	}
	const found, other = "driver_opts: {type: tmpfs}", "driver_opts: {type: nfs}"
	h.MustApply(t, declared(found))
	h.refusal(declared(found + "\n    driver: other"))
	if text := h.plan(declared(other + "\n    " + h.refusal(declared(other)).Cures[0])); strings.Contains(text, "no effect") {
		t.Errorf("with the cure: %s", text)
	}
	applytest.Says(t, h.plan(declared(found+"\n    labels: {a: b}")), "its new definition has no effect")
	if text := h.plan(declared(found + "\n    driver: local")); strings.Contains(text, "no effect") {
		t.Errorf("for the same volume in other words: %s", text)
	}
	inspected = fake.Answer{Code: 1, Err: "Error: No such volume: shop_data"}
	if text := h.plan(declared(other)); strings.Contains(text, "no effect") {
		t.Errorf("for a volume that was removed by hand: %s", text)
	}
}

func TestAProjectIsRefusedIfTheRunWritesAMountedFileOnlyAfterIt(t *testing.T) {
	const file = "/etc/shop/app.conf"
	shop := func(version, mounted string) *scrolls.Glyph {
		return project("shop", "db: {image: 'db:"+version+"', volumes: ['"+mounted+":/app.conf:ro']}")
	}
	h := newShopHost(t)
	applytest.Says(t, h.refusal(applytest.Once(shop("1", file), applytest.FileGlyph(file, "1"))).What, "docker would create a directory")
	applytest.Says(t, h.plan(applytest.Once(shop("1", "/etc/shop"), applytest.FileGlyph(file, "1"))), "takes a second apply")
	h.MustApply(t, applytest.Once(applytest.FileGlyph(file, "1"), shop("1", file)))
	applytest.Says(t, h.plan(applytest.Once(shop("2", file), applytest.FileGlyph(file, "1"))), "takes a second apply")

	g := shop("2", file)
	cure := h.refusal(applytest.Once(g, applytest.FileGlyph(file, "2"))).Cures[0]
	g.Attrs["restart_on"] = []any{strings.Split(cure, `"`)[1]}
	cured := applytest.Once(g, applytest.FileGlyph(file, "2"))
	h.MustApply(t, cured)
	h.wantSettled(cured)
}
