package enginetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/tools/txtar"

	"golem/apply"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// An idleReconciler succeeds in every change and undo, and does nothing.
type idleReconciler struct{ port.Reconciler }

func (idleReconciler) Enact(context.Context, *port.World, port.Store, []*port.Turn) (int, error) {
	return -1, nil
}

func (idleReconciler) Undo(context.Context, *port.World, port.Store, *state.Step) error { return nil }

// An undoStory is the first scroll of a kind's file in testdata/says, on its host.
type undoStory struct {
	*wholeHost
	t      *testing.T
	text   string
	broken string   // the resource type whose undo does nothing; "" for none
	sorts  []string // the resource types that the scroll changes
}

func newUndoStory(t *testing.T, file, broken string) *undoStory {
	parts, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	s := &undoStory{wholeHost: newWholeHost(t), t: t, broken: broken}
	for _, part := range parts.Files {
		if strings.HasSuffix(part.Name, ": scroll") {
			s.text = string(part.Data)
			break
		}
		s.byHand(t, string(part.Data))
	}
	return s
}

// breakUndo makes the broken type's reconciler do nothing, until the test ends.
func (s *undoStory) breakUndo() {
	own := port.TypeOf(s.broken)
	if _, isBroken := own.Reconciler.(idleReconciler); isBroken || own.Reconciler == nil {
		return
	}
	working := *own
	s.t.Cleanup(func() { *own = working })
	own.Reconciler, own.Undoing.Stays = idleReconciler{own.Reconciler}, func(s *state.Step, _ bool) string { return s.Stays }
	own.Undoing.Halt = func(context.Context, *port.World, port.Store, *state.Step) error { return nil }
}

// options returns the options that apply the story's scroll, with more text behind it.
func (s *undoStory) options(more string) apply.Options {
	dir := filepath.Join(s.Dir, "scroll")
	err := errors.Join(os.CopyFS(dir, os.DirFS(applytest.ArchiveDir())), os.WriteFile(dir+"/main.hcl", []byte(s.text+more), 0o644))
	if err != nil {
		s.t.Fatal(err)
	}
	scroll, err := scrolls.Load(dir, scrolls.Options{Kinds: reconcilers.Kinds(), Checks: checks.Kinds, Name: "run"})
	if err != nil {
		s.t.Fatal(err)
	}
	return apply.Options{Scroll: scroll, Lineage: "run", Approve: func(p *plan.Plan) (bool, error) {
		for _, leaf := range p.Leaves {
			for _, turn := range leaf.Turns {
				if turn.Acts && !slices.Contains(s.sorts, turn.Sort) {
					s.sorts = append(s.sorts, turn.Sort)
				}
			}
		}
		return true, nil
	}}
}

func (s *undoStory) mustRun(o apply.Options) {
	o.Lineage = "run"
	if r, err := s.ApplyAs(context.Background(), o, nil); err != nil || r.Partial() {
		s.t.Fatalf("%v %+v", err, applytest.Failures(r))
	}
}

// undoByPlan runs a removal or a rollback, and returns its report and whether golem calls it complete.
func (s *undoStory) undoByPlan(o apply.Options) (string, bool) {
	o.Lineage, o.Approve = "run", func(*plan.Plan) (bool, error) {
		s.breakUndo()
		return true, nil
	}
	r, err := s.ApplyAs(context.Background(), o, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	if r.Partial() == r.UndoComplete {
		s.t.Errorf("the run is %s, and undo_complete is %v", r.Outcome, r.UndoComplete)
	}
	return applytest.ReportText(s.t, r), !r.Partial()
}

// atCheck has a function called in place of the scroll's check, after all changes, and returns that check's block.
func (s *undoStory) atCheck(check func() error) string {
	arrange := s.Arrange
	s.Arrange = func(opened *theHost.Host) {
		arrange(opened)
		answer := opened.Exec
		opened.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			if c.Argv[0] == "probe" && s.sorts != nil {
				return theHost.Output{}, check()
			}
			if c.Argv[0] == "probe" || c.Argv[0] == "systemd-run" {
				return theHost.Output{}, nil
			}
			return answer(ctx, c)
		}
	}
	return "\ncheck \"command\" {\n  run = [\"probe\"]\n}\npolicy {\n  on_worse = \"ignore\"\n}\n"
}

// waysToUndo has each way to undo a story. It returns golem's text, and whether golem calls the undo complete.
func waysToUndo() map[string]func(*undoStory) (string, bool) {
	return map[string]func(*undoStory) (string, bool){
		"destroy": func(s *undoStory) (string, bool) {
			s.mustRun(s.options(""))
			return s.undoByPlan(apply.Options{})
		},
		"rollback": func(s *undoStory) (string, bool) {
			s.mustRun(apply.Options{Scroll: applytest.Once(applytest.FileGlyph("/first", "x"))})
			s.mustRun(apply.Options{})
			s.mustRun(s.options(""))
			return s.undoByPlan(apply.Options{Back: &revisions.Back{To: 2}})
		},
		"rollback of a destroy": func(s *undoStory) (string, bool) {
			s.mustRun(s.options(""))
			s.mustRun(apply.Options{})
			return s.undoByPlan(apply.Options{Back: &revisions.Back{To: 1}})
		},
		"failed leaf": func(s *undoStory) (string, bool) {
			r, err := s.ApplyAs(context.Background(), s.options(s.atCheck(func() error {
				s.breakUndo()
				return os.ErrInvalid
			})), nil)
			if err != nil || !r.Partial() {
				s.t.Fatalf("the run is %s: %v", r.Outcome, err)
			}
			return applytest.ReportText(s.t, r), r.UndoComplete
		},
		"recovery": func(s *undoStory) (string, bool) {
			o := s.options(s.atCheck(func() error { return nil }))
			if !applytest.Dies(func() {
				_, _ = s.ApplyAs(context.Background(), withDeathAtCheck(o), nil) // it does not return
			}) {
				s.t.Fatal("the run has no check")
			}
			s.breakUndo()
			var r *apply.Recovered
			err := s.On(nil, func(o apply.Options) (err error) {
				r, err = apply.Recover(context.Background(), o)
				return err
			})
			return fmt.Sprint(r.Sentence(), err), err == nil && !r.NeedsAttention()
		},
		"automatic rollback": func(s *undoStory) (string, bool) {
			o, program := s.options(s.atCheck(func() error { return nil })), filepath.Join(s.Dir, "golem")
			if err := os.WriteFile(program, []byte("golem"), 0o755); err != nil {
				s.t.Fatal(err)
			}
			o.Confirm = &apply.Confirm{Within: time.Hour, Program: program, Args: []string{"return"}}
			s.mustRun(o)
			s.breakUndo()
			r, err := (&applytest.UnitHost{TempHost: s.TempHost}).TakenBack(nil)
			if err != nil {
				return err.Error(), false
			}
			return r.Sentence(), r.UndoComplete
		},
	}
}

// withDeathAtCheck has golem killed when it begins the leaf's check.
func withDeathAtCheck(o apply.Options) apply.Options {
	o.Tell = func(e apply.Event) {
		if e.Type == "checking" {
			panic(applytest.Death{At: e.Type})
		}
	}
	return o
}

// successWords are the words with which a report's line calls a leaf or a run undone.
var successWords = regexp.MustCompile(`(?m)^(rolled back|Rolled back|done|Applied)|its changes were undone`)

// The test replaces reconcilers, so it must not run in parallel with any other.
func TestAnUndoThatDoesNothingIsNeverCalledComplete(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the stories name root as the owner")
	}
	stories := []string{"absent", "directory_recursive", "file_written_once"}
	for _, kind := range port.Kinds() {
		// e2e/databases breaks the undos of databases and their users. The undo of a dataset changes nothing.
		if !slices.Contains([]string{"database", "database_user", "dataset"}, kind.Name) {
			stories = append(stories, kind.Name)
		}
	}
	for _, name := range stories {
		for _, way := range slices.Sorted(maps.Keys(waysToUndo())) {
			if name == "command" && way == "rollback of a destroy" {
				continue // that undoes no command, but runs it
			}
			t.Run(name+"/"+way, func(t *testing.T) { breakEachUndo(t, "testdata/says/"+name+".txtar", waysToUndo()[way]) })
		}
	}
}

// breakEachUndo undoes a story once as it is, and once for each of its resource types with an undo that does nothing.
func breakEachUndo(t *testing.T, file string, undo func(*undoStory) (string, bool)) {
	whole := newUndoStory(t, file, "")
	if text, isComplete := undo(whole); !isComplete || len(whole.sorts) == 0 {
		t.Fatalf("a working undo of %q is not complete:\n%s", whole.sorts, text)
	}
	for _, sort := range whole.sorts {
		t.Run(sort, func(t *testing.T) {
			text, isComplete := undo(newUndoStory(t, file, sort))
			if isComplete || successWords.MatchString(text) {
				t.Errorf("the undo did nothing, and golem says:\n%s", text)
			}
		})
	}
}

// The test replaces a reconciler, so it must not run in parallel with any other.
func TestARollbackOfAnUpgradeThatDoesNothingIsNotCalledComplete(t *testing.T) {
	h := upgradableHost(t, "server")
	h.MustEnact(applytest.Upgrade())
	o, broken := h.RollbackUpgrade(), &undoStory{t: t, broken: port.UpgradeSort}
	o.Approve = func(*plan.Plan) (bool, error) {
		broken.breakUndo()
		return true, nil
	}
	r, err := h.Enact(o)
	if err != nil || !r.Partial() {
		t.Fatalf("the run is %s: %v", r.Outcome, err)
	}
	applytest.Says(t, fmt.Sprint(applytest.Failures(r)), "the package server still has the version 7", "the package rival is still missing")
	if text := applytest.ReportText(t, r); successWords.MatchString(text) {
		t.Errorf("the rollback did nothing, and golem says:\n%s", text)
	}
}

func TestAFileThatAnUndoScriptWritesAgainIsNamed(t *testing.T) {
	t.Parallel()
	glyphs := func(more ...*scrolls.Glyph) *scrolls.Scroll {
		script := applytest.Command("setup", "run", "put /ran yes", "undo", "put /etc/conf new")
		return applytest.Once(append([]*scrolls.Glyph{script, applytest.FileGlyph("/etc/conf", "new")}, more...)...)
	}
	for name, run := range map[string]func(*applytest.ProgramHost) (*apply.Report, error){
		"failed leaf": func(h *applytest.ProgramHost) (*apply.Report, error) {
			return h.Apply(glyphs(applytest.Command("last", "run", "fail no", "undo", "take /none")), "run")
		},
		"destroy": func(h *applytest.ProgramHost) (*apply.Report, error) {
			h.MustApply(t, glyphs())
			return h.Apply(nil, "run")
		},
	} {
		r, err := run(applytest.ProgramsAt(applytest.HostWith(t, map[string]string{"/etc/conf": "old"})))
		if err != nil || !r.Partial() || r.UndoComplete {
			t.Fatalf("%s: the run is %s, and undo_complete is %v: %v", name, r.Outcome, r.UndoComplete, err)
		}
		applytest.Says(t, fmt.Sprint(applytest.Failures(r)), "/etc/conf is there again")
	}
}

func TestAnotherWriteAfterAnUndoIsNoAlarm(t *testing.T) {
	t.Parallel()
	h := applytest.ProgramsAt(applytest.HostWith(t, map[string]string{"/etc/conf": "old"}))
	h.MustApply(t, applytest.Once(applytest.Command("setup", "run", "put /ran yes", "undo", "put /etc/conf own"), applytest.FileGlyph("/etc/conf", "new")))
	h.MustApply(t, nil)
}

func TestAnUndoScriptThatLeavesTheCreatedFileFailsOneRun(t *testing.T) {
	t.Parallel()
	h := applytest.NewProgramHost(t)
	h.MustApply(t, applytest.Once(applytest.Command("setup", "run", "put /made yes", "undo", "take /none", "creates", "/made")))
	r, err := h.Apply(nil, "run")
	if err != nil || !r.Partial() || r.UndoComplete {
		t.Fatalf("the run is %s, and undo_complete is %v: %v", r.Outcome, r.UndoComplete, err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "its undo ran, but /made is still there", "golem no longer manages it")
	if r := h.MustApply(t, nil); !r.Plan.Empty() {
		t.Errorf("the next destroy has work:\n%s", applytest.PlanText(t, r.Plan))
	}
}

// A blindReconciler undoes its steps, but cannot read the result.
type blindReconciler struct{ port.Reconciler }

func (blindReconciler) ReadBack(context.Context, *port.World, *port.Reading) error {
	return theHost.Wrap(unix.EIO, "look at", "/etc/conf")
}

func TestAnUndoThatCannotBeReadBackIsNotCalledRestored(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/conf": "old"})
	h.MustApply(t, applytest.Once(applytest.FileGlyph("/etc/conf", "new")))
	working := port.TypeOf(port.PathSort).Reconciler
	defer func() { port.TypeOf(port.PathSort).Reconciler = working }()
	r, err := h.ApplyAs(context.Background(), apply.Options{Lineage: "run", Approve: func(*plan.Plan) (bool, error) {
		port.TypeOf(port.PathSort).Reconciler = blindReconciler{working}
		return true, nil
	}}, nil)
	if err != nil || !r.Partial() || r.UndoComplete {
		t.Fatalf("the run is %s, and undo_complete is %v: %v", r.Outcome, r.UndoComplete, err)
	}
	applytest.Says(t, fmt.Sprint(applytest.Failures(r)), "cannot tell whether the undo took effect: look at /etc/conf")
	if text := applytest.ReportText(t, r); successWords.MatchString(text) || strings.Contains(text, "restored") {
		t.Errorf("golem says:\n%s", text)
	}
}
