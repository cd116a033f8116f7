package enginetest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

// beforeCommand calls do before each command of an engine with the given verb.
func beforeCommand(h *applytest.PodHost, verb string, do func()) {
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		run := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if len(c.Argv) > 1 && c.Argv[1] == verb {
				do()
			}
			return run(ctx, c)
		}
	}
}

// A database is a container whose image has a VOLUME.
type database struct {
	*applytest.PodHost
	engine, name string
}

func (d database) scroll(word string, attrs ...any) *scrolls.Scroll {
	attrs = append([]any{"engine", d.engine, "adopt", true, "env", map[string]any{"A": word}}, attrs...)
	return applytest.Once(applytest.Container(d.name, "app:1", attrs...))
}

// volume returns the container's anonymous volume and its data. It first stores rows there, unless those are "".
func (d database) volume(rows string) (name, data string) {
	d.Change(d.engine, func(e *fake.Engine) {
		for _, c := range e.Containers {
			if c.Name == d.name {
				name = c.Anonymous
			}
		}
		if rows != "" {
			e.Rows[name] = rows
		}
		data = e.Rows[name]
	})
	return name, data
}

func (d database) run(o apply.Options, hook func(op, what string) error) *apply.Report {
	o.Lineage = "run"
	r, err := d.ApplyAs(context.Background(), o, hook)
	if err != nil {
		d.T.Fatalf("the run fails: %v", err)
	}
	return r
}

func (d database) rollBack(to int) {
	d.run(apply.Options{Back: &revisions.Back{To: to}, Run: state.Run{Command: state.CommandRollback}}, nil)
}

func TestLawAnAnonymousVolumeKeepsItsDataThroughEveryChange(t *testing.T) {
	type situations struct{ isKilledAfterTheOldContainerIsGone, undoesAFinishedChange, rollsBackARemoval bool }
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *situations) {
		d := database{applytest.NewPodHost(t), rapid.SampledFrom([]string{"podman", "docker"}).Draw(t, "engine"), "db"}
		d.MustApply(t, d.scroll("first"))
		volume, _ := d.volume("rows")
		for i := range rapid.IntRange(1, 3).Draw(t, "runs") {
			word, revision := fmt.Sprint(i), d.Snapshot(t).Revision("run")
			switch rapid.SampledFrom([]string{"change", "crash", "failed leaf", "kill", "rollback", "removal", "named", "by hand"}).Draw(t, "act") {
			case "change":
				says(t, applytest.PlanText(t, d.MustApply(t, d.scroll(word)).Plan), "it keeps the anonymous volume at /data")
			case "crash":
				d.run(apply.Options{Scroll: d.scroll(word, "command", []any{"end", "1"})}, nil)
			case "failed leaf":
				s := d.scroll(word)
				s.Leaves[0].Glyphs = append(s.Leaves[0].Glyphs, applytest.Container("broken", "app:2", "command", []any{"end", "1"}))
				met.undoesAFinishedChange = d.run(apply.Options{Scroll: s}, nil).Partial()
			case "kill":
				left := rapid.IntRange(1, 12).Draw(t, "calls")
				died := applytest.Dies(func() {
					d.run(apply.Options{Scroll: d.scroll(word)}, func(op, _ string) error {
						if left--; left == 0 {
							panic(applytest.Death{At: op})
						}
						return nil
					})
				})
				hasOnlyTheNew := !strings.Contains(d.Print(), "db.former") && strings.Contains(d.Print(), "[A="+word+"] map[golem")
				met.isKilledAfterTheOldContainerIsGone = met.isKilledAfterTheOldContainerIsGone || (died && hasOnlyTheNew)
				d.MustApply(t, d.scroll("after "+word))
			case "rollback":
				d.MustApply(t, d.scroll(word))
				d.rollBack(revision)
			case "removal":
				says(t, applytest.PlanText(t, d.MustApply(t, applytest.Once(applytest.FileGlyph("/motd", word))).Plan), volume)
				d.rollBack(revision)
				met.rollsBackARemoval = true
			case "named":
				named := d.scroll(word, "mounts", []any{map[string]any{"volume": "data", "target": "/data"}})
				says(t, applytest.PlanText(t, d.MustApply(t, named).Plan), volume)
				d.rollBack(revision)
			case "by hand":
				d.Host(d.engine, "rm", "--force", "db")
				d.MustApply(t, d.scroll(word))
			}
			if now, rows := d.volume(""); now != volume || rows != "rows" {
				t.Fatalf("the container has the volume %s with %q, want %s:\n%s", now, rows, volume, d.Print())
			}
		}
		says(t, applytest.PlanText(t, d.MustApply(t, nil).Plan), "Data that stays", volume)
		says(t, d.Print(), d.engine+" volume - rows")
		d.CheckJournal(t)
	})
}

func says(t *rapid.T, text string, parts ...string) {
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			t.Fatalf("%q is missing in:\n%s", part, text)
		}
	}
}

func TestAnAdoptedContainerSharesItsAnonymousVolumeWithItsSuccessor(t *testing.T) {
	d := database{applytest.NewPodHost(t), "docker", "mine"}
	volume, _ := d.volume("rows")
	found := d.Less()
	d.MustApply(t, d.scroll("2"))
	if now, _ := d.volume(""); now != volume || !strings.Contains(d.Print(), "mine.found") {
		t.Errorf("the successor has the volume %s, want %s", now, volume)
	}
	d.MustApply(t, nil)
	d.Same("after destroy", found)
}

func TestAVolumeThatIsWrittenAtTheStopStaysAndTheReportNamesIt(t *testing.T) {
	d := database{applytest.NewPodHost(t), "podman", "db"}
	d.MustApply(t, d.scroll("1"))
	volume, _ := d.volume("")
	beforeCommand(d.PodHost, "stop", func() { d.volume("saved") })
	r := d.MustApply(t, nil)
	applytest.Says(t, applytest.ReportText(t, r), volume)
	applytest.Says(t, d.Print(), "podman volume - saved")
}

func TestTheUndoOfANewContainerNamesTheVolumeThatItLeaves(t *testing.T) {
	d := database{applytest.NewPodHost(t), "podman", "db"}
	var volumes []string
	beforeCommand(d.PodHost, "start", func() {
		volume, _ := d.volume("rows")
		volumes = append(volumes, volume)
	})
	r := d.run(apply.Options{Scroll: d.scroll("1", "command", []any{"end", "1"})}, nil)
	applytest.Says(t, applytest.ReportText(t, r), slices.Concat(volumes, []string{"stays, with the data of /data"})...)
}
