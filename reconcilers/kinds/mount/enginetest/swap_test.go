package enginetest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// A tightHost has a kernel whose memory is full. Its amounts are in KiB.
type tightHost struct {
	*applytest.TempHost
	t         *testing.T
	available int64
	areas     map[string]*area
	swapoffs  int
	// killsSwapoff makes the kernel kill the swapoff of that path.
	killsSwapoff string
}

type area struct {
	size, used int64
	priority   string
}

func swapFile(path, size, options string) *scrolls.Glyph {
	return applytest.Glyph("swap", scrolls.Attrs{"path": path, "size": size, "options": options})
}

// scrollOf returns a scroll with the default retries.
func scrollOf(glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	return applytest.ScrollOf(applytest.LeafOf("swap", glyphs...))
}

// newTightHost returns a host with a swap file of 4 MiB, of which a service uses 1 MiB.
func newTightHost(t *testing.T) *tightHost {
	h := &tightHost{TempHost: applytest.HostWith(t, map[string]string{"/srv/keep": ""}), t: t, areas: map[string]*area{}}
	h.Arrange = func(opened *host.Host) { laws.Programs(opened, h.run) }
	h.publish()
	h.MustApply(t, scrollOf(swapFile("/srv/swap", "4M", "sw")))
	h.areas["/srv/swap"].used = 1024
	h.publish()
	return h
}

func (h *tightHost) publish() {
	table := fake.SwapsHead
	for _, path := range slices.Sorted(maps.Keys(h.areas)) {
		a := h.areas[path]
		table += fmt.Sprintf("%s\tfile\t%d\t%d\t%s\n", path, a.size, a.used, a.priority)
	}
	h.WriteFile(h.t, fake.Swaps, table)
	h.WriteFile(h.t, "/proc/meminfo", fmt.Sprintf("MemTotal: 500000 kB\nMemAvailable: %d kB\n", h.available))
}

func (h *tightHost) run(c host.Command) (fake.Answer, bool, error) {
	defer h.publish()
	path := c.Argv[len(c.Argv)-1]
	switch c.Argv[0] {
	case "mkswap":
		return fake.Answer{}, true, fake.Sign(h.RootDir + path)
	case "swapon":
		info, err := os.Stat(h.RootDir + path)
		if err != nil {
			return fake.Answer{}, true, err
		}
		h.areas[path] = &area{size: info.Size() >> 10, priority: "-2"}
		if priority, has := strings.CutPrefix(c.Argv[len(c.Argv)-2], "pri="); has {
			h.areas[path].priority = priority
		}
	case "swapoff":
		h.swapoffs++
		if path == h.killsSwapoff {
			return fake.Answer{}, true, &host.CommandError{Argv: c.Argv, Code: -1, Err: &host.KilledError{}}
		}
		h.release(path)
	default:
		return fake.Answer{}, false, nil
	}
	return fake.Answer{}, true, nil
}

// release moves an area's pages to the other areas, and the rest to the memory.
func (h *tightHost) release(path string) {
	pages := h.areas[path].used
	delete(h.areas, path)
	for _, other := range h.areas {
		moved := min(pages, other.size-other.used)
		other.used, pages = other.used+moved, pages-moved
	}
	if h.available -= pages; h.available < 0 {
		h.t.Errorf("the swapoff of %s gets the service killed", path)
	}
}

// wants fails the test unless one file is the only swap space, and no other file of golem is left.
func (h *tightHost) wants(path string, mebibytes int64) {
	h.t.Helper()
	if a := h.areas[path]; len(h.areas) != 1 || a == nil || a.size != mebibytes<<10 {
		h.t.Fatalf("want only %s with %d MiB:\n%s", path, mebibytes, h.ReadFile(h.t, fake.Swaps))
	}
	if entries, err := os.ReadDir(h.RootDir + "/srv"); err != nil || len(entries) != 2 {
		h.t.Fatalf("/srv has %v: %v", entries, err)
	}
}

func TestNewSwapIsInUseBeforeTheOldGoes(t *testing.T) {
	h := newTightHost(t)
	for _, next := range []struct {
		path    string
		size    int64
		options string
	}{{"/srv/swap", 8, "sw"}, {"/srv/swap", 3, "sw"}, {"/srv/swap", 3, "pri=5"}, {"/srv/other", 4, "sw"}} {
		h.MustApply(t, scrollOf(swapFile(next.path, fmt.Sprint(next.size, "M"), next.options)))
		h.wants(next.path, next.size)
	}
	report, err := h.Apply(scrollOf(swapFile("/srv/other", "8M", "sw"), applytest.Command("fails", "run", []any{applytest.OwnProgram()})), "run")
	if err != nil || applytest.Outcomes(report)["swap"] != apply.RolledBack {
		t.Fatalf("the leaf is not rolled back: %v", err)
	}
	h.wants("/srv/other", 4)
}

func TestASwapoffThatWouldKillAServiceIsRefusedBeforeAnyChange(t *testing.T) {
	for name, c := range map[string]struct {
		scroll *scrolls.Scroll
		says   string
	}{
		"too small": {scrollOf(swapFile("/srv/swap", "1M", "sw")), "Stop a service that holds memory"},
		"destroy":   {nil, "Stop a service that holds memory"},
		"full disk": {scrollOf(swapFile("/srv/swap", "999999G", "sw")), "no room for a second swap file"},
	} {
		h := newTightHost(t)
		report, err := h.Apply(c.scroll, "run")
		applytest.Says(t, fmt.Sprint(name, err, applytest.Failures(report)), "/srv/swap holds 1", c.says)
		if h.wants("/srv/swap", 4); h.swapoffs > 0 {
			t.Errorf("%s: golem ran swapoff", name)
		}
	}
}

func TestWithoutRoomForBothFilesSwapIsResizedInPlaceIfTheMemoryAllows(t *testing.T) {
	for available, size := range map[int64]int64{0: 4, 4096: 8} {
		h := newTightHost(t)
		h.available = available
		h.publish()
		report, err := h.ApplyWith(scrollOf(swapFile("/srv/swap", "8M", "sw")), "run", func(op, _ string) error {
			if op == "swap file" && len(h.areas) > 0 {
				return unix.ENOSPC
			}
			return nil
		})
		if err != nil || report.Partial() != (available == 0) {
			t.Fatalf("with %d KiB: %v %v", available, err, applytest.Failures(report))
		}
		h.wants("/srv/swap", size)
	}
}

func TestAKilledSwapoffIsNotRetried(t *testing.T) {
	h := newTightHost(t)
	h.killsSwapoff = "/srv/swap"
	report, err := h.Apply(scrollOf(swapFile("/srv/swap", "8M", "sw")), "run")
	applytest.Says(t, fmt.Sprint(err, applytest.Failures(report)), "run swapoff: signal: killed")
	if h.wants("/srv/swap", 4); h.swapoffs != 2 {
		t.Errorf("golem ran swapoff %d times, and not once for each of the two files", h.swapoffs)
	}
}

func TestACrashDuringAResizeLeavesNoSpareFileAndKillsNoService(t *testing.T) {
	for n := 1; ; n++ {
		h := newTightHost(t)
		if !h.DiesAt(t, scrollOf(swapFile("/srv/swap", "8M", "sw")), n) {
			return
		}
		if _, err := h.ApplyAs(context.Background(), apply.Options{Scroll: scrollOf(swapFile("/srv/swap", "4M", "sw")), Lineage: "run"}, nil); err != nil {
			t.Fatalf("after a crash at change %d: %v", n, err)
		}
		h.wants("/srv/swap", 4)
	}
}

func TestAKeptLeafHasALineInFstabOnlyForTheSwapThatItHasSwitchedOn(t *testing.T) {
	h := newTightHost(t)
	var lines, swaps []*scrolls.Glyph
	for _, path := range []string{"/srv/swap", "/srv/before", "/srv/after"} {
		g := swapFile(path, "4M", "sw")
		line := port.KindOf(g.Kind).Brings(g.Attrs)[0]
		lines, swaps = append(lines, applytest.Glyph(line.Kind, line.Attrs)), append(swaps, g)
	}
	fails := applytest.Command("fails", "run", []any{applytest.OwnProgram()})
	s := scrollOf(append(lines, swaps[0], swaps[1], fails, swaps[2])...)
	s.Leaves[0].Policy.OnExhaust, s.Leaves[0].Policy.Retry.MaxAttempts = "keep", 1
	if report, err := h.Apply(s, "run"); err != nil || applytest.Outcomes(report)["swap"] != apply.Kept {
		t.Fatalf("the leaf is not kept: %v", err)
	}
	fstab := h.ReadFile(t, host.Fstab)
	for path, want := range map[string]bool{"/srv/swap": true, "/srv/before": true, "/srv/after": false} {
		if isOn := h.areas[path] != nil; isOn != want || strings.Contains(fstab, path) != want {
			t.Errorf("%s is on: %t, and fstab has:\n%s", path, isOn, fstab)
		}
	}
}
