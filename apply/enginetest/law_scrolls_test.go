package enginetest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/apply/admin"
	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// A neighbourHost has packages and units, and several scrolls that draw their glyphs from the same few keys.
type neighbourHost struct {
	*applytest.UnitHost
	apt   *fake.Machine
	names []string
	// declares has what each scroll holds: the scroll itself after a good apply, and otherwise its newest revision.
	declares map[string]*scrolls.Scroll
}

func drawNeighbourHost(t *rapid.T) *neighbourHost {
	h := &neighbourHost{UnitHost: applytest.NewUnitHost(t), names: []string{"one", "two", "three"}, declares: map[string]*scrolls.Scroll{}}
	h.apt = fake.New(h.RootDir)
	h.apt.Archive = []*fake.Package{applytest.Pkg("lib", "1"), applytest.Pkg("server", "1", "depends lib"), applytest.Pkg("tool", "1", "depends lib")}
	for _, p := range h.apt.Archive[:rapid.IntRange(0, 2).Draw(t, "packages found")] {
		h.apt.Install(p, true)
	}
	if err := h.apt.Save(); err != nil {
		t.Fatal(err)
	}
	if rapid.Bool().Draw(t, "unit and file found") {
		h.Ctl("start", "web.service")
		h.WriteFile(t, "/etc/common", "found\n")
	}
	h.Arrange = func(opened *host.Host) {
		applytest.RunByApt(opened, h.apt)
		byApt := opened.Exec
		applytest.RunBySystemd(opened, h.Systemd)
		bySystemd := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if strings.HasPrefix(c.Argv[0], "apt") || strings.HasPrefix(c.Argv[0], "dpkg") {
				return byApt(ctx, c)
			}
			return bySystemd(ctx, c)
		}
	}
	return h
}

// drawNeighbour draws the n-th scroll. Its leaves have the same names as those of the others, and some fail.
func drawNeighbour(t *rapid.T, n int) *scrolls.Scroll {
	var leaves [2][]*scrolls.Glyph
	for i := range leaves {
		own := "/srv/sites/" + string(rune('a'+2*n+i))
		apt := func(attrs scrolls.Attrs) *scrolls.Glyph { return applytest.Glyph("apt", attrs) }
		for _, choices := range [][]*scrolls.Glyph{
			{apt(scrolls.Attrs{"name": "server"}), apt(scrolls.Attrs{"name": "server", "hold": true}), nil},
			{nil, apt(scrolls.Attrs{"name": "lib"}), apt(scrolls.Attrs{"name": "tool"})},
			{nil, applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/sites"}), applytest.Glyph("directory", scrolls.Attrs{"path": "/srv/sites", "mode": "0750"})},
			{nil, applytest.FileGlyph("/etc/common", "common\n")},
			{nil, applytest.FileGlyph(own, "1"), applytest.FileGlyph(own, "2")},
			{
				applytest.Service("web.service", "state", "running", "reload_on", []any{"file:" + own}),
				applytest.Service("web.service", "state", "running", "enabled", true), nil,
			},
			{nil, nil, nil, nil, applytest.Service("fail.service", "state", "running")},
		} {
			if g := choices[rapid.IntRange(0, len(choices)-1).Draw(t, "choice")]; g != nil {
				leaves[i] = append(leaves[i], g)
			}
		}
	}
	return applytest.Leaves(leaves[:]...)
}

func (h *neighbourHost) print(t *rapid.T) map[string]string {
	all, err := h.apt.Print()
	if err != nil {
		t.Fatal(err)
	}
	all["units"] = h.Print()
	return all
}

func (h *neighbourHost) must(t *rapid.T, does func(o apply.Options) error) {
	if err := h.On(nil, does); err != nil {
		t.Fatal(err)
	}
}

// drawRun runs an apply, a rollback or a destroy of the n-th scroll, which may be killed or stay unconfirmed.
func (h *neighbourHost) drawRun(t *rapid.T, n int) {
	name, o := h.names[n], apply.Options{}
	how := rapid.SampledFrom([]string{"apply", "apply", "destroy", "rollback", "unconfirmed"}).Draw(t, "run")
	switch newest := h.Revision(t, name); {
	case how == "rollback" && newest > 0:
		o.Back = &revisions.Back{To: rapid.IntRange(1, newest).Draw(t, "revision")}
	case how == "unconfirmed":
		o = h.UnconfirmedOptions(drawNeighbour(t, n))
	case how != "destroy":
		o.Scroll = drawNeighbour(t, n)
	}
	o.Lineage = name
	callsLeft := -1
	if o.Confirm == nil && rapid.IntRange(0, 2).Draw(t, "killed") == 2 {
		call := rapid.IntRange(1, 30).Draw(t, "call")
		o.Approve = func(*plan.Plan) (bool, error) {
			callsLeft = call
			return true, nil
		}
	}
	t.Logf("%s %s: %s", how, name, applytest.Describe(o.Scroll))
	isApplied := false
	died := applytest.Dies(func() {
		r, err := h.ApplyAs(context.Background(), o, func(op, _ string) error {
			if callsLeft--; callsLeft == 0 {
				panic(applytest.Death{At: op})
			}
			return nil
		})
		if err != nil && !errors.As(err, new(*revisions.NoTargetError)) { // the revision may be pruned
			t.Fatal(err)
		}
		for _, f := range applytest.Failures(r) {
			if f.Key != "service:fail.service" {
				t.Fatalf("%+v", f)
			}
		}
		isApplied = err == nil && !r.Partial() && o.Back == nil
	})
	if died {
		h.wantUntouched(t, name, "before the recovery")
		h.must(t, func(o apply.Options) error { _, err := apply.Recover(context.Background(), o); return err })
	}
	if h.Snapshot(t).Pending != nil {
		if _, err := h.TakenBack(nil); err != nil {
			t.Fatal(err)
		}
		return
	}
	if h.declares[name] = nil; isApplied {
		h.declares[name] = o.Scroll
	} else if newest := h.Revision(t, name); newest > 0 {
		h.must(t, func(o apply.Options) error {
			target, err := revisions.FindTarget(o.Journal, name, revisions.Back{To: newest}, false)
			if err == nil {
				h.declares[name] = target.Scroll
			}
			return err
		})
	}
}

// wantUntouched fails if any scroll but the named one plans a change.
func (h *neighbourHost) wantUntouched(t *rapid.T, except, when string) {
	for _, name := range slices.DeleteFunc(slices.Clone(h.names), func(name string) bool { return name == except }) {
		p, _, err := h.Planned(h.declares[name], name)
		if err != nil {
			t.Fatalf("plan %s %s: %v", name, when, err)
		}
		if len(p.Changes()) > 0 {
			t.Fatalf("%s, %s plans:\n%s", when, name, applytest.PlanText(t, p))
		}
	}
}

func TestLawScrollsTakeNothingFromEachOtherAndTheLastRestoresTheHost(t *testing.T) {
	applytest.TryLaw(t, 6, func(t *rapid.T) {
		h := drawNeighbourHost(t)
		found := h.print(t)
		for range rapid.IntRange(4, 10).Draw(t, "events") {
			n := rapid.IntRange(0, len(h.names)-1).Draw(t, "scroll")
			h.drawRun(t, n)
			switch name, chore := h.names[n], rapid.IntRange(0, 6).Draw(t, "chore"); {
			case chore == 5:
				mustPrune(h.TempHost, t, time.Now())
			case chore == 6 && h.Revision(t, name) > 0:
				h.must(t, func(o apply.Options) error { return admin.Rename(o.Journal, name, name+"x") })
				h.names[n], h.declares[name+"x"] = name+"x", h.declares[name]
			}
			h.wantUntouched(t, "", "after the run")
			h.CheckJournal(t)
		}
		for _, name := range rapid.Permutation(h.names).Draw(t, "order of destroys") {
			if r, err := h.Apply(nil, name); err != nil || r.Partial() {
				t.Fatalf("destroy %s: %v %+v", name, err, applytest.Failures(r))
			}
			delete(h.declares, name)
			h.wantUntouched(t, "", "after the destroy of "+name)
		}
		if diff := applytest.Compare(found, h.print(t)); diff != "" {
			t.Fatalf("the host is not as it began:\n%s", diff)
		}
		if snap := h.Snapshot(t); len(snap.Applied)+len(snap.Records) > 0 {
			t.Fatalf("the journal still has %v and %v", snap.Applied, snap.Records)
		}
		h.CheckJournal(t)
	})
}

func TestAServiceThatScrollsShareReloadsOnceInARecoveryAndInADestroy(t *testing.T) {
	t.Parallel()
	h := applytest.NewUnitHost(t)
	h.MustApply(t, applytest.Once(applytest.Service("web.service", "state", "running")))
	reloads := 0
	h.Arrange = func(opened *host.Host) {
		applytest.RunBySystemd(opened, h.Systemd)
		run := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			if slices.Contains(c.Argv, "reload") || slices.Contains(c.Argv, "reload-or-restart") {
				reloads++
			}
			return run(ctx, c)
		}
	}
	second := applytest.Once(applytest.FileGlyph("/etc/site", "new"), applytest.Service("web.service", "reload_on", []any{"file:/etc/site"}))
	applytest.Dies(func() {
		_, err := h.ApplyWith(second, "second", func(op, _ string) error {
			if reloads > 0 && op != "journal checkpoint" { // closing the journal releases its lock, as a kill would
				panic(applytest.Death{At: op})
			}
			return nil
		})
		t.Fatalf("the run was not killed: %v", err)
	})
	err := h.On(nil, func(o apply.Options) error { _, err := apply.Recover(t.Context(), o); return err })
	if err != nil || reloads != 2 {
		t.Errorf("%d reloads, want one by the run and one by the recovery: %v", reloads, err)
	}
	if _, err := h.Apply(second, "second"); err != nil {
		t.Fatal(err)
	}
	reloads = 0
	r, err := h.Apply(nil, "second")
	if err != nil {
		t.Fatal(err)
	}
	if text := applytest.PlanText(t, r.Plan); reloads != 1 || strings.Contains(text, "if it is running") {
		t.Errorf("%d reloads, want one that the plan is sure of:\n%s", reloads, text)
	}
}
