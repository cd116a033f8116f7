package enginetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAnUndoRestoresAllUnitsAndThenWatchesThemTogether(t *testing.T) {
	const n = 6
	for name, undo := range map[string]func(t *testing.T, h *clockHost){
		"a failed leaf": func(t *testing.T, h *clockHost) {
			wantOutcomes(t, h.run(probing(inOneLeaf(workers(n, "/fake/run", "2")), "fails")), "rolled_back")
		},
		"a recovery": func(t *testing.T, h *clockHost) {
			h.killedInItsWatch(workers(n, "/fake/run", "2")...)
			applytest.Says(t, h.recover().Sentence(), "glyphs in w0, w1, w2, w3, w4 and w5 undone")
		},
		"an interrupt": func(t *testing.T, h *clockHost) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			h.onStep = func(op string) {
				if op == "sleep" && h.clock >= time.Second {
					cancel()
				}
			}
			r, err := h.runAs(ctx, apply.Options{Scroll: applytest.ScrollOf(workers(n, "/fake/run", "2")...)})
			wantOutcomes(t, r, slices.Repeat([]string{"rolled_back"}, n)...)
			undone, ended := h.order("failed"), h.order("leaf_ended")
			if slices.Reverse(undone); !errors.Is(err, context.Canceled) || !slices.IsSorted(undone) || !slices.IsSorted(ended) {
				t.Errorf("%v; the leaves fail as %v, and end as %v", err, h.order("failed"), ended)
			}
		},
		"an automatic rollback": func(t *testing.T, h *clockHost) {
			_, err := h.runAs(t.Context(), h.UnconfirmedOptions(applytest.ScrollOf(workers(n, "/fake/run", "2")...)))
			err = errors.Join(err, h.On(nil, func(o apply.Options) error {
				_, err := apply.Return(t.Context(), h.options(o), false)
				return err
			}))
			if err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newClockHost(t)
			if before := workers(n, "/fake/run", "1"); name == "a failed leaf" {
				h.run(inOneLeaf(before))
			} else {
				h.run(before...)
			}
			undo(t, h)
			for i := range n {
				unit := fmt.Sprintf("w%d.service", i)
				restarts := h.timesOf("restart -- " + unit)
				if len(restarts) == 0 || restarts[len(restarts)-1] != h.clock-oneWatch {
					t.Errorf("%s is restarted at %v, and the undo ends at %s", unit, restarts, h.clock)
				}
				if text := h.ReadFile(t, "/etc/systemd/system/"+unit); !strings.Contains(strings.ReplaceAll(text, `"`, ""), "/fake/run 1") {
					t.Errorf("%s is not restored:\n%s", unit, text)
				}
			}
		})
	}
}

func TestAUnitThatDiesAfterAnUndoKeepsOnlyItsOwnTriggerDue(t *testing.T) {
	h := newClockHost(t)
	leaf := func(version string) *scrolls.Leaf {
		return inOneLeaf([]*scrolls.Leaf{
			restarted("good", "/fake/run", version),
			applytest.LeafOf("", applytest.FileGlyph("/etc/conf", version), applytest.Service("dies", "restart_on", []any{"file:/etc/conf"})),
		})
	}
	h.run(leaf("1"))
	h.Ctl("start", "dies.service")
	r := h.run(leaf("2"))
	applytest.Says(t, fmt.Sprint(applytest.Failures(r)), "after undoing it", "start dies.service: it failed")
	if due := h.Snapshot(t).Due; len(due) != 1 || due[0].Name != "service:dies.service restart" {
		t.Errorf("due are %+v", due)
	}
	h.Is("good.service", "active")
}

func TestLateTriggersShareOneWatchAndFailAlone(t *testing.T) {
	h := newClockHost(t)
	leaves := func(version string, units ...string) (all []*scrolls.Leaf) {
		for _, names := range units {
			var glyphs []*scrolls.Glyph
			for unit := range strings.FieldsSeq(names) {
				glyphs = append(glyphs, applytest.Service(unit, "restart_on", []any{"file:/etc/cert"}))
			}
			all = append(all, withoutJitter(applytest.LeafOf(strings.Fields(names)[0], glyphs...)))
		}
		cert := applytest.LeafOf("cert", applytest.FileGlyph("/etc/cert", version))
		cert.Policy.OnExhaust = "keep" // or the failed trigger would undo it
		return append(all, cert)
	}
	h.run(leaves("1", "web docker", "plain dies")...)
	h.Ctl("start", "web.service", "docker.service", "plain.service")
	wantOutcomes(t, h.run(leaves("2", "web docker", "plain dies")...), "settled", "settled", "settled")
	h.took("the run", oneWatch)

	h.Ctl("start", "dies.service")
	wantOutcomes(t, h.run(leaves("3", "web docker", "plain dies")...), "settled", "kept", "settled")
	if due := h.Snapshot(t).Due; len(due) != 1 || due[0].Name != "service:dies.service restart" || len(h.timesOf("restart -- dies.service")) != 2 {
		t.Errorf("due are %+v, after restarts at %v", due, h.timesOf("restart -- dies.service"))
	}
}

func TestUnitsThatAreDeclaredStoppedShareOneWatch(t *testing.T) {
	stopping := func(h *clockHost) *apply.Report {
		h.Ctl("start", "plain.service", "web.service", "docker.service")
		return h.run(withoutJitter(applytest.LeafOf("off",
			applytest.Service("plain", "state", "stopped"), applytest.Service("web", "state", "stopped"),
			applytest.FileGlyph("/etc/between", ""), applytest.Service("docker", "state", "stopped"))))
	}
	h := newClockHost(t)
	wantOutcomes(t, stopping(h), "settled")
	h.took("the run", 1500*time.Millisecond)

	h = newClockHost(t)
	h.onStep = func(op string) {
		if op == "sleep" {
			h.Ctl("start", "web.service")
		}
	}
	r := stopping(h)
	wantOutcomes(t, r, "rolled_back")
	if f := applytest.Failures(r)[0]; f.Key != "service:web.service" || !strings.Contains(f.Message, "started it again") {
		t.Errorf("the failure is %+v", f)
	}
	h.Is("plain.service", "active")
}
