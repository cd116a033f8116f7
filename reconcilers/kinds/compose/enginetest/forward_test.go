package enginetest

import (
	"context"
	"slices"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// release returns a scroll with a version of the project, a file that it mounts, and a file that it does not need.
func release(version string) *scrolls.Scroll {
	mounted := "/etc/shop-" + version + "/app.conf"
	return applytest.Once(
		applytest.FileGlyph("/etc/unrelated", version), applytest.FileGlyph(mounted, "for "+version),
		project("shop", "web: {image: 'app:"+version+"', volumes: ['"+mounted+":/app.conf:ro']}"),
	)
}

func TestTheNewVersionStartsAgainIfTheEarlierImageRefusesTheData(t *testing.T) {
	h := newShopHost(t)
	h.MustApply(t, release("1"))
	update := failingCheck(release("2"))
	applytest.Says(t, h.fails(apply.Options{Scroll: update}),
		"golem started the new version again", "the service web exited with code 1", "golem-restic restore SNAPSHOT compose-shop", "the project shop needs it")
	h.wantRunning("app:2")
	h.Content(t, "/etc/shop-2/app.conf", "for 2")
	h.Content(t, "/etc/unrelated", "1")
	if backups := h.Backups(t); len(backups) > 0 {
		t.Errorf("the run has made the backups %q", backups)
	}

	applytest.Says(t, h.fails(apply.Options{Scroll: update, Unattended: true, NoRepeat: true}), "left out by --no-repeat")
	applytest.Says(t, h.fails(rollbackTo(1)), "if the newer image has migrated the data", "then run `golem rollback`")
	h.wantRunning("app:2")

	h.starts = nil
	h.MustApply(t, release("2"))
	h.wantSettled(release("2"))
	if len(h.starts) > 0 {
		t.Errorf("the corrected scroll has started %q", h.starts)
	}
	h.MustApply(t, nil)
	h.wantAbsent("/etc/shop-2")
	h.wantAbsent("/srv/shop")
}

func TestAnImageThatCrashesBeforeItMigratesIsUndone(t *testing.T) {
	h := newShopHost(t)
	h.MustApply(t, release("1"))
	was, docker := h.Fingerprint(t, true), h.docker.Print()
	h.crashes = "app:2"
	applytest.Says(t, h.fails(apply.Options{Scroll: release("2")}), "its changes were undone")
	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" || h.docker.Print() != docker {
		t.Errorf("the undo is not exact:\n%s\n%s", diff, h.docker.Print())
	}
}

func TestLawAfterAKillAtAnyChangeAVersionRunsThatAcceptsTheData(t *testing.T) {
	run := func(h *shopHost, killAt int) (changes int) {
		h.MustApply(t, release("1"))
		applytest.Dies(func() {
			h.ApplyWith(failingCheck(release("2")), "run", func(op, _ string) error {
				if changes++; changes == killAt {
					panic(applytest.Death{At: op})
				}
				return nil
			})
		})
		return changes
	}
	for _, n := range applytest.SomeOf(t, run(newShopHost(t), 0), 3) {
		h := newShopHost(t)
		run(h, n)
		if err := h.On(nil, func(o apply.Options) error { _, err := apply.Recover(context.Background(), o); return err }); err != nil {
			t.Fatalf("recover from a kill at %d: %v", n, err)
		}
		t.Logf("after a kill at %d, the data has version %s", n, h.schema)
		h.wantRunning("app:" + h.schema)
		h.MustApply(t, release(h.schema))
		h.wantSettled(release(h.schema))
		h.MustApply(t, nil)
		h.wantAbsent("/etc/shop-2")
		h.CheckJournal(t)
	}
}

func TestKeepKeepsTheNewContainersAndTheNextRunFinishes(t *testing.T) {
	h := newShopHost(t)
	declare := func(version string) *scrolls.Scroll {
		s := applytest.Once(project("shop", "db: {image: 'db:"+version+"'}",
			"web: {image: 'app:"+version+"', depends_on: {db: {condition: service_healthy}}}"))
		s.Leaves[0].Policy.OnExhaust = "keep"
		return s
	}
	h.MustApply(t, declare("1"))
	h.crashes, h.starts = "db:2", nil
	applytest.Says(t, h.fails(apply.Options{Scroll: declare("2")}), "what it had done stays", "the service db exited with code 1")
	if !slices.Equal(h.starts, []string{"db:2"}) {
		t.Errorf("the run has started %q", h.starts)
	}
	applytest.Says(t, h.plan(declare("2")), "start db: it is stopped", "recreate web: app:1 → app:2")
	h.crashes = ""
	h.MustApply(t, declare("2"))
	h.wantRunning("db:2 app:2")
	h.wantSettled(declare("2"))
}

func TestALeafPullsForAllItsProjectsBeforeItStopsAny(t *testing.T) {
	h := newShopHost(t)
	h.MustApply(t, applytest.Once(project("shop", "web: {image: 'app:1'}"), project("blog", "db: {image: 'db:1'}")))
	h.starts = nil
	mistyped := applytest.Once(project("shop", "web: {image: 'app:2'}"), project("blog", "db: {image: 'db:typo'}"))
	applytest.Says(t, h.fails(apply.Options{Scroll: mistyped}), "pull db:typo", "failed compose:blog")
	if len(h.starts) > 0 {
		t.Errorf("the run has started %q", h.starts)
	}
	corrected := applytest.Once(project("shop", "web: {image: 'app:2'}"), project("blog", "db: {image: 'db:2'}"))
	h.MustApply(t, corrected)
	h.wantSettled(corrected)
}

func TestAChangedArchiveStaysWithTheProjectThatMountsIt(t *testing.T) {
	declare := func(version, archive string) *scrolls.Scroll {
		return applytest.Once(applytest.Archive("/srv/code", archive, nil), project("shop", "web: {image: 'app:"+version+"', volumes: ['/srv/code:/code:ro']}"))
	}
	for _, archive := range []string{"app-2.tar.gz", "app-3.zip"} {
		h := newShopHost(t)
		h.MustApply(t, declare("1", "app-1.tar"))
		applytest.Says(t, h.fails(apply.Options{Scroll: failingCheck(declare("2", archive))}), "the project shop needs it")
		h.wantRunning("app:2")
		h.wantSettled(declare("2", archive))
		h.MustApply(t, nil)
		h.wantAbsent("/srv/code")
		if backups := h.Backups(t); len(backups) > 0 {
			t.Errorf("the runs have made the backups %q", backups)
		}
	}
}

func TestAChangedCheckoutStaysWithTheProjectThatMountsIt(t *testing.T) {
	declare := func(version, commit string) *scrolls.Scroll {
		checkout := applytest.Glyph("git", scrolls.Attrs{"path": "/srv/code", "source": "/repo", "version": commit})
		return applytest.Once(checkout, project("shop", "web: {image: 'app:"+version+"', volumes: ['/srv/code:/code:ro']}"))
	}
	h := newShopHost(t)
	h.MustApply(t, declare("1", fake.OlderCommit))
	h.crashes = "app:2"
	h.fails(apply.Options{Scroll: declare("2", "main")})
	h.wantSettled(declare("1", fake.OlderCommit))

	h.crashes = ""
	applytest.Says(t, h.fails(apply.Options{Scroll: failingCheck(declare("2", "main"))}), "the project shop needs it")
	h.wantRunning("app:2")
	h.wantSettled(declare("2", "main"))
}
