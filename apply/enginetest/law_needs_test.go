package enginetest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

// The programs of commands, and the directory that some of them run in, come with other glyphs of the same scroll.
const (
	fileTool, packageTool, archiveTool = "/usr/reg", "kit", "/srv/app/bin/run"
	workDir                            = "/work"
)

// A needyHost has commands that run and are undone only while what they need is there.
type needyHost struct {
	*applytest.PkgHost
	uses map[scrolls.Key]map[scrolls.Key]bool // what each command ever needed, and the other way round
	told string                               // the reports of the runs that failed
}

func newNeedyHost(t applytest.Tester) *needyHost {
	h := &needyHost{PkgHost: applytest.NewPkgHost(t), uses: map[scrolls.Key]map[scrolls.Key]bool{}}
	h.Machine.Archive = []*fake.Package{applytest.Pkg("kit", "1.0", "depends part"), applytest.Pkg("part", "1.0")}
	if err := os.Mkdir(h.RootDir+"/made", 0o755); err != nil {
		t.Fatal(err)
	}
	programs, arrange := fake.Programs{Root: h.RootDir}, h.Arrange
	h.Arrange = func(host *theHost.Host) {
		arrange(host)
		host.Sleep = func(context.Context, time.Duration) error { return nil }
		apt := host.Exec
		host.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			switch tool := c.Argv[0]; {
			case tool == packageTool && h.Machine.Packages[tool] == nil, strings.HasPrefix(tool, "/") && missesAt(h.RootDir+tool), missesAt(h.RootDir + c.Dir):
				return theHost.Output{}, fmt.Errorf("run %s in %s: %w", tool, c.Dir, unix.ENOENT)
			case tool == packageTool, strings.HasPrefix(tool, "/"):
				c.Argv = c.Argv[1:]
			}
			a, ok := programs.Run(c.Argv...)
			switch {
			case !ok:
				return apt(ctx, c)
			case a.Code != 0:
				return theHost.Output{}, &theHost.CommandError{Argv: c.Argv, Code: a.Code, Message: a.Err, Err: fmt.Errorf("exit status %d", a.Code)}
			}
			return theHost.Output{Stdout: []byte(a.Out)}, nil
		}
	}
	return h
}

func missesAt(path string) bool {
	_, err := os.Stat(path)
	return err != nil
}

// drawNeedy draws a scroll in which each command stands behind what it needs, in any leaves.
func (h *needyHost) drawNeedy(t *rapid.T) *scrolls.Scroll {
	var all []*scrolls.Glyph
	needs := map[string]*scrolls.Glyph{
		fileTool:    applytest.FileGlyph(fileTool, rapid.SampledFrom([]string{"v1", "v2"}).Draw(t, "tool")),
		packageTool: applytest.Glyph("apt", scrolls.Attrs{"name": packageTool, "hold": rapid.Bool().Draw(t, "hold")}),
		archiveTool: applytest.Archive("/srv/app", applytest.LawArchives[0], scrolls.Attrs{"exclude": []any{rapid.SampledFrom([]string{"conf", "lib"}).Draw(t, "exclude")}}),
		workDir:     applytest.Glyph("directory", scrolls.Attrs{"path": workDir, "mode": rapid.SampledFrom([]string{"0755", "0700"}).Draw(t, "mode")}),
	}
	first := map[string]int{} // the first command that needs it
	names := rapid.Permutation([]string{"a", "b", "c", "d"}).Draw(t, "commands")
	for i, name := range names[:rapid.IntRange(0, 4).Draw(t, "how many")] {
		tool := rapid.SampledFrom([]string{fileTool, packageTool, archiveTool}).Draw(t, "tool of "+name)
		attrs := []any{"run", tool + " put /made/" + name + " " + rapid.SampledFrom([]string{"x", "y"}).Draw(t, name), "undo", tool + " take /made/" + name}
		attrs = append(attrs, "on_change", "replace")
		in := []string{tool}
		if rapid.Bool().Draw(t, name+" in a directory") {
			attrs, in = append(attrs, "dir", workDir), append(in, workDir)
		}
		all = append(all, applytest.Command(name, attrs...))
		for _, need := range in {
			if _, known := first[need]; !known {
				first[need] = i
			}
			h.use(all[i].Key, needs[need].Key)
		}
	}
	commands := slices.Clone(all)
	for _, need := range rapid.Permutation(slices.Sorted(maps.Keys(needs))).Draw(t, "needs") {
		at, needed := first[need]
		if !needed && rapid.Bool().Draw(t, "without "+need) {
			continue
		}
		last := len(all)
		if needed {
			last = slices.Index(all, commands[at])
		}
		all = slices.Insert(all, rapid.IntRange(0, last).Draw(t, "place of "+need), needs[need])
	}
	s := applytest.ScrollOf()
	for _, path := range rapid.Permutation([]string{"one", "two", "three"}).Draw(t, "leaves") {
		count := rapid.IntRange(0, len(all)).Draw(t, "glyphs of "+path)
		if path == "three" || len(s.Leaves) == 2 {
			count = len(all)
		}
		if count > 0 {
			s.Leaves = append(s.Leaves, applytest.LeafOf(path, all[:count]...))
		}
		all = all[count:]
	}
	for _, leaf := range s.Leaves {
		leaf.Policy.Retry.MaxAttempts = 1
	}
	return s
}

// use notes that a command needs something.
func (h *needyHost) use(command, need scrolls.Key) {
	for one, other := range map[scrolls.Key]scrolls.Key{command: need, need: command} {
		if h.uses[one] == nil {
			h.uses[one] = map[scrolls.Key]bool{}
		}
		h.uses[one][other] = true
	}
}

// part draws a part of a scroll for --target: whatever is in it, all that it needs or that needs it is, too.
func (h *needyHost) part(t *rapid.T, s *scrolls.Scroll) []string {
	picked := map[scrolls.Key]bool{}
	var pick func(key scrolls.Key)
	pick = func(key scrolls.Key) {
		if !picked[key] {
			picked[key] = true
			for other := range h.uses[key] {
				pick(other)
			}
		}
	}
	pick(rapid.SampledFrom(s.Glyphs()).Draw(t, "target").Key)
	var targets []string
	known := h.Snapshot(t)
	for key := range picked {
		if _, inForce := known.InForce(key); inForce || slices.ContainsFunc(s.Glyphs(), func(g *scrolls.Glyph) bool { return g.Key == key }) {
			targets = append(targets, string(key))
		}
	}
	return targets
}

// fails applies a scroll one leaf of which fails somewhere.
func (h *needyHost) fails(t *rapid.T, s *scrolls.Scroll) {
	leaf := rapid.SampledFrom(s.Leaves).Draw(t, "fails")
	bad := applytest.Command("bad", "run", "fail no")
	bad.Leaf = leaf.Path
	leaf.Glyphs = slices.Insert(slices.Clone(leaf.Glyphs), rapid.IntRange(0, len(leaf.Glyphs)).Draw(t, "at"), bad)
	leaf.Policy.OnExhaust = rapid.SampledFrom([]string{"rollback", "keep"}).Draw(t, "policy")
	t.Logf("fails in %s (%s): %s", leaf.Path, leaf.Policy.OnExhaust, applytest.Describe(s))
	r, err := h.Apply(s, "run")
	if err != nil {
		t.Fatalf("the run ends with an error: %v", err)
	}
	if h.told += applytest.ReportText(t, r); !r.Partial() {
		t.Fatalf("the run is %s, and a command of it fails", r.Outcome)
	}
}

// failsToUndo applies a scroll with a leaf for each glyph, and then destroys it while the undo of each command fails. It
// reports whether there was such an undo.
func (h *needyHost) failsToUndo(t *rapid.T, s *scrolls.Scroll) (hasFailed bool) {
	apart := applytest.ScrollOf()
	for i, g := range s.Glyphs() {
		apart.Leaves = append(apart.Leaves, applytest.LeafOf(fmt.Sprint("leaf", i), g))
	}
	t.Logf("apply, and fail to undo %s", applytest.Describe(apart))
	h.MustApply(t, apart)
	_, err := h.ApplyWith(nil, "run", func(op, command string) error {
		if op == "exec" && strings.Contains(command, " take ") {
			hasFailed = true
			return unix.EIO
		}
		return nil
	})
	if err != nil {
		t.Fatalf("the destroy ends with an error: %v", err)
	}
	return hasFailed
}

// goesBack rolls back. Only a command may fail of which golem has said that it can no longer run: a later run of a part
// still declares it, without what it needs.
func (h *needyHost) goesBack(t *rapid.T, to int) {
	t.Logf("go back to %d", to)
	r, err := goBack(h.PkgHost.TempHost, "run", to)
	if err != nil {
		t.Fatalf("roll back to %d: %v", to, err)
	}
	failures := applytest.Failures(r)
	untold := slices.ContainsFunc(failures, func(f apply.Failure) bool { return !strings.Contains(h.told, string(f.Key)+" stays undone") })
	if untold || r.Partial() && len(failures) == 0 {
		t.Fatalf("roll back to %d: %+v", to, failures)
	}
}

// troubled applies a scroll, and one change to the host or the journal fails.
func (h *needyHost) troubled(t *rapid.T, s *scrolls.Scroll) {
	at, calls := rapid.IntRange(1, 60).Draw(t, "call that fails"), 0
	r, err := h.ApplyWith(s, "run", func(string, string) error {
		if calls++; calls == at {
			return unix.EIO
		}
		return nil
	})
	t.Logf("call %d fails: %v %v of %s", at, err, applytest.Failures(r), applytest.Describe(s))
	if err == nil {
		h.told += applytest.ReportText(t, r)
	}
}

// TestLawACommandIsUndoneBeforeItsPrerequisites: commands need files, packages, archives and directories of their scroll to be undone.
// Whatever was applied, repaired, regrouped, chosen by --target, rolled back or failed before, destroy settles and gives
// the host back.
func TestLawACommandIsUndoneBeforeItsPrerequisites(t *testing.T) {
	applytest.TryLawIn(t, 5, func(t *rapid.T, met *struct{ undoFails bool }) {
		h := newNeedyHost(t)
		defer h.Remove()
		found := h.Print(t)
		for range rapid.IntRange(1, 5).Draw(t, "runs") {
			s := h.drawNeedy(t)
			does := rapid.SampledFrom([]string{"apply", "apply", "repair", "part", "go back", "fail", "fail", "trouble"}).Draw(t, "does")
			if len(s.Leaves) == 0 {
				s, does = nil, "apply"
			}
			switch does {
			case "apply":
				t.Logf("apply %s", applytest.Describe(s))
				h.MustApply(t, s)
			case "repair":
				t.Logf("apply, and repair %s", applytest.Describe(s))
				h.MustApply(t, s)
				lost := rapid.SampledFrom([]string{fileTool, workDir, archiveTool, "/made/a"}).Draw(t, "lost")
				if err := os.RemoveAll(h.RootDir + lost); err != nil {
					t.Fatal(err)
				}
				h.MustApply(t, s)
			case "part":
				targets := h.part(t, s)
				t.Logf("apply %q of %s", targets, applytest.Describe(s))
				if r, err := applyOnly(h.PkgHost.TempHost, s, "run", targets...); err == nil && r.Partial() {
					t.Fatalf("a part: %+v", applytest.Failures(r))
				}
			case "go back":
				settled := slices.DeleteFunc(revisionsOf(h.PkgHost.TempHost, t, "run"), func(r *state.Revision) bool { return r.Outcome != "settled" })
				if len(settled) > 0 {
					h.goesBack(t, rapid.SampledFrom(settled).Draw(t, "back to").Number)
				}
			case "fail":
				h.fails(t, s)
			case "trouble":
				h.troubled(t, s)
			}
		}
		if rapid.Bool().Draw(t, "an undo fails") {
			met.undoFails = h.failsToUndo(t, h.drawNeedy(t))
		}
		t.Logf("destroy")
		h.MustApply(t, nil)
		if diff := applytest.Compare(found, h.Print(t)); diff != "" {
			t.Fatalf("destroy does not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// A leaf that cannot have a network is left out. What its commands need to be undone stays until it is not.
func TestThePrerequisitesOfALeafSkippedForLackOfNetworkStay(t *testing.T) {
	type of = []*scrolls.Glyph
	h := newNeedyHost(t)
	defer h.Remove()
	found := h.Print(t)
	h.MustApply(t, applytest.Leaves(of{applytest.FileGlyph(fileTool, "v1")}, of{applytest.Command("c", "run", fileTool+" put /made/c x", "undo", fileTool+" take /made/c")}))
	h.Machine.Next, h.Machine.Unreachable = append(h.Machine.Archive, applytest.Pkg("new", "1.0")), true
	next := func() *scrolls.Scroll {
		return applytest.Leaves(of{applytest.FileGlyph("/other", "x")}, of{applytest.Glyph("apt", scrolls.Attrs{"name": "new"})})
	}
	r, err := h.Apply(next(), "run")
	if err != nil || !r.Partial() {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	applytest.Says(t, applytest.ReportText(t, r), "file:/usr/reg cannot be removed yet: command:c must be undone first, and may need it")
	h.Content(t, "/other", "x")
	h.Machine.Unreachable = false
	h.MustApply(t, next())
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy left another host:\n%s", diff)
	}
	h.CheckJournal(t)
}

// A run of a part leaves a command of the second leaf in force, and with it a file that stood before the first leaf's package.
func TestARollbackToATargetedRunKeepsItsCommandsPrerequisites(t *testing.T) {
	h := newNeedyHost(t)
	defer h.Remove()
	by := func(tool, name string) *scrolls.Glyph {
		return applytest.Command(name, "run", tool+" put /made/"+name+" x", "undo", tool+" take /made/"+name)
	}
	kit := func() *scrolls.Glyph { return applytest.Glyph("apt", scrolls.Attrs{"name": packageTool}) }
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("two", applytest.FileGlyph(fileTool, "v1"), kit(), by(fileTool, "a"))))
	next := applytest.ScrollOf(applytest.LeafOf("one", kit()), applytest.LeafOf("two", by(packageTool, "b")))
	if r, err := applyOnly(h.PkgHost.TempHost, next, "run", "apt:kit", "command:b"); err != nil || r.Partial() {
		t.Fatalf("a part: %v %+v", err, applytest.Failures(r))
	}
	h.MustApply(t, nil)
	mustGoBack(h.PkgHost.TempHost, t, 2)
	h.Content(t, "/made/b", "x")
}

// A run dies after a leaf has settled, whose command needs a package that used to stand behind it.
func TestAFinishedLeafKeepsItsUndoOrderAfterACrash(t *testing.T) {
	type of = []*scrolls.Glyph
	kit := applytest.Glyph("apt", scrolls.Attrs{"name": packageTool})
	with := func(tool string) *scrolls.Glyph {
		return applytest.Command("a", "run", tool+" put /made/a x", "undo", tool+" take /made/a")
	}
	h := newNeedyHost(t)
	defer h.Remove()
	found := h.Print(t)
	h.MustApply(t, applytest.Leaves(of{applytest.FileGlyph(fileTool, "v1"), with(fileTool), kit}))
	dead := false
	_, err := h.ApplyWith(applytest.Leaves(of{applytest.FileGlyph(fileTool, "v1"), kit, with(packageTool)}, of{applytest.FileGlyph("/other", "x")}), "run", func(_, path string) error {
		if dead = dead || path == "/other"; dead {
			return unix.EIO
		}
		return nil
	})
	if err == nil {
		t.Fatal("the run did not die")
	}
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Print(t)); diff != "" {
		t.Errorf("destroy left another host:\n%s", diff)
	}
}
