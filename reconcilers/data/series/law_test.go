package series

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"golem/e2e/steady"
)

// A version is the data of one item in the model: the night of its last change, and its files on and beside a disk.
type version struct {
	night          int
	beside, onDisk int64
}

// A modelHost calls this package in the order of `golem restic`.
type modelHost struct {
	writer    Writer
	data      map[string]version // as the owner believes it to be
	mishaps   map[string]string  // by item, until somebody mends or accepts it
	baselines map[string]Counts
	isOK      bool // `golem status`
}

// visible returns the data that a backup finds.
func (h *modelHost) visible(item string) version {
	v := h.data[item]
	switch h.mishaps[item] {
	case "unmounted":
		v.onDisk = 0
	case "deleted":
		v.beside, v.onDisk = v.beside/10, v.onDisk/10
	}
	return v
}

func countsOf(v version) Counts {
	count := Count{Files: v.beside + v.onDisk}
	if v.onDisk > 0 {
		count.Mounts = []string{"/disk"}
	}
	return Counts{"/path": count}
}

type year struct {
	*rapid.T
	rules    Rules
	now      time.Time
	list     List
	contents map[string]map[string]version // by snapshot and item
	good     map[string]string             // by item, the newest snapshot that has all of its data
}

var modelItems = []string{"mail", "photos", "shop"}

func (y *year) backUp(h *modelHost, killedAt string) {
	h.isOK = false
	if h.writer.Judge(y.list) != MayWrite {
		return
	}
	s := h.writer.Next(y.list, fmt.Sprintf("%08d", len(y.contents)))
	s.ID, s.Time, s.IsWhole = s.Mark, y.now, true
	h.writer.Marks, y.contents[s.ID] = append(h.writer.Marks, s.Mark), map[string]version{}
	for _, item := range modelItems {
		counts := countsOf(h.visible(item))
		if h.mishaps[item] != "dump fails" {
			y.contents[s.ID][item] = h.visible(item)
		}
		if h.mishaps[item] == "dump fails" || Loss(item, h.baselines[item], counts) != "" {
			s.IsWhole = false
		} else {
			h.baselines[item] = counts
		}
	}
	if killedAt == "killed before the snapshot" {
		return
	}
	y.list = Sorted(append(y.list, s))
	for item, saved := range y.contents[s.ID] {
		if saved == h.data[item] {
			y.good[item] = s.ID
		}
	}
	if killedAt != "killed after the snapshot" && s.IsWhole {
		y.expire(h)
		h.isOK = true
	}
}

func (y *year) expire(h *modelHost) {
	expiring := y.rules.Expiring(y.list, h.writer, y.now)
	for _, s := range expiring {
		if s.Epoch != h.writer.Epoch && y.now.Sub(h.writer.Since) < 30*24*time.Hour {
			y.Fatalf("the old server's snapshot %s expires right after a take-over", s.ID)
		}
	}
	y.list = y.list.Where(func(s Snapshot) bool { return !slices.Contains(expiring, s) })
}

// rebuild replaces a host by one that has restored "latest".
func (y *year) rebuild(h *modelHost) {
	latest, _ := y.list.Find(Latest)
	*h = modelHost{data: maps.Clone(y.contents[latest.ID]), mishaps: map[string]string{}, baselines: map[string]Counts{}}
	h.writer = Writer{Series: latest.Series, Seen: y.list.Newest().Mark}.TakeOver(y.list, y.now)
	for item, v := range h.data {
		h.baselines[item] = countsOf(v)
	}
}

func (y *year) night(h *modelHost, number int) {
	events := append(make([]string, 20), "dump fails", "unmounted", "deleted", "mended", "mended", "mended", "accepted", "away", "away",
		"killed before the snapshot", "killed after the snapshot", "rebuilt", "told to take over", "told to expire", "wrong clock")
	event, item := rapid.SampledFrom(events).Draw(y.T, "event"), rapid.SampledFrom(modelItems).Draw(y.T, "item")
	switch event {
	case "dump fails", "unmounted", "deleted":
		if h.baselines[item].Total().Files >= manyFiles && h.baselines[item].Total().Files == countsOf(h.data[item]).Total().Files {
			h.mishaps[item] = event // golem cannot know of data that no backup has seen
		}
	case "mended":
		clear(h.mishaps)
	case "accepted":
		h.data[item], h.baselines[item], h.mishaps[item] = h.visible(item), nil, ""
	case "rebuilt":
		y.rebuild(h)
		return
	case "told to take over":
		h.writer = h.writer.TakeOver(y.list, y.now)
		h.writer.Seen = ""
	case "told to expire":
		y.expire(h)
	case "wrong clock":
		defer func(right time.Time) { y.now = right }(y.now)
		y.now = y.now.AddDate(rapid.SampledFrom([]int{-20, 20}).Draw(y.T, "years"), 0, 0)
	case "away":
		return
	default:
		if h.mishaps[item] == "" {
			h.data[item] = version{number, 200, 50}
		}
	}
	isStale := h.writer.Seen != "" && len(h.writer.Marks) == 0 && h.writer.Seen != y.list.Newest().Mark
	y.backUp(h, event)
	latest, _ := y.list.Find(Latest)
	if h.isOK && (isStale || !maps.Equal(y.contents[latest.ID], h.data)) {
		y.Fatalf("night %d: the status is OK, but a restore brings %v of %v; it missed the old server's snapshot: %t", number, y.contents[latest.ID], h.data, isStale)
	}
}

func TestLawTheNewestGoodCopyNeverExpiresAndOKMeansThatAllComesBack(t *testing.T) {
	t.Cleanup(steady.Cases(30, 500))
	expired := 0
	rapid.Check(t, func(t *rapid.T) {
		all := []string{"--keep-last=1", "--keep-last=3", "--keep-within=7d", "--keep-hourly=1", "--keep-daily=14", "--keep-weekly=2", "--keep-monthly=12"}
		rules, err := ParseRules(rapid.SliceOfN(rapid.SampledFrom(all), 1, 3).Draw(t, "rules"))
		if err != nil {
			t.Fatal(err)
		}
		y := &year{T: t, rules: rules, now: time.Date(2026, 1, 1, 4, 0, 0, 0, time.UTC), contents: map[string]map[string]version{}, good: map[string]string{}}
		hosts := []*modelHost{{
			writer: Writer{Series: "a"}.TakeOver(nil, y.now), data: map[string]version{"mail": {0, 200, 0}, "photos": {0, 200, 50}, "shop": {0, 0, 200}},
			mishaps: map[string]string{}, baselines: map[string]Counts{},
		}, {}}
		y.backUp(hosts[0], "")
		y.rebuild(hosts[1])
		for number := range 365 {
			y.now = y.now.AddDate(0, 0, 1)
			for _, h := range hosts {
				y.night(h, number)
				for item, id := range y.good {
					if _, found := y.list.Find(id); !found {
						t.Fatalf("night %d: the newest good copy of %s, in %s, has expired", number, item, id)
					}
				}
			}
		}
		expired += y.list.Newest().Serial - len(y.list)
	})
	if expired == 0 {
		t.Error("no snapshot ever expired")
	}
}

func TestRulesKeepTheSnapshotsThatResticWouldKeep(t *testing.T) {
	w, now := Writer{Series: "a", Epoch: 1}, time.Date(2026, 3, 3, 4, 0, 0, 0, time.UTC)
	var list List
	for days := 70; days >= 0; days-- {
		at := now.AddDate(0, 0, -days)
		s := w.Next(list, at.Format("01-02"))
		s.ID, s.Time, s.IsWhole = s.Mark, at, true
		list, w.Marks = append(list, s), append(w.Marks, s.Mark)
	}
	for want, options := range map[string][]string{
		"[03-02 03-03]":             {"--keep-last=2"},
		"[03-01 03-02 03-03]":       {"--keep-within=2d1h"},
		"[02-22 03-01 03-03]":       {"--keep-weekly=3"},
		"[01-31 02-28 03-02 03-03]": {"--keep-daily=2", "--keep-monthly=3"},
		"[12-31 03-03]":             {"--keep-yearly=5"},
	} {
		rules, err := ParseRules(options)
		expiring := rules.Expiring(list, w, now)
		var kept []string
		for _, s := range list.Where(func(s Snapshot) bool { return !slices.Contains(expiring, s) }) {
			kept = append(kept, s.ID)
		}
		if fmt.Sprint(kept) != want || err != nil {
			t.Errorf("%v keeps %v, want %s (%v)", options, kept, want, err)
		}
	}
	if expiring := (Rules{}).Expiring(list, w, now); len(expiring) > 0 {
		t.Errorf("without rules, %d snapshots expire", len(expiring))
	}
}
