package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// toolsAt gives a host the programs, and lets files be programs: `/reg put /x y` does what `put /x y` does,
// while /reg is there.
func toolsAt(l *applytest.TempHost) *applytest.ProgramHost {
	h := applytest.ProgramsAt(l)
	arrange := l.Arrange
	l.Arrange = func(host *theHost.Host) {
		arrange(host)
		exec := host.Exec
		host.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			if strings.HasPrefix(c.Argv[0], "/") {
				if _, err := os.Stat(l.RootDir + c.Argv[0]); err != nil {
					return theHost.Output{}, fmt.Errorf("run %s: no such program", c.Argv[0])
				}
				c.Argv = c.Argv[1:]
			}
			return exec(ctx, c)
		}
	}
	return h
}

// registered is a command that a tool of the scroll does and undoes.
func registered() *scrolls.Glyph {
	return applytest.Command("reg", "run", "/reg put /out x", "undo", "/reg take /out")
}

func TestAGlyphIsUndoneBeforeTheGlyphsAboveIt(t *testing.T) {
	tool := func(version string) *scrolls.Glyph { return applytest.FileGlyph("/reg", version) }
	for name, change := range map[string]func(t *testing.T, h *applytest.ProgramHost){
		"a newer version": func(t *testing.T, h *applytest.ProgramHost) { h.MustApply(t, applytest.Once(tool("v2"), registered())) },
		"a repair": func(t *testing.T, h *applytest.ProgramHost) {
			h.WriteFile(t, "/reg", "somebody's")
			h.MustApply(t, applytest.Once(tool("v1"), registered()))
		},
		"a place before": func(t *testing.T, h *applytest.ProgramHost) {
			h.MustApply(t, applytest.Once(registered(), applytest.FileGlyph("/other", "x"), tool("v1")))
			h.MustApply(t, applytest.Once(tool("v1"), registered(), applytest.FileGlyph("/other", "x")))
		},
		"a failure": func(t *testing.T, h *applytest.ProgramHost) {
			r, err := h.Apply(applytest.Once(tool("v2"), registered(), applytest.Command("bad", "run", "fail no")), "run")
			if err == nil && !r.Partial() {
				t.Error("the leaf did not fail")
			}
			h.MustApply(t, applytest.Once(tool("v3"), registered()))
		},
		"a rollback": func(t *testing.T, h *applytest.ProgramHost) {
			h.MustApply(t, applytest.Once(tool("v2"), registered()))
			h.MustApply(t, applytest.Once(applytest.FileGlyph("/other", "x")))
			mustGoBack(h.TempHost, t, 2)
		},
		"half of it removed": func(t *testing.T, h *applytest.ProgramHost) {
			h.MustApply(t, applytest.Once(applytest.FileGlyph("/other", "x"), tool("v2"), registered()))
			h.MustApply(t, applytest.Once(applytest.FileGlyph("/other", "x")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := toolsAt(applytest.HostWith(t, nil))
			found := h.Fingerprint(t, true)
			h.MustApply(t, applytest.Once(tool("v1"), registered()))
			change(t, h)
			r := h.MustApply(t, nil)
			if text := applytest.PlanText(t, r.Plan); strings.Contains(text, "command:reg") && strings.Index(text, "command:reg") > strings.Index(text, "file:/reg") {
				t.Errorf("the plan tells another order:\n%s", text)
			}
			if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("destroy left another host:\n%s", diff)
			}
			h.CheckJournal(t)
		})
	}
}

// The old version of a command is undone while its tool is there, though the tool goes in the same run, and though
// the command stays declared.
func TestACommandsOldVersionIsUndoneBeforeTheGlyphsAboveIt(t *testing.T) {
	type of = []*scrolls.Glyph
	next := func() *scrolls.Glyph { return applytest.Command("reg", "run", "put /out y", "undo", "take /out") }
	tool, other, bad := applytest.FileGlyph("/reg", "v1"), applytest.FileGlyph("/other", "x"), applytest.Command("bad", "run", "fail no")
	for name, c := range map[string]struct {
		was, next *scrolls.Scroll
		fails     bool
		want      string
	}{
		"one leaf":           {applytest.Leaves(of{tool, registered()}), applytest.Leaves(of{next()}), false, "take /out, put /out y"},
		"two leaves":         {applytest.Leaves(of{other, tool}, of{registered()}), applytest.Leaves(of{other}, of{next()}), false, "take /out, put /out y"},
		"a leaf that goes":   {applytest.Leaves(of{tool}, of{registered()}), applytest.Leaves(nil, of{next()}), false, "take /out, put /out y"},
		"a leaf that fails":  {applytest.Leaves(of{tool, registered()}), applytest.Leaves(of{next(), bad}), true, "take /out, put /out y, fail no, take /out, put /out x"},
		"nothing that goes":  {applytest.Leaves(of{tool, registered()}), applytest.Leaves(of{tool, next()}), false, "take /out, put /out y"},
		"its tool stays":     {applytest.Leaves(of{tool, registered(), other}), applytest.Leaves(of{tool, next()}), false, "take /out, put /out y"},
		"its undo is no run": {applytest.Leaves(of{tool, registered()}), applytest.Leaves(of{applytest.Command("reg", "run", "/reg put /out x", "undo", "take /out")}), false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			h := toolsAt(applytest.HostWith(t, nil))
			found := h.Fingerprint(t, true)
			h.MustApply(t, c.was)
			was := h.Fingerprint(t, false)
			h.Ran = nil
			r, err := h.Apply(c.next, "run")
			if err != nil || r.Partial() != c.fails {
				t.Fatalf("the run is %s, %v %+v", r.Outcome, err, applytest.Failures(r))
			}
			if got := strings.Join(h.Ran, ", "); got != c.want {
				t.Errorf("it ran %s, not %s", got, c.want)
			}
			if diff := applytest.Compare(was, h.Fingerprint(t, false)); c.fails && diff != "" {
				t.Errorf("the failed leaf left another host:\n%s", diff)
			}
			if r := h.MustApply(t, c.was); r.Plan.Empty() != c.fails {
				t.Errorf("the plan back is empty: %v", r.Plan.Empty())
			}
			h.MustApply(t, nil)
			if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("destroy left another host:\n%s", diff)
			}
			h.CheckJournal(t)
		})
	}
}

func TestALeafIsUndoneBeforeTheLeavesInFrontOfIt(t *testing.T) {
	type of = []*scrolls.Glyph
	tool, other, more := applytest.FileGlyph("/reg", "v2"), applytest.FileGlyph("/other", "x"), applytest.FileGlyph("/more", "x")
	for name, c := range map[string]struct {
		next *scrolls.Scroll
		want string // the order of what is done
	}{
		"destroy":                      {nil, "b:command:reg b:file:/more a:file:/reg"},
		"both leaves stay":             {applytest.Leaves(of{other}, of{more}), "b:command:reg a:file:/reg a:file:/other"},
		"the first leaf goes":          {applytest.Leaves(nil, of{more}), "b:command:reg a:file:/reg"},
		"the second leaf goes":         {applytest.Leaves(of{other}), "b:command:reg b:file:/more a:file:/reg a:file:/other"},
		"nothing goes of the first":    {applytest.Leaves(of{tool, other}, of{more}), "a:file:/other b:command:reg"},
		"both go, and a third one new": {applytest.Leaves(nil, nil, of{other}), "b:command:reg b:file:/more a:file:/reg c:file:/other"},
	} {
		t.Run(name, func(t *testing.T) {
			h := toolsAt(applytest.HostWith(t, nil))
			found := h.Fingerprint(t, true)
			h.MustApply(t, applytest.Leaves(of{applytest.FileGlyph("/reg", "v1")}, of{more, registered()}))
			h.MustApply(t, applytest.Leaves(of{tool}, of{more, registered()}))
			r := h.MustApply(t, c.next)
			var did []string
			for _, change := range r.Plan.Changes() {
				did = append(did, change.Leaf+":"+string(change.Key))
			}
			if got := strings.Join(did, " "); got != c.want {
				t.Errorf("the order is %s, not %s", got, c.want)
			}
			h.MustApply(t, nil)
			if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
				t.Errorf("destroy left another host:\n%s", diff)
			}
			h.CheckJournal(t)
		})
	}
}

// A leaf whose removes ran before those of another one is still one leaf: what fails in it later undoes them, too.
func TestAFailedLeafAlsoRollsBackItsEarlyRemovals(t *testing.T) {
	type of = []*scrolls.Glyph
	gone, old := applytest.FileGlyph("/gone", "x"), applytest.FileGlyph("/sub/old", "x")
	bad := applytest.Command("bad", "run", "fail no")
	for _, keep := range []bool{false, true} {
		h := toolsAt(applytest.HostWith(t, nil))
		found := h.Fingerprint(t, true)
		h.MustApply(t, applytest.Leaves(of{gone, applytest.FileGlyph("/stays", "x")}, of{old, applytest.Command("c", "run", "put /c x", "undo", "take /c")}))
		next := applytest.Leaves(of{applytest.FileGlyph("/stays", "y")}, of{applytest.FileGlyph("/new", "x"), bad})
		if keep {
			next.Leaves[1].Policy.OnExhaust = "keep"
		}
		r, err := h.Apply(next, "run")
		if err != nil || !r.Partial() {
			t.Fatalf("the run is %s, %v", r.Outcome, err)
		}
		for name, want := range map[string]bool{"/gone": false, "/sub/old": !keep, "/c": !keep, "/new": keep} {
			if _, err := os.Stat(h.RootDir + name); (err == nil) != want {
				t.Errorf("keep = %v: %s is there: %v, want %v", keep, name, err == nil, want)
			}
		}
		h.Content(t, "/stays", "y")
		h.MustApply(t, nil)
		if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
			t.Errorf("destroy left another host:\n%s", diff)
		}
		h.CheckJournal(t)
	}
}

func TestATriggerDoesNotFireForRolledBackChanges(t *testing.T) {
	type of = []*scrolls.Glyph
	migrate := func() *scrolls.Glyph {
		return applytest.Command("migrate", "run", "put /migrated x", "undo", "take /migrated", "triggered_by", "file:/release")
	}
	h := toolsAt(applytest.HostWith(t, nil))
	h.MustApply(t, applytest.Leaves(of{applytest.FileGlyph("/release", "v1")}, of{migrate()}))
	h.Ran = nil
	bad := applytest.Command("bad", "run", "fail no")
	for _, s := range []*scrolls.Scroll{
		applytest.Leaves(of{applytest.FileGlyph("/release", "v2"), bad}, of{migrate()}),
		applytest.Leaves(of{migrate()}, of{applytest.FileGlyph("/release", "v2"), bad}), // here it would fire at the end
	} {
		r, err := h.Apply(s, "run")
		if err != nil || !r.Partial() {
			t.Fatalf("the run is %s, %v", r.Outcome, err)
		}
		h.Did(t, "a leaf failed", "fail no")
	}
	h.MustApply(t, applytest.Leaves(of{applytest.FileGlyph("/release", "v2")}, of{migrate()}))
	h.Did(t, "it stands", "put /migrated x")
}

// The removes of a leaf may run before another leaf's triggers. Those then have to hear that the leaf failed.
func TestATriggerFiresAgainIfItsCauseIsRolledBackLater(t *testing.T) {
	type of = []*scrolls.Glyph
	reads := func() *scrolls.Glyph {
		return applytest.Command("reads", "run", "put /read x", "undo", "take /read", "triggered_by", "file:/conf")
	}
	h := toolsAt(applytest.HostWith(t, nil))
	h.MustApply(t, applytest.Leaves(of{reads(), applytest.FileGlyph("/gone", "x")}, of{applytest.FileGlyph("/conf", "x")}))
	h.Ran = nil
	if r, err := h.Apply(applytest.Leaves(of{reads()}, of{applytest.Command("bad", "run", "fail no")}), "run"); err != nil || !r.Partial() {
		t.Fatalf("the run is %s, %v", r.Outcome, err)
	}
	h.Did(t, "the file is gone, and is back", "put /read x", "fail no", "put /read x")
}

// derivingAt gives a host a program that derives something from files: `derive PATH` writes down what those in
// /certs hold.
func derivingAt(l *applytest.TempHost) *applytest.ProgramHost {
	h := toolsAt(l)
	arrange := l.Arrange
	l.Arrange = func(host *theHost.Host) {
		arrange(host)
		exec := host.Exec
		host.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			if c.Argv[0] != "derive" {
				return exec(ctx, c)
			}
			files, err := filepath.Glob(l.RootDir + "/certs/[ab]")
			store := ""
			for _, file := range files {
				data, failed := os.ReadFile(file)
				store, err = store+string(data), errors.Join(err, failed)
			}
			return theHost.Output{}, errors.Join(err, os.WriteFile(l.RootDir+c.Argv[1], []byte(store), 0o644))
		}
	}
	return h
}

// What a command worked out of files is worked out anew once the files are back.
func TestACommandDerivedFromFilesIsUndoneAfterThem(t *testing.T) {
	type of = []*scrolls.Glyph
	trust := func() *scrolls.Glyph {
		return applytest.Command("trust", "run", "derive /store", "undo", "derive /store again", "triggered_by", "file:/certs/* line:/certs/a:*")
	}
	cert, other := applytest.FileGlyph("/certs/a", "a"), applytest.FileGlyph("/certs/b", "b")
	bad := applytest.Command("bad", "run", "fail no")
	for name, c := range map[string]struct {
		was, next *scrolls.Scroll
		fails     bool
		want      string // certs that are derived in the end
	}{
		"destroy":               {applytest.Leaves(of{cert, trust()}), nil, false, ""},
		"two leaves":            {applytest.Leaves(of{cert}, of{trust()}), nil, false, ""},
		"two leaves that stay":  {applytest.Leaves(of{cert, applytest.FileGlyph("/1", "x")}, of{trust(), applytest.FileGlyph("/2", "x")}), applytest.Leaves(of{applytest.FileGlyph("/1", "x")}, of{applytest.FileGlyph("/2", "x")}), false, ""},
		"some of the files go":  {applytest.Leaves(of{cert, other, trust()}), applytest.Leaves(of{other}), false, "b"},
		"a failed leaf":         {nil, applytest.Leaves(of{cert, trust(), bad}), true, ""},
		"a failed leaf removed": {applytest.Leaves(of{cert, trust()}), applytest.Leaves(of{bad}), true, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			h := derivingAt(applytest.HostWith(t, map[string]string{"/certs/none": "", "/store": ""}))
			if c.was != nil {
				h.MustApply(t, c.was)
			}
			r, err := h.Apply(c.next, "run")
			if err != nil || r.Partial() != c.fails {
				t.Fatalf("the run is %s, %v %+v", r.Outcome, err, applytest.Failures(r))
			}
			if got := h.ReadFile(t, "/store"); got != c.want {
				t.Errorf("in the end %q is derived, not %q", got, c.want)
			}
		})
	}
}

// What stood before a command whose undo fails stays, in whatever leaf: the next try may need it.
func TestTheGlyphsAboveAFailedUndoAreNotRemoved(t *testing.T) {
	type of = []*scrolls.Glyph
	h := toolsAt(applytest.HostWith(t, nil))
	found := h.Fingerprint(t, true)
	stuck := applytest.Command("stuck", "run", "/reg put /out x", "undo", "/reg fail no")
	tool, other, behind := applytest.FileGlyph("/reg", "v1"), applytest.FileGlyph("/other", "x"), applytest.FileGlyph("/behind", "x")
	h.MustApply(t, applytest.Leaves(of{tool, other}, of{stuck}, of{behind}))
	r, err := h.Apply(applytest.Leaves(of{applytest.FileGlyph("/other", "y")}), "run")
	if err != nil || !r.Partial() {
		t.Fatalf("the run is %s, %v", r.Outcome, err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "half done    a: 1 changed, 1 to remove later", "file:/reg cannot be removed yet: command:stuck must be undone first")
	h.Content(t, "/reg", "v1")
	h.Content(t, "/other", "y")
	h.Content(t, "/behind", "")
	h.MustApply(t, applytest.Leaves(of{tool, other}, of{applytest.Command("stuck", "run", "/reg put /out x", "undo", "/reg take /out")}))
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy left another host:\n%s", diff)
	}
	h.CheckJournal(t)
}

// So does a directory, which would go at the end of the run.
func TestADirectoryThatAStuckUndoNeedsStays(t *testing.T) {
	type of = []*scrolls.Glyph
	h := toolsAt(applytest.HostWith(t, nil))
	work := applytest.Glyph("directory", scrolls.Attrs{"path": "/work"})
	h.MustApply(t, applytest.Leaves(of{work}, of{applytest.Command("stuck", "run", "put /out x", "undo", "fail no", "dir", "/work")}))
	if r, err := h.Apply(nil, "run"); err != nil || !r.Partial() {
		t.Fatalf("%v %s", err, applytest.ReportText(t, r))
	}
	if _, err := os.Stat(h.RootDir + "/work"); err != nil {
		t.Error(err)
	}
	h.CheckJournal(t)
}

// A leaf fails when what its commands need is gone with the leaf in front of it. What was undone of them stays undone.
func TestACommandWhosePrerequisitesAreGoneStaysUndone(t *testing.T) {
	type of = []*scrolls.Glyph
	h := toolsAt(applytest.HostWith(t, nil))
	found := h.Fingerprint(t, true)
	h.MustApply(t, applytest.Leaves(of{applytest.FileGlyph("/reg", "v1")}, of{registered(), applytest.FileGlyph("/behind", "x")}))
	r, err := h.Apply(applytest.Leaves(nil, of{applytest.Command("bad", "run", "fail no")}), "run")
	if err != nil || !r.Partial() {
		t.Fatalf("the run is %s, %v", r.Outcome, err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "command:reg stays undone: it can no longer run: run /reg: no such program")
	h.MustApply(t, nil)
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Errorf("destroy left another host:\n%s", diff)
	}
	h.CheckJournal(t)
}

// A command may stay though a tool goes that its undo names. The plan says so.
func TestThePlanSaysWhichUndoLosesItsTool(t *testing.T) {
	h := toolsAt(applytest.HostWith(t, nil))
	tool := applytest.FileGlyph("/reg", "v1")
	h.MustApply(t, applytest.Once(tool, registered(), applytest.FileGlyph("/other", "x")))
	p, _, err := h.Planned(applytest.Once(registered()), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.PlanText(t, p), "Cannot be undone\n  file:/reg  command:reg stays, and its undo needs this")
	if text := applytest.PlanText(t, p); strings.Contains(text, "  file:/other  command:reg") {
		t.Errorf("it says that of others, too:\n%s", text)
	}
}

func TestARenamedFileCanWaitForItsOwnLeaf(t *testing.T) {
	for early, want := range map[bool]string{true: "key rolled_back, site settled", false: "key settled, site settled"} {
		h := applytest.HostWith(t, map[string]string{"/etc/motd": "hi"})
		run := func(name string, checks ...*scrolls.Glyph) string {
			key := applytest.LeafOf("key", applytest.FileGlyph("/etc/"+name+".key", "key"))
			key.Checks, key.Policy.Retry.MaxAttempts = checks, 1
			site := applytest.Glyph("file", scrolls.Attrs{"path": "/etc/" + name + ".conf", "content": "site", "remove_early": early})
			report, err := h.Apply(applytest.ScrollOf(key, applytest.LeafOf("site", site)), "run")
			if err != nil {
				t.Fatal(err)
			}
			leaves := strings.Split(applytest.OutcomesOf(report), ", ")
			slices.Sort(leaves)
			return strings.Join(leaves, ", ")
		}
		run("old")
		if got := run("new", applytest.CommandCheck("test", "-e", h.RootDir+"/etc/old.conf")); got != want {
			t.Errorf("with remove_early = %t: %s, want %s", early, got, want)
		}
	}
}
