package commands

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"

	"golem/scrolls"
)

// Go collects garbage whenever the heap has doubled, from 4 MiB on. Nearly all that a run has stays in use until its end. So
// a small run would collect many times for nothing, and a large one would take twice the memory that it needs.
const (
	firstHeap   = 4 << 20  // at which Go collects for the first time
	garbageRoom = 48 << 20 // what a run may always leave behind
	glyphRoom   = 5600     // bytes that the heap may take for each glyph, in use or not

	// The heap may always grow by so many percent of what is in use. Most of what a scroll is parsed into goes soon.
	whileLoading, onceLoaded = 80, 25
)

// A pace says how the heap may grow.
type pace struct{ least, glyphs int }

// growth is the percent by which a heap may grow that has so many bytes in use.
func (p pace) growth(inUse int64) int {
	room := max(garbageRoom, int64(p.glyphs)*glyphRoom-inUse)
	return max(p.least, int(100*room/max(inUse, firstHeap)))
}

// paced is the pace of this process; nil until there is one.
var paced atomic.Pointer[pace]

// collectAt sets the pace from the next collection on. GOGC decides instead, if it is set.
func collectAt(p pace) {
	if os.Getenv("GOGC") == "" && paced.Swap(&p) == nil {
		keepPace([]metrics.Sample{{Name: "/gc/heap/live:bytes"}})
	}
}

// collectFor sets the pace of a run that has its scroll.
func collectFor(scroll *scrolls.Scroll) { collectAt(pace{onceLoaded, len(scroll.Glyphs())}) }

// keepPace tells Go when to collect, and does that again after the next collection.
func keepPace(inUse []metrics.Sample) {
	metrics.Read(inUse)
	debug.SetGCPercent(paced.Load().growth(int64(inUse[0].Value.Uint64())))
	runtime.AddCleanup(new(*int), keepPace, inUse)
}
