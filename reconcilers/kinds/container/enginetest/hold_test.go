package enginetest

import (
	"context"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/container"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

const latest = "example.com/app:latest"

// A registryHost has one engine, and a registry in which the tag latest moves. An image is named by the digit of its id.
type registryHost struct {
	*applytest.PodHost
	t      *testing.T
	engine string
	pulls  bool // runs have --pull
}

// withImageA runs a test for each engine, on a host where golem has created "web" from the image a. A destroy follows.
func withImageA(t *testing.T, test func(t *testing.T, h *registryHost)) {
	for _, engine := range container.Engines {
		t.Run(engine, func(t *testing.T) {
			h := &registryHost{PodHost: applytest.NewPodHost(t), t: t, engine: engine}
			found, arrange := h.Less(), h.Arrange
			h.Arrange = func(opened *host.Host) {
				arrange(opened)
				opened.PullsImages = h.pulls
			}
			h.push("a")
			h.MustApply(t, h.scroll(latest, "serve"))
			test(t, h)
			h.MustApply(t, nil)
			h.Same("after destroy", found)
			h.CheckJournal(t)
		})
	}
}

func (h *registryHost) scroll(image string, command ...any) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", image, "engine", h.engine, "command", command)))
}

func (h *registryHost) push(digit string) {
	h.Change(h.engine, func(e *fake.Engine) {
		e.Registry[latest] = &fake.Image{ID: strings.Repeat(digit, 64), Names: []string{latest}}
	})
}

func (h *registryHost) stopRegistry() { h.Change(h.engine, func(e *fake.Engine) { clear(e.Registry) }) }

// update pushes an image, and applies it with --pull. It returns the plan.
func (h *registryHost) update(digit string) string {
	h.push(digit)
	h.pulls = true
	return h.planOf(h.MustApply(h.t, h.scroll(latest, "serve")))
}

func (h *registryHost) rollBack(to int) string {
	h.t.Helper()
	o := apply.Options{Lineage: "run", Back: &revisions.Back{To: to}, Run: state.Run{Command: state.CommandRollback}}
	r, err := h.ApplyAs(h.t.Context(), o, nil)
	if err != nil || r.Partial() {
		h.t.Fatalf("roll back: %v %+v", err, applytest.Failures(r))
	}
	return h.planOf(r)
}

// planOf returns a run's plan on one line.
func (h *registryHost) planOf(r *apply.Report) string {
	return strings.Join(strings.Fields(applytest.PlanText(h.t, r.Plan)), " ")
}

// has checks the images of the container and of the tag.
func (h *registryHost) has(running, tagged string) {
	h.t.Helper()
	applytest.Says(h.t, h.Less(), "golem.image:"+strings.Repeat(running, 64), strings.Repeat(tagged, 64)+" ["+latest)
}

var holdTags = regexp.MustCompile(`\n\w+ image \w+ \[(localhost/golem-held:[\w.]+ ?)+\]| localhost/golem-held:[\w.]+`)

// withoutHolds removes golem's holds from a fingerprint, and the images that have no other name.
func withoutHolds(print string) string { return holdTags.ReplaceAllString(print, "") }

func TestAManuallyPulledImageIsOnlyUsedOnceTheContainersGlyphChanges(t *testing.T) {
	withImageA(t, func(t *testing.T, h *registryHost) {
		h.push("b")
		h.Host(h.engine, "pull", latest)
		h.stopRegistry()
		if !h.MustApply(t, h.scroll(latest, "serve")).Plan.Empty() {
			t.Error("the moved tag alone is a change")
		}
		r := h.MustApply(t, h.scroll(latest, "other"))
		applytest.Says(t, h.planOf(r), "it also takes the present image of that name: aaaaaaaaaaaa → bbbbbbbbbbbb")
		applytest.Says(t, h.rollBack(0), "back to the image aaaaaaaaaaaa")
		h.has("a", "b")
	})
}

func TestAFailedApplyRestoresTheOldImageAndLeavesNoBackupTag(t *testing.T) {
	withImageA(t, func(t *testing.T, h *registryHost) {
		h.push("b")
		h.Host(h.engine, "pull", latest)
		h.stopRegistry()
		bad := applytest.Container("bad", "app:2", "command", []any{"end", "1"})
		r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", h.scroll(latest, "other").Glyphs()[0], bad)), "run")
		if err != nil || !r.Partial() {
			t.Fatalf("the leaf does not fail: %v", err)
		}
		h.has("a", "b")
		applytest.Says(t, h.Less(), strings.Repeat("a", 64)+" []")
		h.update("b")
	})
}

func TestRollingBackAChangeOfTheDeclaredImageNeedsNoRegistry(t *testing.T) {
	withImageA(t, func(t *testing.T, h *registryHost) {
		h.MustApply(t, h.scroll("app:3"))
		h.stopRegistry()
		h.rollBack(0)
		h.has("a", "a")
	})
}

func TestTheLastThreeReplacedImagesAreKeptForRollbacks(t *testing.T) {
	withImageA(t, func(t *testing.T, h *registryHost) {
		applytest.Says(t, h.update("b"), "a new image: aaaaaaaaaaaa → bbbbbbbbbbbb")
		h.update("c")
		h.update("d")
		applytest.Says(t, h.update("e"), "golem no longer holds aaaaaaaaaaaa")
		h.stopRegistry()
		h.rollBack(2)
		h.has("b", "b")
		applytest.Says(t, h.rollBack(1), "its earlier image aaaaaaaaaaaa is gone from this host, so it gets the image bbbbbbbbbbbb")
	})
}

func TestTheNoRepeatOptionSkipsARolledBackImageButAcceptsANewerImage(t *testing.T) {
	withImageA(t, func(t *testing.T, h *registryHost) {
		h.update("b")
		h.rollBack(0)
		for _, c := range []struct{ pushed, want string }{{"b", "a"}, {"c", "c"}} {
			h.push(c.pushed)
			o := apply.Options{Scroll: h.scroll(latest, "serve"), Lineage: "run", Unattended: true, NoRepeat: true}
			if _, err := h.ApplyAs(t.Context(), o, nil); err != nil {
				t.Fatal(err)
			}
			h.has(c.want, c.want)
		}
	})
}

func TestAKilledUpdateIsRecovered(t *testing.T) {
	for n, died := 1, true; died && !t.Failed(); n++ {
		withImageA(t, func(t *testing.T, h *registryHost) {
			h.push("b")
			h.pulls = true
			died, h.pulls = h.DiesAt(t, h.scroll(latest, "serve"), n), false
			h.stopRegistry()
			if r := h.MustApply(t, h.scroll(latest, "serve")); died && r.Recovered != nil {
				h.has("a", "a")
			}
			h.update("b")
			h.has("b", "b")
		})
	}
}

// The planner calls Locate before it knows which packages the scroll declares.
func TestAContainerCanBePlannedIfTheSameRunInstallsPodman(t *testing.T) {
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	h.Booted = true
	h.Exec = func(context.Context, host.Command) (host.Output, error) { return host.Output{}, exec.ErrNotFound }
	w, glyphs := port.NewWorld(h, nil), []*scrolls.Glyph{applytest.Container("web", "app:1")}
	defer w.Close()
	if _, _, err := container.Reconciler.Locate(t.Context(), w, glyphs, nil); err != nil {
		t.Fatal(err)
	}
	w.InForce = func(key scrolls.Key) *scrolls.Glyph { return map[scrolls.Key]*scrolls.Glyph{"apt:podman": {}}[key] }
	if _, err := container.Reconciler.Turn(t.Context(), w, port.Request{Set: glyphs, Sort: container.Sort, Resource: "podman:web"}); err != nil {
		t.Error(err)
	}
}
