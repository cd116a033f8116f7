package enginetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/apply"
	"golem/e2e/steady"
	"golem/plan"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// racedPath is where golem and a stranger meet; token is in all that he does there.
const (
	racedPath = "/etc/raced"
	token     = "stranger's token"
)

// strangers are what somebody may do to a path at the very moment golem writes it.
var strangers = []struct {
	name string
	does func(at string) error
}{
	{"RewritesInPlace", func(at string) error { return os.WriteFile(at, []byte(token), 0o644) }},
	{"RenamesOver", func(at string) error {
		return errors.Join(os.WriteFile(at+".his", []byte(token), 0o600), os.Rename(at+".his", at))
	}},
	{"MakesALink", func(at string) error {
		_ = os.Remove(at)
		return os.Symlink(token, at)
	}},
	{"MakesADirectory", func(at string) error {
		_ = os.Remove(at)
		return errors.Join(os.Mkdir(at, 0o755), os.WriteFile(at+"/in", []byte(token), 0o644))
	}},
	{"Removes", func(at string) error { _ = os.Remove(at); return nil }},
}

// races are the ways in which golem writes a path, each up to the call before which
// the stranger acts.
var races = []struct {
	name   string
	found  string // "" for nothing
	twin   bool   // the file has another name
	before *scrolls.Scroll
	then   *scrolls.Scroll
	op     string
}{
	{"Install", "", false, nil, racedScroll("golem's"), "rename"},
	{"Replace", "found", false, nil, racedScroll("golem's"), "rename"},
	{"Remove", "", false, racedScroll("golem's"), nil, "rename"},
	{"GiveBack", "found", false, racedScroll("golem's"), nil, "rename"},
	{"WriteOver", "found", true, nil, racedScroll("golem's"), "open"},
}

func racedScroll(content string) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph(racedPath, content)))
}

// TestAConcurrentWriteToAPathIsNeverLost lets a stranger act on a path right before golem's system call,
// after golem has looked for the last time: what he made stays or is kept, byte for
// byte, also where golem fails or dies before it can keep it.
func TestAConcurrentWriteToAPathIsNeverLost(t *testing.T) {
	t.Parallel()
	afters := []string{"", "journal commit", "unlink", "sync"}
	for i, race := range races {
		for j, stranger := range strangers {
			for k, after := range afters {
				if k != (i+j)%len(afters) && !steady.InShard(t, i*len(strangers)+j) {
					continue // each race and each stranger meets each failure, but not all three at once
				}
				name := race.name + "/" + stranger.name
				if after != "" {
					name += "/then failing " + after
				}
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					files := map[string]string{"/etc/hosts": "x"}
					if race.found != "" {
						files[racedPath] = race.found
					}
					h := applytest.HostWith(t, files)
					if race.twin {
						if err := os.Link(h.RootDir+racedPath, h.RootDir+racedPath+".twin"); err != nil {
							t.Fatal(err)
						}
					}
					if race.before != nil {
						h.MustApply(t, race.before)
					}
					runRaced(h, t, race.then, race.op, stranger.does, after)
					if stranger.name != "Removes" {
						hostHolds(h, t, token)
					}
					aftermath(h, t, stranger.name)
				})
			}
		}
	}
}

// runRaced runs a scroll with a stranger who acts right before a call; the next call
// named after, if any, then fails.
func runRaced(h *applytest.TempHost, t *testing.T, s *scrolls.Scroll, op string, does func(string) error, after string) {
	acted, failed := false, false
	report, err := h.ApplyWith(s, "run", func(now, path string) error {
		switch {
		case !acted && now == op && path == racedPath:
			acted = true
			if err := does(h.RootDir + racedPath); err != nil {
				t.Fatal(err)
			}
		case acted && !failed && after != "" && now == after:
			failed = true
			return faults[1]
		}
		return nil
	})
	if !acted {
		t.Fatalf("golem never came to %s: %v %+v", op, err, applytest.Failures(report))
	}
}

// hostHolds fails unless a text is on the host, under a name that is not golem's, or kept.
func hostHolds(h *applytest.TempHost, t *testing.T, text string) {
	err := filepath.WalkDir(h.RootDir, func(p string, d os.DirEntry, err error) error {
		if err != nil || strings.HasPrefix(d.Name(), ".golem-") {
			return err
		}
		data, _ := os.ReadFile(p)
		target, _ := os.Readlink(p)
		if strings.Contains(string(data)+target, text) {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(fmt.Sprint(h.Backups(t)), text) {
		t.Fatalf("%q is neither on the host nor kept", text)
	}
}

var errFound = errors.New("found")

// aftermath fails unless golem can go on after a race: the next destroy settles, and
// with nothing left behind.
func aftermath(h *applytest.TempHost, t *testing.T, stranger string) {
	report, err := h.Apply(nil, "run")
	if err != nil || report.Partial() {
		t.Fatalf("the next run does not settle: %v %+v", err, applytest.Failures(report))
	}
	if stranger != "Removes" {
		hostHolds(h, t, token)
	}
	h.NoTemps(t)
	h.CheckJournal(t)
}

// TestAChangeOnTheHostSinceThePlanFailsOnlyItsLeaf: what a stranger did between the plan and the yes is fatal
// for its leaf, stays as he left it, and is no sibling's concern.
func TestAChangeOnTheHostSinceThePlanFailsOnlyItsLeaf(t *testing.T) {
	at := func(h *applytest.TempHost, name string) string { return h.RootDir + name }
	putLink := func(h *applytest.TempHost, name string) error {
		return errors.Join(os.Remove(at(h, name)), os.Symlink("his", at(h, name)))
	}
	for _, c := range []struct {
		name  string
		path  string
		moves func(h *applytest.TempHost) error
	}{
		{"bytes", "/etc/motd", func(h *applytest.TempHost) error { return os.WriteFile(at(h, "/etc/motd"), []byte("his"), 0o644) }},
		{"mode", "/etc/motd", func(h *applytest.TempHost) error { return os.Chmod(at(h, "/etc/motd"), 0o600) }},
		{"removed", "/etc/motd", func(h *applytest.TempHost) error { return os.Remove(at(h, "/etc/motd")) }},
		{"a link", "/etc/motd", func(h *applytest.TempHost) error { return putLink(h, "/etc/motd") }},
		{"made", "/etc/new", func(h *applytest.TempHost) error { return os.WriteFile(at(h, "/etc/new"), []byte("his"), 0o644) }},
		{"a file with lines", "/etc/hosts", func(h *applytest.TempHost) error { return os.WriteFile(at(h, "/etc/hosts"), []byte("his\n"), 0o644) }},
		{"a file to be removed", "/etc/gone", func(h *applytest.TempHost) error { return os.WriteFile(at(h, "/etc/gone"), []byte("his"), 0o644) }},
		{"a file to be given back", "/etc/back", func(h *applytest.TempHost) error { return os.WriteFile(at(h, "/etc/back"), []byte("his"), 0o644) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := applytest.HostWith(t, map[string]string{"/etc/motd": "found", "/etc/hosts": "127.0.0.1 localhost\n", "/etc/back": "found"})
			mine := applytest.LeafOf("mine", applytest.FileGlyph("/etc/gone", "golem's"), applytest.FileGlyph("/etc/back", "golem's"))
			h.MustApply(t, applytest.ScrollOf(mine))
			next := func() *scrolls.Scroll {
				return applytest.ScrollOf(applytest.LeafOf("mine", applytest.FileGlyph("/etc/motd", "one"), applytest.FileGlyph("/etc/new", "one"),
					applytest.Glyph("line", scrolls.Attrs{"path": "/etc/hosts", "line": "one"})), applytest.LeafOf("other", applytest.FileGlyph("/etc/other", "one")))
			}
			var moved map[string]string
			report, err := h.ApplyAs(context.Background(), apply.Options{
				Scroll: next(), Lineage: "run",
				Approve: func(*plan.Plan) (bool, error) {
					err := c.moves(h)
					moved = h.Fingerprint(t, true)
					return true, err
				},
			}, nil)
			if err != nil {
				t.Fatal(err)
			}
			ended := applytest.Outcomes(report)
			if ended["mine"] != apply.RolledBack || ended["other"] != apply.Settled || !report.Partial() {
				t.Fatalf("leaves %v, outcome %s", ended, report.Outcome)
			}
			said := fmt.Sprint(applytest.Failures(report))
			if !strings.Contains(said, replace.ErrMoved.Error()) || !strings.Contains(said, c.path) {
				t.Errorf("it is told as %s", said)
			}
			now := h.Fingerprint(t, true)
			delete(now, "/etc/other")
			if diff := applytest.Compare(moved, now); diff != "" {
				t.Errorf("what he did is not as he left it:\n%s", diff)
			}
			h.MustApply(t, next())
			h.NoTemps(t)
			h.CheckJournal(t)
		})
	}
}

// TestAChangeOnTheHostBeforeTheOnlyLeafReportsThatNothingWasTouched: where nothing was begun, the error says that nothing
// was touched.
func TestAChangeOnTheHostBeforeTheOnlyLeafReportsThatNothingWasTouched(t *testing.T) {
	h := applytest.HostWith(t, map[string]string{"/etc/motd": "found"})
	report, err := h.ApplyAs(context.Background(), apply.Options{
		Scroll: applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/motd", "one"))), Lineage: "run",
		Approve: func(*plan.Plan) (bool, error) { return true, os.WriteFile(h.RootDir+"/etc/motd", []byte("his"), 0o644) },
	}, nil)
	if err == nil || !strings.Contains(err.Error(), replace.ErrMoved.Error()) || errors.As(err, new(*apply.TouchedError)) {
		t.Fatalf("%v", err)
	}
	if report.Ran() || h.Revision(t, "run") != 0 {
		t.Errorf("ran %v, revision %d", report.Ran(), h.Revision(t, "run"))
	}
	if data, _ := os.ReadFile(h.RootDir + "/etc/motd"); string(data) != "his" {
		t.Errorf("his bytes are %q now", data)
	}
}
