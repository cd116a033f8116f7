package enginetest

import (
	"os"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

// offlineStates are the ways in which a host is not booted.
var offlineStates = map[string]func(*host.Host){
	"a chroot":    func(h *host.Host) { h.IsChroot = true },
	"--for-image": func(h *host.Host) { h.ForImage = true },
	"--root":      func(h *host.Host) { h.Booted, h.IsConfined = false, true },
}

// eachOfflineState runs a test on a host in each of the offlineStates. boot ends that state, and starts the given units.
func eachOfflineState(t *testing.T, test func(t *testing.T, h *applytest.UnitHost, boot func(units ...string))) {
	for name, enter := range offlineStates {
		t.Run(name, func(t *testing.T) {
			h := applytest.NewUnitHost(t)
			booted := h.Arrange
			h.Arrange = func(opened *host.Host) {
				booted(opened)
				enter(opened)
			}
			test(t, h, func(units ...string) {
				h.Arrange = booted
				h.Ctl("daemon-reload")
				for _, unit := range units {
					h.Ctl("start", unit)
				}
			})
		})
	}
}

func runningAndEnabled(unit string) *scrolls.Glyph {
	return applytest.Service(unit, "state", "running", "enabled", true)
}

func TestWithoutABootAServiceSetsOnlyLinksAndAnUndoRemovesThem(t *testing.T) {
	eachOfflineState(t, func(t *testing.T, h *applytest.UnitHost, _ func(...string)) {
		h.Ctl("enable", "docker.service")
		h.Ctl("start", "docker.service") // the builder's
		was := h.Print()
		glyphs := []*scrolls.Glyph{
			runningAndEnabled("web"), applytest.Service("docker", "state", "stopped", "enabled", false), applytest.Service("plain", "masked", true),
		}
		h.Declare(glyphs...)
		for link, isWanted := range map[string]bool{
			"multi-user.target.wants/web.service": true, "www.service": true, "plain.service": true, "multi-user.target.wants/docker.service": false,
		} {
			if _, err := os.Lstat(h.RootDir + "/etc/systemd/system/" + link); (err == nil) != isWanted {
				t.Errorf("%s: %v", link, err)
			}
		}
		h.Is("web.service", "inactive")
		h.Is("docker.service", "active")
		if again := h.Declare(glyphs...); applytest.Changes(again) != "" {
			t.Errorf("a second apply changes %s", applytest.Changes(again))
		}
		h.Declare()
		h.Same("after the removal", was)
	})
}

func TestAnUndoAfterTheBootStopsOnlyTheUnitsThatGolemEnabled(t *testing.T) {
	for _, appliesAgain := range []bool{false, true} {
		eachOfflineState(t, func(t *testing.T, h *applytest.UnitHost, boot func(...string)) {
			h.Ctl("enable", "docker.service")
			glyphs := []*scrolls.Glyph{runningAndEnabled("docker"), runningAndEnabled("filter"), applytest.Service("plain", "state", "running")}
			h.Declare(glyphs...)
			boot("docker.service", "filter.service")
			if appliesAgain {
				h.Declare(glyphs...)
				h.Is("plain.service", "active")
			}
			h.Declare()
			h.Is("docker.service", "active")
			h.Is("filter.service", "inactive")
			h.Is("plain.service", "inactive")
		})
	}
}

func TestAUnitThatTheBootStartsThroughItsSocketCountsAsFoundRunning(t *testing.T) {
	eachOfflineState(t, func(t *testing.T, h *applytest.UnitHost, boot func(...string)) {
		h.Ctl("enable", "web.socket")
		h.WriteFile(t, applytest.LibUnits+"sockets.target", "[Unit]\n")
		h.Declare(runningAndEnabled("web"))
		boot("web.socket", "web.service")
		h.Declare()
		h.Is("web.service", "active")
	})
}

func TestWithoutABootAnUnknownUnitIsAnError(t *testing.T) {
	eachOfflineState(t, func(t *testing.T, h *applytest.UnitHost, _ func(...string)) {
		h.WriteFile(t, "/run/systemd/system/builders.service", "[Service]\nExecStart=/fake/run\n")
		_, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("units", applytest.Service("builders", "enabled", true))), "run")
		if err == nil {
			t.Fatal("a unit that the image lacks is accepted")
		}
		applytest.Says(t, err.Error(), "Unknown unit")
	})
}

func TestWithoutABootAProcessIsWrittenAndEnabledButNotStarted(t *testing.T) {
	process := func(name string) *scrolls.Glyph {
		return applytest.Glyph("process", scrolls.Attrs{"name": name, "command": []any{"/fake/run"}})
	}
	eachOfflineState(t, func(t *testing.T, h *applytest.UnitHost, boot func(...string)) {
		if os.Geteuid() != 0 {
			t.Skip("the files of a process belong to root")
		}
		was := h.Print()
		h.Declare(process("one"), process("two"))
		h.Is("one.service", "inactive")
		if _, err := os.Lstat(h.RootDir + "/etc/systemd/system/multi-user.target.wants/one.service"); err != nil {
			t.Error(err)
		}
		boot("one.service")
		h.Declare(process("one"), process("two"))
		h.Is("two.service", "active")
		h.Declare()
		h.Same("after the removal", was)
	})
}

func TestWithoutABootThePlanSaysThatTheBootStartsAnEnabledUnitThatIsDeclaredStopped(t *testing.T) {
	eachOfflineState(t, func(t *testing.T, h *applytest.UnitHost, _ func(...string)) {
		h.Ctl("enable", "web.service")
		changes := h.Declare(applytest.Service("web", "state", "stopped")).Plan.Changes()
		if len(changes) != 1 || changes[0].Reason != "the boot starts it, and the next apply stops it" {
			t.Errorf("the plan has %+v", changes)
		}
	})
}
