package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// keyCommand makes /key with a text, and has further arguments.
func keyCommand(text string, attrs ...any) *scrolls.Glyph {
	return applytest.Command("key", append([]any{"run", "put /key " + text}, attrs...)...)
}

// refusalOf returns the refusal with which an apply ends.
func refusalOf(t *testing.T, h *applytest.ProgramHost, s *scrolls.Scroll) *plan.Refusal {
	t.Helper()
	_, err := h.Apply(s, "run")
	refusal, isRefused := errors.AsType[*plan.Refusal](err)
	if !isRefused {
		t.Fatalf("it is not refused: %v", err)
	}
	h.Did(t, "refused")
	return refusal
}

// pasted returns the argument that a cure sets.
func pasted(cure string) []any {
	words := strings.Fields(cure)
	return []any{words[0], strings.Trim(words[2], `"`)}
}

func rollBack(t *testing.T, h *applytest.ProgramHost, to int) string {
	t.Helper()
	r, err := h.ApplyAs(t.Context(), apply.Options{Lineage: "run", Back: &revisions.Back{To: to}}, nil)
	if err != nil || r.Partial() {
		t.Fatalf("rollback: %v %+v", err, applytest.Failures(r))
	}
	return applytest.PlanText(t, r.Plan)
}

func wantBackup(t *testing.T, h *applytest.ProgramHost, content string) {
	t.Helper()
	if all := h.Backups(t); !slices.Contains(all, content) {
		t.Errorf("the backups have %q, and not %q", all, content)
	}
}

func TestARenamedCommandWithAnUndoIsRefused(t *testing.T) {
	h := applytest.NewProgramHost(t)
	named := func(name string) *scrolls.Scroll {
		return applytest.Once(applytest.Command(name, "run", "put /key one", "undo", "take /key"))
	}
	h.MustApply(t, named("key"))
	h.Did(t, "the first apply", "put /key one")
	applytest.Says(t, refusalOf(t, h, named("new-key")).Hint(), `moved_from = "command:key"`)
}

func TestANewVersionThatCouldDestroyTheOldResultNeedsOnChange(t *testing.T) {
	for name, c := range map[string]struct {
		attrs []any
		what  string
		runs  map[string][]string // by on_change
	}{
		"the same undo": {
			[]any{"undo", "take /key"},
			"would first run the undo (take /key)",
			map[string][]string{"keep": nil, "rerun": {"put /key two"}, "replace": {"take /key", "put /key two"}},
		},
		"the same creates": {
			[]any{"creates", "/key"},
			"although /key exists",
			map[string][]string{"keep": nil, "rerun": {"put /key two"}, "replace": {"put /key two"}},
		},
	} {
		for i := range len(c.runs) {
			t.Run(fmt.Sprint(name, i), func(t *testing.T) {
				h := applytest.NewProgramHost(t)
				h.MustApply(t, applytest.Once(keyCommand("one", c.attrs...)))
				h.Did(t, "at first", "put /key one")
				refusal := refusalOf(t, h, applytest.Once(keyCommand("two", c.attrs...)))
				applytest.Says(t, refusal.What, c.what)
				cure := pasted(refusal.Cures[i])
				cured := applytest.Once(keyCommand("two", slices.Concat(c.attrs, cure)...))
				h.MustApply(t, cured)
				h.Did(t, refusal.Cures[i], c.runs[cure[1].(string)]...)
				applytest.Says(t, applytest.PlanText(t, h.MustApply(t, cured).Plan), "No changes.")
			})
		}
	}
}

func TestANewVersionIsRefusedAlsoIfItsUndoWouldRunEarly(t *testing.T) {
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.Once(applytest.FileGlyph("/above", ""), keyCommand("one", "undo", "take /key")))
	h.Ran = nil
	refusalOf(t, h, applytest.Once(keyCommand("two", "undo", "take /key")))
}

func TestANewVersionThatCannotDestroyTheOldResultNeedsNoOnChange(t *testing.T) {
	for name, c := range map[string]struct{ old, next []any }{
		"no undo":                {},
		"another undo":           {[]any{"undo", "take /key"}, []any{"undo", "take /key now"}},
		"another creates":        {[]any{"creates", "/key"}, []any{"creates", "/etc/found"}},
		"a trigger":              {[]any{"undo", "take /key"}, []any{"undo", "take /key", "triggered_by", "/conf"}},
		"found":                  {[]any{"undo", "put /key %s", "found", "get /etc/found"}, []any{"undo", "put /key %s", "found", "get /etc/found"}},
		"an undo that is a noop": {[]any{"undo", "true"}, []any{"undo", "true"}},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewProgramHost(t)
			h.MustApply(t, applytest.Once(keyCommand("one", c.old...)))
			if _, _, err := h.Planned(applytest.Once(keyCommand("two", c.next...)), "run"); err != nil {
				t.Error(err)
			}
		})
	}
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.Once(keyCommand("one", "creates", "/key")))
	h.MustApply(t, applytest.Once(keyCommand("one", "creates", "/key"), applytest.Command("loss", "run", "take /key")))
	h.MustApply(t, applytest.Once(keyCommand("two", "creates", "/key")))
	h.Content(t, "/key", "two")
}

func TestKeepRunsANewVersionOnlyWhenAGuardAsks(t *testing.T) {
	h := applytest.NewProgramHost(t)
	version := func(text string, more ...*scrolls.Glyph) *scrolls.Scroll {
		return applytest.Once(append(more, keyCommand(text, "undo", "take /key", "unless", "get /key", "on_change", "keep"))...)
	}
	lose := func(n string) *scrolls.Glyph { return applytest.Command("loss", "run", "take /key "+n) }
	h.MustApply(t, version("one"))
	applytest.Says(t, applytest.PlanText(t, h.MustApply(t, version("two")).Plan), `record   on_change is "keep"`)
	h.MustApply(t, version("three", lose("1")))
	h.Did(t, "while the plan saw the key", "put /key one", "take /key 1")
	h.MustApply(t, version("four", lose("1")))
	h.Did(t, "a new version without the key", "put /key four")
	h.MustApply(t, nil)
	h.Did(t, "destroyed", "take /key")
	h.CheckJournal(t)
}

func TestARollbackRunsNothingForAVersionThatWasOnlyRecorded(t *testing.T) {
	h := applytest.NewProgramHost(t)
	both := func(text string, attrs ...any) *scrolls.Scroll {
		attrs = append(attrs, "undo", "take /key")
		return applytest.Once(keyCommand(text, attrs...), applytest.Command("other", append(attrs, "run", "put /other "+text)...))
	}
	h.MustApply(t, both("one"))
	h.Ran = nil
	h.MustApply(t, both("two", "on_change", "keep"))
	h.MustApply(t, both("two"))
	rollBack(t, h, 1)
	h.Did(t, "recorded and rolled back")
	applytest.Says(t, applytest.PlanText(t, h.MustApply(t, both("one")).Plan), "No changes.")
}

// withRandomKeys lets each run of `put /key …` on h make another key, like "one 1".
func withRandomKeys(h *applytest.ProgramHost) *applytest.ProgramHost {
	arrange, runs := h.Arrange, 0
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		exec := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if c.Argv[0] == "put" && c.Argv[1] == "/key" {
				runs++
				c.Argv = []string{"put", "/key", fmt.Sprint(c.Argv[2], " ", runs)}
			}
			return exec(ctx, c)
		}
	}
	return h
}

// keyWays are the ways in which a new version replaces a key.
var keyWays = map[string][]any{
	"with an undo":    {"creates", "/key", "on_change", "replace", "undo", "take /key"},
	"without an undo": {"creates", "/key", "on_change", "replace"},
	"rerun":           {"creates", "/key", "on_change", "rerun", "undo", "take /key"},
}

func TestARollbackRestoresTheFileInCreates(t *testing.T) {
	for name, attrs := range keyWays {
		for _, above := range [][]*scrolls.Glyph{nil, {applytest.FileGlyph("/above", "")}} { // its removal makes the undo run early
			t.Run(fmt.Sprint(name, len(above)), func(t *testing.T) {
				h := withRandomKeys(applytest.NewProgramHost(t))
				h.MustApply(t, applytest.Once(append(above, keyCommand("one", attrs...))...))
				r := h.MustApply(t, applytest.Once(keyCommand("two", attrs...)))
				applytest.Says(t, applytest.PlanText(t, r.Plan), "saved before its undo or new version ran")
				wantBackup(t, h, "one 1")
				h.MustApply(t, applytest.Once(keyCommand("three", attrs...)))
				applytest.Says(t, rollBack(t, h, 2), "then restores /key from the journal")
				h.Content(t, "/key", "two 2")
				wantBackup(t, h, "three 3")
				rollBack(t, h, 1)
				h.Content(t, "/key", "one 1")
				h.CheckJournal(t)
			})
		}
	}
}

func TestARollbackOfReplaceRestoresTheKeyOfAVersionWithKeep(t *testing.T) {
	h := withRandomKeys(applytest.NewProgramHost(t))
	h.MustApply(t, applytest.Once(keyCommand("one", "creates", "/key", "undo", "take /key", "on_change", "keep")))
	h.MustApply(t, applytest.Once(keyCommand("two", keyWays["with an undo"]...)))
	rollBack(t, h, 1)
	h.Content(t, "/key", "one 1")
}

func TestARollbackWithoutAnUndoLeavesNewerDataInCreates(t *testing.T) {
	h := applytest.NewProgramHost(t)
	migration := func(version string) *scrolls.Scroll {
		return applytest.Once(applytest.Command("db", "run", "put /schema "+version, "creates", "/db", "on_change", "rerun"))
	}
	h.MustApply(t, applytest.Once(applytest.Command("db", "run", "put /db empty", "creates", "/db")))
	h.MustApply(t, migration("one"))
	h.MustApply(t, migration("two"))
	h.WriteFile(t, "/db", "rows")
	rollBack(t, h, 2)
	h.Content(t, "/db", "rows")
	h.MustApply(t, migration("two"))
	h.WriteFile(t, "/db-wal", "more rows")
	if said := rollBack(t, h, 2); strings.Contains(said, "restores") {
		t.Errorf("a database in use:\n%s", said)
	}
}

func TestADestroySavesTheFileInCreatesAndItsRollbackRestoresIt(t *testing.T) {
	h := withRandomKeys(applytest.NewProgramHost(t))
	h.MustApply(t, applytest.Once(keyCommand("one", "creates", "/key", "undo", "take /key")))
	h.WriteFile(t, "/key.pub", "public")
	h.MustApply(t, nil)
	wantBackup(t, h, "one 1")
	h.WriteFile(t, "/key.pub", "of another key")
	rollBack(t, h, 1)
	h.Content(t, "/key", "one 1")
	h.Content(t, "/key.pub", "public")
	wantBackup(t, h, "of another key")
}

func TestThePlanKnowsThatAnUndoTakesTheFileInCreates(t *testing.T) {
	for undo, isGone := range map[string]bool{"take /keys/key": true, "put /other text": false} {
		h := applytest.NewProgramHost(t)
		key := applytest.Command("key", "run", "put /keys/key one", "creates", "/keys/key", "undo", undo)
		h.MustApply(t, applytest.Once(applytest.Glyph("directory", scrolls.Attrs{"path": "/keys"}), key))
		r, err := h.Apply(nil, "run")
		if err != nil {
			t.Fatal(err)
		}
		applytest.Says(t, applytest.PlanText(t, r.Plan), "- directory:/keys  remove")
		if _, err := os.Stat(h.RootDir + "/keys"); os.IsNotExist(err) != isGone || r.Partial() == isGone {
			t.Errorf("after the undo %q: %v, %v", undo, err, applytest.Failures(r))
		}
	}
}

func TestAFailedLeafRestoresTheFileInCreates(t *testing.T) {
	for name, attrs := range keyWays {
		t.Run(name, func(t *testing.T) {
			h := withRandomKeys(applytest.NewProgramHost(t))
			h.MustApply(t, applytest.Once(keyCommand("one", attrs...)))
			r, err := h.Apply(applytest.Once(keyCommand("two", attrs...), applytest.Command("later", "run", "fail no")), "run")
			if err != nil || !r.Partial() {
				t.Fatalf("%v %s", err, applytest.ReportText(t, r))
			}
			is, saved := "one 1", "two 2"
			if name == "rerun" { // it undoes nothing
				is, saved = saved, is
			}
			h.Content(t, "/key", is)
			wantBackup(t, h, saved)
		})
	}
}

func TestAKillAtAnyPointOfANewVersionLosesNoKey(t *testing.T) {
	stage := func() *applytest.ProgramHost {
		h, _ := stageCommands(t, []string{"commands key one"})
		h.WriteFile(t, "/key", "precious")
		return h
	}
	for _, n := range applytest.SomeOf(t, stage().CallsOf(t, commandStory("commands key two"), nil), 2) {
		h := stage()
		h.MustDie(t, "commands key two", n)
		if _, err := h.ApplyAs(t.Context(), apply.Options{Lineage: "other", Scroll: applytest.Once(applytest.FileGlyph("/f", ""))}, nil); err != nil {
			t.Fatal(err)
		}
		if is := h.ReadFile(t, "/key"); is != "precious" && (is != "two" || !slices.Contains(h.Backups(t), "precious")) {
			t.Fatalf("killed at %d, the file has %q, and the backups %q", n, is, h.Backups(t))
		}
		h.Remove()
	}
}

func TestGuardsDoNotSkipANewSecretInStdin(t *testing.T) {
	password := func(text string, attrs ...any) *scrolls.Scroll {
		g := keyCommand("set", append(attrs, "stdin", text, "unless", "get /key", "undo", "take /key")...)
		g.Secret = []string{"stdin"}
		return applytest.Once(g)
	}
	for i, runs := range [][]string{{"put /key set"}, nil} {
		h := applytest.NewProgramHost(t)
		h.WriteFile(t, "/key", "older than the scroll")
		h.MustApply(t, password("first secret"))
		refusal := refusalOf(t, h, password("second secret"))
		h.MustApply(t, password("second secret", pasted(refusal.Cures[i])...))
		h.MustApply(t, nil)
		h.Did(t, refusal.Cures[i], runs...)
	}
}

func TestAFailedCommandIsTriedAgainOnlyIfThatIsSafe(t *testing.T) {
	const run = "half /x boom"
	for name, c := range map[string]struct {
		attrs []any
		isNew bool // an earlier version has run
		want  []string
	}{
		"no undo":          {want: []string{run}},
		"only a guard":     {attrs: []any{"unless", "has /x done"}, want: []string{run}},
		"retry":            {attrs: []any{"retry", true}, want: []string{run, run}},
		"an undo":          {attrs: []any{"undo", "take /x"}, want: []string{run, "take /x", run, "take /x"}},
		"an undo, but not": {attrs: []any{"undo", "take /x", "retry", false}, want: []string{run, "take /x"}},
		"rerun":            {attrs: []any{"undo", "take /x", "on_change", "rerun"}, isNew: true, want: []string{run}},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewProgramHost(t)
			if c.isNew {
				h.MustApply(t, applytest.Once(applytest.Command("x", append(c.attrs, "run", "put /x one")...)))
				h.Ran = nil
			}
			s := applytest.Once(applytest.Command("x", append(c.attrs, "run", run)...))
			s.Leaves[0].Policy.Retry.MaxAttempts = 2
			if r, err := h.Apply(s, "run"); err != nil || !r.Partial() {
				t.Fatalf("%v %s", err, applytest.ReportText(t, r))
			}
			h.Did(t, "in all", c.want...)
		})
	}
}

func TestAFailedTriggeredRunIsTriedAgainOnlyWithRetry(t *testing.T) {
	for retries, attrs := range [][]any{{"undo", "take /x"}, {"retry", true}} {
		h := applytest.NewProgramHost(t)
		version := func(conf string) *scrolls.Scroll {
			s := applytest.Once(applytest.FileGlyph("/conf", conf), applytest.Command("x", append(attrs, "run", "has /conf good", "triggered_by", "/conf")...))
			s.Leaves[0].Policy.Retry.MaxAttempts = 2
			return s
		}
		h.MustApply(t, version("good"))
		h.Ran = nil
		if r, err := h.Apply(version("bad"), "run"); err != nil || !r.Partial() {
			t.Fatalf("%v %s", err, applytest.ReportText(t, r))
		}
		h.Did(t, fmt.Sprint(attrs), slices.Repeat([]string{"has /conf good"}, 2+retries)...) // the last run loads the restored file
	}
}
