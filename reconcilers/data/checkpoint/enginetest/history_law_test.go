package enginetest

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
)

// A life is a shop over some weeks, with the facts that the law expects of it.
type life struct {
	*shop
	versions  int
	declared  string // the version in the scroll, which the timer applies
	isBlocked bool   // a rollback with data has undone the update to declared
	hasBackup bool
	// hasLostHistory is true once the journal has lost runs, so that golem may not know which checkpoint is good.
	hasLostHistory bool
}

var printedCommand = regexp.MustCompile(`golem rollback --data(-from c?\d+)?`)

// step does one drawn thing, and returns the notes that golem has printed.
func (l *life) step(t *rapid.T) []string {
	kinds := []string{"update", "failures", "way back", "way back", "--data-from", "rollback", "timer", "timer", "prune", "journal"}
	kind := rapid.SampledFrom(kinds).Draw(t, "step")
	l.clockShift += rapid.SampledFrom([]time.Duration{time.Minute, 7 * time.Hour, 8 * day}).Draw(t, "wait")
	switch kind {
	case "update":
		return l.release(t, 1, "", "", "-"+broken)
	case "failures":
		return l.release(t, rapid.IntRange(1, 3).Draw(t, "attempts"), "-"+halfway, "-"+broken)
	case "way back":
		return l.followWayBack()
	case "--data-from":
		h := l.history()
		if len(h.Checkpoints) == 0 {
			return nil
		}
		l.isBlocked = false
		return l.restore(rapid.IntRange(0, len(h.Checkpoints)-1).Draw(t, "checkpoint"))
	case "rollback":
		r, err := l.run(apply.Options{Back: &revisions.Back{}})
		if !errors.As(err, new(*revisions.NoTargetError)) {
			l.must(err)
		}
		l.isBlocked = false
		return r.Notes
	case "timer":
		return l.tick()
	case "prune":
		withSecrets := rapid.IntRange(0, 3).Draw(t, "secrets") == 3
		l.prune(withSecrets)
		l.hasLostHistory, l.isBlocked = l.hasLostHistory || withSecrets, l.isBlocked && !withSecrets
	case "journal":
		if l.hasBackup {
			l.restoreJournal()
			l.hasLostHistory, l.isBlocked = true, false
		} else {
			l.backUpJournal()
		}
		l.hasBackup = !l.hasBackup
	}
	return nil
}

// release tries a new version with one of some flaws several times, while users write.
func (l *life) release(t *rapid.T, attempts int, flaws ...string) (notes []string) {
	l.versions++
	l.declared, l.isBlocked = fmt.Sprint(l.versions, rapid.SampledFrom(flaws).Draw(t, "flaw")), false
	for range attempts {
		o := apply.Options{Scroll: l.scrollOf(l.declared)}
		o.Run.Command, o.Run.Digest = "apply", l.declared
		r, err := l.run(o)
		l.must(err)
		notes = append(slices.DeleteFunc(notes, printedCommand.MatchString), r.Notes...) // only the last command must still work
		l.write()
	}
	return notes
}

func (l *life) followWayBack() []string {
	command := l.wayBack()
	if command == "" {
		return nil
	}
	r, err := l.runCommand(command)
	l.must(err)
	if r.Partial() && !l.hasLostHistory && !l.hasFlawedCode(r) {
		l.t.Fatalf("%s fails: %+v", command, applytest.Failures(r))
	}
	l.isBlocked = !r.Partial() && !l.hasLostHistory && numberIn(l.version()) < l.versions && l.wasTriedLast(r)
	if l.isBlocked { // another drawn step would mostly lift the block before the timer meets it
		return append(r.Notes, l.tick()...)
	}
	return r.Notes
}

// hasFlawedCode reports whether a rollback's revision had a version that cannot run, as a project that had stayed on its new image.
func (l *life) hasFlawedCode(r *apply.Report) (isFlawed bool) {
	l.must(l.On(nil, func(o apply.Options) error {
		rev, err := o.Journal.Revision("run", r.Plan.Back)
		isFlawed = err == nil && strings.Contains(fmt.Sprint(rev.Declared[0].Glyphs[0].Attrs), "-"+broken)
		return err
	}))
	return isFlawed
}

// wasTriedLast reports whether the runs that a rollback has undone include an attempt at the declared version.
func (l *life) wasTriedLast(r *apply.Report) bool {
	for _, rev := range l.history().Revisions {
		if rev.Number > r.Plan.Back && rev.Run.Digest == l.declared {
			return true
		}
	}
	return false
}

// restore restores the checkpoint at some place of the list, and wants its rows in place unless its code has failed.
func (l *life) restore(at int) []string {
	h := l.history()
	c := h.Checkpoints[at]
	want := l.read(path.Join(catalog, c.ID, "1"))
	r, err := l.runCommand("golem rollback --data-from " + h.NameOf(c))
	l.must(err)
	if got := l.read(indexFile); !r.Partial() && len(r.Plan.Checkpoints) > 0 && got != want {
		l.t.Fatalf("%s has the rows %q, but the shop has %q", c.ID, want, got)
	}
	return r.Notes
}

func (l *life) tick() []string {
	before := l.state()
	r, err := l.runTimer(l.declared)
	l.must(err)
	if after := l.state(); l.isBlocked && after != before {
		l.t.Fatalf("the timer has repeated %s: the shop had %s, and has %s", l.declared, before, after)
	}
	return r.Notes
}

// checkCommands wants each listed checkpoint and each printed command to lead to a plan. The way back must have undamaged data.
func (l *life) checkCommands(notes []string) {
	h := l.history()
	for _, c := range h.Checkpoints {
		p := l.planOf("golem rollback --data-from " + h.NameOf(c))
		isPlanned := len(p.Checkpoints) == 1 && p.Checkpoints[0].ID == c.ID
		if !isPlanned && !strings.Contains(fmt.Sprint(p.Notes), "already restored") {
			l.t.Fatalf("the plan for %s restores %+v", c.ID, p.Checkpoints)
		}
		if !l.hasLostHistory && c.Revision > 1 && h.CodeOf(c) != c.Revision-1 {
			l.t.Fatalf("%s has lost its code", c.ID)
		}
	}
	for _, command := range printedCommand.FindAllString(strings.Join(notes, "\n"), -1) {
		l.planOf(command)
	}
	isDamaged := func(c port.CheckpointChange) bool {
		return strings.HasSuffix(l.read(path.Join(catalog, c.ID, "0", "schema")), halfway)
	}
	switch command := l.wayBack(); {
	case l.hasLostHistory && command != "":
		l.planOf(command)
	case l.hasLostHistory:
	case command == "" && strings.HasSuffix(l.read(schemaFile), halfway):
		l.t.Fatalf("there is no way back from %s", l.state())
	case command != "" && slices.ContainsFunc(l.planOf(command).Checkpoints, isDamaged):
		l.t.Fatalf("%s restores half-migrated data", command)
	}
}

// checkDeletionsAreNamed wants a note for each checkpoint that is gone, and none gone within seven days.
func (l *life) checkDeletionsAreNamed(before map[string]time.Time, notes []string) {
	for id, takenAt := range before {
		if _, stays := l.checkpointTimes()[id]; stays {
			continue
		}
		if l.now().Sub(takenAt) < 7*day || !strings.Contains(fmt.Sprint(notes), "Deleted the checkpoint "+id+" ") {
			l.t.Fatalf("%s of %s is gone, with the notes %q", id, takenAt, notes)
		}
	}
}

func (l *life) checkpointTimes() map[string]time.Time {
	all := map[string]time.Time{}
	for _, c := range l.checkpoints() {
		all[c.ID] = c.TakenAt
	}
	return all
}

func TestLawEachListedCheckpointAndEachPrintedCommandWorksForWeeks(t *testing.T) {
	withEachService(t, func(t *testing.T, newService func(*shop) service) {
		applytest.TryLaw(t, 6, func(t *rapid.T) {
			l := &life{shop: newShop(t, newService), versions: 1, declared: "1"}
			l.declareData(rapid.SampledFrom(dataDeclarations).Draw(t, "declared data"))
			for range rapid.IntRange(4, 12).Draw(t, "steps") {
				l.write()
				before := l.checkpointTimes()
				notes := l.step(t)
				t.Logf("%s: %q", l.state(), notes)
				l.checkDeletionsAreNamed(before, notes)
				l.checkNothingIsLost()
				l.checkCommands(notes)
			}
		})
	})
}
