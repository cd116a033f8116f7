package apt_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// A twinned is a host that golem manages, and its twin: the host on which golem never ran, and everything else happened.
type twinned struct {
	t          *rapid.T
	host, twin *applytest.PkgHost
	scroll     *scrolls.Scroll
	// declared are golem's packages, and others those that people install.
	declared, others []string
	habits           map[string][]fake.Habit
	releases         map[string]int
	// former has the earlier names of the dependency of each package.
	former map[string][]string
	// said has all that the plans said.
	said string
}

var allHabits = []fake.Habit{
	fake.GeneratesConfiguration, fake.GeneratesKey, fake.PurgesItsDirectory, fake.AddsLine, fake.TidiesLine, fake.AddsUser,
	fake.WritesIndex, fake.Diverts,
}

// release puts the next version of a package into both archives. Its scripts are in a dependency, whose name may change with it.
func (w *twinned) release(name string, renamed bool) {
	w.releases[name]++
	version, core := fmt.Sprint(w.releases[name], ".0"), w.coreOf(name)
	if renamed {
		w.former[name], core = append(w.former[name], core), fmt.Sprint(name, "-core", w.releases[name])
	}
	former := strings.Join(w.former[name], ", ")
	inner := applytest.Pkg(core, version, "conflicts "+former, "replaces "+former).WithAs(name, w.habits[name]...)
	inner.Ships = map[string]string{"/usr/bin/" + name: name + " " + version + "\n"}
	for _, h := range []*applytest.PkgHost{w.host, w.twin} {
		h.Machine.Archive = append(h.Machine.Archive, applytest.Pkg(name, version, "depends "+core+" (>= "+version+")"), inner)
	}
}

// coreOf returns the dependency of a package's newest version.
func (w *twinned) coreOf(name string) string {
	for _, p := range slices.Backward(w.host.Machine.Archive) {
		if p.Name == name {
			return strings.Fields(p.Depends)[0]
		}
	}
	return name + "-core"
}

func (w *twinned) both(do func(h *applytest.PkgHost)) {
	do(w.host)
	do(w.twin)
}

// live draws one thing that people do, and does it on both hosts.
func (w *twinned) live(day int) {
	t := w.t
	switch rapid.SampledFrom([]string{"install", "install", "upgrade", "rename", "purge", "edit", "user", "apply"}).Draw(t, "event") {
	case "install":
		name := rapid.SampledFrom(w.others).Draw(t, "installed")
		w.both(func(h *applytest.PkgHost) { byHand(t, h, "install", name) })
	case "upgrade":
		w.upgrade(false)
	case "rename":
		w.upgrade(true)
	case "purge":
		name := rapid.SampledFrom(w.others).Draw(t, "purged")
		w.both(func(h *applytest.PkgHost) { byHand(t, h, "purge", name, w.coreOf(name)) })
	case "edit":
		w.both(func(h *applytest.PkgHost) {
			h.WriteFile(t, fake.SharedFile, h.Print(t)[fake.SharedFile]+fmt.Sprintf("10.1.0.%d mine\n", day))
		})
	case "user":
		w.both(func(h *applytest.PkgHost) {
			if err := h.Machine.AddUser(fmt.Sprint("person", day)); err != nil {
				t.Fatal(err)
			}
		})
	case "apply":
		before := w.host.Print(t)
		w.apply(w.scroll)
		if diff := applytest.Compare(before, w.host.Print(t)); diff != "" {
			t.Fatalf("an apply of the unchanged scroll changed the host:\n%s", diff)
		}
	}
}

func (w *twinned) upgrade(renamed bool) {
	name := rapid.SampledFrom(slices.Concat(w.declared, w.others)).Draw(w.t, "upgraded")
	w.release(name, renamed)
	w.both(func(h *applytest.PkgHost) {
		if p := h.Machine.Packages[name]; p != nil && p.Status == "installed" {
			byHand(w.t, h, "install", name)
		}
	})
}

// apply runs golem, and fails unless the files that tools write are as those would write them, and the journal has
// all bytes that went.
func (w *twinned) apply(s *scrolls.Scroll) {
	t, before := w.t, w.host.Print(w.t)
	report := w.host.MustApply(t, s)
	said := strings.Join(strings.Fields(applytest.PlanText(t, report.Plan)), " ")
	t.Logf("%s", said)
	w.said += said
	now := w.host.Print(t)
	if index, err := w.host.Machine.Index(fake.IndexDir); err != nil || index != now[fake.IndexFile] {
		t.Fatalf("the index is %q, and its tool writes %q (%v)", now[fake.IndexFile], index, err)
	}
	if strings.Count(now[fake.DiversionsFile], "\n")%3 != 0 {
		t.Fatalf("dpkg cannot read its diversions: %q", now[fake.DiversionsFile])
	}
	backups, journal := w.host.Backups(t), w.host.Reader(t)
	defer journal.Close()
	for at, text := range before {
		isShipped := strings.HasPrefix(at, "/usr/bin/")
		if strings.HasPrefix(at, "/") && now[at] != text && !isShipped {
			if _, err := journal.ReadBlob(host.FileNode([]byte(text)).Hash); err != nil {
				t.Fatalf("the journal lacks what %s held: %v", at, err)
			}
		}
		isLost := strings.HasSuffix(at, "/key") && now[at] != text && !slices.Contains(backups, text)
		if isLost {
			t.Fatalf("%s is gone, and not in the backups", at)
		}
	}
}

// comparable returns a host's fingerprint without what depends on chance or on order: keys, and the numbers of accounts.
func (w *twinned) comparable(h *applytest.PkgHost) map[string]string {
	prints := h.Print(w.t)
	for at, text := range prints {
		switch {
		case strings.HasSuffix(at, "/key"):
			prints[at] = "a key"
		case at == "/etc/passwd", at == "/etc/group":
			var names []string
			for line := range strings.Lines(text) {
				names = append(names, strings.Split(line, ":")[0])
			}
			prints[at] = strings.Join(names, " ")
		}
	}
	return prints
}

// TestLawDestroyLeavesTheHostAsIfGolemHadNeverRun: golem applies a scroll, the host lives on, and golem destroys it. The host is then its twin, except
// for what a plan named. A rollback brings the keys back.
func TestLawDestroyLeavesTheHostAsIfGolemHadNeverRun(t *testing.T) {
	applytest.TryLaw(t, 8, func(t *rapid.T) {
		w := &twinned{
			t: t, host: applytest.NewPkgHost(t), declared: []string{"alpha", "beta"}, others: []string{"gamma", "delta"},
			habits: map[string][]fake.Habit{}, releases: map[string]int{}, former: map[string][]string{},
		}
		defer w.host.Remove()
		w.host.Watched = true
		w.host.InstallBase(t)
		w.twin = copyOf(w.host, t)
		defer w.twin.Remove()
		for _, name := range slices.Concat(w.declared, w.others) {
			w.habits[name] = applytest.DrawHabits(t, allHabits)
			w.release(name, false)
		}
		w.scroll = applytest.WantsOf(rapid.SampledFrom([][]string{{"alpha"}, {"alpha", "beta"}, {"alpha", "b/", "beta"}}).Draw(t, "scroll")...)
		w.apply(w.scroll)
		for day := range rapid.IntRange(1, 8).Draw(t, "days") {
			w.live(day)
		}
		used := w.host.Print(t)
		w.apply(nil)

		is, want := w.comparable(w.host), w.comparable(w.twin)
		maps.DeleteFunc(is, func(name, text string) bool {
			id, isPackage := strings.CutPrefix(name, "package ")
			return isPackage && strings.HasSuffix(text, "config-files") && strings.Contains(w.said, "the configuration of "+id+" stays")
		})
		if diff := applytest.Compare(want, is); diff != "" {
			t.Fatalf("the host is not its twin:\n%s", diff)
		}
		w.host.CheckJournal(t)

		rollBack(t, w.host)
		for at, text := range w.host.Print(t) {
			if strings.HasSuffix(at, "/key") && text != used[at] {
				t.Fatalf("after the rollback %s is %q, and was %q", at, text, used[at])
			}
		}
	})
}
