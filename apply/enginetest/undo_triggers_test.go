package enginetest

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// A loadingHost logs each restart, and each run of the program `load NAME`, with the content of /etc/conf at that time.
type loadingHost struct {
	*applytest.UnitHost
	t       *testing.T
	loads   []string
	failing string       // the entry of the log that fails
	probe   func() error // the program `probe`; nil succeeds
}

func newLoadingHost(t *testing.T) *loadingHost {
	h := &loadingHost{UnitHost: applytest.NewUnitHost(t), t: t}
	h.WriteFile(t, "/etc/conf", "old")
	h.Ctl("start", "docker.service")
	h.Arrange = func(opened *host.Host) {
		applytest.RunBySystemd(opened, h.Systemd)
		bySystemd := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (out host.Output, err error) {
			name := c.Argv[len(c.Argv)-1]
			if c.Argv[0] == "load" || (name == "docker.service" && slices.Contains(c.Argv, "restart")) {
				entry := name + " " + h.ReadFile(t, "/etc/conf")
				h.loads = append(h.loads, entry)
				if entry == h.failing {
					return out, toldToFail(c.Argv[0])
				}
			}
			answer, isProgram := fake.Programs{Root: h.RootDir}.Run(c.Argv...)
			switch {
			case answer.Code != 0:
				return out, &host.CommandError{Argv: c.Argv, Code: answer.Code, Err: os.ErrInvalid}
			case name == "probe" && h.probe != nil:
				return out, h.probe()
			case isProgram || name == "probe" || c.Argv[0] == "load":
				return out, nil
			}
			return bySystemd(ctx, c)
		}
	}
	return h
}

func (h *loadingHost) loaded(want ...string) {
	h.t.Helper()
	if got := slices.Compact(h.loads); !slices.Equal(got, want) || (h.failing == "" && len(got) != len(h.loads)) {
		h.t.Errorf("the loads are %q, want %q", h.loads, want)
	}
	if due := h.Snapshot(h.t).Due; len(due) > 0 {
		h.t.Errorf("%v is pending", due)
	}
}

func (h *loadingHost) rollBack() *apply.Report {
	h.t.Helper()
	h.loads, h.probe = nil, nil
	r, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Back: &revisions.Back{}}, nil)
	if err != nil {
		h.t.Fatal(err)
	}
	return r
}

func (h *loadingHost) missDeadline() string {
	h.t.Helper()
	h.loads, h.probe = nil, nil
	back, err := h.TakenBack(nil)
	if err != nil {
		h.t.Fatal(err)
	}
	return back.Sentence()
}

func loader(name string, more ...any) *scrolls.Glyph {
	return applytest.Command(name, append([]any{"run", "load " + name, "triggered_by", "file:/etc/conf"}, more...)...)
}

func confOf(content string) *scrolls.Glyph { return applytest.FileGlyph("/etc/conf", content) }

func restartsOn(key string) *scrolls.Glyph {
	return applytest.Service("docker", "restart_on", []any{key})
}

// probed adds the check `probe` to a scroll's last leaf.
func probed(s *scrolls.Scroll) *scrolls.Scroll {
	last := s.Leaves[len(s.Leaves)-1]
	last.Checks, last.Policy.Retry.MaxAttempts = append(last.Checks, applytest.CommandCheck("probe")), 1
	return s
}

// undosOfARun apply a scroll with all its triggers, and undo it. They return golem's text, and leave only the undo's loads.
var undosOfARun = map[string]func(h *loadingHost, s *scrolls.Scroll) string{
	"a failed leaf": func(h *loadingHost, s *scrolls.Scroll) string {
		h.probe = func() error { h.loads = nil; return toldToFail("probe") }
		r, err := h.Apply(probed(s), "run")
		if err != nil || !r.UndoComplete {
			h.t.Fatal(err, applytest.Failures(r))
		}
		return applytest.ReportText(h.t, r)
	},
	"no confirmation": func(h *loadingHost, s *scrolls.Scroll) string {
		if _, err := h.Unconfirmed(s, nil); err != nil {
			h.t.Fatal(err)
		}
		return h.missDeadline()
	},
	"a recovery": func(h *loadingHost, s *scrolls.Scroll) string {
		h.probe = func() error { panic(applytest.Death{}) }
		applytest.Dies(func() { h.MustApply(h.t, probed(s)) })
		h.loads, h.probe = nil, nil
		var r *apply.Recovered
		err := h.On(nil, func(o apply.Options) (err error) {
			r, err = apply.Recover(context.Background(), o)
			return err
		})
		if err != nil || !r.UndoComplete {
			h.t.Fatal(err, r)
		}
		return r.Sentence()
	},
	"golem rollback": func(h *loadingHost, s *scrolls.Scroll) string {
		h.MustApply(h.t, s)
		r := h.rollBack()
		if len(applytest.Failures(r)) > 0 || r.Partial() != (len(r.NotInEffect) > 0) {
			h.t.Fatal(applytest.ReportText(h.t, r))
		}
		return applytest.PlanText(h.t, r.Plan) + applytest.ReportText(h.t, r)
	},
}

func TestEveryUndoFiresTheTriggersOfTheUndoneRunInTheScrollsOrder(t *testing.T) {
	type glyphs = []*scrolls.Glyph
	idle := func() *scrolls.Glyph { return loader("idle", "onlyif", "has /etc/conf never") }
	follower := func(leader string) *scrolls.Glyph { return loader("follower", "triggered_by", "command:"+leader) }
	for _, c := range []struct {
		name    string
		earlier []glyphs
		undone  glyphs
		want    []string
	}{
		{"new ones", nil, glyphs{loader("z"), loader("a")}, []string{"z old", "a old"}},
		{
			"new ones among old ones",
			[]glyphs{{loader("b"), loader("d")}},
			glyphs{loader("a"), loader("b"), restartsOn("file:/etc/conf"), loader("d"), loader("e")},
			[]string{"a old", "b old", "docker.service old", "d old", "e old"},
		},
		{
			"the first was changed last",
			[]glyphs{{loader("a", "run", "load first"), loader("b")}, {loader("a"), loader("b")}},
			glyphs{loader("a"), loader("b")},
			[]string{"a old", "b old"},
		},
		{
			"new triggers of old glyphs",
			[]glyphs{{applytest.Service("docker"), loader("a", "triggered_by", "file:/etc/other*")}},
			glyphs{restartsOn("file:/etc/conf"), loader("a")},
			[]string{"docker.service old", "a old"},
		},
		{"a new chain", nil, glyphs{loader("a"), restartsOn("command:a")}, []string{"a old", "docker.service old"}},
		{"no follower of an idle command", []glyphs{{idle(), follower("idle")}}, glyphs{idle(), follower("idle")}, nil},
		{"no new command that is no handler", nil, glyphs{
			loader("a", "retry", false), loader("b", "undo", "take /b"), loader("c", "creates", "/etc"),
			loader("d", "unless", "get /etc/conf"), loader("e", "triggered_by", "file:/etc/conf file:/srv/*"),
		}, nil},
	} {
		for way, undo := range undosOfARun {
			t.Run(c.name+"/"+way, func(t *testing.T) {
				h := newLoadingHost(t)
				for _, earlier := range append([]glyphs{nil}, c.earlier...) {
					h.MustApply(t, applytest.Once(append(glyphs{confOf("old")}, earlier...)...))
				}
				text := undo(h, applytest.Once(append(glyphs{confOf("new")}, c.undone...)...))
				h.loaded(c.want...)
				if c.want != nil && strings.Contains(text, "no undo") {
					t.Errorf("golem says that a handler was not undone:\n%s", text)
				}
			})
		}
	}
}

func TestAnUndoFiresTheFollowerOfACommandThatRanOnlyBeforeIt(t *testing.T) {
	of := func(content string) *scrolls.Scroll {
		migrate := loader("migrate", "run", "take /pending", "onlyif", "get /pending")
		return applytest.Once(confOf(content), migrate, restartsOn("command:migrate"), applytest.FileGlyph("/etc/other", content))
	}
	for way, undo := range undosOfARun {
		t.Run(way, func(t *testing.T) {
			h := newLoadingHost(t)
			h.MustApply(t, of("old"))
			s := of("new")
			undo(h, applytest.Once(append(s.Leaves[0].Glyphs, applytest.Command("ask", "run", "put /pending yes"))...))
			h.loaded("docker.service old")
		})
	}
}

func TestAHandlerThatFailsIsReportedOnceAndStopsNoUndo(t *testing.T) {
	for way, undo := range undosOfARun {
		t.Run(way, func(t *testing.T) {
			h := newLoadingHost(t)
			h.MustApply(t, applytest.Once(confOf("old")))
			h.failing = "a old"
			text := strings.Join(strings.Fields(undo(h, applytest.Once(confOf("new"), loader("a"), loader("b")))), " ")
			h.loaded("a old", "b old")
			if strings.Count(text, "Correct that, then run: load a") != 1 {
				t.Errorf("golem says:\n%s", text)
			}
		})
	}
}

func TestAFailedRestartOfARemovedServiceUndoesNoPartOfARollback(t *testing.T) {
	h := newLoadingHost(t)
	h.MustApply(t, applytest.Once(confOf("old")))
	h.MustApply(t, applytest.Once(confOf("new"), restartsOn("file:/etc/conf"), loader("a")))
	h.failing = "docker.service old"
	if r := h.rollBack(); !r.Partial() || len(applytest.Failures(r)) != 1 {
		t.Errorf("the report is\n%s", applytest.ReportText(t, r))
	}
	h.loaded("docker.service old", "a old")
	h.Content(t, "/etc/conf", "old")
}

func TestAnUndoRunsNoNewHandlerThatTheRunDidNotReach(t *testing.T) {
	h := newLoadingHost(t)
	if r, err := h.Apply(applytest.Once(confOf("new"), applytest.Command("y", "run", "fail no"), loader("a")), "run"); err != nil || !r.Partial() {
		t.Fatal(err, r.Outcome)
	}
	h.loaded()
}

func TestARollbackKeepsTheOrderOfTriggersAcrossRemovedLeaves(t *testing.T) {
	h := newLoadingHost(t)
	leaf := func(name string) *scrolls.Leaf { return applytest.LeafOf(name, loader(name)) }
	h.MustApply(t, applytest.ScrollOf(leaf("c")))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("conf", confOf("new")), leaf("a"), leaf("b"), leaf("c"), leaf("d"), leaf("e")))
	if due := strings.Join(h.rollBack().Due, ", "); due != "command:a run, command:b run, command:c run, command:d run, command:e run" {
		t.Errorf("the plan has %s", due)
	}
	h.loaded("a old", "b old", "c old", "d old", "e old")
}

func TestARollbackRunsAHandlerWhoseLeafHadFailed(t *testing.T) {
	for _, isByCommand := range []bool{false, true} {
		h := newLoadingHost(t)
		h.MustApply(t, applytest.Once(confOf("old")))
		h.probe = func() error { return toldToFail("probe") }
		o := h.UnconfirmedOptions(probed(applytest.ScrollOf(applytest.LeafOf("a", confOf("new")), applytest.LeafOf("b", loader("b")))))
		if isByCommand {
			o.Confirm = nil
		}
		if r, err := h.ApplyAs(context.Background(), o, nil); err != nil || !r.Partial() {
			t.Fatal(err, r.Outcome)
		}
		if isByCommand {
			h.rollBack()
		} else {
			h.missDeadline()
		}
		h.loaded("b old")
	}
}

func TestAnInterruptedRollbackLeavesItsHandlersToTheNextRun(t *testing.T) {
	h := newLoadingHost(t)
	other := func(content string) *scrolls.Leaf {
		return applytest.LeafOf("a", applytest.FileGlyph("/etc/other", content))
	}
	h.MustApply(t, applytest.ScrollOf(other("1")))
	h.MustApply(t, applytest.ScrollOf(other("2"), applytest.LeafOf("b", confOf("new"), loader("b"), restartsOn("file:/etc/conf"))))
	h.loads = nil
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	_, err := h.ApplyAs(ctx, apply.Options{Lineage: "run", Back: &revisions.Back{}, Tell: func(ev apply.Event) {
		if ev.Type == "leaf_ended" {
			cancel()
		}
	}}, nil)
	if err == nil || h.loads != nil {
		t.Fatal("the rollback came to its end", err, h.loads)
	}
	h.MustApply(t, applytest.ScrollOf(other("1")))
	h.loaded("b old", "docker.service old")
}

func TestADestroyListsTheRestartsAndHandlersThatItOmits(t *testing.T) {
	h := newLoadingHost(t)
	h.MustApply(t, applytest.Once(confOf("new"), restartsOn("file:/etc/conf"), loader("a", "dir", "/$a"), loader("b", "triggered_by", "file:/etc/b*")))
	h.loads = nil
	r := h.MustApply(t, nil)
	h.loaded()
	var fixes []string
	for _, f := range slices.Concat(r.Plan.NotInEffect, r.NotInEffect) {
		fixes = append(fixes, f.Fix)
	}
	if want := slices.Repeat([]string{"systemctl restart docker.service", "env -C '/$a' load a"}, 2); !slices.Equal(fixes, want) {
		t.Errorf("the plan and the report advise %q, want %q", fixes, want)
	}
}

func TestConfirmWithinWarnsOfEachNewCommandThatItCannotUndo(t *testing.T) {
	h := newLoadingHost(t)
	r, err := h.Unconfirmed(applytest.Once(
		confOf("new"), applytest.FileGlyph("/etc/rules", "new"), loader("handler"), loader("undoes", "undo", "take /x"),
		loader("migration", "retry", false), loader("unchanged", "triggered_by", "file:/etc/b*"), loader("script", "run", "load /etc/rules"),
	), nil)
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, w := range r.Warnings {
		keys = append(keys, w.Key)
	}
	if want := []string{"command:migration", "command:unchanged", "command:script"}; !slices.Equal(keys, want) {
		t.Errorf("the warnings are %+v, want those of %q", r.Warnings, want)
	}
	applytest.Says(t, applytest.PlanText(t, r.Plan), "a rollback runs it again once its files are restored")
}
