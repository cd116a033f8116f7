package apt_test

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/apply"
	"golem/plan"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
	"golem/state"
)

// tryBothWays tries a law on hosts where golem watches the scripts of packages, and on hosts where it cannot.
func tryBothWays[S any](t *testing.T, law func(t *rapid.T, h *applytest.PkgHost, met *S)) {
	t.Parallel()
	for name, watched := range map[string]bool{"watched": true, "unwatched": false} {
		t.Run(name, func(t *testing.T) {
			applytest.TryLawIn(t, 4, func(t *rapid.T, met *S) {
				h := applytest.NewPkgHost(t)
				defer h.Remove()
				h.Watched = watched
				law(t, h, met)
			})
		})
	}
}

// packagesSettled fails unless a second apply finds nothing to do, and starts no apt to learn it.
func packagesSettled(h *applytest.PkgHost, t *rapid.T, s *scrolls.Scroll, lineage string) {
	before, runs := h.Print(t), len(h.Machine.Runs)
	report, err := h.Apply(s, lineage)
	if err != nil {
		t.Fatalf("apply again %s: %v", applytest.Describe(s), err)
	}
	if !report.Plan.Empty() {
		t.Fatalf("a second apply of %s finds something to do: %s", applytest.Describe(s), applytest.Changes(report))
	}
	if diff := applytest.Compare(before, h.Print(t)); diff != "" || len(h.Machine.Runs) != runs {
		t.Fatalf("a second apply changed the host:\n%s", diff)
	}
}

// TestLawDestroyRestoresAllPackagesExactly: whatever scrolls were applied, destroy gives the host's
// packages back: which are there, their versions, marks and holds.
func TestLawDestroyRestoresAllPackagesExactly(t *testing.T) {
	tryBothWays(t, func(t *rapid.T, h *applytest.PkgHost, met *applytest.PackageDiff) {
		h.DrawPackages(t, false)
		found := h.Print(t)
		t.Logf("found: %v", found)
		for _, p := range h.Machine.Archive {
			t.Logf("archive: %+v", *p)
		}
		for range rapid.IntRange(1, 4).Draw(t, "scrolls") {
			s := h.DrawPackageScroll(t, "law", applytest.Everything)
			if !h.RunChecked(t, s, "law") {
				packagesSettled(h, t, s, "law")
			}
		}
		*met = applytest.DiffPackages(found, h.Print(t))
		h.RunChecked(t, nil, "law")
		if diff := applytest.Compare(h.Less(found), h.Print(t)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// copyOf is another host with the same packages.
func copyOf(h *applytest.PkgHost, t applytest.Tester) *applytest.PkgHost {
	c := applytest.NewPkgHost(t)
	c.Found, c.Watched = h.Found, h.Watched
	data, err := json.Marshal(h.Machine)
	if err == nil {
		c.Machine = &fake.Machine{}
		err = json.Unmarshal(data, c.Machine)
		c.Machine.Root = c.RootDir
	}
	if err := errors.Join(err, os.RemoveAll(c.RootDir), os.CopyFS(c.RootDir, os.DirFS(h.RootDir))); err != nil {
		t.Fatal(err)
	}
	return c
}

// TestLawPackagesDependOnlyOnTheLastScroll: the packages after S1 … Sn are those after Sn alone,
// where no dependency leaves a choice.
func TestLawPackagesDependOnlyOnTheLastScroll(t *testing.T) {
	tryBothWays(t, func(t *rapid.T, long *applytest.PkgHost, met *applytest.PackageDiff) {
		long.DrawPackages(t, true)
		short := copyOf(long, t)
		defer short.Remove()
		for _, p := range long.Machine.Archive {
			t.Logf("archive: %+v", *p)
		}
		found := long.Print(t)
		t.Logf("found: %v", found)
		var earlier []*scrolls.Glyph
		for range rapid.IntRange(1, 3).Draw(t, "scrolls before") {
			s := long.DrawPackageScroll(t, "law", applytest.Everything)
			long.RunChecked(t, s, "law")
			earlier = append(earlier, s.Glyphs()...)
		}
		last, before := long.DrawPackageScroll(t, "law", applytest.Everything), long.Print(t)
		if long.RunChecked(t, last, "law") || short.RunChecked(t, last, "law") {
			return
		}
		if keepsPinnedDependency(earlier, found, long.Print(t), short.Print(t)) {
			return
		}
		maps.Copy(long.Stays, short.Stays)
		maps.Copy(long.Needed, short.Needed)
		short.Stays, short.Needed = long.Stays, long.Needed
		*met = applytest.DiffPackages(short.Print(t), long.Less(before))
		want := withLastConfiguration(short.Print(t), found, short.Machine, long.Machine)
		if diff := applytest.Compare(withRestoredConfiguration(want, found, long.Print(t), long.Machine), long.Print(t)); diff != "" {
			t.Fatalf("the way there shows:\n%s", diff)
		}
	})
}

// withLastConfiguration returns what the long way is to leave. A package that was found, and is declared absent, leaves the
// unedited configuration of the version that it had last.
func withLastConfiguration(want, found map[string]string, short, long *fake.Machine) map[string]string {
	for id, last := range long.Packages {
		first := short.Packages[id]
		if first == nil || first.Status != "config-files" || last.Status != "config-files" || !strings.Contains(found["package "+id], " installed") {
			continue
		}
		for path, text := range last.Shipped {
			if want[path] == first.Shipped[path] {
				want[path] = text
			}
		}
	}
	return want
}

// withRestoredConfiguration lets a package that was found removed keep the configuration that it was found with. Once golem has
// restored that, dpkg takes it for edited at the next installation.
func withRestoredConfiguration(want, found, has map[string]string, long *fake.Machine) map[string]string {
	for id, p := range long.Packages {
		for path := range p.Shipped {
			if strings.HasSuffix(found["package "+id], " config-files") && found[path] != "" && has[path] == found[path] {
				want[path] = found[path]
			}
		}
	}
	return want
}

// keepsPinnedDependency says that an earlier glyph made a choice that a dependency leaves: golem installed a version for it, and the
// package stays as a dependency, in that version and with what that needs.
func keepsPinnedDependency(earlier []*scrolls.Glyph, found, long, short map[string]string) bool {
	return slices.ContainsFunc(earlier, func(g *scrolls.Glyph) bool {
		name, _, _ := strings.Cut("package "+port.Str(g.Attrs, "name"), ":")
		return g.Attrs["version"] != nil && !strings.Contains(found[name], " installed") &&
			strings.HasSuffix(long[name], " auto") && strings.HasSuffix(short[name], " auto") && long[name] != short[name]
	})
}

// TestLawASharedPackageStaysUntilNoScrollNeedsIt: two scrolls on one host, applied and destroyed in any
// order: what one brought along and the other needs stays until neither does.
func TestLawASharedPackageStaysUntilNoScrollNeedsIt(t *testing.T) {
	tryBothWays(t, func(t *rapid.T, h *applytest.PkgHost, met *struct{ outlivesItsScroll bool }) {
		h.DrawPackages(t, false)
		found := h.Print(t)
		for _, p := range h.Machine.Archive {
			t.Logf("archive: %+v", *p)
		}
		t.Logf("found: %v", found)
		names, isApplied := []string{"even", "odd"}, [2]bool{}
		own := []string{"p8", "p9"} // each scroll always declares one of these, and never draws them
		h.Machine.Archive = append(h.Machine.Archive, applytest.Pkg("p8", "1.0"), applytest.Pkg("p9", "1.0", "depends p8"))
		run := func(who int, s *scrolls.Scroll) (refused bool) {
			hadBoth := isApplied[0] && isApplied[1]
			if refused = h.RunChecked(t, s, names[who]); !refused {
				isApplied[who] = s != nil
			}
			for i, isNeeded := range []bool{isApplied[0] || isApplied[1], isApplied[1]} {
				if is := h.Print(t)["package "+own[i]]; strings.Contains(is, " installed") != isNeeded {
					t.Fatalf("%s is %q, and the scrolls are applied: %v", own[i], is, isApplied)
				}
			}
			met.outlivesItsScroll = met.outlivesItsScroll || (hadBoth && !isApplied[0])
			return refused
		}
		for range rapid.IntRange(2, 6).Draw(t, "runs") {
			who := rapid.IntRange(0, 1).Draw(t, "lineage")
			s := h.DrawPackageScroll(t, names[who], func(i int) bool { return i%2 == who && i < 8 })
			applytest.WithLeaf(s, applytest.Glyph("apt", scrolls.Attrs{"name": own[who]}))
			if rapid.IntRange(0, 3).Draw(t, "destroy") == 3 {
				s = nil
			}
			if !run(who, s) && s != nil {
				packagesSettled(h, t, s, names[who])
			}
		}
		for _, who := range rapid.Permutation([]int{0, 1}).Draw(t, "last") {
			run(who, nil)
		}
		if diff := applytest.Compare(h.Less(found), h.Print(t)); diff != "" {
			t.Fatalf("destroying both did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// killedAt applies a scroll; nil is a destroy. See killedIn.
func killedAt(h *applytest.PkgHost, t applytest.Tester, s *scrolls.Scroll, n int, way string) (at string) {
	return killedIn(h, t, apply.Options{Scroll: s, Lineage: "law", Destroy: s == nil}, n, way)
}

// killedIn makes a run with a golem that dies at its n-th change, or dies with an
// apt that dies at the n-th part of its work, or sees apt die there. It says where; ""
// if the run ended before.
func killedIn(h *applytest.PkgHost, t applytest.Tester, o apply.Options, n int, way string) (at string) {
	host, err := theHost.OpenHost(h.RootDir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	h.Arrange(host)
	calls, armed := 0, false
	strike := func(what string) {
		if !armed {
			return
		}
		if calls++; calls == n {
			at = way + ": " + what
			panic(applytest.Death{At: what})
		}
	}
	so := state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second}
	switch way {
	case "golem":
		host.Fault = func(op, path string) error { strike(op + " " + path); return nil }
		so.Fault = func(op string) error { strike("journal " + op); return nil }
	case "golem and apt":
		h.Machine.Step = func(what string) error { strike(what); return nil }
	case "apt":
		h.Machine.Step = func(what string) error {
			if calls++; calls == n {
				at = way + ": " + what
				return errors.New("signal: killed")
			}
			return nil
		}
	}
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), so)
	if err != nil {
		t.Fatal(err)
	}
	var approved *plan.Plan
	armed = true
	defer func() {
		armed = false
		h.Machine.Step = nil
		why := recover()
		if _, ours := why.(applytest.Death); why != nil && !ours {
			panic(why)
		}
		_ = journal.Close() // as the kernel does
		if approved != nil {
			h.Note(&apply.Report{Plan: approved})
		}
	}()
	o.Journal, o.Host, o.HostName = journal, host, "law"
	o.Approve = func(p *plan.Plan) (bool, error) { approved = p; return true, nil }
	_, _ = apply.Run(context.Background(), o)
	return at
}

// TestLawPackagesRecoverFromACrashAtAnyPoint: golem, or apt under it, is killed at any point of a run. The next
// run takes the leaf in flight back and goes on; in the end the host is as if nothing had
// happened, and destroy gives it back.
func TestLawPackagesRecoverFromACrashAtAnyPoint(t *testing.T) {
	tryBothWays(t, func(t *rapid.T, h *applytest.PkgHost, met *struct{ diesAfterAChange bool }) {
		h.DrawPackages(t, false)
		found := h.Print(t)
		for _, p := range h.Machine.Archive {
			t.Logf("archive: %+v", *p)
		}
		t.Logf("found: %v", found)
		first := h.DrawPackageScroll(t, "law", applytest.Everything)
		h.RunChecked(t, first, "law")
		second := h.DrawPackageScroll(t, "law", applytest.Everything)
		if rapid.IntRange(0, 3).Draw(t, "destroy") == 0 {
			second = nil
		}
		before := h.Print(t)
		n := rapid.IntRange(1, 18).Draw(t, "n")
		at := killedAt(h, t, second, n, rapid.SampledFrom([]string{"golem", "golem and apt", "apt"}).Draw(t, "way"))
		t.Logf("%s: killed at %s\n%s", applytest.Describe(second), at, strings.Join(applytest.RunsOf(h.Machine), "\n"))
		if at == "" {
			return // refused, or done before
		}
		met.diesAfterAChange = applytest.Compare(h.Less(before), h.Print(t)) != ""
		mustRecover(h, t, before)
		if !h.RunChecked(t, second, "law") && second != nil {
			packagesSettled(h, t, second, "law")
		}
		h.RunChecked(t, nil, "law")
		if diff := applytest.Compare(h.Less(found), h.Print(t)); diff != "" {
			t.Fatalf("destroy did not give the host back:\n%s", diff)
		}
		h.CheckJournal(t)
	})
}

// mustRecover settles the interrupted run. Where its first leaf was in flight, the host is
// what it was before.
func mustRecover(h *applytest.PkgHost, t *rapid.T, before map[string]string) {
	host, err := theHost.OpenHost(h.RootDir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	h.Arrange(host)
	journal, err := state.Open(filepath.Join(h.Dir, "journal", "planroom.db"), state.Options{Root: h.RootDir, LockTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	r, err := apply.Recover(context.Background(), apply.Options{Journal: journal, Host: host, HostName: "law"})
	if err := errors.Join(err, journal.Close()); err != nil {
		t.Fatalf("recover: %v\n%s", err, strings.Join(applytest.RunsOf(h.Machine), "\n"))
	}
	if r != nil && len(r.Leaves) == 1 && r.Leaves[0].Outcome == apply.RolledBack && r.Leaves[0].Leaf != plan.WaveLeaf {
		if diff := applytest.Compare(h.Less(before), h.Print(t)); diff != "" {
			t.Fatalf("recovery did not give the host back:\n%s\n%s", diff, strings.Join(applytest.RunsOf(h.Machine), "\n"))
		}
	}
}
