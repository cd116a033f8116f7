package archive_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestMain(m *testing.M) {
	applytest.Main(m, func(_ *applytest.TempHost, act string) *scrolls.Scroll { return archiveAct(act) })
}

// archiveAct is what an act of the archives' story declares: two versions, one that puts
// files, directories and links in each other's places, and nothing.
func archiveAct(act string) *scrolls.Scroll {
	s := &scrolls.Scroll{Name: "crash", Dir: "/crash", Policies: map[string]scrolls.Policy{}}
	leaf := func(name string, glyphs ...*scrolls.Glyph) {
		for _, g := range glyphs {
			g.Leaf = name
		}
		s.Leaves = append(s.Leaves, &scrolls.Leaf{Path: name, Policy: scrolls.BuiltinPolicy, Glyphs: glyphs})
	}
	beside := applytest.Glyph("file", scrolls.Attrs{"path": "/srv/app/lib/beside", "content": "beside\n"})
	switch act {
	case "archive one":
		leaf("app", applytest.Archive("/srv/app", "app-1.tar", nil), beside)
	case "archive two":
		leaf("app", applytest.Archive("/srv/app", "app-2.tar.gz", scrolls.Attrs{"owner": fmt.Sprint(os.Geteuid())}), applytest.Archive("/new/plug", "plug.tar.xz", nil))
	case "archive three":
		leaf("app", applytest.Archive("/srv/app", "app-3.zip", nil), beside)
	case "archive bzip2":
		leaf("app", applytest.Archive("/srv/app", "app-4.tar.bz2", nil), beside)
	case "archive windows and single":
		leaf("app", applytest.Archive("/srv/app", "app-5.zip", nil), applytest.Archive("/srv/app", "conf.bz2", nil), beside)
	default:
		return nil
	}
	return s
}

// archiveTree is a host on which the story's archives meet what was there.
func archiveTree(root string) error {
	old := time.Unix(1_000_000_000, 123456789)
	err := errors.Join(os.MkdirAll(root+"/srv/app/lib", 0o755), os.Chmod(root+"/srv/app/lib", 0o711), os.Symlink("nowhere", root+"/srv/app/hard"))
	for name, text := range map[string]string{"/srv/app/conf": "found conf\r\n", "/srv/app/run": "found", "/srv/app/lib/other": "not golem's"} {
		err = errors.Join(err, os.WriteFile(root+name, []byte(text), 0o600), os.Chtimes(root+name, old, old))
	}
	return errors.Join(err, unix.Setxattr(root+"/srv/app/conf", "user.law", []byte("kept"), 0), os.Link(root+"/srv/app/run", root+"/srv/twin"))
}

// archiveActs are the story: what is applied before, and what is interrupted.
var archiveActs = []struct {
	name   string
	before []string
	act    string
}{
	{"Fresh", nil, "archive one"},
	{"NextVersion", []string{"archive one"}, "archive two"},
	{"ThirdVersion", []string{"archive two"}, "archive three"},
	{"Bzip2", []string{"archive one"}, "archive bzip2"},
	{"WindowsZipAndSingleFile", []string{"archive two"}, "archive windows and single"},
	{"Destroy", []string{"archive one", "archive two"}, "none"},
}

// archiveStage makes a host that stands right before an act, with a file changed by hand.
func archiveStage(t applytest.Tester, before []string) (h *applytest.TempHost, found map[string]string) {
	h = applytest.NewTempHost(t)
	if err := archiveTree(h.RootDir); err != nil {
		t.Fatal(err)
	}
	found = h.Fingerprint(t, true)
	for _, act := range before {
		if report, err := h.Apply(archiveAct(act), "crash"); err != nil || report.Partial() {
			t.Fatalf("stage %s: %v %+v", act, err, applytest.Failures(report))
		}
	}
	if len(before) > 0 {
		if err := os.WriteFile(h.RootDir+"/srv/app/lib/a", []byte(applytest.StrangersEdit), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return h, found
}

// archiveSettles fails unless the act comes to its end now, and destroy gives the host back.
func archiveSettles(h *applytest.TempHost, t applytest.Tester, at, act string, want, found map[string]string, edited bool) {
	report, err := h.Apply(archiveAct(act), "crash")
	if err != nil || report.Partial() {
		t.Fatalf("%s: the next run does not settle: %v %+v", at, err, applytest.Failures(report))
	}
	if diff := applytest.Compare(want, h.Fingerprint(t, false)); diff != "" {
		t.Fatalf("%s: the next run leaves another host:\n%s", at, diff)
	}
	if report, err = h.Apply(archiveAct(act), "crash"); err != nil || !report.Plan.Empty() {
		t.Fatalf("%s: the run after that finds something to do: %v %s", at, err, applytest.Changes(report))
	}
	if report, err = h.Apply(nil, "crash"); err != nil || report.Partial() {
		t.Fatalf("%s: destroy: %v %+v", at, err, applytest.Failures(report))
	}
	if diff := applytest.Compare(found, h.Fingerprint(t, true)); diff != "" {
		t.Fatalf("%s: destroy does not give the host back:\n%s", at, diff)
	}
	h.NoTemps(t)
	h.CheckJournal(t)
	if edited && !slices.Contains(h.Backups(t), applytest.StrangersEdit) {
		t.Fatalf("%s: %q is neither on the host nor kept", at, applytest.StrangersEdit)
	}
}

// archiveWant is the host after an act that nothing disturbed, and how many changes that took.
func archiveWant(t applytest.Tester, before []string, act string) (want map[string]string, calls int) {
	h, _ := archiveStage(t, before)
	defer h.Remove()
	calls = h.CallsOf(t, archiveAct(act), nil)
	return h.Fingerprint(t, false), calls
}

// TestArchiveSurvivesAPowerCutAtEveryCall ends a run at every single change to the host or the
// journal, as a power cut does: from there on, nothing changes any more. The next run
// settles, and destroy gives the host back.
func TestArchiveSurvivesAPowerCutAtEveryCall(t *testing.T) {
	t.Parallel()
	for _, a := range archiveActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			want, all := archiveWant(t, a.before, a.act)
			if all < 29 {
				t.Fatalf("only %d changes were counted", all)
			}
			for _, n := range applytest.SomeOf(t, all, 25) {
				h, found := archiveStage(t, a.before)
				calls, at := 0, ""
				_, err := h.ApplyWith(archiveAct(a.act), "crash", func(op, path string) error {
					if calls++; calls < n {
						return nil
					}
					if at == "" {
						at = op + " " + path
					}
					return unix.EIO
				})
				if at == "" || err == nil {
					t.Fatalf("%q: a run that was cut off at %d says nothing of it", at, n)
				}
				archiveSettles(h, t, at, a.act, want, found, len(a.before) > 0)
				h.Remove()
			}
		})
	}
}

// TestArchiveIsRolledBackExactlyAtEveryFailure lets single changes fail: the leaf is what it
// was, to the last time stamp, and the next run settles.
func TestArchiveIsRolledBackExactlyAtEveryFailure(t *testing.T) {
	t.Parallel()
	for _, a := range archiveActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			want, all := archiveWant(t, a.before, a.act)
			for _, n := range applytest.SomeOf(t, all, 25) {
				h, found := archiveStage(t, a.before)
				was := h.Fingerprint(t, true)
				calls, at := 0, ""
				report, err := h.ApplyWith(archiveAct(a.act), "crash", func(op, path string) error {
					if calls++; calls == n {
						at = op + " " + path
						return unix.ENOSPC
					}
					return nil
				})
				var touched *apply.TouchedError
				if at == "" {
					t.Fatalf("%s has no change %d", a.act, n)
				}
				back := !errors.As(err, &touched) && (err != nil || report.Partial() && report.Outcome == apply.RolledBack)
				if diff := applytest.Compare(was, h.Fingerprint(t, true)); back && diff != "" && !strings.Contains(at, "journal") {
					t.Fatalf("%s: the leaf was taken back, and is not what it was (%v):\n%s", at, err, diff)
				}
				archiveSettles(h, t, at, a.act, want, found, len(a.before) > 0)
				h.Remove()
			}
		})
	}
}

// TestArchiveIsRecoveredAfterAKill kills golem in the midst of it: the next run settles.
func TestArchiveIsRecoveredAfterAKill(t *testing.T) {
	t.Parallel()
	for i, a := range archiveActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			want, _ := archiveWant(t, a.before, a.act)
			for _, n := range []int{5 + i, 13 + i, 22 + i} {
				h, found := archiveStage(t, a.before)
				h.MustDie(t, a.act, n)
				archiveSettles(h, t, fmt.Sprint("killed at ", n), a.act, want, found, len(a.before) > 0)
				h.Remove()
			}
		})
	}
}
