package enginetest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/admin"
	"golem/apply/revisions"
	"golem/plan"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// cutRelease has three leaves with files for the unit a, a slow command, and the unit's trigger. The second leaf gets the content.
func cutRelease(content string, unitAttrs ...any) []*scrolls.Leaf {
	newDir := applytest.FileGlyph("/srv/"+healthy(content)+"/new/file", "x")
	return []*scrolls.Leaf{
		writer("old", "a", healthy(content)), writer("app", "a", content), writer("new", "a", healthy(content), newDir),
		withoutJitter(applytest.LeafOf("job", applytest.Glyph("command", scrolls.Attrs{"name": "job", "run": []any{"probe", "job" + healthy(content)}, "undo": []any{"probe", "undo"}, "on_change": "replace"}))),
		probing(withoutJitter(applytest.LeafOf("unit", triggerOf("a", "restart_on", unitAttrs...))), "a"),
	}
}

// cutHost has revision 1 of cutRelease, and a revision 2 that has ended between the files and their trigger.
func cutHost(t *testing.T, how, content string, unitAttrs ...any) *readerHost {
	h := newReaderHost(t, "")
	h.askServers()
	h.WriteFile(t, applytest.LibUnits+"a.service", h.ReadFile(t, applytest.LibUnits+"a.service")+"[Install]\nWantedBy=multi-user.target\n")
	h.Ctl("enable", "a.service")
	h.apply(cutRelease("1", unitAttrs...)...)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := apply.Options{Scroll: applytest.ScrollOf(cutRelease(content, unitAttrs...)...)}
	switch how {
	case "kill":
		h.killAfter("probe job2", o.Scroll.Leaves...)
		return h
	case "signal":
		h.onStep = func(string) {
			if len(h.timesOf("probe job2")) > 0 {
				cancel()
			}
		}
	case "target":
		o.Choice = plan.MakeChoice([]string{"old", "app", "new"}, nil)
	}
	if _, err := h.runAs(ctx, o); err != nil && !apply.Interrupted(err) {
		t.Fatal(err)
	}
	h.onStep = nil
	return h
}

// reboot starts the unit a on the files as they are, in a new boot.
func (h *readerHost) reboot() {
	h.Run("systemctl", "restart", "a.service")
	h.Sleep(oneWatch)
	arrange := h.Arrange
	h.Arrange = func(opened *theHost.Host) {
		arrange(opened)
		opened.Boot = func() string { return "the next boot" }
	}
}

func (h *readerHost) wantOnlyAppUndone(t *testing.T, r *apply.Report) {
	t.Helper()
	h.wantInEffect("at the end")
	settings := []string{h.setting("a", "old"), h.setting("a", "app"), h.setting("a", "new"), h.ReadFile(t, "/srv/2/new/file")}
	if !slices.Equal(settings, []string{"2", "1", "2", "x"}) || applytest.Outcomes(r)["app"] != apply.RolledBack || len(r.Worse)+len(r.Broken) > 0 {
		t.Fatalf("the files have %q:\n%s", settings, applytest.ReportText(t, r))
	}
	h.CheckJournal(t)
}

func TestTheRunThatFiresAPendingTriggerUndoesItsCause(t *testing.T) {
	for _, how := range []string{"signal", "kill", "target"} {
		for _, content := range []string{"fails", "dies", "wrong"} {
			t.Run(how+", "+content, func(t *testing.T) {
				t.Parallel()
				h := cutHost(t, how, content)
				r := h.apply(cutRelease(content)...)
				h.wantOnlyAppUndone(t, r)
				applytest.Says(t, strings.Join(r.Plan.Notes, " "), "golem undoes the change that set it off: app in revision 2, new in revision 2, old in revision 2")
				wantNote(t, r.Notes, "the change of app from revision 2")
				p, _, err := h.Planned(applytest.ScrollOf(cutRelease(content)...), "run")
				if err != nil {
					t.Fatal(err)
				}
				if p.Summary() != (plan.Summary{Replace: 1, Unchanged: p.Summary().Unchanged}) || len(p.LeftDue) > 0 {
					t.Errorf("the next plan has more than the failed change:\n%s", applytest.PlanText(t, p))
				}
			})
		}
	}
}

func TestAPendingTriggerThatPassesLeavesItsCauseAlone(t *testing.T) {
	h := cutHost(t, "signal", "2")
	r := h.apply(cutRelease("2")...)
	h.wantLoads(r, "a: 1 starts, 0 reloads")
	if h.wantInEffect("at the end"); r.Partial() || len(h.order("undone")) > 0 || len(h.Snapshot(t).SincePending) > 0 {
		t.Errorf("golem has undone %v:\n%s", h.order("undone"), applytest.ReportText(t, r))
	}
}

func TestAChangeStaysUnprovenAcrossAReboot(t *testing.T) {
	for name, attrs := range map[string][]any{"with a state": {"state", "running"}, "without a state": nil} {
		for _, how := range []string{"signal", "kill"} {
			t.Run(name+", "+how, func(t *testing.T) {
				h := cutHost(t, how, "dies", attrs...)
				h.reboot()
				h.Is("a.service", "failed")
				h.wantOnlyAppUndone(t, h.apply(cutRelease("dies", attrs...)...))
			})
		}
	}
}

func TestAPendingTriggerStartsNoUnitThatSomebodyHasStopped(t *testing.T) {
	h := cutHost(t, "signal", "2")
	h.Ctl("stop", "a.service")
	h.apply(cutRelease("2")...)
	h.Is("a.service", "inactive")
}

func TestARecoveryAfterARebootUndoesTheLeavesThatKeepAUnitDown(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(cutRelease("1")...)
	h.killAfter("restart -- a.service", cutRelease("dies")...)
	h.reboot()
	r := h.recover()
	if h.wantInEffect("after the recovery"); r.NeedsAttention() || h.setting("a", "app") != "1" {
		t.Errorf("the recovery says: %s", r.Sentence())
	}
}

func TestAnotherScrollsRunLeavesAChangeUnproven(t *testing.T) {
	h := cutHost(t, "kill", "fails")
	o := h.options(apply.Options{Scroll: applytest.ScrollOf(motdLeaf())})
	o.Lineage = "other"
	if _, err := h.ApplyAs(t.Context(), o, nil); err != nil {
		t.Fatal(err)
	}
	h.wantOnlyAppUndone(t, h.apply(cutRelease("fails")...))
}

func TestTheDeclaringLeafsOwnEarlierChangeIsUndone(t *testing.T) {
	h := newReaderHost(t, "")
	h.apply(siteLeaves("restart_on", "1")...)
	file := plan.MakeChoice([]string{"file:/etc/a.d/w0"}, nil)
	if _, err := h.runAs(t.Context(), apply.Options{Scroll: applytest.ScrollOf(siteLeaves("restart_on", "fails")...), Choice: file}); err != nil {
		t.Fatal(err)
	}
	wantOutcomes(t, h.apply(siteLeaves("restart_on", "fails")...), "rolled_back")
	if h.wantInEffect("at the end"); h.setting("a", "w0") != "1" {
		t.Errorf("the file has %q", h.setting("a", "w0"))
	}
	r, err := h.runAs(t.Context(), apply.Options{Scroll: applytest.ScrollOf(siteLeaves("restart_on", "fails")...), NoRepeat: true, Unattended: true})
	if err != nil || !r.IsOnlyBlocked() {
		t.Errorf("--no-repeat repeats the change (%v):\n%s", err, applytest.ReportText(t, r))
	}
}

func TestASecondTypoOnTopOfAnUnprovenOneIsUndoneWithIt(t *testing.T) {
	h := cutHost(t, "target", "fails")
	h.wantOnlyAppUndone(t, h.apply(cutRelease("dies")...))
}

func TestAPendingTriggerNeverFiresOnBytesThatTheRunReplaces(t *testing.T) {
	h := newReaderHost(t, "")
	h.askServers()
	release := func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{probing(declarer("unit", "a", "restart_on"), "a"), writer("app", "a", content)}
	}
	h.apply(release("1")...)
	kept := release("wrong")
	kept[1].Policy.OnExhaust = "keep"
	wantOutcomes(t, h.apply(kept...), "kept", "settled") // the check stays pending
	if _, err := h.runAs(t.Context(), apply.Options{Scroll: applytest.ScrollOf(release("fails")...), Choice: plan.MakeChoice([]string{"app"}, nil)}); err != nil {
		t.Fatal(err)
	}
	r := h.apply(release("2")...)
	wantOutcomes(t, r, "settled", "settled")
	h.wantLoads(r, "a: 1 starts, 0 reloads")
	if due := h.Snapshot(t).Due; len(due) > 0 {
		t.Errorf("still pending: %+v", due)
	}
}

func TestARollbackThatFiresAPendingTriggerUndoesAnUnprovenTypo(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(app, other string) *scrolls.Scroll {
		return applytest.ScrollOf(writer("app", "a", app), writer("other", "a", other), declarer("unit", "a", "restart_on"))
	}
	var r *apply.Report
	for _, o := range []apply.Options{
		{Scroll: release("1", "1")},
		{Scroll: release("fails", "1"), Choice: plan.MakeChoice([]string{"app"}, nil)},
		{Scroll: release("fails", "2"), Choice: plan.MakeChoice([]string{"other"}, nil)},
		{Back: &revisions.Back{To: 2}},
	} {
		var err error
		if r, err = h.runAs(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	applytest.Says(t, strings.Join(r.Plan.Notes, " "), "golem undoes the change that set it off: app in revision 2")
	if h.wantInEffect("after the rollback"); !r.Partial() || h.setting("a", "app")+h.setting("a", "other") != "11" {
		t.Errorf("the files have %q:\n%s", h.Config("/etc/a.d"), applytest.ReportText(t, r))
	}
}

// judgedElsewhere has the file, its trigger and the check in three leaves.
func judgedElsewhere(content, motd string) []*scrolls.Leaf {
	site := probing(withoutJitter(applytest.LeafOf("site", applytest.FileGlyph("/etc/site", ""))), "a")
	return []*scrolls.Leaf{writer("app", "a", content), applytest.LeafOf("motd", applytest.FileGlyph("/etc/motd", motd)), declarer("unit", "a", "reload_on"), site}
}

func hostWithUnprovenWrongValue(t *testing.T) *readerHost {
	h := newReaderHost(t, "")
	h.askServers()
	h.apply(judgedElsewhere("1", "1")...)
	o := apply.Options{Scroll: applytest.ScrollOf(judgedElsewhere("wrong", "1")...), Choice: plan.MakeChoice([]string{"app"}, nil)}
	if _, err := h.runAs(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestAnUnprovenChangeThatBreaksAThirdLeafsCheckIsUndoneAndReloaded(t *testing.T) {
	h := hostWithUnprovenWrongValue(t)
	r := h.apply(judgedElsewhere("wrong", "1")...)
	wantOutcomes(t, r, "rolled_back", "settled", "settled", "settled")
	if h.wantInEffect("at the end"); len(r.Worse) > 0 {
		t.Errorf("the host stays worse: %v", r.Worse)
	}
}

func TestTheWayBackFromABreakLeadsBeforeAnUnprovenChangeThatTheRunLoaded(t *testing.T) {
	h := hostWithUnprovenWrongValue(t)
	applytest.Says(t, applytest.ReportText(t, h.apply(judgedElsewhere("wrong", "2")...)), "golem rollback --name run --to 1")
	applytest.Says(t, h.apply(judgedElsewhere("wrong", "2")...).Broken[0].Hint, "golem rollback --name run --to 1")
}

func TestAnUnprovenChangeStaysByTheRulesOfAFinishedLeaf(t *testing.T) {
	for why, arrange := range map[string]func(h *readerHost, s *scrolls.Scroll){
		`its on_exhaust is "keep"`: func(_ *readerHost, s *scrolls.Scroll) { s.Leaves[1].Policy.OnExhaust = "keep" },
		`on_worse is "report"`:     func(_ *readerHost, s *scrolls.Scroll) { *s = *onWorse("report", s.Leaves...) },
		"job needs it":             func(_ *readerHost, s *scrolls.Scroll) { s.Leaves[3].Needs = []string{"app"} },
		"a later run has changed /etc/a.d/app since": func(h *readerHost, s *scrolls.Scroll) {
			s.Leaves = slices.Delete(s.Leaves, 1, 2)
			if err := h.On(nil, func(o apply.Options) error {
				_, err := admin.Forget(t.Context(), o, "file:/etc/a.d/app", false)
				return err
			}); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(why, func(t *testing.T) {
			h, s := cutHost(t, "target", "fails"), applytest.ScrollOf(cutRelease("fails")...)
			arrange(h, s)
			r, err := h.runAs(t.Context(), apply.Options{Scroll: s})
			if err != nil || h.setting("a", "app") != "fails" {
				t.Fatalf("the file has %q: %v", h.setting("a", "app"), err)
			}
			wantNote(t, r.Notes, "A change of app in revision 2 has set off the failed restart of a.service. It stays, because "+why)
			applytest.Says(t, applytest.ReportText(t, r), "golem rollback --name run --to 1")
		})
	}
}

func TestNoRollbackGoesToTheRevisionOfAnUnprovenChangeThatHasFailed(t *testing.T) {
	targetOn := func(h *readerHost) (to int) {
		err := h.On(nil, func(o apply.Options) error {
			target, err := revisions.FindTarget(o.Journal, "run", revisions.Back{}, false)
			if err == nil {
				to = target.Revision
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return to
	}
	h := cutHost(t, "signal", "fails")
	h.apply(cutRelease("fails")...)
	if to := targetOn(h); to != 1 {
		t.Errorf("after the failure, a rollback goes to revision %d", to)
	}
	h.apply(cutRelease("3")...)
	if to := targetOn(h); to != 3 {
		t.Errorf("after the correction, a rollback goes to revision %d", to)
	}

	for _, policy := range []string{"", "report"} {
		h = newReaderHost(t, "")
		release := func(content string) *scrolls.Scroll {
			return onWorse(policy, writer("app", "a", content), declarer("unit", "a", "restart_on"))
		}
		for _, o := range []apply.Options{{Scroll: release("1")}, {Scroll: release("fails"), Choice: plan.MakeChoice([]string{"app"}, nil)}, {Scroll: release("fails")}, {Back: &revisions.Back{}}} {
			if _, err := h.runAs(t.Context(), o); err != nil {
				t.Fatal(err)
			}
		}
		if h.wantInEffect("after a rollback"); h.setting("a", "app") != "1" {
			t.Errorf("with on_worse %q, a rollback leaves %q", policy, h.setting("a", "app"))
		}
	}
}

func TestTheUndoOfAnUnprovenChangeSurvivesAKillAtEachStep(t *testing.T) {
	steps, h := 0, cutHost(t, "target", "fails")
	h.onRunStep(func(string) { steps++ })
	h.apply(cutRelease("fails")...)
	for _, step := range applytest.SomeOf(t, steps, 20) {
		h := cutHost(t, "target", "fails")
		h.killAtStep(step, cutRelease("fails")...)
		h.wantOnlyAppUndone(t, h.apply(cutRelease("fails")...))
		if r, err := h.runAs(t.Context(), apply.Options{Destroy: true}); err != nil || r.Partial() || h.Config("/etc/a.d") != "" {
			t.Fatalf("after a kill at step %d, a destroy leaves %q: %v", step, h.Config("/etc/a.d"), err)
		}
		if owed := h.Snapshot(t).Owed; len(owed) > 0 {
			t.Fatalf("after a kill at step %d, %d undos are pending", step, len(owed))
		}
	}
}

func TestAChangeWhoseTriggerHasPassedIsNoSuspectBesideAnOlderPendingOne(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(forB, proven, app string) *scrolls.Scroll {
		return applytest.ScrollOf(writer("for-b", "b", forB), writer("proven", "a", proven), writer("app", "a", app),
			declarer("unit-a", "a", "restart_on"), declarer("unit-b", "b", "restart_on"))
	}
	var r *apply.Report
	for _, o := range []apply.Options{
		{Scroll: release("1", "1", "1")},
		{Scroll: release("2", "1", "1"), Choice: plan.MakeChoice([]string{"for-b"}, nil)},
		{Scroll: release("2", "2", "1"), Choice: plan.MakeChoice([]string{"proven", "unit-a"}, nil)},
		{Scroll: release("2", "2", "fails"), Choice: plan.MakeChoice([]string{"app"}, nil)},
		{Scroll: release("2", "2", "fails")},
	} {
		var err error
		if r, err = h.runAs(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	notes := strings.Join(r.Plan.Notes, " ")
	if !strings.Contains(notes, "app in revision 4") || strings.Contains(notes, "proven in revision") || h.setting("a", "proven")+h.setting("a", "app") != "21" {
		t.Errorf("the plan says %q, and the files have %q", notes, h.Config("/etc/a.d"))
	}
}

func TestAUnitThatHadFailedBeforeTheRunIsNoEvidenceAgainstAChange(t *testing.T) {
	h := newReaderHost(t, "")
	release := func(content string) []*scrolls.Leaf {
		return []*scrolls.Leaf{writer("app", "a", content), declarer("unit", "a", "restart_on")}
	}
	h.apply(release("1")...)
	h.WriteFile(t, "/etc/a.d/by-hand", "dies")
	h.reboot()
	h.Is("a.service", "failed")
	if r := h.apply(release("2")...); len(h.order("undone")) > 0 || h.setting("a", "app") != "2" {
		t.Errorf("golem has undone %v:\n%s", h.order("undone"), applytest.ReportText(t, r))
	}
}
