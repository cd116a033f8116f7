package enginetest

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/scrolls"
)

// Sensitive variables stand on no command line: in a file that only golem's user reads, and
// that is gone when the container is made.
func TestSensitiveEnvironmentAppearsOnNoCommandLine(t *testing.T) {
	h := applytest.NewPodHost(t)
	const hidden = "hush hush"
	g := applytest.Container("web", "app:2", "env", map[string]any{"WORD": hidden, "OTHER": "plain"})
	g.Secret = []string{"env"}
	var file string
	arrange := h.Arrange
	h.Arrange = func(host *theHost.Host) {
		arrange(host)
		run := host.Exec
		host.Exec = func(ctx context.Context, c theHost.Command) (theHost.Output, error) {
			for _, arg := range c.Argv {
				if strings.Contains(arg, hidden) || strings.Contains(c.Brief(), hidden) {
					t.Errorf("it is on the command line: %q", c.Argv)
				}
				if name, ok := strings.CutPrefix(arg, "--env-file="); ok {
					if st, err := os.Stat(name); err != nil || st.Mode().Perm() != 0o600 {
						t.Errorf("the file is %v, %v", st, err)
					}
					file = name
				}
			}
			return run(ctx, c)
		}
	}
	r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", g)))
	if applytest.Says(t, h.Print(), "OTHER=plain", "WORD="+hidden); strings.Contains(applytest.ReportText(t, r)+applytest.PlanText(t, r.Plan), hidden) {
		t.Error("it is in the report, or in the plan")
	}
	if _, err := os.Stat(file); file == "" || !os.IsNotExist(err) {
		t.Errorf("the file %q is still there: %v", file, err)
	}
}

// podman 5.4.2 was seen to make its database with mode 0644, in directories with 0755; 4.3.1 makes none.
func TestPodmansDatabaseIsClosedBeforeASecretEntersIt(t *testing.T) {
	const storage = "/var/lib/containers/storage"
	for name, c := range map[string]struct {
		engine   string
		secret   []string
		dir, db  os.FileMode
		isClosed bool
	}{
		"open":             {"podman", []string{"env"}, 0o755, 0o644, true},
		"closed file":      {"podman", []string{"env"}, 0o755, 0o600, false},
		"closed directory": {"podman", []string{"env"}, 0o700, 0o644, false},
		"no database":      {"podman", []string{"env"}, 0o755, 0, false},
		"no secret":        {"podman", nil, 0o755, 0o644, false},
		"docker":           {"docker", []string{"env"}, 0o755, 0o644, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewPodHost(t)
			dir := h.RootDir + storage
			err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, c.dir))
			if c.db != 0 {
				err = errors.Join(err, os.WriteFile(dir+"/db.sql", nil, c.db))
			}
			if err != nil {
				t.Fatal(err)
			}
			g := applytest.Container("web", "app:2", "env", map[string]any{"WORD": "hush hush"}, "engine", c.engine)
			g.Secret = c.secret
			want := c.db
			if c.isClosed {
				want = 0o600
			}
			wantMode := func() {
				if st, err := os.Stat(dir + "/db.sql"); c.db != 0 && (err != nil || st.Mode().Perm() != want) {
					t.Errorf("the database is %v, %v; want the mode %o", st.Mode(), err, want)
				}
			}
			beforeCommand(h, "create", wantMode)
			said := applytest.PlanText(t, h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", g))).Plan)
			if strings.Contains(said, storage+"/db.sql") != c.isClosed {
				t.Errorf("the plan says:\n%s", said)
			}
			h.MustApply(t, nil)
			wantMode()
		})
	}
}

func TestASecretThatAnEarlierGolemLeftInPodmansDatabaseIsAHarm(t *testing.T) {
	const file = "/var/lib/containers/storage/db.sql"
	h := applytest.NewPodHost(t)
	g := applytest.Container("web", "app:2", "env", map[string]any{"WORD": "hush hush"})
	g.Secret = []string{"env"}
	h.MustApply(t, applytest.Once(g))
	h.WriteFile(t, file, "hush hush")
	p, _, err := h.Planned(applytest.Once(g), "run")
	if err != nil || !p.Empty() || len(p.LeftHarms) != 1 {
		t.Fatalf("got %v, and the plan %+v", err, p)
	}
	applytest.Says(t, p.LeftHarms[0].Cures[0], `file "`+file+`" { mode = "0600" }`)
	cured := applytest.Once(applytest.Glyph("file", scrolls.Attrs{"path": file, "mode": "0600"}), g)
	h.MustApply(t, cured)
	if p, _, err = h.Planned(cured, "run"); err != nil || len(p.LeftHarms) > 0 {
		t.Errorf("got %v, and the plan %+v", err, p)
	}
}

// A container that does not stay up is its leaf's failure, with what it said last.
func TestAContainerThatExitsAtOnceFailsWithItsLog(t *testing.T) {
	h := applytest.NewPodHost(t)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:1"))))
	was := h.Print()
	for _, c := range []struct{ on, restart, why string }{
		{"rollback", "no", "with exit code 3"},
		{"rollback", "always", "and is started again and again"},
		{"keep", "no", "with exit code 3"},
	} {
		leaf := applytest.LeafOf("one", applytest.Network("lan", "10.6.0.0/24"), applytest.Container("web", "app:3", "command", []any{"end", "3"}, "restart", c.restart))
		leaf.Policy.OnExhaust, leaf.Policy.Retry.MaxAttempts = c.on, 2
		r, err := h.Apply(applytest.ScrollOf(leaf), "run")
		if err != nil {
			t.Fatal(err)
		}
		said := applytest.ReportText(t, r)
		applytest.Says(t, said, "start the container web: it ended at once, "+c.why, "its last words")
		if c.on == "rollback" && h.Print() != was {
			t.Fatalf("rolled back:\nwas\n%s\nis\n%s", was, h.Print())
		}
	}
	// What was kept half done is settled by the next run.
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Network("lan", "10.6.0.0/24"), applytest.Container("web", "app:2", "networks", []any{"lan"}))))
	applytest.Says(t, h.Print(), "container web - app:2")
	h.MustApply(t, nil)
	h.Same("after destroy", applytest.NewPodHost(t).Less())
}

// What the journal has forgotten is somebody else's, whatever its labels say.
func TestAContainerDroppedFromTheJournalIsUntouchedUntilAdopted(t *testing.T) {
	h := applytest.NewPodHost(t)
	g := applytest.Container("web", "app:2")
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", g)))
	was := h.Print()
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("two", leftAlone(applytest.Container("web", "app:2")))))
	h.MustApply(t, nil)
	if h.Print() != was {
		t.Fatalf("left:\nwas\n%s\nis\n%s", was, h.Print())
	}
	if r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:1"))), "run"); err == nil || !strings.Contains(err.Error(), "golem did not make") {
		t.Fatalf("a container without a record is taken over: %v %+v", err, r)
	}
	byBlock := applytest.Container("web", "app:1")
	byBlock.Adopt = true // as an adopt block says
	for _, g := range []*scrolls.Glyph{applytest.Container("web", "app:1", "adopt", true), byBlock} {
		h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", g)))
		applytest.Says(t, h.Print(), "container web.found - app:2")
		h.MustApply(t, nil)
		if h.Print() != was {
			t.Fatalf("given back:\nwas\n%s\nis\n%s", was, h.Print())
		}
	}
}

// leftAlone is a glyph that is left when it is undeclared.
func leftAlone(g *scrolls.Glyph) *scrolls.Glyph {
	g.OnUndeclare = "leave"
	return g
}

// An image that golem pulled stays while anything of it is made, golem's or somebody's.
func TestImageStaysWhileSomebodyNeedsIt(t *testing.T) {
	h := applytest.NewPodHost(t)
	found := h.Less()
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:3")), applytest.LeafOf("two", applytest.Container("job", "app:3"))))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("two", applytest.Container("job", "app:3"))))
	applytest.Says(t, h.Print(), "podman image "+strings.Repeat("3", 64))
	h.Host("podman", "create", "--name=his", "app:3")
	r := h.MustApply(t, nil)
	applytest.Says(t, h.Print(), "podman image "+strings.Repeat("3", 64))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "podman:app:3  left as it is: the container his is made from it")
	h.Host("podman", "rm", "his")
	h.Change("podman", func(e *fake.Engine) { delete(e.Images, strings.Repeat("3", 64)) })
	h.Same("after all", found)
	if r.Outcome != apply.Settled {
		t.Error(r.Outcome)
	}
}

// A network goes once the containers are off it that golem put there, found ones included,
// and in whatever order the leaves go.
func TestANetworkIsRemovedAfterAnAdoptedContainerIsDisconnected(t *testing.T) {
	h := applytest.NewPodHost(t)
	found := h.Less()
	lan := func(subnet string) *scrolls.Glyph { return applytest.Network("lan", subnet) }
	mine := func(networks ...any) *scrolls.Glyph {
		g := applytest.Glyph("container", scrolls.Attrs{"name": "mine", "adopt": true})
		if len(networks) > 0 {
			g.Attrs["networks"] = networks
		}
		return g
	}
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("nets", lan("10.6.0.0/24")), applytest.LeafOf("pods", mine("lan"))))
	h.Host("podman", "network", "connect", "found", "mine") // by hand, and so it stays
	r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("nets", lan("10.7.0.0/24")), applytest.LeafOf("pods", mine("lan"))))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "the container mine is cut off from it and put on the new one")
	r = h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("pods", mine())))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "network:lan", "golem created it", "it is taken off the network lan")
	h.Host("podman", "network", "disconnect", "found", "mine")
	h.Same("off it", found)

	// The network's leaf goes first, and the container after it.
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("nets", lan("10.6.0.0/24")), applytest.LeafOf("pods", mine("lan"))))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("else", applytest.Container("web", "app:1"))))
	h.MustApply(t, nil)
	h.Same("after all", found)
}

func TestReplacingAnAdoptedContainerDisconnectsItFromNetworksThatGolemAdded(t *testing.T) {
	h := applytest.NewPodHost(t)
	found := h.Less()
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Glyph("container", scrolls.Attrs{"name": "mine", "adopt": true, "networks": []any{"found"}}))))
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("mine", "app:2", "adopt", true))))
	h.MustApply(t, nil)
	h.Same("after destroy", found)
}

func TestAFailedRunThatRestoredAnAdoptedContainerUndoesItsNewNetworkConnections(t *testing.T) {
	h := applytest.NewPodHost(t)
	found := h.Less()
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("mine", "app:2", "adopt", true))))
	original := applytest.Glyph("container", scrolls.Attrs{"name": "mine", "adopt": true, "networks": []any{"found"}})
	r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", original, applytest.Container("web", "app:3", "command", []any{"end", "3"}))), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "it ended at once")
	h.MustApply(t, nil)
	h.Same("after destroy", found)
}

// The new network puts the container back on it, as its old glyph says. That is no move of the host.
func TestADisconnectedContainerCanChangeAfterItsNetworkIsRecreated(t *testing.T) {
	for name, next := range map[string]*scrolls.Glyph{"replaced": applytest.Container("web", "app:2"), "removed": applytest.Container("other", "app:2")} {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewPodHost(t)
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("two", applytest.Network("lan", "10.6.0.0/24"), applytest.Container("web", "app:1", "networks", []any{"lan"}))))
			h.Host("podman", "network", "disconnect", "lan", "web")
			h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Network("lan", "10.7.0.0/24")), applytest.LeafOf("two", next)))
		})
	}
}

// What is changed in place leaves no trace of how it came about: the label says what a
// container was made as.
func TestTheGlyphHashLabelIsTheSameForRunningAndStoppedContainers(t *testing.T) {
	a, b := applytest.NewPodHost(t), applytest.NewPodHost(t)
	a.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:1"))))
	a.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:1", "state", "stopped"))))
	b.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:1", "state", "stopped"))))
	a.Same("stopped after it ran", b.Less())
}

// A container that somebody paused goes on, and one that was found paused waits again.
func TestPausedContainersAreResumedOrReplacedAndDestroyRestoresThem(t *testing.T) {
	h := applytest.NewPodHost(t)
	h.Host("podman", "pause", "mine")
	found := h.Less()
	web := applytest.Container("web", "app:1", "command", []any{"serve"})
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", web, applytest.Glyph("container", scrolls.Attrs{"name": "mine", "adopt": true}))))
	h.Host("podman", "pause", "web")
	r := h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", web, applytest.Container("mine", "app:1", "adopt", true, "env", map[string]any{"A": "9"}))))
	applytest.Says(t, applytest.PlanText(t, r.Plan), "it is paused; resumed", "it is stopped and kept as mine.found")
	h.MustApply(t, nil)
	h.Same("after destroy", found)
}

// A name that a change needs for a moment is somebody's: told before anything is stopped.
func TestAContainerIsNotReplacedIfItsTemporaryNameIsTaken(t *testing.T) {
	h := applytest.NewPodHost(t)
	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:1"))))
	h.Host("podman", "create", "--name=web.former", "app:1")
	was := h.Print()
	var wrong *scrolls.Diagnostics
	if _, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("one", applytest.Container("web", "app:2"))), "run"); !errors.As(err, &wrong) || !strings.Contains(err.Error(), "web.former") {
		t.Errorf("it is said: %v", err)
	}
	if h.Print() != was {
		t.Errorf("was\n%s\nis\n%s", was, h.Print())
	}
}

func TestANewContainerIsWatchedForStaysUp(t *testing.T) {
	h := applytest.NewPodHost(t)
	web := func(image string) *scrolls.Scroll {
		return applytest.Once(applytest.Container("web", image))
	}
	h.MustApply(t, web("app:1"))
	was, arrange, waited := h.Print(), h.Arrange, time.Duration(0)
	h.Arrange = func(own *theHost.Host) {
		arrange(own)
		own.Sleep = func(_ context.Context, d time.Duration) error {
			if waited += d; waited == 3*time.Second {
				h.Host("podman", "stop", "web")
			}
			return nil
		}
	}
	r, err := h.Apply(web("app:2"), "run")
	if err != nil {
		t.Fatal(err)
	}
	applytest.Says(t, applytest.ReportText(t, r), "start the container web: it ended within 3s")
	if h.Print() != was {
		t.Errorf("the old container is not back:\nwas\n%s\nis\n%s", was, h.Print())
	}
}
