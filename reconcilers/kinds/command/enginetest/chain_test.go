package enginetest

import (
	"strings"
	"testing"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// chain returns a file, a command that follows it, and one that follows that command.
func chain(content string, more ...any) (conf, build, deploy *scrolls.Glyph) {
	return applytest.FileGlyph("/etc/conf", content),
		applytest.Command("build", append([]any{"run", "put /built yes", "undo", "take /built", "triggered_by", "file:/etc/conf"}, more...)...),
		applytest.Command("deploy", "run", "put /deployed yes", "undo", "take /deployed", "triggered_by", "command:build")
}

func TestATriggeredCommandTriggersLaterCommands(t *testing.T) {
	for name, of := range map[string]func(conf, build, deploy *scrolls.Glyph) *scrolls.Scroll{
		"in one leaf": func(c, b, d *scrolls.Glyph) *scrolls.Scroll { return applytest.Once(c, b, d) },
		"in three": func(c, b, d *scrolls.Glyph) *scrolls.Scroll {
			return applytest.ScrollOf(applytest.LeafOf("c", c), applytest.LeafOf("b", b), applytest.LeafOf("d", d))
		},
		"at the end of the run": func(c, b, d *scrolls.Glyph) *scrolls.Scroll {
			return applytest.ScrollOf(applytest.LeafOf("b", b), applytest.LeafOf("d", d), applytest.LeafOf("c", c))
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewProgramHost(t)
			h.MustApply(t, of(chain("one")))
			h.Ran = nil
			applytest.Says(t, applytest.PlanText(t, h.MustApply(t, of(chain("two"))).Plan), "run command:deploy  command:build changes")
			h.Did(t, "the file changed", "put /built yes", "put /deployed yes")
			applytest.Says(t, applytest.PlanText(t, h.MustApply(t, of(chain("two"))).Plan), "No changes.")
			h.Did(t, "nothing changed")
		})
	}
}

func TestACommandSkippedByItsGuardTriggersNothing(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.Once(chain("one", "onlyif", "has /asks yes")))
	h.Ran = nil
	h.MustApply(t, applytest.Once(chain("two", "onlyif", "has /asks yes")))
	h.Did(t, "the file changed")
	if due := h.Snapshot(t).Due; len(due) > 0 {
		t.Errorf("%v is pending", due)
	}
}

func TestAChainOfTriggeredCommandsRunsAgainAfterARollback(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.Once(chain("one")))
	h.Ran = nil
	conf, build, deploy := chain("two")
	if r, err := h.Apply(applytest.Once(conf, build, deploy, applytest.Command("y", "run", "fail no")), "run"); err != nil || !r.Partial() {
		t.Fatal(err, r.Outcome)
	}
	h.Did(t, "rolled back", "fail no", "put /built yes", "put /deployed yes")
}

func TestARollbackFiresNoTriggerForACommandThatDidNotRun(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.Once(chain("one", "onlyif", "has /asks yes")))
	h.Ran = nil
	conf, build, deploy := chain("two", "onlyif", "has /asks yes")
	if r, err := h.Apply(applytest.Once(conf, build, deploy, applytest.Command("y", "run", "fail no")), "run"); err != nil || !r.Partial() {
		t.Fatal(err, r.Outcome)
	}
	h.Did(t, "rolled back", "fail no")
	if due := h.Snapshot(t).Due; len(due) > 0 {
		t.Errorf("%v is pending", due)
	}
}

func TestARollbackReportsATriggeredCommandThatHasNoUndo(t *testing.T) {
	h := applytest.NewProgramHost(t)
	release := func(version string) *scrolls.Scroll {
		return applytest.Once(applytest.FileGlyph("/etc/conf", version), applytest.FileGlyph("/pending", version),
			applytest.Command("migrate", "run", "put /pending one", "onlyif", "has /pending two", "triggered_by", "file:/etc/conf"),
			applytest.Command("switch", "run", "fail no", "onlyif", "has /etc/conf two", "triggered_by", "file:/etc/conf"))
	}
	h.MustApply(t, release("one"))
	r, err := h.Apply(release("two"), "run")
	if err != nil {
		t.Fatal(err)
	}
	h.Did(t, "rolled back", "put /pending one", "fail no")
	applytest.Says(t, applytest.ReportText(t, r), "except what has no undo", "command:migrate: it ran, and has no undo")
}

func TestAFailingCommandIsNotRepeatedIfRetryIsFalse(t *testing.T) {
	for retry, want := range map[bool][]string{true: {"fail no", "fail no"}, false: {"fail no"}} {
		h := applytest.NewProgramHost(t)
		s := applytest.Once(applytest.Command("migrate", "run", "fail no", "retry", retry))
		s.Leaves[0].Policy.Retry = scrolls.BuiltinPolicy.Retry
		s.Leaves[0].Policy.Retry.MaxAttempts = 2
		if r, err := h.Apply(s, "run"); err != nil || !r.Partial() {
			t.Fatal(err, r.Outcome)
		}
		h.Did(t, "it failed", want...)
	}
}

func TestATriggeredCommandBlockedByAFailureRunsInTheNextApply(t *testing.T) {
	h := applytest.NewProgramHost(t)
	of := func(content string, more ...*scrolls.Glyph) *scrolls.Scroll {
		conf, build, deploy := chain(content)
		s := applytest.ScrollOf(applytest.LeafOf("b", conf, build), applytest.LeafOf("d", append(more, deploy)...))
		s.Leaves[1].Policy.Retry.MaxAttempts = 1
		return s
	}
	h.MustApply(t, of("one"))
	h.Ran = nil
	if r, err := h.Apply(of("two", applytest.Command("y", "run", "fail no")), "run"); err != nil || !r.Partial() {
		t.Fatal(err, r.Outcome)
	}
	h.Did(t, "its leaf failed", "put /built yes", "fail no")
	h.MustApply(t, of("two"))
	h.Did(t, "the next run", "put /deployed yes")
}

func TestTriggerChainsCannotLoopAndAWrongOrderGetsAWarning(t *testing.T) {
	h := applytest.NewProgramHost(t)
	of := func(content string) *scrolls.Scroll {
		conf, build, deploy := chain(content, "triggered_by", "file:/etc/conf command:deploy")
		return applytest.Once(conf, build, deploy)
	}
	h.MustApply(t, of("one"))
	h.Ran = nil
	applytest.Says(t, applytest.PlanText(t, h.MustApply(t, of("two")).Plan), "triggered_by does not fire when command:deploy runs by its own trigger")
	h.Did(t, "the file changed", "put /built yes", "put /deployed yes")
	h.MustApply(t, of("two"))
	h.Did(t, "nothing changed")
}

// sharedChain has two leaves that each declare the whole chain, for a file of their own. An empty content leaves a leaf out.
func sharedChain(a, b string, moreInA ...*scrolls.Glyph) *scrolls.Scroll {
	site := func(path, content string, more ...*scrolls.Glyph) []*scrolls.Glyph {
		if content == "" {
			return nil
		}
		_, build, deploy := chain("", "triggered_by", "file:"+path)
		return append([]*scrolls.Glyph{applytest.FileGlyph(path, content), build, deploy}, more...)
	}
	return applytest.Leaves(site("/etc/a", a, moreInA...), site("/etc/b", b))
}

func TestSharedTriggeredCommandsRunForEachPartOfTheScrollWhoseFileChanges(t *testing.T) {
	h := applytest.NewProgramHost(t)
	const build, deploy = "put /built yes", "put /deployed yes"
	fails := applytest.Command("y", "run", "fail no")
	for _, step := range []struct {
		when   string
		scroll *scrolls.Scroll
		want   []string
	}{
		{"at first", sharedChain("1", "1"), []string{build, deploy, build, deploy}},
		{"the second file changed", sharedChain("1", "2"), []string{build, deploy}},
		{"the first file changed", sharedChain("2", "2"), []string{build, deploy, deploy}}, // both leaves watch build
		{"both changed", sharedChain("3", "3"), []string{build, deploy, build, deploy}},
		{"nothing changed", sharedChain("3", "3"), nil},
		{"the first leaf fails", sharedChain("4", "4", fails), []string{"fail no", build, deploy, build, deploy}},
		{"it is as before", sharedChain("3", "4"), nil},
		{"the first leaf goes", sharedChain("", "4"), []string{build, deploy}},
		{"the last one goes", nil, []string{"take /deployed", "take /built"}},
	} {
		r, err := h.Apply(step.scroll, "run")
		if err != nil {
			t.Fatal(step.when, err)
		}
		if reported := applytest.PlanText(t, r.Plan); strings.Contains(reported, "Warnings") || strings.Contains(reported, "other changes") {
			t.Errorf("%s, the plan is\n%s", step.when, reported)
		}
		h.Did(t, step.when, step.want...)
		if due := h.Snapshot(t).Due; len(due) > 0 {
			t.Errorf("%s: %v is pending", step.when, due)
		}
	}
}
