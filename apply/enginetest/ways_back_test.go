package enginetest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golem/apply"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// golem undoes a run unasked in five ways. Each of them has to keep the same rules.
func TestAllKindsOfAutomaticUndoFollowTheSameRules(t *testing.T) {
	t.Parallel()
	ways := map[string]wayBack{
		"failed leaf":     byFailedLeaf,
		"recovery":        byRecovery,
		"owed step":       byOwedStep,
		"unconfirmed run": byUnconfirmedRun,
		"failed reboot":   byFailedReboot,
	}
	rules := map[string]func(*testing.T, wayBack){
		"nothing special":        upgradeIsUndoneExactly,
		"an undo owed elsewhere": owedUndoKeepsItsOriginals,
		"converted data":         convertedServerStays,
		"a shared key":           undoneLeafLosesItsShare,
		"a lost log":             spoiledLogStopsTheUndo(func([]byte) []byte { return nil }),
		"a cut log":              spoiledLogStopsTheUndo(func(log []byte) []byte { return log[:len(log)/2] }),
		"a damaged entry":        spoiledLogStopsTheUndo(wrongByteIn("/usr/bin/server\"")),
		"a damaged original":     spoiledLogStopsTheUndo(wrongByteIn("program 6")),
	}
	for wayName, way := range ways {
		for ruleName, rule := range rules {
			t.Run(wayName+"/"+ruleName, func(t *testing.T) {
				t.Parallel()
				rule(t, way)
			})
		}
	}
}

func TestAKillDuringTheChecksDowngradesNoServerThatMayHaveConvertedItsData(t *testing.T) {
	t.Parallel()
	convertedServerStays(t, byRecovery)
}

func TestAnUnconfirmedRunDowngradesNoServerThatMayHaveConvertedItsData(t *testing.T) {
	t.Parallel()
	convertedServerStays(t, byUnconfirmedRun)
}

func TestARollbackAfterAFailedRebootRemovesALeafsPartOfASharedKey(t *testing.T) {
	t.Parallel()
	undoneLeafLosesItsShare(t, byFailedReboot)
}

// A doomedRun is a run that golem will undo, with its host.
type doomedRun struct {
	*applytest.UpgradeHost
	t       *testing.T
	found   map[string]string
	options apply.Options
	// brings is a file that the run makes.
	brings string
	// beforeUndo is called once, between the run's changes and their undo.
	beforeUndo func()
	readOnly   map[string]bool // the files that golem cannot change
	isKilled   bool            // golem dies before its next change
}

// sharingScroll has some leaves. They share a directory, and each has a file in it and a check.
func sharingScroll(leaves ...string) *scrolls.Scroll {
	s := applytest.ScrollOf()
	for _, name := range leaves {
		leaf := applytest.LeafOf(name, applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/shared"}), applytest.FileGlyph("/srv/shared/"+name, name))
		leaf.Checks, leaf.Policy.Retry.MaxAttempts = glyphs{applytest.CommandCheck("probe", name)}, 1
		s.Leaves = append(s.Leaves, leaf)
	}
	return s
}

// doomedUpgrade upgrades a server, on a host that has a scroll with a check.
func doomedUpgrade(t *testing.T, server string) *doomedRun {
	t.Helper()
	d := &doomedRun{
		UpgradeHost: upgradableHost(t, server), t: t, options: applytest.Upgrade(), brings: "/usr/lib/library.so",
		beforeUndo: func() {}, readOnly: map[string]bool{},
	}
	d.WriteFile(t, "/var/lib/redis/dump.rdb", "rows")
	d.MustApply(t, sharingScroll("a"))
	d.Fault = func(op, path string) error {
		if d.isKilled {
			d.isKilled = false
			panic(applytest.Death{At: op})
		}
		if d.readOnly[path] {
			return syscall.EROFS
		}
		return nil
	}
	d.found = d.Print()
	return d
}

// addLeaf makes the run an apply, in which a new leaf joins the shared directory.
func (d *doomedRun) addLeaf() {
	d.options, d.brings = apply.Options{Scroll: sharingScroll("a", "b"), Lineage: "run"}, "/srv/shared/b"
}

func (d *doomedRun) stands() bool {
	_, err := os.Lstat(d.RootDir + d.brings)
	return err == nil
}

// onceChanged gives the checks a result for as long as the run stands. The first such check calls first.
func (d *doomedRun) onceChanged(isWell bool, first func()) {
	first = sync.OnceFunc(first)
	d.IsWell = func() bool {
		if !d.stands() {
			return true
		}
		first()
		return isWell
	}
}

// A wayBack makes the run, and has golem undo it.
type wayBack func(*doomedRun) undoVerdict

// An undoVerdict is what golem says of an undo.
type undoVerdict struct {
	isDone bool
	said   string             // the JSON, and the error
	again  func() undoVerdict // the next attempt
}

func (d *doomedRun) said(result any, err error) string {
	text, jsonErr := json.Marshal(result)
	if jsonErr != nil {
		d.t.Fatal(jsonErr)
	}
	return fmt.Sprintf("%s\nerror: %v", text, err)
}

func (d *doomedRun) fail() undoVerdict {
	r, err := d.Enact(d.options)
	if err != nil || !r.Partial() {
		d.t.Fatalf("no leaf failed: %s", d.said(r, err))
	}
	said := d.said(r, nil)
	isRolledBack := strings.Contains(applytest.OutcomesOf(r), string(apply.RolledBack))
	return undoVerdict{isRolledBack && !strings.Contains(said, `"undo_complete":false`), said, d.recover}
}

func (d *doomedRun) recover() undoVerdict {
	r, err := d.Recover()
	return undoVerdict{r != nil && len(r.Keys)+len(r.Owed) > 0, d.said(r, err), d.recover}
}

func (d *doomedRun) timeOut() undoVerdict {
	r, err := d.TakenBack(d.Fault)
	return undoVerdict{r != nil && len(r.Keys) > 0, d.said(r, err), d.timeOut}
}

func (d *doomedRun) finishReboot() undoVerdict {
	r, err := d.FinishReboot()
	return undoVerdict{r != nil && r.Outcome == apply.RolledBack, d.said(r, err), d.finishReboot}
}

// owe lets the run fail, and a read-only file stop its undo. An upgrade fails in the server's script, and a scroll in its check.
func (d *doomedRun) owe() {
	if d.options.Lineage == port.UpgradeLineage {
		d.Machine.Archive[0].FailsToConfigure, d.readOnly[d.brings] = true, true
	} else {
		d.onceChanged(false, func() { d.readOnly[d.brings] = true })
	}
	if v := d.fail(); v.isDone || !d.stands() {
		d.t.Fatalf("the undo was to be owed: %s", v.said)
	}
}

func byFailedLeaf(d *doomedRun) undoVerdict {
	d.onceChanged(false, d.beforeUndo)
	return d.fail()
}

func byRecovery(d *doomedRun) undoVerdict {
	d.onceChanged(true, func() { d.isKilled = true })
	if !applytest.Dies(func() { d.MustEnact(d.options) }) {
		d.t.Fatal("the run was not killed during its checks")
	}
	d.beforeUndo()
	return d.recover()
}

func byOwedStep(d *doomedRun) undoVerdict {
	d.owe()
	delete(d.readOnly, d.brings)
	d.beforeUndo()
	return d.recover()
}

func byUnconfirmedRun(d *doomedRun) undoVerdict {
	d.options.Confirm = d.UnconfirmedOptions(nil).Confirm
	d.MustEnact(d.options)
	d.beforeUndo()
	return d.timeOut()
}

func byFailedReboot(d *doomedRun) undoVerdict {
	d.EnactAndReboot(d.options, "the plan said so")
	d.onceChanged(false, d.beforeUndo)
	return d.finishReboot()
}

// mustBeUndone fails unless golem calls the undo done, and the host and the journal agree.
func (d *doomedRun) mustBeUndone(v undoVerdict) {
	d.t.Helper()
	if !v.isDone {
		d.t.Fatalf("the run is not undone: %s", v.said)
	}
	d.Same("after the undo", d.found)
	mustBeClean(d.t, d.UpgradeHost)
}

func upgradeIsUndoneExactly(t *testing.T, way wayBack) {
	d := doomedUpgrade(t, "server")
	d.mustBeUndone(way(d))
}

func undoneLeafLosesItsShare(t *testing.T, way wayBack) {
	d := doomedUpgrade(t, "server")
	d.addLeaf()
	d.mustBeUndone(way(d))
	wantLeaves(t, d.TempHost, "directory:/srv/shared", "a")
}

func owedUndoKeepsItsOriginals(t *testing.T, way wayBack) {
	d := doomedUpgrade(t, "server")
	d.owe()
	d.addLeaf()
	if v := way(d); !v.isDone || d.stands() {
		t.Fatalf("the apply is not undone: %s", v.said)
	}
	clear(d.readOnly)
	d.mustBeUndone(d.recover())
}

func convertedServerStays(t *testing.T, way wayBack) {
	d := doomedUpgrade(t, "redis-server")
	v := way(d)
	if d.Machine.Archive[0].FailsToConfigure { // only an unfinished upgrade can be owed, and half a server must not stay
		d.mustBeUndone(v)
		return
	}
	applytest.Says(t, v.said, "the data of redis-server in /var/lib/redis may be converted")
	if v.isDone || v.again().isDone {
		t.Errorf("golem calls the upgrade undone: %s", v.said)
	}
	d.Content(t, "/usr/bin/server", "program 7")
	d.MustEnact(d.RollbackUpgrade())
	d.Same("after the rollback that a person asked for", d.found)
	mustBeClean(t, d.UpgradeHost)
}

func wrongByteIn(text string) func(log []byte) []byte {
	return func(log []byte) []byte { return bytes.Replace(log, []byte(text), []byte("X"+text[1:]), 1) }
}

// spoiledLogStopsTheUndo returns a rule: golem names the log, keeps what is left of it, and goes on once a person has restored it.
// spoil returns the log's new bytes; nil removes it.
func spoiledLogStopsTheUndo(spoil func(log []byte) []byte) func(*testing.T, wayBack) {
	return func(t *testing.T, way wayBack) {
		d := doomedUpgrade(t, "server")
		var file string
		var whole []byte
		var err error
		d.beforeUndo = func() {
			file = strings.Join(d.Logs(), " and ") // there has to be exactly one
			whole, err = os.ReadFile(file)
			if spoiled := spoil(whole); spoiled == nil {
				err = errors.Join(err, os.Remove(file))
			} else {
				err = errors.Join(err, os.WriteFile(file, spoiled, 0o600))
			}
		}
		v := way(d)
		if err != nil || bytes.Equal(whole, spoil(whole)) {
			t.Fatalf("the log %q was not spoiled: %v", file, err)
		}
		for _, attempt := range []undoVerdict{v, v.again()} {
			applytest.Says(t, attempt.said, file)
			if attempt.isDone || !d.stands() {
				t.Fatalf("golem went on without the log: %s", attempt.said)
			}
		}
		left, err := os.ReadFile(file)
		if !bytes.Equal(left, spoil(whole)) || errors.Is(err, fs.ErrNotExist) != (spoil(whole) == nil) {
			t.Fatalf("the log had %d bytes, and golem changed it to %d: %v", len(spoil(whole)), len(left), err)
		}
		if err := os.WriteFile(file, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		d.mustBeUndone(v.again())
	}
}
