package enginetest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/undo/capture"
	"golem/scrolls"
)

// The captured commands of these tests really run over layers of a TempHost. The program is the test binary, which lies
// at its own path in the host, too.

// installerWord has the test binary be that program.
const installerWord = "install"

// inside is the test binary's part as a process of a cage, or as the program in it.
func inside() (code int, did bool) {
	if code, did := capture.Inside(os.Args); did {
		return code, true
	}
	if len(os.Args) == 3 && os.Args[1] == installerWord {
		if err := install(os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1, true
		}
		return 0, true
	}
	return 0, false
}

// install is what the program does: new files, among them more than a record holds itself, other content, a hard link,
// and something that goes.
func install(version string) error {
	if version == "forever" {
		err := errors.Join(os.WriteFile("/etc/half", nil, 0o644), os.WriteFile("/reach/started", nil, 0o644))
		for err == nil {
			time.Sleep(time.Second)
		}
		return err
	}
	if line, ok := strings.CutPrefix(version, "user "); ok {
		return setUser(line)
	}
	if name, ok := strings.CutPrefix(version, "shared"); ok {
		err := os.MkdirAll("/opt/shared/in", 0o755)
		if name != "" {
			err = errors.Join(err, os.WriteFile("/opt/shared/in/"+name, []byte(name), 0o644))
		}
		return err
	}
	err := os.MkdirAll("/opt/app/lib", 0o750)
	for i := range map[string]int{"one": 120, "two": 3}[version] {
		err = errors.Join(err, os.WriteFile(fmt.Sprint("/opt/app/lib/", i), []byte(fmt.Sprintln(version, i)), 0o640))
	}
	hosts, rerr := os.ReadFile("/etc/hosts")
	return errors.Join(err, rerr, os.WriteFile("/etc/hosts", append(hosts, version...), 0o644), os.WriteFile("/etc/"+version, []byte(version), 0o600),
		os.Link("/etc/"+version, "/opt/twin"), os.Symlink("app/lib", "/opt/lib"), os.RemoveAll("/etc/gone"))
}

// capturedStory is what an act declares: the program's first version, its second, one that never ends, or nothing.
func capturedStory(act string) *scrolls.Scroll {
	version, ok := strings.CutPrefix(act, "captured ")
	if !ok {
		return nil
	}
	attrs := scrolls.Attrs{"name": "app", "run": []any{applytest.OwnProgram(), installerWord, version}, "capture": true}
	if version == "forever" {
		attrs["reach"] = []any{"/reach"}
	}
	s := applytest.ScrollOf(applytest.LeafOf("app", applytest.FileGlyph("/etc/before", "before"), applytest.Glyph("command", attrs), applytest.FileGlyph("/etc/after", "after")))
	s.Name = "crash"
	return s
}

// capturedAt lets commands run on a host, though only over layers.
func capturedAt(h *applytest.TempHost) *applytest.TempHost {
	h.Arrange = func(host *theHost.Host) {
		host.Booted, host.Scratch = true, filepath.Join(h.Dir, "scratch")
		host.Watch = func(c theHost.Command) func() {
			if c.Cage == nil {
				panic(fmt.Sprint("a command would run on this machine: ", c.Argv))
			}
			return func() {}
		}
	}
	return h
}

// capturedStage makes a host that stands right before an act.
func capturedStage(t *testing.T, before ...string) (h *applytest.TempHost, found map[string]string) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("only root can lay layers over a host")
	}
	dir, err := os.MkdirTemp("", "golem-captured-") // where the test binary is, so that it can be linked
	if err != nil {
		t.Fatal(err)
	}
	h = capturedAt(&applytest.TempHost{Dir: dir, RootDir: filepath.Join(dir, "root")})
	t.Cleanup(h.Remove)
	program := h.RootDir + applytest.OwnProgram()
	for _, place := range []string{"/proc", "/dev", "/opt", "/reach", strings.TrimPrefix(filepath.Dir(program), h.RootDir)} {
		err = errors.Join(err, os.MkdirAll(h.RootDir+place, 0o755))
	}
	if err == nil && os.Link(applytest.OwnProgram(), program) != nil {
		err = exec.Command("cp", applytest.OwnProgram(), program).Run()
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"/etc/hosts": "found\n", "/etc/gone/inner": "found, too"} {
		h.WriteFile(t, name, text)
	}
	found = h.Fingerprint(t, true)
	for _, act := range before {
		if report, err := h.Apply(capturedStory(act), "crash"); err != nil || report.Partial() {
			t.Fatalf("stage %s: %v %+v", act, err, applytest.Failures(report))
		}
	}
	return h, found
}

// capturedSettles fails unless the act comes to its end now, and destroy then gives the host back.
func capturedSettles(h *applytest.TempHost, t *testing.T, at, act string, want, found map[string]string) {
	t.Helper()
	report, err := h.Apply(capturedStory(act), "crash")
	if err != nil || report.Partial() {
		t.Fatalf("%s: the next run does not settle: %v %+v", at, err, applytest.Failures(report))
	}
	if diff := applytest.Compare(want, h.Fingerprint(t, false)); diff != "" {
		t.Fatalf("%s: the next run leaves another host:\n%s", at, diff)
	}
	capturedGoes(h, t, at, found)
}

// capturedGoes fails unless destroy gives the host back, and nothing of a layer is left.
func capturedGoes(h *applytest.TempHost, t *testing.T, at string, found map[string]string) {
	t.Helper()
	if report, err := h.Apply(nil, "crash"); err != nil || report.Partial() {
		t.Fatalf("%s: destroy: %v %+v", at, err, applytest.Failures(report))
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Fatalf("%s: destroy does not give the host back:\n%s", at, diff)
	}
	h.NoTemps(t)
	h.CheckJournal(t)
	if left, _ := os.ReadDir(filepath.Join(h.Dir, "scratch")); len(left) > 0 {
		t.Fatalf("%s: layers are left: %v", at, left)
	}
}

// TestApplyOfACapturedCommandRecoversFromACrashAtAnyPoint kills golem at changes to the host and to the journal, in a soak at each. The
// next run settles, or a destroy gives the host back.
func TestApplyOfACapturedCommandRecoversFromACrashAtAnyPoint(t *testing.T) {
	t.Parallel()
	for name, a := range map[string]struct {
		before []string
		act    string
	}{
		"Fresh":       {nil, "captured one"},
		"NextVersion": {[]string{"captured one"}, "captured two"},
		"Destroy":     {[]string{"captured one"}, "none"},
	} {
		t.Run(name, func(t *testing.T) {
			h, found := capturedStage(t, a.before...)
			calls := h.CallsOf(t, capturedStory(a.act), nil)
			want := h.Fingerprint(t, false)
			capturedGoes(h, t, "undisturbed", found)
			for i, n := range applytest.SomeOf(t, calls, (calls+1)/2) {
				h, found := capturedStage(t, a.before...)
				h.MustDie(t, a.act, n)
				if at := fmt.Sprint("killed at ", n); i%2 == 0 {
					capturedSettles(h, t, at, a.act, want, found)
				} else {
					capturedGoes(h, t, at, found)
				}
				h.Remove()
			}
		})
	}
}

// TestKillingGolemKillsTheCapturedCommand kills golem while the command runs.
func TestKillingGolemKillsTheCapturedCommand(t *testing.T) {
	t.Parallel()
	h, found := capturedStage(t)
	cmd := h.ChildCommand("captured forever", 1_000_000)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	started := h.RootDir + "/reach/started"
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(5 * time.Millisecond) {
		if _, err := os.Lstat(started); err == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the command does not start")
		}
	}
	err := errors.Join(cmd.Process.Kill(), os.Remove(started))
	_ = cmd.Wait() // it says that it was killed
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Lstat(h.RootDir + "/etc/half"); err == nil {
		t.Error("what the command did is on the host")
	}
	capturedGoes(h, t, "killed while the command ran", found)
}

// TestASharedDirectoryIsRemovedWithTheLastGlyphThatUsesIt has two scrolls put something into one new directory, and destroys them in both
// orders. One that only made the directory uses it, too.
func TestASharedDirectoryIsRemovedWithTheLastGlyphThatUsesIt(t *testing.T) {
	t.Parallel()
	command := func(version string) *scrolls.Glyph {
		return applytest.Glyph("command", scrolls.Attrs{"name": version, "run": []any{applytest.OwnProgram(), installerWord, version}, "capture": true})
	}
	for name, first := range map[string]*scrolls.Glyph{
		"a command's file": command("shared-a"), "only the directory": command("shared"), "a declared file": applytest.FileGlyph("/opt/shared/in/a", "a"),
	} {
		for order, lineages := range map[string][]string{"oldest first": {"one", "two"}, "newest first": {"two", "one"}} {
			t.Run(name+", "+order, func(t *testing.T) {
				h, found := capturedStage(t)
				run := func(lineage string, glyphs ...*scrolls.Glyph) {
					t.Helper()
					var s *scrolls.Scroll
					if len(glyphs) > 0 {
						s = applytest.ScrollOf(applytest.LeafOf("leaf", glyphs...))
						s.Name = lineage
					}
					if report, err := h.Apply(s, lineage); err != nil || report.Partial() {
						t.Fatalf("%s: %v %+v", lineage, err, applytest.Failures(report))
					}
				}
				run("one", first)
				run("two", command("shared-b"))
				run(lineages[0])
				if _, err := os.Lstat(h.RootDir + "/opt/shared/in"); err != nil {
					t.Errorf("the directory went with the first: %v", err)
				}
				run(lineages[1])
				if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
					t.Errorf("after both are destroyed:\n%s", diff)
				}
				h.CheckJournal(t)
			})
		}
	}
}
