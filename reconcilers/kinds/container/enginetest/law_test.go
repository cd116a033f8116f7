package enginetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestMain(m *testing.M) {
	applytest.Main(m, func(h *applytest.TempHost, act string) *scrolls.Scroll {
		applytest.PodHostAt(h)
		return podStory(act)
	})
}

// drawPodScroll draws a scroll of one leaf or two, of networks, files and containers that
// need each other.
func drawPodScroll(t *rapid.T) *scrolls.Scroll {
	leaves := []*scrolls.Leaf{applytest.LeafOf("one"), applytest.LeafOf("two")}
	some := func(what string, most int) bool { return rapid.IntRange(0, most).Draw(t, what) > 0 }
	last := 0
	add := func(g *scrolls.Glyph) {
		last = rapid.IntRange(last, 1).Draw(t, "leaf of "+string(g.Key))
		g.Leaf = leaves[last].Path
		leaves[last].Glyphs = append(leaves[last].Glyphs, g)
	}
	pick := func(what string, from ...string) string { return rapid.SampledFrom(from).Draw(t, what) }
	engine := pick("engine", "podman", "docker")
	var nets []any
	if some("lan", 2) {
		add(applytest.Network("lan", pick("subnet", "10.6.0.0/24", "10.7.0.0/24"), "engine", engine))
		nets = append(nets, "lan")
	}
	if some("found", 1) {
		add(applytest.Network("found", "10.5.0.0/24", "engine", engine))
		nets = append(nets, "found")
	}
	conf := some("conf", 1)
	if conf {
		add(applytest.FileGlyph("/srv/conf/app.conf", pick("conf text", "one", "two")))
	}
	for _, name := range []string{"web", "job", "mine"} {
		if !some(name, 2) {
			continue
		}
		g := applytest.Container(name, pick(name+" image", "app:1", "app:2", "app:3", "app:4"), "engine", engine, "command", []any{pick(name+" command", "serve", "other")},
			"env", map[string]any{"A": pick(name+" env", "1", "2")}, "state", pick(name+" state", "running", "running", "stopped"))
		if name == "mine" {
			g.Attrs["adopt"] = true
		}
		if some(name+" on networks", 1) && len(nets) > 0 {
			g.Attrs["networks"] = nets[:rapid.IntRange(1, len(nets)).Draw(t, name+" networks")]
		}
		var mounts []any
		if conf && some(name+" reads", 1) {
			mounts = append(mounts, map[string]any{"source": "/srv/conf", "target": "/conf", "read_only": true})
		}
		if some(name+" volume", 1) {
			mounts = append(mounts, map[string]any{"volume": "data", "target": "/var/data"})
		}
		if g.Attrs["mounts"] = mounts; len(mounts) == 0 {
			delete(g.Attrs, "mounts")
		}
		if name == "mine" && some("mine as it is", 1) {
			g = applytest.Glyph("container", scrolls.Attrs{"name": "mine", "adopt": true, "engine": engine, "state": g.Attrs["state"]})
		}
		add(g)
	}
	leaves = slices.DeleteFunc(leaves, func(l *scrolls.Leaf) bool { return len(l.Glyphs) == 0 })
	return applytest.ScrollOf(leaves...)
}

// runContainers applies a scroll that settles, and fails if a second run finds something to do. It
// says false for one that is refused.
func runContainers(h *applytest.PodHost, t *rapid.T, s *scrolls.Scroll) bool {
	t.Logf("apply %s", applytest.Describe(s))
	was := h.Print()
	r, err := h.Apply(s, "run")
	var wrong *scrolls.Diagnostics
	if errors.As(err, &wrong) {
		if h.Print() != was {
			t.Fatalf("refused, and the host is another:\nwas\n%s\nis\n%s", was, h.Print())
		}
		t.Logf("refused: %v", err)
		return false
	}
	if err != nil || r.Partial() {
		t.Fatalf("%v %+v", err, applytest.Failures(r))
	}
	if again, err := h.Apply(s, "run"); err != nil || !again.Plan.Empty() {
		t.Fatalf("a second run finds something to do: %v\n%s", err, applytest.PlanText(t, again.Plan))
	}
	return true
}

func TestLawDestroyRestoresTheOriginalContainers(t *testing.T) {
	applytest.TryLaw(t, 3, func(t *rapid.T) {
		h := applytest.NewPodHost(t)
		found, tree := h.Less(), h.Fingerprint(t, false)
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			if !runContainers(h, t, drawPodScroll(t)) {
				t.Fatal("refused")
			}
		}
		runContainers(h, t, nil)
		h.Same("after destroy", found)
		if diff := applytest.Compare(tree, h.Fingerprint(t, false)); diff != "" {
			t.Fatal(diff)
		}
		h.CheckJournal(t)
	})
}

func TestLawContainersDependOnTheLastScrollAlone(t *testing.T) {
	applytest.TryLaw(t, 3, func(t *rapid.T) {
		a, b := applytest.NewPodHost(t), applytest.NewPodHost(t)
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			runContainers(a, t, drawPodScroll(t))
		}
		last := drawPodScroll(t)
		if !runContainers(b, t, last) || !runContainers(a, t, last) {
			t.Fatal("refused")
		}
		if got := withoutHolds(a.Less()); got != b.Less() {
			t.Fatalf("after several scrolls:\n%s\nafter the last alone:\n%s", got, b.Less())
		}
	})
}

// Somebody else does things between the runs: golem does what is declared, or refuses it
// before it touches anything; what is somebody's stays his; and destroy comes to its end.
func TestLawDestroyKeepsContainersThatWereCreatedByHandBetweenRuns(t *testing.T) {
	acts := []string{
		"start web", "stop web", "pause web", "unpause web", "pause mine", "pause mine.found", "pause job", "rm --force web", "rename web other", "rename other web", "stop mine", "rm --force mine", "start mine.found", "rm --force mine.found",
		"network disconnect lan web", "network disconnect lan job", "network connect lan beside", "network disconnect lan beside", "network rm lan",
		"create --name=web app:2 his", "create --name=mine app:2 his", "create --name=job --network=lan app:2 his", "create --name=user app:2", "rmi app:3", "pull app:3",
		"create --name=user3 app:3", "network create --subnet=10.9.0.0/24 lan",
	}
	applytest.TryLawIn(t, 3, func(t *rapid.T, met *struct{ takesTheNameOfGolems bool }) {
		h := applytest.NewPodHost(t)
		var applied []*scrolls.Glyph
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			if s := drawPodScroll(t); runContainers(h, t, s) {
				applied = s.Glyphs()
			}
			for range rapid.IntRange(0, 3).Draw(t, "acts") {
				engine := rapid.SampledFrom([]string{"podman", "docker"}).Draw(t, "whose")
				act := rapid.SampledFrom(acts).Draw(t, "act")
				a, _ := h.Run(append([]string{engine}, strings.Fields(act)...)...) // what is refused, is refused
				t.Logf("%s %s: %s", engine, act, a.Err)
			}
		}
		at := slices.IndexFunc(applied, func(g *scrolls.Glyph) bool { return g.Key == "container:web" })
		if at >= 0 && rapid.Bool().Draw(t, "replaces web") {
			engine := applied[at].Attrs["engine"].(string)
			removed, _ := h.Run(engine, "rm", "--force", "web")
			created, _ := h.Run(engine, "create", "--name=web", "app:2", "his")
			met.takesTheNameOfGolems = removed.Code == 0 && created.Code == 0
		}
		his := hisOwn(h.Print())
		if !runContainers(h, t, nil) {
			t.Fatal("destroy is refused")
		}
		for _, line := range his {
			if !strings.Contains(h.Print(), line) {
				t.Fatalf("somebody's own is gone or changed: %s\nis\n%s", line, h.Print())
			}
		}
		h.CheckJournal(t)
	})
}

// hisOwn are the lines about containers that somebody made beside golem's.
func hisOwn(print string) []string {
	var lines []string
	for line := range strings.Lines(print) {
		if f := strings.Fields(line); f[1] == "container" && !strings.Contains(line, "golem.") && !strings.HasPrefix(f[2], "mine") {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

// podStory is what an act of the story declares: "pods one", "pods two", else nothing.
func podStory(act string) *scrolls.Scroll {
	data := map[string]any{"volume": "data", "target": "/var/data"}
	switch act {
	case "pods one":
		return applytest.ScrollOf(
			applytest.LeafOf("nets", applytest.Network("lan", "10.6.0.0/24"), applytest.Network("found", "10.5.0.0/24")),
			applytest.LeafOf("apps", applytest.Container("web", "app:3", "networks", []any{"lan", "found"}, "mounts", []any{data}), applytest.Container("mine", "app:1", "env", map[string]any{"A": "2"}, "adopt", true)),
			applytest.LeafOf("own", applytest.Container("job", "app:1", "state", "stopped", "engine", "docker"), applytest.Container("beside", "app:1", "adopt", true, "engine", "docker", "state", "stopped"),
				applytest.Container("own", "docker-archive:/srv/one.tar", "engine", "docker", "state", "stopped")),
		)
	case "pods two":
		return applytest.ScrollOf(
			applytest.LeafOf("nets", applytest.Network("lan", "10.7.0.0/24")),
			applytest.LeafOf("apps", applytest.Container("web", "app:4", "networks", []any{"lan"}), applytest.Container("mine", "app:1", "env", map[string]any{"A": "1"}, "adopt", true, "state", "stopped")),
			applytest.LeafOf("own", applytest.Container("job", "app:1", "state", "running", "engine", "docker"), applytest.Container("own", "docker-archive:/srv/two.tar", "engine", "docker", "state", "stopped")),
		)
	}
	return nil
}

// stagePods makes a host that stands right before an act. The images in its archives take a name from one that is there.
func stagePods(t *testing.T, before []string) (h *applytest.PodHost, found string) {
	h = applytest.NewPodHost(t)
	writeArchives(h, t, "/srv/one.tar", 6, "app:2")
	writeArchives(h, t, "/srv/two.tar", 7, "app:2")
	found = h.Less()
	for _, act := range before {
		if r, err := h.Apply(podStory(act), "crash"); err != nil || r.Partial() {
			t.Fatalf("%s: %v %+v", act, err, applytest.Failures(r))
		}
	}
	return h, found
}

// podActs are the acts of the story, each with what comes before it.
var podActs = []struct {
	name   string
	before []string
	act    string
}{
	{"FreshApply", nil, "pods one"}, {"ReplaceAndRemove", []string{"pods one"}, "pods two"}, {"Destroy", []string{"pods one", "pods two"}, "pods none"},
}

// TestTheNextRunRecoversContainersFromACrashAtAnyCall kills golem before and after every single command and
// change: the next run settles, and destroy gives the host back.
func TestTheNextRunRecoversContainersFromACrashAtAnyCall(t *testing.T) {
	t.Parallel()
	for _, a := range podActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			h, _ := stagePods(t, a.before)
			all := h.CallsOf(t, podStory(a.act), nil)
			want := h.Less()
			if all < 13 {
				t.Fatalf("only %d changes were counted", all)
			}
			for _, n := range applytest.SomeOf(t, all, 16) {
				h, found := stagePods(t, a.before)
				h.MustDie(t, a.act, n)
				r, err := h.Apply(podStory(a.act), "crash")
				if err != nil || r.Partial() {
					t.Fatalf("killed at %d, the next run does not settle: %v %+v", n, err, applytest.Failures(r))
				}
				h.Same(fmt.Sprintf("killed at %d, the next run leaves another host", n), want)
				if r, err := h.Apply(nil, "crash"); err != nil || r.Partial() {
					t.Fatalf("killed at %d, destroy: %v %+v", n, err, applytest.Failures(r))
				}
				h.Same(fmt.Sprintf("killed at %d, after destroy", n), found)
				h.CheckJournal(t)
				h.Remove()
			}
		})
	}
}

var errNoMore = errors.New("no more")

// TestContainersRecoverFromTheFailureOfAnyEngineCommand lets every single change fail in turn: the leaf that it
// is in is as it was, the others settle, and the next run comes to its end.
func TestContainersRecoverFromTheFailureOfAnyEngineCommand(t *testing.T) {
	t.Parallel()
	for _, a := range podActs {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			h, _ := stagePods(t, a.before)
			runs := func(op string) bool { return strings.HasPrefix(op, "exec") || op == "ran" }
			all := h.CallsOf(t, podStory(a.act), runs)
			want := h.Less()
			for _, n := range applytest.SomeOf(t, all, 16) {
				h, found := stagePods(t, a.before)
				calls, struck := 0, ""
				_, err := h.ApplyWith(podStory(a.act), "crash", func(op, what string) error {
					if !runs(op) {
						return nil
					}
					if calls++; calls == n {
						struck = op + " " + what
						return errNoMore
					}
					return nil
				})
				if struck == "" {
					t.Fatalf("%s has no command %d", a.act, n)
				}
				if r, again := h.Apply(podStory(a.act), "crash"); again != nil || r.Partial() {
					t.Fatalf("failed at %d (%s: %v), the next run does not settle: %v %+v", n, struck, err, again, applytest.Failures(r))
				}
				h.Same(fmt.Sprintf("failed at %d (%s), the next run leaves another host", n, struck), want)
				if r, err := h.Apply(nil, "crash"); err != nil || r.Partial() {
					t.Fatalf("failed at %d, destroy: %v %+v", n, err, applytest.Failures(r))
				}
				h.Same(fmt.Sprintf("failed at %d (%s), after destroy", n, struck), found)
				h.CheckJournal(t)
				h.Remove()
			}
		})
	}
}
