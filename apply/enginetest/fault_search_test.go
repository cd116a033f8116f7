package enginetest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// applyTwice applies a release with the content "1", and then with the given content.
func (h *readerHost) applyTwice(content string, release func(content string) []*scrolls.Leaf) *apply.Report {
	if r := h.apply(release("1")...); r.Partial() {
		h.T.Fatalf("the first release fails: %+v", applytest.Failures(r))
	}
	return h.apply(release(content)...)
}

// healthy returns the content of a healthy leaf in the release with the given content.
func healthy(content string) string {
	if content == "1" {
		return content
	}
	return "2"
}

func wantNote(t *testing.T, notes []string, text string) {
	t.Helper()
	if !slices.ContainsFunc(notes, func(note string) bool { return strings.Contains(note, text) }) {
		t.Errorf("no note says %q: %q", text, notes)
	}
}

func TestAFailedTriggerIsChargedToTheLeafThatFiredIt(t *testing.T) {
	ownChange := func(content string) *scrolls.Leaf {
		return withoutJitter(applytest.LeafOf("unit", applytest.FileGlyph("/etc/other", healthy(content)), triggerOf("a", "restart_on")))
	}
	for name, c := range map[string]struct {
		release func(content string) []*scrolls.Leaf
		want    []string
	}{
		"above the trigger": {func(s string) []*scrolls.Leaf { return []*scrolls.Leaf{writer("app", "a", s), ownChange(s)} }, []string{"rolled_back", "settled"}},
		"below the trigger": {func(s string) []*scrolls.Leaf { return []*scrolls.Leaf{ownChange(s), writer("app", "a", s)} }, []string{"settled", "rolled_back"}},
		"among healthy leaves": {func(s string) []*scrolls.Leaf {
			return []*scrolls.Leaf{
				writer("old", "a", healthy(s)), writer("app", "a", s), writer("new", "a", healthy(s)), writer("unit", "a", healthy(s), triggerOf("a", "reload_on")),
			}
		}, []string{"settled", "rolled_back", "settled", "settled"}},
	} {
		t.Run(name, func(t *testing.T) {
			h := newReaderHost(t, "")
			r := h.applyTwice("fails", c.release)
			wantOutcomes(t, r, c.want...)
			h.wantInEffect("at the end")
			if failures := applytest.Failures(r); len(failures) != 1 || failures[0].Key != "service:a.service" || h.setting("a", "app") != "1" {
				t.Errorf("the failures are %+v, and the setting is %q", failures, h.setting("a", "app"))
			}
			if again := h.apply(c.release("fails")...); again.Plan.Summary().Replace != 1 {
				t.Errorf("the next plan has more than the failed change:\n%s", applytest.PlanText(t, again.Plan))
			}
		})
	}
}

func TestAnInterruptInTheWatchStillChargesTheLeafThatFiredTheTrigger(t *testing.T) {
	for content, want := range map[string]string{"dies": "rolled_back", "2": "settled"} {
		h := newReaderHost(t, "")
		h.apply(writer("app", "a", "1"), declarer("unit", "a", "restart_on"))
		ctx, cancel := context.WithCancel(t.Context())
		h.onStep = func(op string) {
			if op == "sleep" {
				cancel()
			}
		}
		r, err := h.runAs(ctx, apply.Options{Scroll: applytest.ScrollOf(writer("app", "a", content), declarer("unit", "a", "restart_on"))})
		if cancel(); !apply.Interrupted(err) {
			t.Errorf("with %q, the run ends with %v", content, err)
		}
		wantOutcomes(t, r, want, "rolled_back")
		h.wantInEffect("after the interrupt, with " + content)
	}
}

func TestAFollowersFailureIsChargedToTheLeafThatChangedItsFile(t *testing.T) {
	h := newReaderHost(t, "PartOf")
	r := h.applyTwice("fails", func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{
			writer("sick", "b", content), writer("leader", "a", healthy(content), triggerOf("a", "restart_on")), declarer("follower", "b", "restart_on"),
		}
	})
	wantOutcomes(t, r, "rolled_back", "settled", "settled")
	h.wantInEffect("at the end")
}

func TestThePlanAfterAKillSaysThatTheRecoveryMayUndoAFinishedLeaf(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(writer("app", "a", "1"), declarer("unit", "a", "restart_on"))
	sick := []*scrolls.Leaf{writer("app", "a", "dies"), declarer("unit", "a", "restart_on")}
	h.killedInItsWatch(sick...)
	p, _, err := h.Planned(applytest.ScrollOf(sick...), "")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(applytest.PlanText(t, p)), " ")
	if want := "unfinished: no glyph. If a.service then does not work, golem also undoes the finished leaves"; !strings.Contains(text, want) {
		t.Errorf("the plan lacks %q:\n%s", want, text)
	}
}

func TestAMaskedUnitThatRunsRefusesItsTriggerInThePlan(t *testing.T) {
	h := newReaderHost(t, "")
	h.Ctl("mask", "a.service")
	r := h.apply(writer("first", "a", "1", triggerOf("a", "restart_on")), writer("other", "b", "1", triggerOf("b", "restart_on")))
	if outcomes := applytest.Outcomes(r); outcomes["first"] != apply.Skipped || outcomes["other"] != apply.Settled || h.setting("a", "first") != "" {
		t.Errorf("the leaves are %v, and the masked unit's file has %q", outcomes, h.setting("a", "first"))
	}
	wantOutcomes(t, h.apply(writer("first", "a", "1", triggerOf("a", "restart_on", "masked", false))), "settled")
}

func TestAFailedTriggerIsChargedThroughACommand(t *testing.T) {
	h := newReaderHost(t, "")
	h.probe = func(string) bool { return h.Write("/etc/a.d/built", h.Config("/etc/sources")) == nil }
	r := h.applyTwice("dies", func(content string) []*scrolls.Leaf {
		build := applytest.Glyph("command", scrolls.Attrs{"name": "build", "run": []any{"probe", "build"}, "triggered_by": []any{"/etc/sources"}})
		return []*scrolls.Leaf{
			applytest.LeafOf("app", applytest.FileGlyph("/etc/sources/app", content)),
			withoutJitter(applytest.LeafOf("unit", build, applytest.Service("a", "restart_on", []any{"command:build"}))),
		}
	})
	wantOutcomes(t, r, "rolled_back", "settled")
	h.wantInEffect("at the end")
}

func TestAnUndoneLeafThatDoesMoreThanWriteFilesIsOnlyNamed(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{
			writer("app", "a", content), writer("more", "a", healthy(content), processGlyph("p", "/fake/run", healthy(content))), declarer("unit", "a", "restart_on"),
		}
	}
	r := h.applyTwice("fails", release)
	wantOutcomes(t, r, "rolled_back", "rolled_back", "settled")
	h.wantInEffect("at the end")
	if why := r.Leaves[1].Failures; len(why) != 1 || !strings.Contains(why[0].Message, "not at fault") {
		t.Errorf("the healthy leaf has the failures %+v", why)
	}
	r, err := h.runAs(t.Context(), apply.Options{Scroll: applytest.ScrollOf(release("fails")...), NoRepeat: true, Unattended: true})
	if outcomes := applytest.Outcomes(r); err != nil || outcomes["app"] != apply.Skipped || outcomes["more"] != apply.Settled {
		t.Errorf("with --no-repeat, the leaves are %v: %v", outcomes, err)
	}
}

func TestALeafThatFiredAFailedTriggerStaysAndIsNamed(t *testing.T) {
	onWorse := func(value string) func(*scrolls.Scroll, string) {
		return func(s *scrolls.Scroll, _ string) {
			policy := s.Leaves[0].Policy
			policy.OnWorse = value
			s.Policies = map[string]scrolls.Policy{"": policy}
		}
	}
	between := func(s *scrolls.Scroll, leaf *scrolls.Leaf) { s.Leaves = slices.Insert(s.Leaves, 1, leaf) }
	for why, arrange := range map[string]func(s *scrolls.Scroll, content string){
		`its on_exhaust is "keep"`: func(s *scrolls.Scroll, _ string) { s.Leaves[0].Policy.OnExhaust = "keep" },
		`on_worse is "report"`:     onWorse("report"),
		`on_worse is "ignore"`:     onWorse("ignore"),
		"user needs it": func(s *scrolls.Scroll, content string) {
			between(s, applytest.LeafOf("user", applytest.FileGlyph("/etc/user", content)))
			s.Leaves[1].Needs = []string{"app"}
		},
		"user has changed /etc/both since": func(s *scrolls.Scroll, content string) {
			region := func(name string) *scrolls.Glyph {
				return applytest.Glyph("region", scrolls.Attrs{"path": "/etc/both", "name": name, "content": content + "\n"})
			}
			s.Leaves[0] = writer("app", "a", content, region("app"))
			between(s, applytest.LeafOf("user", region("user")))
		},
	} {
		t.Run(why, func(t *testing.T) {
			h := newReaderHost(t, "")
			var r *apply.Report
			for _, content := range []string{"1", "fails"} {
				s := applytest.ScrollOf(writer("app", "a", content), declarer("unit", "a", "restart_on"))
				arrange(s, content)
				var err error
				if r, err = h.runAs(t.Context(), apply.Options{Scroll: s}); err != nil {
					t.Fatal(err)
				}
			}
			if outcomes := applytest.Outcomes(r); outcomes["app"] != apply.Settled || outcomes["unit"] != apply.RolledBack || h.setting("a", "app") != "fails" {
				t.Errorf("the leaves are %v, and the setting is %q", outcomes, h.setting("a", "app"))
			}
			wantNote(t, r.Notes, "A change of app has set off the failed restart of a.service. It stays, because "+why)

			mended := []*scrolls.Leaf{writer("app", "a", "3"), declarer("unit", "a", "restart_on")}
			h.wantLoads(h.apply(mended...), "a: 1 starts, 0 reloads")
			h.wantInEffect("after the mended scroll")
		})
	}
}

func TestIfNoUndoMendsTheUnitTheDeclaringLeafHasFailed(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{writer("app", "a", content), declarer("unit", "a", "restart_on")}
	}
	h.apply(release("1")...)
	if err := h.Write("/etc/a.d/by-hand", "fails"); err != nil {
		t.Fatal(err)
	}
	wantOutcomes(t, h.apply(release("2")...), "settled", "rolled_back")
	if h.setting("a", "app") != "2" {
		t.Errorf("the healthy leaf's setting is %q", h.setting("a", "app"))
	}
}

func TestTheDeclaringLeafIsSkippedIfItNeedsTheLeafAtFault(t *testing.T) {
	h := newReaderHost(t, "")
	r := h.applyTwice("fails", func(content string) []*scrolls.Leaf {
		unit := withoutJitter(applytest.LeafOf("unit", applytest.FileGlyph("/etc/other", content), triggerOf("a", "restart_on")))
		unit.Needs = []string{"app"}
		return []*scrolls.Leaf{writer("app", "a", content), unit}
	})
	wantOutcomes(t, r, "rolled_back", "skipped")
	h.wantInEffect("at the end")
}

func TestOneSickLeafOfTwoServicesIsUndoneOnce(t *testing.T) {
	h := newReaderHost(t, "")
	r := h.applyTwice("dies", func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{writer("app", "a", content, settingFor("c", "app", content)), declarer("one", "a", "restart_on"), declarer("two", "c", "restart_on")}
	})
	wantOutcomes(t, r, "rolled_back", "settled", "settled")
	h.wantInEffect("at the end")
}

func TestAChangeWhoseTriggerIsInAFailedLeafIsNotInEffect(t *testing.T) {
	h := newReaderHost(t, "")
	r := h.applyTwice("fails", func(content string) []*scrolls.Leaf {
		unit := probing(withoutJitter(applytest.LeafOf("unit", applytest.FileGlyph("/etc/other", content), triggerOf("a", "restart_on"))), content)
		return []*scrolls.Leaf{unit, writer("app", "a", healthy(content))}
	})
	wantOutcomes(t, r, "rolled_back", "settled")
	if all := r.NotInEffect; len(all) != 1 || all[0].Key != "file:/etc/a.d/app" || all[0].Unit != "a.service" {
		t.Errorf("not in effect are %+v", all)
	}
}

func TestAPendingTriggerWaitsForTheLaterLeafThatCorrectsItsFile(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(content string) []*scrolls.Leaf {
		app := writer("app", "a", content)
		app.Policy.OnExhaust = "keep"
		return []*scrolls.Leaf{declarer("unit", "a", "restart_on"), app}
	}
	wantOutcomes(t, h.applyTwice("fails", release), "kept", "settled")
	r := h.apply(release("2")...)
	wantOutcomes(t, r, "settled", "settled")
	h.wantLoads(r, "a: 1 starts, 0 reloads")
	h.wantInEffect("after the mended scroll")
}
