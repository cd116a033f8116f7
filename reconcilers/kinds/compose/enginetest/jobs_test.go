package enginetest

import (
	"context"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// shopWith returns a scroll with the project shop, at the default policy.
func shopWith(services ...string) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("a", project("shop", services...)))
}

func TestAServiceThatWasServingIsNoJob(t *testing.T) {
	h := newShopHost(t)
	h.docker.Quits = "db:2"
	h.MustApply(t, shopWith("db: {image: 'db:1'}"))
	update := shopWith("db: {image: 'db:2'}")
	applytest.Says(t, h.fails(apply.Options{Scroll: update}),
		"the service db exited with code 0, and is no job: it was running before", "stop its container before you apply", "its changes were undone")
	h.wantRunning("db:1")

	h.docker.Run(nil, "docker", "stop", "shop-db-1") // as the hint says
	h.MustApply(t, update)
	h.wantSettled(update)
}

func TestAServiceWithPortsOrAHealthCheckIsNoJob(t *testing.T) {
	const waits = "web: {image: 'app:1', depends_on: {db: {condition: service_completed_successfully}}}"
	for name, c := range map[string]struct {
		services []string
		isJob    bool
	}{
		"Ports":           {[]string{"db: {image: 'db:2', ports: [{target: 80}]}"}, false},
		"HealthCheck":     {[]string{"db: {image: 'db:2', healthcheck: {test: [CMD, ping]}}"}, false},
		"Neither":         {[]string{"db: {image: 'db:2', ports: []}"}, true},
		"DisabledCheck":   {[]string{"db: {image: 'db:2', healthcheck: {disable: true}}"}, true},
		"CheckOfNone":     {[]string{"db: {image: 'db:2', healthcheck: {test: [NONE]}}"}, true},
		"AnotherAwaitsIt": {[]string{"db: {image: 'db:2', healthcheck: {test: [CMD, ping]}}", waits}, true},
	} {
		t.Run(name, func(t *testing.T) {
			h, s := newShopHost(t), shopWith(c.services...)
			h.docker.Quits = "db:2"
			if !c.isJob {
				applytest.Says(t, h.fails(apply.Options{Scroll: s}), "is no job: it has ports or a health check", "remove its ports")
				return
			}
			h.MustApply(t, s)
			h.wantSettled(s)
		})
	}
}

func TestAServerThatQuitsLaterIsDriftAndASlowJobIsNot(t *testing.T) {
	h, s := newShopHost(t), shopWith("import: {image: 'db:1'}", "web: {image: 'app:1', ports: [{target: 80}]}")
	h.MustApply(t, s)
	h.docker.Quit("shop-import-1")
	h.wantSettled(s)
	h.docker.Quit("shop-web-1")
	applytest.Says(t, h.plan(s), "start web: it is stopped")
	h.MustApply(t, s)
	h.wantRunning("app:1")
}

func TestAJobThatBecameAServerIsAJobAgainAfterItsUndo(t *testing.T) {
	h, job, server := newShopHost(t), shopWith("db: {image: 'db:1'}"), shopWith("db: {image: 'db:2'}")
	h.docker.Quits = "db:1"
	h.MustApply(t, job)
	applytest.Says(t, h.fails(apply.Options{Scroll: failingCheck(shopWith("db: {image: 'db:2'}"))}), "its changes were undone")
	h.wantSettled(job)
	h.MustApply(t, server)
	if report, err := h.ApplyAs(context.Background(), rollbackTo(1), nil); err != nil || report.Partial() {
		t.Fatalf("the rollback fails: %v %+v", err, applytest.Failures(report))
	}
	h.wantSettled(job)
}
