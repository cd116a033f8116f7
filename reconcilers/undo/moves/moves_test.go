package moves_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// The moves of /srv/app, as scripts in the host's root. A copy has other inodes, as on another disk.
const (
	move      = "cp -a srv/app big/app; rm -r srv/app; ln -s ../big/app srv/app"
	moveAbove = "mv srv big/srv; ln -s big/srv srv"
	moveAgain = "mv big/app big/again; ln -sfn ../big/again srv/app"
	moveBack  = "rm srv/app; mv big/app srv/app"
)

// twins are a host with golem, and one without.
type twins struct {
	*applytest.TempHost
	twin *applytest.TempHost
	t    *testing.T
}

func newTwins(t *testing.T) twins {
	steady.NeedRoot(t, "give files to others")
	t.Parallel()
	files := map[string]string{
		"/srv/app/f": "found\n", "/srv/app/keys": "old\n", "/srv/app/new/lib/plug": "older\n", "/srv/app/old/x": "x\n", "/srv/app/in/data": "data\n",
		"/srv/app/shared/x": "x\n", "/big/x": "", "/etc/fstab": "",
	}
	return twins{applytest.HostWith(t, files), applytest.HostWith(t, files), t}
}

// sh runs a script on both hosts.
func (w twins) sh(script string) {
	w.t.Helper()
	for _, h := range []*applytest.TempHost{w.TempHost, w.twin} {
		cmd := exec.Command("sh", "-ec", "umask 022; "+script)
		cmd.Dir = h.RootDir
		if out, err := cmd.CombinedOutput(); err != nil {
			w.t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
}

func (w twins) apply(s *scrolls.Scroll) string {
	w.t.Helper()
	r := w.MustApply(w.t, s)
	w.CheckJournal(w.t)
	return strings.Join(strings.Fields(applytest.PlanText(w.t, r.Plan)), " ")
}

// unchangedBy fails if a run changes the host.
func (w twins) unchangedBy(run func()) {
	w.t.Helper()
	before := w.Fingerprint(w.t, true)
	run()
	if diff := applytest.Compare(before, w.Fingerprint(w.t, true)); diff != "" {
		w.t.Fatalf("the run changed the host:\n%s", diff)
	}
}

func (w twins) destroyGivesTheTwin() {
	w.t.Helper()
	said := w.apply(nil)
	if diff := applytest.Compare(w.twin.Fingerprint(w.t, false), w.Fingerprint(w.t, false)); diff != "" {
		w.t.Fatalf("the host is not its twin:\n%s\n%s", diff, said)
	}
	if snap := w.Snapshot(w.t); len(snap.Records)+len(snap.Ledger) > 0 {
		w.t.Errorf("the journal still has %v and %v", snap.Records, snap.Ledger)
	}
}

func glyphsByKind() map[string][]*scrolls.Glyph {
	return map[string][]*scrolls.Glyph{
		"file":      {applytest.FileGlyph("/srv/app/f", "v1\n"), applytest.FileGlyph("/srv/app/made/deep/g", "new\n")},
		"line":      {applytest.LineGlyph("/srv/app/keys", "golem's key")},
		"link":      {applytest.Glyph("link", scrolls.Attrs{"path": "/srv/app/l", "target": "f"})},
		"archive":   {applytest.Archive("/srv/app/new", "plug.tar.xz", nil)},
		"directory": {applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app", "mode": "0750"})},
		"purged":    {applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app/old", "ensure": "absent", "purge": true})},
		"access":    {applytest.Glyph("access", scrolls.Attrs{"path": "/srv/app/shared", "user": "1001", "perms": "rw", "recursive": true})},
		"recursive": {
			applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app/in", "owner": "1001", "recursive": true}),
			applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/app/in", "owner": "1001", "recursive": true, "contents": true}),
		},
	}
}

func scrollOf(kinds ...string) *scrolls.Scroll {
	var glyphs []*scrolls.Glyph
	for _, kind := range kinds {
		glyphs = append(glyphs, glyphsByKind()[kind]...)
	}
	return applytest.ScrollOf(applytest.LeafOf("app", glyphs...), applytest.LeafOf("other", applytest.FileGlyph("/etc/other", "x\n")))
}

var allKinds = []string{"directory", "file", "line", "link", "archive", "purged", "access", "recursive"}

func TestGlyphsCanBeUndoneAfterTheirDirectoryIsMoved(t *testing.T) {
	for _, kind := range allKinds {
		t.Run(kind, func(t *testing.T) {
			w := newTwins(t)
			w.apply(scrollOf(kind))
			w.sh(move + "; echo a later key >>srv/app/keys")
			w.destroyGivesTheTwin()
		})
	}
}

func TestApplyKeepsTheLinkToAMovedDirectory(t *testing.T) {
	const moveInner = "mv srv/app/in big/in; ln -s /big/in srv/app/in"
	for name, moves := range map[string][]string{
		"once": {move}, "above": {moveAbove}, "again": {move, moveAgain}, "back and forth": {move, moveBack, move},
		"inner after outer": {move, moveInner}, "outer after inner": {moveInner, move}, "both at once": {move + ";" + moveInner},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTwins(t)
			w.apply(scrollOf(allKinds...))
			for _, script := range moves {
				w.sh(script)
				w.unchangedBy(func() { applytest.Says(t, w.apply(scrollOf(allKinds...)), "has moved to", "No changes") })
			}
			if said := w.apply(scrollOf(allKinds...)); strings.Contains(said, "has moved") {
				t.Errorf("the next plan tells of the move again: %s", said)
			}
			w.destroyGivesTheTwin()
		})
	}
}

func TestChangesInAMovedDirectoryCanBeRolledBack(t *testing.T) {
	w := newTwins(t)
	w.apply(scrollOf(allKinds...))
	w.sh(move)
	moved := w.Fingerprint(t, false)
	next := scrollOf(allKinds...)
	next.Leaves[0] = applytest.LeafOf("app", append(next.Leaves[0].Glyphs[2:], applytest.FileGlyph("/srv/app/f", "v2\n"), applytest.FileGlyph("/srv/app/fails", ""))...)
	r, err := w.ApplyWith(next, "run", func(_, path string) error {
		if path == "/big/app/fails" {
			return exec.ErrNotFound
		}
		return nil
	})
	if err != nil || !r.Partial() {
		t.Fatalf("the leaf does not fail: %v", err)
	}
	w.CheckJournal(t)
	w.destroyGivesTheTwin()
	if r, err := w.ApplyAs(t.Context(), apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}, nil); err != nil || r.Partial() {
		t.Fatal(err, applytest.Failures(r))
	}
	if diff := applytest.Compare(moved, w.Fingerprint(t, false)); diff != "" {
		t.Errorf("after the rollback:\n%s", diff)
	}
}

func TestMovingADirectoryAlsoUpdatesTheJournaledPathsOfOtherScrolls(t *testing.T) {
	w := newTwins(t)
	w.apply(scrollOf("line"))
	w.sh(move)
	for _, s := range []*scrolls.Scroll{applytest.ScrollOf(applytest.LeafOf("a", applytest.LineGlyph("/srv/app/keys", "another key"))), nil} {
		if r, err := w.Apply(s, "another"); err != nil || r.Partial() {
			t.Fatal(err, applytest.Failures(r))
		}
	}
	w.destroyGivesTheTwin()
}

func TestUndoKeepsADirectoryThatWasMovedAndReplacedWithALink(t *testing.T) {
	w := newTwins(t)
	w.apply(applytest.ScrollOf(applytest.LeafOf("a", applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/up"}))))
	w.sh("mkdir -p srv/up; mv srv/up big; ln -s ../big/up srv/up")
	w.unchangedBy(func() { applytest.Says(t, w.apply(nil), "the link /srv/up leads to it") })
}

func TestADirectoryReplacedByASuspiciousLinkSkipsOnlyItsPartOfTheScroll(t *testing.T) {
	const hide, unhide = "; mv big/app big/away", "rm -rf big/app; mv big/away big/app"
	for name, c := range map[string]struct{ followed, doubt, says, mend string }{
		"no target":     {"", move + hide, "/big/app is not there", unhide},
		"lost later":    {move, "true" + hide, "/big/app is not there", unhide},
		"not mounted":   {move, "echo /dev/sdb /big/app ext4 >etc/fstab" + hide + "; mkdir big/app", "its disk is not mounted", unhide},
		"other files":   {"", move + hide + "; mkdir big/app; echo mine >big/app/f", "is not what golem left at /srv/app/", unhide},
		"a user's link": {"", move + "; chown -h 1001 srv/app", "golem follows only a link of root", "chown -h 0 srv/app"},
		"a user's dir":  {"", move + "; chown 1001 srv", "a directory that other users may write to", "chown 0 srv"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTwins(t)
			w.apply(scrollOf(allKinds...))
			w.sh(c.followed)
			w.apply(scrollOf(allKinds...))
			w.sh(c.doubt)
			w.unchangedBy(func() {
				r, err := w.Apply(scrollOf(allKinds...), "run")
				if err != nil || applytest.Outcomes(r)["app"] != apply.Skipped || applytest.Outcomes(r)["other"] == apply.Skipped {
					t.Fatal(err, applytest.OutcomesOf(r))
				}
				applytest.Says(t, fmt.Sprint(applytest.Failures(r)), c.says)
			})
			w.sh(c.mend)
			w.destroyGivesTheTwin()
		})
	}
}

func TestADestroyWaitsForADiskThatIsNotMounted(t *testing.T) {
	w := newTwins(t)
	w.apply(scrollOf("line"))
	w.sh(move + "; mv big away")
	if r, err := w.Apply(nil, "run"); err != nil || applytest.Outcomes(r)["app"] != apply.Skipped {
		t.Fatal(err, applytest.OutcomesOf(r))
	}
	w.sh("mv away big")
	w.destroyGivesTheTwin()
}

func TestALinkOwnedByAnotherUserDoesNotBlockRemovingTheGlyphsBeneathIt(t *testing.T) {
	w := newTwins(t)
	w.apply(scrollOf("file", "archive", "access"))
	w.sh(move + "; chown -h 1001 srv/app; rm -f etc/other")
	w.unchangedBy(func() {
		applytest.Says(t, w.apply(nil), "left as it is: /srv/app is a link now; the original is kept as a backup")
	})
	if kept := w.Backups(t); !slices.Contains(kept, "found\n") || !slices.Contains(kept, "older\n") {
		t.Errorf("the backups are %q; want all originals", kept)
	}
}
